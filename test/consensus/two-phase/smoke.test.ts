/** Runs clusters of the two-phase core in lockstep, with real counters, through all of its codecs. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { Counter } from '../../../counter/counter.ts';
import type { CounterEpoch } from '../../../counter/interface.ts';
import { faultModelOf } from '../../../ledger/fault-model.ts';
import type { CodecContext, EncodedRecord } from '../../../orderer/consensus/interface.ts';
import type { Effect, Input, Message } from '../../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../../orderer/consensus/two-phase/state.ts';
import { step } from '../../../orderer/consensus/two-phase/step.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { fromHex, toHex } from '../../../orderer/encoding/bytes.ts';
import { config } from '../fixtures.ts';

const sha256 = (...parts: readonly Uint8Array[]): Uint8Array =>
  createHash('sha256').update(Buffer.concat(parts)).digest();
const signatureOf = (key: string, bytes: Uint8Array): string =>
  toHex(sha256(fromHex(key), bytes)).repeat(2);
const id = 'ee'.repeat(32);
const instance = '11'.repeat(24);
const point = { height: 1, tip: id, state: id };

class Cluster {
  /** By replica: the digests that it decided, by sequence. */
  readonly decisions: string[][];
  readonly ordered = new Set<number>();
  readonly effects: [replica: number, effect: Effect][] = [];
  readonly replicas: (Replica | undefined)[] = [];
  /** True while all messages between replicas are lost. */
  isPartitioned = false;
  readonly #name: 'crash' | 'hybrid';
  readonly #context: CodecContext;
  readonly #epoch: CounterEpoch;
  readonly #counters: Counter[];
  readonly #journals: EncodedRecord[][];
  readonly #inputs: [replica: number, input: Input][] = [];

  constructor(name: 'crash' | 'hybrid', n: number) {
    const members = Array.from({ length: n }, (_, i) => ({ key: `0${i}`.repeat(32), instance }));
    this.#name = name;
    this.#context = { epoch: fromHex(id), n, window: config.window, referencesMax: 4, sha256 };
    this.#epoch = { channel: 'test', number: 0, id, sequence: 0, members };
    this.decisions = members.map(() => []);
    this.#journals = members.map(() => []);
    this.#counters = members.map(({ key }) => {
      const platform = {
        key,
        sha256,
        sign: (bytes: Uint8Array) => signatureOf(key, bytes),
        verify: (other: string, bytes: Uint8Array, signature: string) =>
          signature === signatureOf(other, bytes),
        drawInstance: () => instance,
      };
      const counter = new Counter(platform, 'test', { instance });
      counter.call({ kind: 'open', epoch: this.#epoch });
      return counter;
    });
    for (const replica of members.keys()) this.start(replica);
    this.tick(1);
  }

  start(self: number): void {
    const context = this.#context;
    const epoch = this.#epoch;
    const all = this.#journals[self]!.map((record) => twoPhase.records.decode(context, record)!);
    const records = [...all.filter(({ kind }) => kind === 'stable').slice(-1), ...all];
    const verify = (replica: number, signed: Uint8Array, signature: Uint8Array): boolean =>
      toHex(signature) === signatureOf(epoch.members[replica]!.key, signed);
    this.replicas[self] = twoPhase.restore(
      { ...config, ...faultModelOf(this.#name, context.n), self },
      context,
      {
        certificate: { sequence: 0, ...point, signatures: [] },
        records,
        isCheckingChains: false,
        clock: 1,
        counter: { epoch, verify },
      },
    );
  }

  submit(number: number): void {
    const digest = toHex(sha256(Uint8Array.of(number)));
    const reference = { origin: 0, incarnation: 1, number, digest, count: 1, bytes: 1 };
    this.#runAll({ kind: 'ready', reference });
  }

  tick(ticks: number): void {
    const connected = this.replicas.map((replica) => replica !== undefined);
    for (let i = 0; i < ticks; i++)
      this.#runAll({ kind: 'tick', clock: 1, missedTicks: 0, connected });
  }

  /** The Byzantine host of a counter leaves a view, and tells only one replica. */
  leaveSecretly(from: number, to: number, view: number): void {
    const answer = this.#counters[from]!.call({ kind: 'leave', view });
    if (answer.kind !== 'report') throw new Error('the counter refused to leave');
    this.#inputs.push([to, { kind: 'message', from, message: answer }]);
  }

  #runAll(input: Input): void {
    for (const replica of this.replicas.keys()) this.#inputs.push([replica, input]);
    for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
      const state = this.replicas[next[0]];
      for (const effect of state === undefined ? [] : step(state, next[1]))
        this.#execute(next[0], effect);
    }
  }

  #execute(self: number, effect: Effect): void {
    const answer = (input: Input): void => void this.#inputs.push([self, input]);
    this.effects.push([self, effect]);
    if (effect.kind === 'persist')
      this.#journals[self]!.push(twoPhase.records.encode(effect.record));
    else if (effect.kind === 'sign')
      answer({ kind: 'message', from: self, message: effect.message });
    else if (effect.kind === 'call-counter')
      answer({ kind: 'counter-answered', answer: this.#counters[self]!.call(effect.call) });
    else if (effect.kind === 'send') this.#send(self, effect.to, effect.message);
    else if (effect.kind === 'multicast') {
      for (const to of this.replicas.keys()) if (to !== self) this.#send(self, to, effect.message);
    } else if (effect.kind === 'decide') {
      const { sequence, digest, proposal } = effect;
      this.decisions[self]![sequence - 1] = digest;
      for (const { number } of proposal.references) this.ordered.add(number);
      answer({
        kind: 'assembled',
        sequence,
        ...point,
        effective: proposal.references,
        obsolete: [],
      });
      answer({ kind: 'certified', sequence });
    } else if (effect.kind === 'fetch') {
      for (const reference of effect.references) answer({ kind: 'ready', reference });
    } else throw new Error(`unexpected effect: ${JSON.stringify(effect)}`);
  }

  #send(from: number, to: number, sent: Message): void {
    if (this.isPartitioned) return;
    const { laneOf, encodeProposal, decodeProposal, encodeFrame, decodeFrame } = twoPhase.messages;
    const frame = laneOf(sent) === 'frame' ? encodeFrame(sent) : undefined;
    const message = frame
      ? decodeFrame(this.#context, frame.kind, frame.bytes)
      : decodeProposal(this.#context, encodeProposal(sent));
    this.#inputs.push([to, { kind: 'message', from, message: message! }]);
  }
}

for (const name of ['crash', 'hybrid'] as const) {
  for (const n of [1, 2, 3, 4, 5]) {
    t.test(
      `two-phase, ${name}, n = ${n}: orders through failures and a restart of all`,
      async (t) => {
        const cluster = new Cluster(name, n);
        const { f } = faultModelOf(name, n);
        for (let number = 1; number <= 9; number++) cluster.submit(number);
        t.equal(cluster.ordered.size, 9, 'without a tick');
        for (let replica = 0; replica < f; replica++) cluster.replicas[replica] = undefined;
        cluster.submit(10);
        cluster.tick(f > 1 ? 30 : 1);
        t.equal(cluster.ordered.size, 10, 'after f primaries have failed');
        for (let replica = 0; replica < n; replica++) cluster.start(replica);
        cluster.tick(2);
        cluster.submit(11);
        cluster.tick(40);
        t.equal(cluster.ordered.size, 11);
        for (const decisions of cluster.decisions)
          t.strictSame(decisions, cluster.decisions.at(-1));
      },
    );
  }
}

t.test(
  'two-phase, crash: a lone batch takes one proposal, and one report of each replica',
  async (t) => {
    const cluster = new Cluster('crash', 3);
    cluster.submit(1);
    cluster.effects.length = 0;
    cluster.submit(2);
    const effectsOf = (self: number): string[] =>
      cluster.effects.flatMap(([replica, effect]) => {
        if (replica !== self) return [];
        if (effect.kind === 'persist') return `persist ${effect.record.kind}`;
        if (effect.kind !== 'multicast') return effect.kind;
        return `${effect.early ? 'early' : 'send'} ${effect.message.kind}`;
      });
    const vote = ['persist proof', 'persist link', 'persist vote', 'send report', 'decide'];
    t.strictSame(effectsOf(0), ['early proposal', ...vote]);
    t.strictSame(effectsOf(1), vote);
  },
);

t.test(
  'two-phase, hybrid: a replica joins one that a Byzantine replica took many views ahead',
  async (t) => {
    const cluster = new Cluster('hybrid', 3);
    cluster.replicas[2] = undefined;
    cluster.isPartitioned = true;
    cluster.leaveSecretly(2, 1, 1000);
    cluster.submit(1);
    cluster.tick(5000);
    t.ok(cluster.replicas[1]!.requestedView > 10);
    cluster.isPartitioned = false;
    // The timeouts of two views, which have doubled up to their limit.
    cluster.tick(2 * 64 * config.viewTimeoutTicks);
    t.equal(cluster.ordered.size, 1);
  },
);

t.test(
  'two-phase, hybrid: before its counter answers, a restarted replica counts its links as accepted',
  async (t) => {
    const cluster = new Cluster('hybrid', 3);
    cluster.submit(1);
    cluster.submit(2);
    cluster.start(1);
    t.equal(twoPhase.status(cluster.replicas[1]!).accepted, 2);
  },
);

t.test('two-phase, crash: a proposal does not begin a view', async (t) => {
  const replica = new Cluster('crash', 3).replicas[2]!;
  const link = replica.config.linkOf(id, { content: 'null', sequence: 1, time: 0, references: [] });
  step(replica, { kind: 'message', from: 1, message: { kind: 'proposal', view: 1, link } });
  t.equal(replica.view, 0);
});
