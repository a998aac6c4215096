/** The JSON of a header. A client builds it from a verified block as an orderer does from a stored one. */
import { toBase64, toHex } from '../../base/text.ts';
import { type Certificate, parseConsenterMetadata } from '../../ledger/certificate.ts';
import type { BlockHeader } from '../../ledger/types.ts';
import type { HeaderJson } from './json-types.ts';

/** `hash`: that of the header, in hex. `writers`: the rule of the config under which the block was ordered. */
export function describeHeader(
  { number, previousHash, dataHash }: BlockHeader,
  hash: string,
  { lastConfig, value, consenterMetadata, signatures }: Certificate,
  writers: 'listed' | 'anyone',
): HeaderJson {
  const agreed = parseConsenterMetadata(consenterMetadata);
  return {
    number: String(number),
    hash,
    previousHash: toHex(previousHash),
    dataHash: toHex(dataHash),
    time: agreed ? new Date(agreed.timeMs).toJSON() : null,
    sequence: agreed ? String(agreed.sequence) : null,
    kind: lastConfig === number ? 'config' : 'transactions',
    writers,
    certificate: {
      lastConfig: String(lastConfig),
      metadataValue: toBase64(value),
      signatures: signatures.map(({ consenter, identifierHeader, signature }) => ({
        consenter,
        identifierHeader: toBase64(identifierHeader),
        signature: toBase64(signature),
      })),
    },
  };
}
