/**
 * `BlockDataReader` in TypeScript, for implementations of `Crypto` without native code. Uses the
 * functions for single envelopes.
 */
import { parseRawDataBlock, splitBlockData } from '../block.ts';
import type { BlockDataReader, Crypto } from '../crypto-interface.ts';
import { computeEnvelopeId, parseEnvelope } from '../envelope.ts';
import { concat, empty } from '../protobuf.ts';

export function createBlockDataReader(sha256: Crypto['sha256']): BlockDataReader {
  return {
    dataHash(data) {
      const envelopes = splitBlockData(data);
      return envelopes && sha256(concat(envelopes));
    },
    envelopeIds(data) {
      const envelopes = splitBlockData(data);
      if (!envelopes?.every((envelope) => parseEnvelope(envelope) !== undefined)) return undefined;
      return concat(envelopes.map((envelope) => computeEnvelopeId(sha256, envelope)));
    },
  };
}

/**
 * Reads the envelope IDs of a certified block, 32 bytes each. Block 0 has none, because its
 * envelope is unsigned.
 */
export function readEnvelopeIds(reader: BlockDataReader, block: Uint8Array): Uint8Array {
  const parsed = parseRawDataBlock(block);
  return (parsed && reader.envelopeIds(parsed.data)) ?? empty;
}
