/**
 * A decision, a state transfer and a view change that complete at the same time, in every order:
 * each decision is emitted once, and the replica continues.
 */

import t from 'tap';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { Input, Message } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import type { CheckpointCertificate, Reference } from '../../orderer/consensus/types.ts';
import { digests, newViewOf, proposalOf, reference } from './readable-digests.ts';

const self = 3;
const config = {
  ...byzantineFaultModel(4),
  self,
  window: 4,
  checkpointInterval: 2,
  depth: 4,
  referencesMax: 1,
  blockEnvelopesMax: 1,
  blockBytesMax: 1,
  uncertifiedBytesMax: 100,
  viewTimeoutTicks: 1,
  paceTicks: 1,
  statusTicks: 1,
  digests,
};
const checkpointAt = (sequence: number): CheckpointCertificate => ({
  sequence,
  height: 1 + sequence,
  tip: `tip ${sequence}`,
  state: `state ${sequence}`,
  signatures: [0, 1, 2].map((replica) => ({ replica, proof: 'signed' })),
});

const messageFrom = (from: number, message: Message): Input => ({ kind: 'message', from, message });

/** The inputs by which a batch is proposed for a sequence and gets these votes. */
function orderSequence(view: number, sequence: number, voters: readonly number[]): Input[] {
  const name = `a/${sequence}`;
  const digest = `${sequence} [${name}]`;
  const vote = { view, sequence, digest };
  const proposal = proposalOf(digest);
  return [
    { kind: 'ready', reference: reference(name) },
    messageFrom(view, { kind: 'pre-prepare', view, proposal, digest }),
    ...voters.flatMap((from) => [
      messageFrom(from, { kind: 'prepare', ...vote }),
      messageFrom(from, { kind: 'commit', ...vote }),
    ]),
  ];
}

const viewChanges = [0, 1, 2].map((from) => ({
  kind: 'view-change' as const,
  view: 1,
  from,
  checkpoint: checkpointAt(4),
  prepared: [],
  prePrepared: [],
  proof: 'signed',
}));
const newView = newViewOf(1, viewChanges);

const assembled = { height: 2, tip: 'tip 1', state: 'state 1', effective: [], obsolete: [] };

const events: Readonly<Record<string, readonly Input[]>> = {
  assembled: [{ kind: 'assembled', sequence: 1, ...assembled }],
  certified: [{ kind: 'certified', sequence: 1 }],
  'last COMMITs': orderSequence(0, 2, [0, 1, 2]),
  'state transfer': [{ kind: 'caught-up', certificate: checkpointAt(4), obsolete: [] }],
  'new view': [...viewChanges, newView].map((message) => messageFrom(1, message)),
};

function permutations<T>(list: readonly T[]): T[][] {
  if (list.length === 0) return [[]];
  return list.flatMap((first) =>
    permutations(list.filter((other) => other !== first)).map((rest) => [first, ...rest]),
  );
}

/** Applies the inputs and returns the sequences whose decisions were emitted. */
function decidedSequences(replica: Replica, inputs: readonly Input[]): number[] {
  return inputs
    .flatMap((input) => step(replica, input))
    .flatMap((effect) => (effect.kind === 'decide' ? [effect.sequence] : []));
}

const title = 'step: concurrent decision, state transfer and view change, in every order';
t.test(`${title} (H3 R1 R2 R3 R4 R5 R7 R8)`, async (t) => {
  const tick: Input = {
    kind: 'tick',
    clock: 0,
    missedTicks: 0,
    connected: [true, true, true, true],
  };
  const stableCheckpoint = messageFrom(0, {
    kind: 'stable-checkpoint',
    certificate: checkpointAt(4),
  });
  for (const names of permutations(Object.keys(events))) {
    if (names.indexOf('certified') < names.indexOf('assembled')) continue;
    const replica = initialState(config, { certificate: { ...checkpointAt(0), signatures: [] } });
    const inputs = [...orderSequence(0, 1, [0, 1, 2]), stableCheckpoint, tick, tick];
    for (const name of names) inputs.push(...(events[name] as readonly Input[]));
    inputs.push(...orderSequence(1, 5, [0, 1, 2]));
    t.strictSame(decidedSequences(replica, inputs), [1, 5], names.join(', '));
    t.match(replica, { view: 1, lowWatermark: 4, decided: 5 });
  }
});

t.test('batch pool: batches with the same number have one order on all replicas', async (t) => {
  const sameName = ['x', 'y', 'z'].map((digest) => ({ ...reference('a/1'), digest }));
  const [x, y, z] = sameName as [Reference, Reference, Reference];
  for (const batches of [sameName, [z, y, x], [y, z, x]]) {
    const state = initialState(config, { certificate: checkpointAt(0) });
    for (const reference of batches) step(state, { kind: 'ready', reference });
    const waiting = state.pool.waitingByOrigin[0]?.map((batch) => batch.reference.digest);
    t.same(waiting, ['x', 'y', 'z'].slice(0, waiting?.length));
  }
});
