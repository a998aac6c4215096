/** The debug log of the core: why it ignores or delays something. */
import t from 'tap';
import type { Input, Message } from '../../orderer/consensus/pbft/message.ts';
import { initialState } from '../../orderer/consensus/pbft/restore.ts';
import type { CoreConfig } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { batch, config, genesis } from './fixtures.ts';

const from = (replica: number, message: Message): Input => ({
  kind: 'message',
  from: replica,
  message,
});
const ready = (origin: number, number: number): Input => ({
  kind: 'ready',
  reference: batch(origin, number),
  isConfig: false,
});
const prepare = (view: number, sequence: number) =>
  ({ kind: 'prepare', view, sequence, digest: `${sequence}/0` }) as const;
const prePrepare = (sequence: number, time = 0): Message => {
  const references = [batch(0, sequence)];
  const proposal = { content: 'batches', sequence, time, references } as const;
  return { kind: 'pre-prepare', view: 0, proposal, digest: `${sequence}/${time}` };
};
const tick: Input = { kind: 'tick', clock: 0, missedTicks: 0, connected: [true, true, true, true] };
const ticks = Array.from({ length: 25 }, () => tick);

/** Inputs of one replica, by default a backup, and a message that they cause, with words of its reason. */
const cases: readonly [readonly Input[], string, string, Partial<CoreConfig>?][] = [
  [[from(2, prepare(0, 1)), from(2, prepare(0, 1))], 'vote not counted', 'duplicate'],
  [[from(2, prepare(0, 9)), from(2, prepare(0, 1))], 'vote not counted', 'later vote'],
  [[from(2, prepare(0, 9))], 'vote not counted', 'above the window'],
  [[from(2, prepare(3, 1))], 'vote not counted', 'not entered'],
  [[from(0, prePrepare(1)), from(0, prePrepare(1))], 'proposal not accepted', 'duplicate'],
  [[from(0, prePrepare(9))], 'proposal not accepted', 'above the window'],
  [[from(0, prePrepare(1, 5000))], 'proposal not accepted', 'time is ahead'],
  [[from(0, prePrepare(1))], 'no vote', 'batches are missing'],
  [[ready(0, 1), ...ticks], 'nothing decided', 'no proposal was accepted'],
  [[ready(0, 1), from(0, prePrepare(1)), ...ticks], 'nothing decided', 'too few PREPARE votes'],
  [
    [1, 2, 3, 4, 5].map((number) => ready(0, number)),
    'batches not proposed',
    'more batches may follow',
    { self: 0, paceTicks: 10 },
  ],
  [
    [1, 2, 3, 4, 5].flatMap((number) => [ready(0, number), tick, tick]),
    'batches not proposed',
    'in flight',
    { self: 0 },
  ],
  [
    [from(3, { kind: 'proposal-request', sequence: 1, digest: 'a' })],
    'proposal request ignored',
    'not here',
  ],
  [
    [from(2, { kind: 'new-view', view: 2, viewChanges: [], choices: [], proof: '' })],
    'new-view ignored',
    'too few view-changes',
  ],
];

for (const [inputs, message, reason, changes] of cases) {
  t.test(`trace: ${message}: ${reason}`, async (t) => {
    const traced: string[] = [];
    const trace: CoreConfig['trace'] = (message, { reason }) =>
      traced.push(`${message}: ${reason}`);
    const [silent, tracing] = [{}, { trace }].map((options) =>
      initialState({ ...config, ...changes, ...options }, { certificate: genesis }),
    );
    for (const input of inputs) t.strictSame(step(tracing!, input), step(silent!, input));
    t.match(traced.join('\n'), new RegExp(`^${message}: .*${reason}`, 'm'));
    t.strictSame({ ...tracing, config }, { ...silent, config }, 'the state does not depend on it');
  });
}
