import t from 'tap';
import type { Consenter } from '../../ledger/config/membership.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import type { RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import { HistoryCheck } from '../../orderer/reconfiguration/history-check.ts';

/** Ticks until an orderer votes if these others respond. */
async function countTicks(
  responding: readonly number[],
  responsesMin: number,
  chain: Partial<RemoteChain> = {},
  ticksWithoutQuorum = 0,
): Promise<number> {
  const consenter = (id: number) => ({ id }) as Consenter;
  const open = (address: string): RemoteChain => ({
    name: address,
    height: async () => {
      if (!responding.includes(Number(address))) throw new Error('no response');
      return 5;
    },
    blocks: async () => [],
    close: () => {},
    ...chain,
  });
  const results: boolean[] = [];
  const check = new HistoryCheck({
    self: consenter(1),
    others: [2, 3, 4].map(consenter),
    responsesMin,
    addressesOf: ({ id }) => [String(id)],
    open,
    height: 5,
    lastSequence: 0,
    readContext: () => Promise.reject(new Error('no block has the own signature')),
    lacksQuorum: () => ticks < ticksWithoutQuorum,
    log: () => {},
    onDone: (isOldCopy) => results.push(isOldCopy),
  });
  let ticks = 0;
  for (; !check.isDone; ticks++) {
    check.tick();
    await new Promise(setImmediate);
  }
  t.strictSame(results, [false]);
  return ticks;
}

t.test('history check: waits briefly for silent orderers if enough others respond', async (t) => {
  t.ok((await countTicks([2, 3, 4], 4)) < 5);
  t.equal(await countTicks([2, 3], 4), 300);
  t.equal(await countTicks([2, 3], 2), 50);
  t.equal(await countTicks([2], 2), 300);
});

t.test('history check: accepts a response that ends with a block beyond 4 MiB', async (t) => {
  const responseBytes = (4 << 20) + defaultSettings.blockBytesMax;
  const blocks: RemoteChain['blocks'] = async (_from, _countMax, bytesMax) => {
    if (bytesMax < responseBytes) throw new Error('the response is too long');
    return [];
  };
  t.ok((await countTicks([2, 3, 4], 4, { height: async () => 1_000, blocks })) < 5);
});

t.test(
  'history check: waits without a timeout, and asks rarely, until a quorum is connected',
  async (t) => {
    t.equal(await countTicks([2, 3], 2, {}, 1_000), 1_050);
    t.ok((await countTicks([2, 3, 4], 4, {}, 1_000)) < 5, 'the responses of all end it');
    const height = t.captureFn(() => Promise.reject(new Error('no response')));
    t.equal(await countTicks([], 4, { height }, 3_000), 3_300);
    t.equal(height.calls.length, 3 * (10 + 15));
  },
);
