/** Forges the messages of PBFT for the strategies that apply to any protocol. */
import type { Replica } from '../../../orderer/consensus/pbft/state.ts';
import {
  decodePrePrepare,
  encodePrePrepare,
  pbftFrameKinds,
} from '../../../orderer/consensus/pbft/wire/codec.ts';
import { proposalDigest } from '../../../orderer/consensus/shared/wire/proposals.ts';
import type { Proposal, View } from '../../../orderer/consensus/types.ts';
import { allFrameKinds } from '../../support/pbft.ts';
import type { Forger, Step, WireMessage } from '../byzantine/interceptor.ts';
import {
  decodeControlMessage,
  decodeVote,
  encodeControlMessage,
  encodeSigned,
  encodeVote,
} from './messages.ts';

const signedFrames = new Map<number, Step>([
  [pbftFrameKinds.checkpoint, 'checkpoint'],
  [pbftFrameKinds.viewChange, 'view-change'],
  [pbftFrameKinds.newView, 'new-view'],
]);

function encodeProposal(view: View, proposal: Proposal): WireMessage {
  const prePrepare = { kind: 'pre-prepare', view, proposal, digest: '' } as const;
  return { lane: 'proposal', bytes: encodePrePrepare(prePrepare) };
}

export const pbftForger: Forger<Replica> = {
  frameKinds: allFrameKinds,
  signedFrames,
  stepOf(setup, message) {
    if (message.lane === 'proposal') return 'proposal';
    if (message.lane !== 'frame') return decodeVote(setup, message)?.kind;
    if (message.kind === pbftFrameKinds.proposalResponse) return 'proposal-response';
    return signedFrames.get(message.kind);
  },
  decodeProposal: ({ context }, { lane, bytes }) =>
    lane === 'proposal' ? decodePrePrepare(context, bytes) : undefined,
  encodeProposal: (_setup, view, proposal) => encodeProposal(view, proposal),
  propose: (_setup, view, proposal) => [encodeProposal(view, proposal)],
  replaceProposal({ context, coalition }, to, original, proposal) {
    const { view, digest } = decodePrePrepare(context, original.bytes)!;
    coalition.recordForgery(to, digest, proposalDigest(context, proposal));
    return encodeProposal(view, proposal);
  },
  conspire(setup, to, message) {
    const vote = decodeVote(setup, message);
    if (vote === undefined) return message;
    const digest = setup.coalition.digestFor(to, vote.digest);
    return digest === vote.digest ? message : encodeVote(setup, { ...vote, digest });
  },
  requestViewAs(setup, from) {
    const replica = setup.getReplica();
    if (replica === undefined) return [];
    const { view, stableCheckpoint: checkpoint } = replica;
    const emptyFields = { prepared: [], prePrepared: [], proof: '' };
    return [
      encodeSigned(setup, {
        kind: 'view-change',
        view: view + 1,
        from,
        checkpoint,
        ...emptyFields,
      }),
    ];
  },
  withOneVoter(setup, message) {
    const decoded = decodeControlMessage(setup, message);
    if (decoded?.kind !== 'new-view') return undefined;
    const { viewChanges } = decoded;
    return encodeSigned(setup, { ...decoded, viewChanges: viewChanges.map(() => viewChanges[0]!) });
  },
  invent: (setup, kind, { view, sequence, digest }) =>
    kind === 'decided'
      ? encodeControlMessage({ kind, sequence, digest })
      : encodeVote(setup, { kind, view, sequence, digest }),
};
