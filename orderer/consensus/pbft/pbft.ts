/** PBFT as a `Protocol`. This folder has its rules (`step.ts`), and `wire/` its bytes and signatures. */

import type { ReplicaConfig } from '../config.ts';
import type { CodecContext, Protocol, Start } from '../interface.ts';
import { StatusView } from '../shared/status-view.ts';
import { proposalDigest } from '../shared/wire/proposals.ts';
import type { CoreRecord, Message } from './message.ts';
import { initialState, journalledOrder, restore, retainedRecords } from './restore.ts';
import type { CoreConfig, Replica } from './state.ts';
import { step } from './step.ts';
import { decodeFrame, decodePrePrepare, encodeFrame, encodePrePrepare } from './wire/codec.ts';
import { MessageAuthenticator } from './wire/message-authenticator.ts';
import { decodeRecord, encodeRecord, isOfSequence } from './wire/records.ts';
import { viewChangeDigest } from './wire/signed-messages.ts';
import { voteCodec } from './wire/votes.ts';

export const pbft: Protocol<Replica, Message, CoreRecord> = {
  restore: restoreReplica,
  step,
  status: (state) =>
    new StatusView(state, {
      lastJournalled: () => Math.max(state.lastVoted, state.lastLearned),
      fastDecisions: () => state.fastPath.decisions,
      counterFault: () => undefined,
    }),
  retainedRecords,
  journalledOrder,
  messages: {
    laneOf,
    encodeProposal: encodePrePrepare,
    decodeProposal: decodePrePrepare,
    encodeFrame,
    decodeFrame,
  },
  votes: voteCodec,
  records: {
    encode: encodeRecord,
    decode: decodeRecord,
    isOfSequence,
    changesView: ({ kind }) => kind === 'view',
  },
  createAuthenticator: (dependencies) => new MessageAuthenticator(dependencies),
  // View-changes can be long.
  statementsMax: { checkpoint: 16, 'view-change': 4, 'new-view': 4 },
};

function restoreReplica(
  replicaConfig: ReplicaConfig,
  context: CodecContext,
  start: Start<CoreRecord>,
): Replica {
  const config: CoreConfig = {
    ...replicaConfig,
    digests: {
      proposal: (proposal) => proposalDigest(context, proposal),
      viewChange: (message) => viewChangeDigest(context, message),
    },
  };
  const { records } = start;
  const state =
    records === undefined ? initialState(config, start) : restore(config, records, start);
  state.recovering ||= records === undefined;
  state.clock = start.clock;
  return state;
}

function laneOf({ kind }: Message): 'vote' | 'proposal' | 'frame' {
  if (kind === 'prepare' || kind === 'commit') return 'vote';
  return kind === 'pre-prepare' ? 'proposal' : 'frame';
}
