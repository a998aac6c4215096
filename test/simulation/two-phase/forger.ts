/**
 * Forges the messages of the two-phase protocol for the strategies that apply to any protocol.
 *
 * A forged proposal changes all later heads of its receiver's chain. The counter votes for only one
 * chain: that of the first correct peer. Its channel is shown the heads that it expects.
 */
import { type Report, signatureBytes } from '../../../counter/interface.ts';
import { findSlot } from '../../../orderer/consensus/shared/state.ts';
import type { ProposalMessage } from '../../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../../orderer/consensus/two-phase/state.ts';
import { twoPhaseFrameKinds } from '../../../orderer/consensus/two-phase/wire/codec.ts';
import { linkOf } from '../../../orderer/consensus/two-phase/wire/fields.ts';
import type { Digest, Proposal } from '../../../orderer/consensus/types.ts';
import { toHex } from '../../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import type { PeerId } from '../../../orderer/transport/transport.ts';
import {
  type AttackSetup,
  correctPeers,
  type Forger,
  type Step,
  type WireMessage,
} from '../byzantine/interceptor.ts';
import { callCounter, decode, encode, encodeReport, randomDigest } from './messages.ts';

type Setup = AttackSetup<Replica>;

const unsigned = '00'.repeat(signatureBytes);

/** A link is forged twice if both its previous head and its proposal are replaced. */
const forgedFor = ({ coalition }: Setup, to: PeerId, digest: Digest): Digest =>
  coalition.digestFor(to, coalition.digestFor(to, digest));

const votedFor = (setup: Setup, digest: Digest): Digest =>
  forgedFor(setup, correctPeers(setup)[0]!, digest);

function asExpected({ coalition }: Setup, report: Report): Report {
  return { ...report, head: coalition.originalOf(coalition.originalOf(report.head)) };
}

function replaceLink(
  setup: Setup,
  to: PeerId,
  original: ProposalMessage,
  previous: Digest,
  proposal: Proposal,
): WireMessage {
  const link = linkOf(setup.context, previous, proposal);
  setup.coalition.recordForgery(to, original.link.head, link.head);
  setup.coalition.recordForgery(to, original.link.digest, link.digest);
  return encode({ ...original, link });
}

/** A primary's vote counts as its new-view until the view has decided something. */
function stepOfReport({ context, getReplica }: Setup, { replica, view, votedView }: Report): Step {
  if (view > votedView) return 'view-change';
  if (view % context.n !== replica) return 'commit';
  return view > (getReplica()?.proof.votedView ?? 0) ? 'new-view' : 'prepare';
}

export const twoPhaseForger: Forger<Replica> = {
  frameKinds: Object.values({ ...frameKinds, ...twoPhaseFrameKinds }).sort((a, b) => a - b),
  signedFrames: new Map([[twoPhaseFrameKinds.checkpoint, 'checkpoint']]),
  stepOf(setup, message) {
    const decoded = decode(setup, message);
    if (decoded?.kind === 'report') return stepOfReport(setup, decoded.report);
    if (decoded?.kind === 'link') return 'proposal-response';
    return decoded?.kind === 'proposal' || decoded?.kind === 'checkpoint'
      ? decoded.kind
      : undefined;
  },
  decodeProposal(setup, message) {
    const decoded = decode(setup, message);
    return decoded?.kind === 'proposal' ? { view: decoded.view, ...decoded.link } : undefined;
  },
  encodeProposal(setup, view, proposal) {
    const replica = setup.getReplica();
    const before = replica && findSlot(replica, proposal.sequence - 1)?.links.at(-1);
    const link = linkOf(setup.context, before?.head ?? toHex(setup.context.epoch), proposal);
    return encode({ kind: 'proposal', view, link });
  },
  /** Sequences between the counter's last vote and this one get proposals that do not exist. */
  propose(setup, view, proposal) {
    const last = callCounter(setup, { kind: 'report' });
    const gap = proposal.sequence - 1 - (last?.sequence ?? 0);
    if (last === undefined || gap < 0) return [];
    const digests = Array.from({ length: gap }, () => randomDigest(setup));
    const before = gap === 0 ? last : callCounter(setup, { kind: 'propose', digests });
    const link = linkOf(setup.context, before?.head ?? last.head, proposal);
    const report = callCounter(setup, { kind: 'propose', digests: [link.digest] });
    return report === undefined
      ? []
      : [encode({ kind: 'proposal', view, link }), encodeReport(report)];
  },
  replaceProposal(setup, to, original, proposal) {
    const decoded = decode(setup, original) as ProposalMessage;
    return replaceLink(setup, to, decoded, decoded.link.previous, proposal);
  },
  conspire(setup, to, message) {
    const decoded = message.lane === 'proposal' ? decode(setup, message) : undefined;
    if (decoded?.kind === 'report') {
      const head = votedFor(setup, decoded.report.head);
      return head === decoded.report.head ? message : encodeReport({ ...decoded.report, head });
    }
    if (decoded?.kind !== 'proposal') return message;
    const previous = forgedFor(setup, to, decoded.link.previous);
    return previous === decoded.link.previous
      ? message
      : replaceLink(setup, to, decoded, previous, decoded.link.proposal);
  },
  conspireWithCounter: (setup, counter) => ({
    call(call, done) {
      const forged =
        call.kind === 'propose'
          ? { ...call, digests: call.digests.map((digest) => votedFor(setup, digest)) }
          : call;
      counter.call(forged, (answer) => {
        done(
          answer.kind === 'report'
            ? { ...answer, report: asExpected(setup, answer.report) }
            : answer,
        );
      });
    },
  }),
  requestViewAs(setup, replica) {
    const own = setup.getReplica()?.own;
    return own === undefined ? [] : [encodeReport({ ...own, replica, view: own.view + 1 })];
  },
  withOneVoter(setup, message) {
    const decoded = decode(setup, message);
    if (decoded?.kind !== 'proof') return undefined;
    return encode({ kind: 'proof', reports: decoded.reports.map(() => decoded.reports[0]!) });
  },
  invent({ self, context }, kind, { view, sequence, digest: head }) {
    const report = { replica: self, view, votedView: view, sequence, head, signature: unsigned };
    if (kind === 'prepare') return encodeReport({ ...report, replica: view % context.n });
    if (kind === 'commit') return encodeReport(report);
    return encode({
      kind: 'proof',
      reports: Array.from({ length: context.n }, (_, replica) => ({ ...report, replica })),
    });
  },
};
