/**
 * Attacks with wrong identities: messages in the name of peers, invalid replica indexes, several
 * batches with one ID.
 */
import { identifierHeader } from '../../../ledger/certificate.ts';
import { signatureFrame } from '../../../orderer/blocks/signature-frames.ts';
import { ByteReader } from '../../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type { Batch, BatchHeader } from '../../../orderer/payload/batch.ts';
import { sealBatch } from '../../support/seal-batch.ts';
import { type AttackHooks, otherPeers, type WireMessage } from './interceptor.ts';
import { type AttackSetup, decodeShared, encodeShared } from './messages.ts';

export type PayloadMessage = Extract<WireMessage, { lane: 'payload' }>;

/**
 * Seals the batch again, with a valid own signature, after changing its ID or number of envelopes.
 */
export function resealBatch(
  { context, bulk, signer }: AttackSetup,
  { bytes, split }: PayloadMessage,
  overrides: Partial<BatchHeader> & { readonly count?: number },
): PayloadMessage & Batch {
  const reader = new ByteReader(bytes);
  reader.raw(context.epoch.length);
  const [origin, incarnation, number, configSequence] = [
    reader.u32(),
    reader.u32(),
    reader.u64(),
    reader.u64(),
  ];
  const lengths = Array.from({ length: reader.u32() }, () => reader.u32());
  const { count = lengths.length, ...batchId } = overrides;
  let end = split;
  const envelopes = lengths.map((length) => {
    end += length;
    return bytes.subarray(end - length, end);
  });
  const repeated = Array.from({ length: count }, (_, i) => envelopes[i % envelopes.length]!);
  const unsealed = {
    count,
    lengths: Uint32Array.from(repeated, ({ length }) => length),
    envelopes: Buffer.concat(repeated),
    envelopeIds: new Uint8Array(0),
  };
  const batch = sealBatch(
    bulk,
    context.epoch,
    { origin, incarnation, number, configSequence, ...batchId },
    unsealed,
    (size) => new Uint8Array(size),
    (digest) => signer.sign(digest),
  );
  return { lane: 'payload', ...batch };
}

/** The same block signature in the name of another consenter. */
function signatureAs(consenter: number, message: WireMessage): WireMessage {
  const reader = new ByteReader(message.bytes);
  const [number, isRequest] = [reader.u64(), reader.u8() === 1];
  const nonce = reader.lengthPrefixed(message.bytes.length).slice(-24);
  const signature = reader.lengthPrefixed(message.bytes.length);
  const forgedSignature = { identifierHeader: identifierHeader(consenter, nonce), signature };
  const metadataValue = reader.lengthPrefixed(message.bytes.length);
  const headerDer = reader.lengthPrefixed(message.bytes.length);
  return {
    lane: 'frame',
    kind: frameKinds.blockSignature,
    bytes: signatureFrame({ number, metadataValue, headerDer }, forgedSignature, isRequest),
  };
}

/** Sends batches, block signatures and view-changes in the name of a peer. */
export function impersonatePeers(setup: AttackSetup): AttackHooks {
  const { random, forger } = setup;
  return {
    transformSent(_to, message) {
      if (!random.chance(0.1)) return [message];
      const impersonated = random.pick(otherPeers(setup));
      if (message.lane === 'payload')
        return [message, resealBatch(setup, message, { origin: impersonated })];
      if (message.lane !== 'frame') return [message];
      if (message.kind === frameKinds.blockSignature)
        return [message, signatureAs(impersonated + 1, message)];
      return [message, ...forger.requestViewAs(setup, impersonated)];
    },
  };
}

/** Uses replica indexes that do not exist, or one index twice. */
export function useInvalidReplicaIds(setup: AttackSetup): AttackHooks {
  const { random, context, forger } = setup;
  const invalidId = context.n + random.pick([0, 1, 2 ** 20]);
  return {
    transformSent(_to, message) {
      if (!random.chance(0.1)) return [message];
      const sent = forger.decodeProposal(setup, message);
      if (sent !== undefined) {
        const { view, proposal } = sent;
        const references = proposal.references.map((reference) => ({
          ...reference,
          origin: invalidId,
        }));
        return [forger.encodeProposal(setup, view, { ...proposal, references })];
      }
      if (message.lane !== 'frame') return [message];
      if (message.kind === frameKinds.blockSignature) return [signatureAs(invalidId + 1, message)];
      const withOneVoter = forger.withOneVoter(setup, message);
      if (withOneVoter !== undefined) return [withOneVoter];
      const decoded = decodeShared(setup, message, 'stable-checkpoint');
      if (decoded === undefined) return [message, ...forger.requestViewAs(setup, invalidId)];
      const { certificate } = decoded;
      const signatures = certificate.signatures.map(() => certificate.signatures[0]!);
      return [encodeShared(setup, { ...decoded, certificate: { ...certificate, signatures } })];
    },
  };
}

/**
 * Seals several batches with one ID. Peers get one of two variants, or each peer a variant of its
 * own.
 */
export function equivocateBatches(setup: AttackSetup): AttackHooks {
  const variants = setup.random.pick([2, setup.context.n]);
  return {
    transformSent(to, message) {
      const variant = to % variants;
      if (message.lane !== 'payload' || variant === 0) return [message];
      const count = new DataView(message.bytes.buffer, message.bytes.byteOffset).getUint32(
        56,
        true,
      );
      return [count > variant ? resealBatch(setup, message, { count: count - variant }) : message];
    },
  };
}
