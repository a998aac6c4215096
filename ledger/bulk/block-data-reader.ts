/**
 * `BlockDataReader` in TypeScript, for implementations of `Crypto` without native code. Uses the
 * functions for single envelopes.
 */
import { splitBlockData } from '../block.ts';
import type { BlockDataReader, Crypto } from '../crypto-interface.ts';
import { computeEnvelopeId, parseEnvelope } from '../envelope.ts';
import { concat } from '../protobuf.ts';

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
