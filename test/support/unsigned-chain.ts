/** Creates chains for tests of the ledger: headers and hashes are valid, signatures are missing. */
import {
  encodeBlockPrefix,
  encodeBlockSuffix,
  hashData,
  headerHash,
  parseBlock,
} from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, encodeEnvelope } from '../../ledger/envelope.ts';
import { concat, messageField } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';

const { sha256 } = nodeCrypto;
const text = new TextEncoder();

/** An envelope whose ID depends only on `name` and `bytes`. */
export function namedEnvelope(name: string, bytes = 0): Uint8Array {
  return encodeEnvelope(concat([text.encode(name), new Uint8Array(bytes)]), text.encode('signed'));
}

export function envelopeIdOfName(name: string, bytes = 0): Uint8Array {
  return computeEnvelopeId(sha256, namedEnvelope(name, bytes));
}

/** The block after `previous`, with these envelopes. */
export function nextBlock(
  previous: NewBlock | undefined,
  envelopes: readonly Uint8Array[],
): NewBlock {
  const data = concat(envelopes.map((envelope) => messageField(1, envelope)));
  const header = {
    number: previous === undefined ? 0 : previous.number + 1,
    previousHash: previous?.headerHash ?? new Uint8Array(0),
    dataHash: hashData(sha256, envelopes),
  };
  const metadata = Array.from({ length: 5 }, () => new Uint8Array(0));
  return {
    number: header.number,
    headerHash: headerHash(sha256, header),
    parts: [encodeBlockPrefix(header, data.length), data, encodeBlockSuffix(metadata)],
    envelopeIds: concat(envelopes.map((envelope) => computeEnvelopeId(sha256, envelope))),
  };
}

/** Creates `blocks` blocks. The envelopes are named `block/index`. */
export function makeChain(blocks: number, envelopesPerBlock = 3): NewBlock[] {
  const chain: NewBlock[] = [];
  for (let number = 0; number < blocks; number += 1) {
    const envelopes = Array.from({ length: envelopesPerBlock }, (_, i) =>
      namedEnvelope(`${number}/${i}`),
    );
    chain.push(nextBlock(chain.at(-1), envelopes));
  }
  return chain;
}

/** An encoded block in the form in which it is appended. */
export function toNewBlock(bytes: Uint8Array): NewBlock {
  const { header, data } = parseBlock(bytes)!;
  return {
    number: header.number,
    headerHash: headerHash(sha256, header),
    parts: [bytes],
    envelopeIds: concat(data.map((envelope) => computeEnvelopeId(sha256, envelope))),
  };
}
