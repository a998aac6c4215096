/** Replaces the worker threads that verify signatures: results arrive after a simulated delay. */

import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  parseEnvelope,
  parseHeaders,
  parseSerializedIdentity,
  splitList,
} from '../../ledger/envelope.ts';
import type { BlockVerifier } from '../../orderer/verification/block-verifier-pool.ts';
import type { SignatureVerifier } from '../../orderer/verification/signature-verifier-pool.ts';
import { inlineBlockVerifier } from '../support/inline-block-verifier.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

function isSigned(keys: Crypto, bytes: Uint8Array): boolean {
  const envelope = parseEnvelope(bytes);
  const creator = envelope && parseHeaders(envelope.payload)?.creator;
  const identity = creator && parseSerializedIdentity(creator);
  const key = identity && keys.publicKey(identity.idBytes);
  return envelope !== undefined && key?.verify(envelope.payload, envelope.signature) === true;
}

/** Splits a batch into its envelopes. */
function* split(bytes: Uint8Array, lengths: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(lengths.buffer, lengths.byteOffset, lengths.length);
  for (let i = 0, at = 0; i < lengths.length; i += 4) {
    const end = at + view.getUint32(i, true);
    yield bytes.subarray(at, end);
    at = end;
  }
}

/**
 * Sometimes rejects work, as a full queue does. A Byzantine orderer accepts every signature, so
 * that it also seals and attests invalid envelopes.
 */
export function createSignatureVerifiers(
  cluster: SimulatedCluster,
  orderer: SimulatedOrderer,
): SignatureVerifier {
  const { random, profile, keys } = cluster;
  return {
    verify(_source, bytes, lengths) {
      if (!cluster.areFaultsOver && random.disk.chance(0.02)) return undefined;
      const envelopes = lengths === undefined ? (splitList(bytes) ?? []) : split(bytes, lengths);
      const validity = Uint8Array.from(envelopes, (envelope) =>
        isSigned(keys, envelope) || !orderer.isCorrect ? 1 : 0,
      );
      return new Promise((resolve) => {
        orderer.schedule(random.disk.between(0, profile.checkMs), () => resolve(validity));
      });
    },
  };
}

export function createBlockVerifier(
  { random, profile, keys }: SimulatedCluster,
  orderer: SimulatedOrderer,
): BlockVerifier {
  const localVerifier = inlineBlockVerifier(keys);
  return {
    async verify(config, fromNumber, run) {
      const verified = await localVerifier.verify(config, fromNumber, run);
      await new Promise<void>((resolve) => {
        orderer.schedule(random.disk.between(0, profile.checkMs), resolve);
      });
      return verified;
    },
  };
}
