import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import type { CodecContext } from '../../orderer/consensus/interface.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import { encodeFrame } from '../../orderer/consensus/pbft/wire/codec.ts';
import { VoteBoard } from '../../orderer/consensus/vote-board.ts';
import { ReplicaRunner } from '../../orderer/replica/replica-runner.ts';
import { config, genesis } from '../consensus/fixtures.ts';
import { encodeRegister, registerIndex } from '../support/pbft.ts';

const digest = 'ab'.repeat(32);

/** Replica 1 of four, without surroundings: it can only receive. */
function createReplicaRunner(isAuthentic: boolean) {
  const log: string[] = [];
  const { n, window, referencesMax } = config;
  const { sha256 } = referenceBulk;
  const context: CodecContext = { epoch: new Uint8Array(32), n, window, referencesMax, sha256 };
  const dependencies = {
    protocol: pbft,
    context,
    board: new VoteBoard(pbft.votes, n, window),
    transport: { send: () => true },
    port: { onStatus() {} },
    authenticator: { countSignatures: () => 1, isAuthentic: () => isAuthentic },
    trace: (message: string, { reason }: { reason: string }) => log.push(`${message}: ${reason}`),
  } as unknown as ConstructorParameters<typeof ReplicaRunner>[2];
  const replica = initialState(config, { certificate: genesis });
  return { runner: new ReplicaRunner(replica, 1, dependencies), log };
}

const { kind, bytes } = encodeFrame({
  kind: 'checkpoint',
  sequence: 4,
  height: 1,
  tip: digest,
  state: digest,
  proof: 'ab'.repeat(64),
});

t.test('runner: signatures beyond the limit of a tick are not verified, and logged', async (t) => {
  const { runner, log } = createReplicaRunner(true);
  const ignored = /^message ignored: too many signatures/m;
  for (let i = 0; i < 16; i++) t.ok(runner.onFrame(2, kind, bytes));
  t.notMatch(log.join('\n'), ignored);
  t.ok(runner.onFrame(2, kind, bytes));
  t.match(log.join('\n'), ignored);
});

t.test('runner: invalid signatures and older registers are logged', async (t) => {
  const { runner, log } = createReplicaRunner(false);
  t.notOk(runner.onFrame(2, kind, bytes));
  for (const view of [3, 2]) {
    const vote = { kind: 'prepare', view, sequence: 1, digest } as const;
    t.ok(runner.onRegister(2, registerIndex(config.window, vote), encodeRegister(vote)));
  }
  t.equal(log.length, 2);
  t.match(log, [/^message rejected: invalid signature/, /^register ignored: older/]);
});

t.test('runner: a decision waits until the records before it are durable', async (t) => {
  const events: string[] = [];
  const writes: (() => void)[] = [];
  const dependencies = {
    protocol: { ...pbft, step: () => [{ kind: 'persist', record: {} }, { kind: 'decide' }] },
    context: { n: 4 },
    board: new VoteBoard(pbft.votes, 4, config.window),
    journal: { whenDurable: (onDurable: () => void) => writes.push(onDurable) },
    port: { persist: () => events.push('persist'), decide: () => events.push('decide'), turn() {} },
  } as unknown as ConstructorParameters<typeof ReplicaRunner>[2];
  const runner = new ReplicaRunner(undefined, 1, dependencies);
  runner.input({ kind: 'certified', sequence: 0 });
  runner.requestWrite();
  t.strictSame(events, ['persist']);
  for (const onDurable of writes) onDurable();
  t.strictSame(events, ['persist', 'decide']);
});

t.test('runner: an early proposal leaves before the next effect is executed', async (t) => {
  const events: string[] = [];
  const effects = [
    { kind: 'multicast', message: {}, early: true },
    { kind: 'persist', record: {} },
  ];
  const messages = { laneOf: () => 'proposal', encodeProposal: () => bytes };
  const dependencies = {
    protocol: { ...pbft, messages, step: () => effects },
    context: { n: 4 },
    board: new VoteBoard(pbft.votes, 4, config.window),
    transport: { sendProposal: () => events.push('send') },
    port: { persist: () => events.push('persist') },
  } as unknown as ConstructorParameters<typeof ReplicaRunner>[2];
  new ReplicaRunner(undefined, 0, dependencies).input({ kind: 'proposal-due' });
  t.strictSame(events, ['send', 'persist']);
});

t.test('runner: the counter is called behind the records, and not after the epoch', async (t) => {
  const events: string[] = [];
  const writes: (() => void)[] = [];
  const effects = [{ kind: 'persist', record: {} }, { kind: 'call-counter' }];
  const step = (_: unknown, { kind }: { kind: string }) => {
    events.push(kind);
    return kind === 'certified' ? effects : [];
  };
  let answer = (): void => {};
  const dependencies = {
    protocol: { ...pbft, step },
    context: { n: 3 },
    board: new VoteBoard(pbft.votes, 3, config.window),
    journal: { whenDurable: (onDurable: () => void) => writes.push(onDurable) },
    counter: {
      call(_: unknown, done: () => void) {
        events.push('call');
        answer = done;
      },
    },
    port: { persist() {}, turn() {} },
  } as unknown as ConstructorParameters<typeof ReplicaRunner>[2];
  const runner = new ReplicaRunner(undefined, 1, dependencies);
  const beginCall = (): void => {
    runner.input({ kind: 'certified', sequence: 0 });
    runner.requestWrite();
  };
  beginCall();
  t.strictSame(events, ['certified']);
  writes.shift()!();
  answer();
  t.strictSame(events.splice(0), ['certified', 'call', 'counter-answered']);
  beginCall();
  runner.close();
  writes.shift()!();
  t.strictSame(events, ['certified']);
});
