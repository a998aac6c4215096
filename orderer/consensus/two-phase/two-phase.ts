/**
 * The two-phase protocol of the fault models `crash` and `hybrid`, as a `Protocol`. This folder has its
 * rules (`step.ts`), and `wire/` its bytes.
 */
import { type Report, signatureBytes } from '../../../counter/interface.ts';
import { epochDigestOf, signedBytesOf } from '../../../counter/report.ts';
import { fromHex, toHex } from '../../encoding/bytes.ts';
import type { ReplicaConfig } from '../config.ts';
import type { CodecContext, CounterStart, Protocol, Start } from '../interface.ts';
import { assert } from '../shared/invariants.ts';
import { StatusView } from '../shared/status-view.ts';
import { CheckpointAuthenticator } from '../shared/wire/checkpoint-authenticator.ts';
import { journalledOrder } from './journalling.ts';
import type { CoreRecord, Message } from './message.ts';
import { restore, retainedRecords } from './restore.ts';
import type { CoreConfig, Replica } from './state.ts';
import { step } from './step.ts';
import { messageCodec, voteCodec } from './wire/codec.ts';
import { linkOf } from './wire/fields.ts';
import { recordCodec } from './wire/records.ts';

export const twoPhase: Protocol<Replica, Message, CoreRecord> = {
  restore: restoreReplica,
  step,
  status: (state) =>
    new StatusView(state, {
      lastJournalled: () => state.lastVoted,
      fastDecisions: () => 0,
      counterFault: () => state.counterFault,
    }),
  retainedRecords,
  journalledOrder,
  messages: messageCodec,
  votes: voteCodec,
  records: recordCodec,
  // The core verifies reports itself, because only it knows which ones are needed (`reports.ts`).
  createAuthenticator: (dependencies) => new CheckpointAuthenticator(dependencies),
  statementsMax: { checkpoint: 16, report: 64 },
};

function restoreReplica(
  replicaConfig: ReplicaConfig,
  context: CodecContext,
  start: Start<CoreRecord>,
): Replica {
  const { name, self, n } = replicaConfig;
  const { sha256 } = context;
  const isAuthentic = name === 'crash' ? () => true : reportVerifier(context, start.counter);
  const config: CoreConfig = {
    localCounter: name === 'crash' ? { self, n, sha256, isAuthentic } : undefined,
    linkOf: (previous, proposal) => linkOf(context, previous, proposal),
    isAuthentic,
    ...replicaConfig,
  };
  return restore(config, toHex(context.epoch), start);
}

function reportVerifier(
  context: CodecContext,
  counter: CounterStart | undefined,
): (report: Report) => boolean {
  assert(
    counter !== undefined,
    'a replica in the fault model `hybrid` knows the counters of its epoch',
  );
  const epochDigest = epochDigestOf(context.sha256, counter.epoch);
  return (report) =>
    report.signature.length === 2 * signatureBytes &&
    counter.verify(report.replica, signedBytesOf(epochDigest, report), fromHex(report.signature));
}
