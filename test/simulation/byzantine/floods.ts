/** Attacks by volume: valid messages that are all different and useless. */
import type { Proposal } from '../../../orderer/consensus/types.ts';
import { frameBytesMax } from '../../../orderer/transport/frames.ts';
import { resealBatch } from './forged-ids.ts';
import { type AttackHooks, otherPeers, type WireMessage } from './interceptor.ts';
import { type AttackSetup, encodeAttestation, encodeCheckpoint } from './messages.ts';

const messagesPerTick = 20;

/**
 * Sends votes, proposals, attestations, checkpoints and decisions for future views and sequences.
 */
export function floodWithFutureMessages(setup: AttackSetup): AttackHooks {
  const { random, context, self, settings, forger } = setup;
  const randomDigest = (): string => Buffer.from(random.bytes(32)).toString('hex');
  const randomMessage = (): WireMessage => {
    const replica = setup.getReplica();
    const view = (replica?.view ?? 0) + random.below(1000);
    const sequence = (replica?.decided ?? 0) + 1 + random.below(3 * context.window);
    switch (random.below(6)) {
      case 0:
        return forger.invent(setup, 'prepare', { view, sequence, digest: randomDigest() });
      case 1:
        return forger.invent(setup, 'commit', { view, sequence, digest: randomDigest() });
      case 2: {
        const batchId = { origin: random.below(context.n), incarnation: 1, number: sequence };
        return encodeAttestation(setup, { kind: 'attest', ...batchId, digest: randomDigest() });
      }
      case 3: {
        // Use a view whose primary this orderer is.
        const leadingView = view - (view % context.n) + self;
        const reference = {
          origin: self,
          incarnation: 1,
          number: sequence,
          digest: randomDigest(),
          count: 1,
          bytes: 99,
        };
        return forger.encodeProposal(setup, leadingView, {
          content: 'batches',
          sequence,
          time: 0,
          references: [reference],
        });
      }
      case 4: {
        const checkpointSequence = sequence * settings.checkpointInterval;
        const [tip, state] = [randomDigest(), randomDigest()];
        const checkpointFields = {
          sequence: checkpointSequence,
          height: sequence,
          tip,
          state,
          proof: '',
        };
        return encodeCheckpoint(setup, { kind: 'checkpoint', ...checkpointFields });
      }
      default:
        return forger.invent(setup, 'decided', { view, sequence, digest: randomDigest() });
    }
  };
  return {
    tick() {
      for (let i = 0; i < messagesPerTick; i++)
        setup.send(random.pick(otherPeers(setup)), randomMessage());
    },
  };
}

/**
 * Exceeds limits: envelopes per batch, references per proposal, bytes per frame, and length fields.
 */
export function exceedLimits(setup: AttackSetup): AttackHooks {
  const { random, settings, forger } = setup;
  const withTooManyReferences = ({ references, ...proposal }: Proposal): Proposal => ({
    ...proposal,
    references: Array.from(
      { length: settings.referencesMax + 1 },
      (_, i) => references[i % references.length]!,
    ),
  });
  const withHugeLength = (bytes: Uint8Array): Uint8Array => {
    const copy = bytes.slice();
    const offset = random.below(Math.max(1, copy.length - 4));
    copy.fill(0xff, offset, offset + 4);
    return copy;
  };
  return {
    transformSent(_to, message) {
      if (!random.chance(0.05)) return [message];
      const sent = forger.decodeProposal(setup, message);
      if (sent !== undefined && sent.proposal.references.length > 0)
        return [forger.encodeProposal(setup, sent.view, withTooManyReferences(sent.proposal))];
      if (message.lane === 'payload')
        return [resealBatch(setup, message, { count: settings.batchEnvelopesMax + 1 })];
      if (message.lane !== 'frame') return [message];
      if (random.chance(0.05)) return [{ ...message, bytes: new Uint8Array(frameBytesMax) }];
      return [{ ...message, bytes: withHugeLength(message.bytes) }];
    },
  };
}
