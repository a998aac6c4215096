/** When blocks are signed and certified: at once on demand, and otherwise within a few ticks. */
import t from 'tap';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { type Answer, startWarm, submitOneByOne } from './lone-transactions.ts';
import type { Scenario } from './scenario.ts';

const tickMs = 10;
const heights = (scenario: Scenario): number[] => [0, 1, 2, 3].map((id) => scenario.heightOf(id));

t.test('blocks: a client gets its certificate before the ledger has earlier blocks', async (t) => {
  const scenario = await startWarm(true);
  const answers = await submitOneByOne(scenario, 32, 'certified', [0, 1, 2, 3]);
  t.ok(
    answers.every(({ latencyMs }) => latencyMs < 1),
    'no client waits for a tick',
  );
  const ahead = answers.filter(({ blocksBehind }, index) => blocksBehind[index % 4]! > 0);
  t.ok(ahead.length > 16, `${ahead.length} of 32 answers were ahead of the ledger`);
  await scenario.advance(6 * tickMs);
  t.same(heights(scenario), Array(4).fill(scenario.channelOf(0).state.chain.height));
});

t.test('blocks: a reader gets the blocks of other orderers without a tick', async (t) => {
  const scenario = await startWarm(true, 'decided');
  const { deliver, state } = scenario.channelOf(3);
  const lagOf = ({ blocksBehind }: Answer): number => blocksBehind[3]!;
  const unread = await submitOneByOne(scenario, 16, 'decided', [0, 1, 2]);
  t.ok(Math.max(...unread.map(lagOf)) > 4, 'without a reader, blocks wait for the tick');
  let unsubscribe = (): void => {};
  const heightAtReader = new Promise<number>((resolve) => {
    void scenario.clients.submitOne(scenario.orderers[0]!, 'decided').then(() => {
      unsubscribe = deliver.subscribe(() => {});
      scenario.cluster.eventQueue.schedule(0.01, () => resolve(deliver.height));
    });
  });
  await scenario.advance(2 * tickMs);
  t.equal(await heightAtReader, state.chain.height, 'it gets the signatures that were held back');
  const read = await submitOneByOne(scenario, 16, 'decided', [0, 1, 2]);
  t.ok(Math.max(...read.map(lagOf)) <= 1, 'only the block of that answer may be missing');
  unsubscribe();
  await scenario.advance(30_000);
  const answers = await submitOneByOne(scenario, 16, 'decided', [0]);
  const unsigned = answers.filter(({ blockSignatures }) => blockSignatures === 0);
  t.ok(unsigned.length > 8, 'the demand has ended a while after the reader');
});

t.test('blocks: the demand of a client ends soon after its certificate', async (t) => {
  const scenario = await startWarm(true, 'certified');
  // They take about 25 ticks.
  await submitOneByOne(scenario, 200, 'decided', [0, 1, 2, 3]);
  const answers = await submitOneByOne(scenario, 16, 'decided', [0, 1, 2, 3]);
  t.ok(answers.filter(({ blockSignatures }) => blockSignatures === 0).length > 12);
});

t.test('blocks: a malformed demand for signatures is reported', async (t) => {
  const scenario = await startWarm(true);
  const channel = scenario.channelOf(0);
  const banned: string[] = [];
  channel.transport.ban = (_, reason) => void banned.push(reason);
  for (const bytes of [[], [3], [1, 0], [2]])
    channel.onFrame(1, frameKinds.signatureDemand, Uint8Array.from(bytes));
  t.same(banned, Array(3).fill(`malformed-frame-${frameKinds.signatureDemand}`));
});
