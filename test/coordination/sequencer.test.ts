/** When the sequencer sends the next bundle. */
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { type Lane, Sequencer } from '../../coordination/chain/sequencer.ts';
import { parseBundle } from '../../ledger/coordination/bundle.ts';

/** A sequencer whose last bundle was confirmed just now. Each had one write of each client. */
async function afterBundles(clients: number, bundles = 2) {
  /** Number of operations in each further bundle. */
  const sent: number[] = [];
  const sequencer = new Sequencer({
    height: () => 1,
    bytesMax: () => 1 << 20,
    submit: (bundle) => sent.push([...parseBundle(bundle)!.operations].length),
    confirm: () => {},
    onConfirmed: () => {},
  });
  const lanes = Array.from({ length: clients }, (): Lane => []);
  const write = async (from: number, to: number): Promise<void> => {
    for (const lane of lanes.slice(from, to))
      sequencer.submit(lane, { kind: 'request', session: 1, bytes: Buffer.alloc(4) }, () => {});
    await nextTurn();
  };
  const { gateway } = sequencer;
  for (let number = 1; number <= bundles; number++) {
    await write(0, clients);
    sequencer.onEvent({ kind: 'bundle', creator: '', gateway, number, isAccepted: true });
    sequencer.onBlockEnd();
  }
  sent.length = 0;
  return { sent, write };
}

async function pass(ms: number): Promise<void> {
  mock.timers.tick(ms);
  await nextTurn();
}

t.beforeEach(() => mock.timers.enable({ apis: ['setTimeout'] }));
t.afterEach(() => mock.timers.reset());

t.test('sequencer: a lone client does not wait', async (t) => {
  const { sent, write } = await afterBundles(1);
  const written = write(0, 1);
  await new Promise((resolve) => process.nextTick(resolve));
  t.strictSame(sent, [1], 'not even for the end of the turn');
  await written;
});

t.test('sequencer: clients that were answered together share the next bundle', async (t) => {
  const { sent, write } = await afterBundles(64);
  await write(0, 40);
  await pass(3);
  await write(40, 64);
  t.strictSame(sent, [64]);
});

t.test('sequencer: the wait for clients that write nothing more has a bound', async (t) => {
  for (const [clients, bundles, ms] of [
    [2, 2, 2],
    [1000, 1, 2], // none of them is known to write again at once
    [1000, 2, 10],
  ] as const) {
    const { sent, write } = await afterBundles(clients, bundles);
    await write(0, 1);
    await pass(ms - 1);
    t.strictSame(sent, []);
    await pass(1);
    t.strictSame(sent, [1]);
  }
});
