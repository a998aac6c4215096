import t from 'tap';
import { BatchFetcher } from '../../orderer/payload/batch-fetcher.ts';

const batchId = (number: number, digest: string) => ({ origin: 1, incarnation: 1, number, digest });

t.test('batch fetcher: holders are asked one after another (S7, X12)', async (t) => {
  const requests: number[] = [];
  const fetcher = new BatchFetcher({
    sendRequest: (holder) => {
      requests.push(holder);
      return holder !== 1;
    },
    canTakeEffect: () => true,
    hasRoom: () => true,
  });
  fetcher.markNeeded(batchId(1, 'a'), [1, 2], false);
  fetcher.tick();
  t.strictSame(requests, [1, 2], 'a holder that is not connected is skipped');
  fetcher.onAttested(batchId(1, 'a'), 3);
  t.ok(fetcher.isNeeded('a'));
  for (let tick = 0; tick < 5; tick++) fetcher.tick();
  t.strictSame(requests, [1, 2, 3]);
  fetcher.cancel('a');
  for (let tick = 0; tick < 20; tick++) fetcher.tick();
  t.strictSame(requests, [1, 2, 3]);
});

t.test('batch fetcher: requests for a batch that no peer has end', async (t) => {
  let canTakeEffect = true;
  const fetcher = new BatchFetcher({
    sendRequest: () => true,
    canTakeEffect: () => canTakeEffect,
    hasRoom: () => true,
  });
  const runTicks = (ticks: number) => {
    for (let tick = 0; tick < ticks; tick++) fetcher.tick();
  };
  fetcher.markNeeded(batchId(1, 'needed once'), [2], false);
  fetcher.onAttested(batchId(2, 'attested'), 2);
  runTicks(100);
  t.notOk(fetcher.isFetching('needed once'), 'it was not marked as needed again');
  t.ok(fetcher.isFetching('attested'), 'the holder may be disconnected');
  fetcher.onAttested(batchId(3, 'lost'), 3);
  runTicks(1000);
  t.notOk(fetcher.isFetching('lost'), 'too many requests were not answered');
  fetcher.onAttested(batchId(2, 'attested'), 2);
  canTakeEffect = false;
  runTicks(10);
  t.equal(fetcher.size, 0, 'it can no longer take effect');
});

t.test(
  'batch fetcher: requests per tick are limited, and every batch is requested in turn',
  async (t) => {
    const requests: string[] = [];
    const fetcher = new BatchFetcher({
      sendRequest: (_, digest) => requests.push(digest) > 0,
      canTakeEffect: () => true,
      hasRoom: () => true,
    });
    for (let number = 1; number <= 1000; number++)
      fetcher.onAttested(batchId(number, `${number}`), 2);
    fetcher.tick();
    fetcher.markNeeded(batchId(1001, 'needed'), [2], false);
    fetcher.tick();
    t.ok(requests.length < 100);
    t.ok(requests.includes('needed'), 'attested batches do not delay a needed one');
    for (let tick = 0; tick < 20; tick++) fetcher.tick();
    t.equal(new Set(requests).size, 1001);
  },
);

t.test('batch fetcher: an attested batch is requested when there is room for it', async (t) => {
  const requests: number[] = [];
  let hasRoom = false;
  const fetcher = new BatchFetcher({
    sendRequest: (holder) => requests.push(holder) > 0,
    canTakeEffect: () => true,
    hasRoom: () => hasRoom,
  });
  fetcher.onAttested(batchId(1, 'a'), 2);
  for (let tick = 0; tick < 20; tick++) fetcher.tick();
  t.strictSame(requests, []);
  hasRoom = true;
  fetcher.tick();
  t.strictSame(requests, [2]);
});

t.test('batch fetcher: a peer that attests invented batches crowds out only its own', async (t) => {
  const fetcher = new BatchFetcher({
    sendRequest: () => true,
    canTakeEffect: () => true,
    hasRoom: () => true,
  });
  for (let number = 1; number <= 10_000; number++)
    fetcher.onAttested(batchId(number, `${number}`), 1);
  t.ok(fetcher.size < 2000);
  fetcher.onAttested(batchId(1, 'real'), 2);
  t.ok(fetcher.isFetching('real'));
  const { size } = fetcher;
  fetcher.cancel('1');
  fetcher.onAttested(batchId(10_001, '10001'), 1);
  t.equal(fetcher.size, size, 'a cancelled request makes room for another one');
});

t.test('batch fetcher: the aliases that it remembers for one digest are limited', async (t) => {
  const fetcher = new BatchFetcher({
    sendRequest: () => true,
    canTakeEffect: () => true,
    hasRoom: () => true,
  });
  for (let number = 1; number <= 40_000; number++)
    fetcher.markNeeded(batchId(number, 'a'), [1], true);
  t.notOk(fetcher.isKnownValid(batchId(1, 'a')));
  fetcher.markNeeded(batchId(1, 'a'), [1], true);
  t.ok(fetcher.isKnownValid(batchId(1, 'a')), 'the core has repeated its request');
});
