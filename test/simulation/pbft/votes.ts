/** Attacks with votes and block signatures: for what, when, and to whom they are sent. */
import { signedBytes } from '../../../ledger/certificate.ts';
import { signatureFrame } from '../../../orderer/blocks/signature-frames.ts';
import type { Commit, Prepare } from '../../../orderer/consensus/pbft/message.ts';
import type { Digest } from '../../../orderer/consensus/types.ts';
import { ByteReader } from '../../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type { AttackHooks } from '../byzantine/interceptor.ts';
import {
  type AttackSetup,
  decodeVote,
  encodeVote,
  nullRequestDigest,
  viewTimeoutMs,
} from './messages.ts';

type Vote = Prepare | Commit;

/** Sends conflicting votes for one sequence: by phase, by peer, or one after the other. */
export function equivocateVotes(setup: AttackSetup): AttackHooks {
  const variant = setup.random.pick(['phase', 'peer', 'both']);
  return {
    transformSent(to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const conflicting = encodeVote(setup, {
        ...original,
        digest: nullRequestDigest(setup, original.sequence),
      });
      if (variant === 'phase') return original.kind === 'commit' ? [conflicting] : [message];
      if (variant === 'peer') return to % 2 === 0 ? [conflicting] : [message];
      return setup.random.chance(0.5) ? [message, conflicting] : [conflicting, message];
    },
  };
}

/**
 * Overwrites a vote with a conflicting one while peers read it, and then restores the first one.
 */
export function overwriteVotes(setup: AttackSetup): AttackHooks {
  const { random } = setup;
  return {
    transformSent(to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const conflicting = encodeVote(setup, {
        ...original,
        digest: nullRequestDigest(setup, original.sequence),
      });
      setup.schedule(random.between(0, 5), () => setup.send(to, conflicting));
      setup.schedule(random.between(5, 10), () => setup.send(to, message));
      return [message];
    },
  };
}

/** Votes for the digest that got the fewest votes so far, the same one at all peers. */
export function voteForMinority(setup: AttackSetup): AttackHooks {
  const receivedDigests = new Map<string, Digest[]>();
  const chosenDigests = new Map<string, Digest>();
  const positionOf = ({ kind, view, sequence }: Vote): string => `${kind} ${view} ${sequence}`;
  return {
    shouldDeliver(_from, message) {
      const received = decodeVote(setup, message);
      if (received === undefined) return true;
      const position = positionOf(received);
      receivedDigests.set(position, [...(receivedDigests.get(position) ?? []), received.digest]);
      return true;
    },
    transformSent(_to, message) {
      const original = decodeVote(setup, message);
      if (original === undefined) return [message];
      const position = positionOf(original);
      const digests = receivedDigests.get(position) ?? [];
      const count = (digest: Digest): number => digests.filter((other) => other === digest).length;
      const candidates = [nullRequestDigest(setup, original.sequence), original.digest, ...digests];
      const digest =
        chosenDigests.get(position) ?? candidates.reduce((a, b) => (count(b) < count(a) ? b : a));
      chosenDigests.set(position, digest);
      return [encodeVote(setup, { ...original, digest })];
    },
  };
}

/** Sends votes just before the view times out. */
export function delayVotes(setup: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      if (message.lane !== 'register') return [message];
      setup.schedule(0.9 * viewTimeoutMs(setup), () => setup.send(to, message));
      return [];
    },
  };
}

/** Follows the protocol, but signs no blocks. */
export function withholdBlockSignatures(): AttackHooks {
  return {
    transformSent: (_to, message) =>
      message.lane === 'frame' && message.kind === frameKinds.blockSignature ? [] : [message],
  };
}

/** Signs conflicting blocks with one number for the two halves of the peers. */
export function equivocateBlockSignatures({ signer }: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      const isSignature = message.lane === 'frame' && message.kind === frameKinds.blockSignature;
      if (!isSignature || to % 2 === 0) return [message];
      const reader = new ByteReader(message.bytes);
      const [number] = [reader.u64(), reader.u8()];
      const [identifier, , metadataValue, header] = [0, 1, 2, 3].map(() =>
        reader.lengthPrefixed(message.bytes.length),
      ) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
      // The last bytes of a header belong to the data hash.
      const forgedHeader = header.slice();
      forgedHeader.fill(0xff, -8);
      const signature = signer.sign(signedBytes(metadataValue, identifier, forgedHeader));
      const blockSignature = { identifierHeader: identifier, signature };
      const bytes = signatureFrame(
        { number, metadataValue, headerDer: forgedHeader },
        blockSignature,
        false,
      );
      return [{ ...message, bytes }];
    },
  };
}
