/** Wraps a config in block 0. Verifiers need this, and start faster without the portable signatures that `genesis.ts` loads. */
import { toHex } from '../../base/text.ts';
import { encodeBlock } from '../block.ts';
import { certificateMetadata, metadataValue } from '../certificate.ts';
import { encodePayload, headerTypes } from '../envelope.ts';
import { portableSha256 } from '../portable-hashes.ts';
import { bytesField, empty, messageField } from '../protobuf.ts';
import { proto } from '../protobuf-fields.ts';
import type { EnvelopeOptions } from './approval.ts';

/** Block 0 with this common.Config. Fabric's tools give its channel header the `version` 1. */
export function encodeFirstBlock(
  { channel, timestampMs, nonce }: EnvelopeOptions,
  config: Uint8Array,
  version = 0,
): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.config,
    version,
    channel,
    txId: toHex(portableSha256(nonce)),
    timestampMs,
    creator: empty,
    nonce,
    data: messageField(proto.ConfigEnvelope.config, config),
  });
  // The envelope has no signature, because block 0 is trusted by its hash.
  const envelope = bytesField(proto.Envelope.payload, payload);
  const header = { number: 0, previousHash: empty, dataHash: portableSha256(envelope) };
  const metadata = certificateMetadata(metadataValue(0, empty), [], 0);
  return encodeBlock({ header, data: [envelope], metadata });
}
