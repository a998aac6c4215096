import t from 'tap';
import { type BlockSource, Download, type DownloadPort } from '../../orderer/catch-up/download.ts';

/** The content of a test block is its number. */
const blockOf = (number: number) => Uint8Array.of(number % 200, 0);

const none = new Uint8Array(0);

type Respond = (from: number, countMax: number) => Promise<readonly Uint8Array[]>;

const rangeOf = (from: number, count: number) =>
  Array.from({ length: count }, (_, i) => blockOf(from + i));
const honest: Respond = async (from, countMax) => rangeOf(from, countMax);
const silent: Respond = () => new Promise(() => {});
const shifted: Respond = async (from, countMax) => rangeOf(from + 1, countMax);
const empty: Respond = async () => [];
const broken: Respond = async () => {
  throw new Error('not connected');
};
/** Returns one block at a time. */
const slow: Respond = async (from) => rangeOf(from, 1);

class TestSource implements BlockSource {
  readonly #respond: Respond;
  requests = 0;
  rejections = 0;

  constructor(respond: Respond) {
    this.#respond = respond;
  }

  blocks(from: number, countMax: number): ReturnType<Respond> {
    this.requests++;
    return this.#respond(from, countMax);
  }
}

/** Starts a download from one source per responder into a ledger of one block. */
function startDownload(
  responders: readonly Respond[],
  height: number,
  blockBytes = 0,
  confirm?: DownloadPort<TestSource>['confirm'],
) {
  const store = { height: 1, waitingBytes: 0 };
  /** Last blocks of the runs that were appended. */
  const appended: number[] = [];
  const sources = responders.map((respond) => new TestSource(respond));
  const download = new Download<TestSource>({
    store,
    confirm,
    blockBytesMax: () => 1000,
    async verify(from, run) {
      const firstInvalid = run.findIndex((block, i) => block[0] !== blockOf(from + i)[0]);
      const count = firstInvalid < 0 ? run.length : firstInvalid;
      const blocks = Array.from({ length: count }, (_, i) => ({
        number: from + i,
        headerHash: run[i]!,
        parts: [new Uint8Array(blockBytes)],
        envelopeIds: none,
      }));
      const error = firstInvalid < 0 ? undefined : `block ${from + firstInvalid} is wrong`;
      return { previousHash: none, blocks, configBlocks: [], error };
    },
    append({ blocks, error }) {
      const last = blocks.at(-1)?.number ?? store.height - 1;
      appended.push(last);
      store.height = last + 1;
      return error;
    },
    onInvalidBlocks: (source) => void source.rejections++,
  });
  for (const source of sources) download.updateHeight(source, height);
  /** Ticks until all blocks are downloaded, and returns the number of ticks. */
  const ticks = async (): Promise<number> => {
    for (let tick = 0; tick < 10_000; tick++) {
      await new Promise(setImmediate);
      if (store.height >= height) return tick;
      download.tick();
    }
    return Number.POSITIVE_INFINITY;
  };
  return { download, store, appended, sources, ticks };
}

/** A tick is 10 ms. */
const ticksPerSecond = 100;

/** Lets sources wait for the ticks of a download. */
function createClock() {
  let now = 0;
  const due = new Map<() => void, number>();
  const sleep = (ticks: number) => new Promise<void>((resolve) => due.set(resolve, now + ticks));
  const after =
    (ticks: number, respond: Respond): Respond =>
    (...range) =>
      sleep(ticks).then(() => respond(...range));
  async function run(download: Download<TestSource>, seconds: number): Promise<void> {
    for (; now < seconds * ticksPerSecond; now++) {
      for (const [wake, tick] of due) if (tick === now) wake();
      await new Promise(setImmediate);
      download.tick();
    }
  }
  return { sleep, after, run };
}

t.test(
  'download: blocks come from all sources in parallel and are appended in order',
  async (t) => {
    const { ticks, sources, download } = startDownload([honest, honest, honest], 5_000);
    t.equal(download.isBusy, true);
    t.ok((await ticks()) <= 20);
    for (const { requests } of sources) t.ok(requests > 3);
    t.equal(download.isBusy, false);
  },
);

const faultySources = {
  'that does not answer': silent,
  'of invalid blocks': shifted,
  'without blocks': empty,
  'that is not connected': broken,
  'that returns one block at a time': slow,
};
for (const [description, faulty] of Object.entries(faultySources)) {
  t.test(`download: a source ${description} costs less than a second (B21 B22 B23)`, async (t) => {
    const { ticks } = startDownload([faulty, honest], 5_000);
    t.ok((await ticks()) <= ticksPerSecond);
  });
}

t.test('download: sources that return one block just in time do not keep a piece', async (t) => {
  const waiting: (() => void)[] = [];
  const dripping: Respond = (from) =>
    new Promise((resolve) => waiting.push(() => resolve(rangeOf(from, 1))));
  const { download, store } = startDownload([dripping, dripping, honest], 5_000);
  for (let tick = 1; tick <= 2 * ticksPerSecond; tick++) {
    if (tick % 17 === 0) for (const respond of waiting.splice(0)) respond();
    await new Promise(setImmediate);
    download.tick();
  }
  t.equal(store.height, 5_000);
});

t.test(
  'download: a source of invalid blocks is not asked again for a long time (R22 R38)',
  async (t) => {
    const { ticks, sources } = startDownload([shifted, honest], 50_000);
    await ticks();
    const [byzantine] = sources as [TestSource];
    t.ok(byzantine.rejections > 0);
    t.ok(
      byzantine.requests <= 2,
      'the second request precedes the verification of the first response',
    );
  },
);

t.test(
  'download: at most 7 pieces are fetched ahead of one that no source returns (I19)',
  async (t) => {
    const returned = new Set<number>();
    const withGap: Respond = (from, countMax) => {
      if (from === 1) return silent(from, countMax);
      returned.add(from);
      return honest(from, countMax);
    };
    const { download, sources } = startDownload([withGap, withGap, withGap], 100_000);
    for (let tick = 0; tick < 1_000; tick++) {
      await new Promise(setImmediate);
      download.tick();
    }
    t.equal(returned.size, 7);
    t.ok(
      sources.every(({ requests }) => requests > 1),
      'each source is asked for the missing piece',
    );
  },
);

t.test(
  'download: blocks that another component appended are not appended again (R3 R39)',
  async (t) => {
    const { store, appended, ticks } = startDownload([honest], 1_000);
    // The first 256 blocks are already requested.
    store.height = 300;
    await ticks();
    t.strictSame(appended, [555, 811, 999]);
  },
);

t.test('download: a piece fits into one response, and is halved for a slow source', async (t) => {
  const counts: number[] = [];
  let respond = (): void => {};
  const delayed: Respond = (from, countMax) =>
    new Promise((resolve) => {
      counts.push(countMax);
      respond = () => resolve(rangeOf(from, countMax));
    });
  const { download } = startDownload([delayed], 1_000, 150_000);
  for (const ticks of [0, 0, 15, 0]) {
    for (let tick = 0; tick < ticks; tick++) download.tick();
    respond();
    await new Promise(setImmediate);
  }
  t.strictSame(counts, [256, 256, 13, 6, 13], 'the first two precede any verified block');
});

t.test('download: a liar cannot void the responses of a distant source', async (t) => {
  const { after, run } = createClock();
  let asked = 0;
  const distant: Respond = (from, countMax) => {
    asked = from;
    return after(30, honest)(from, countMax);
  };
  const overtaking: Respond = (from, countMax) => (from === asked ? slow : empty)(from, countMax);
  const { download, store } = startDownload([distant, overtaking], 2_000);
  await run(download, 4);
  t.equal(store.height, 2_000);
});

t.test('download: a refusal excludes a source for that block only, and for a while', async (t) => {
  const asked: number[] = [];
  const damaged: Respond = (from, countMax) =>
    (asked.push(from) === 1 ? empty : honest)(from, countMax);
  const { ticks, download } = startDownload([damaged], 600);
  await new Promise(setImmediate);
  t.strictSame([asked, download.hasRefusal], [[1, 257, 513], true]);
  t.equal(await ticks(), 40);
  download.tick();
  t.equal(download.hasRefusal, false);
});

t.test('download: a source whose responses take too long is asked for less', async (t) => {
  const { after, run } = createClock();
  // The link carries five blocks in a second, and HTTP gives up after 30 s.
  const narrow: Respond = (from, count) =>
    (count > 150 ? after(3_000, broken) : after(20 * count, honest))(from, count);
  const { download, store } = startDownload([narrow], 300);
  await run(download, 90);
  t.equal(store.height, 300);
});

t.test('download: a link may be too slow for two blocks of unknown size', async (t) => {
  const { after, run } = createClock();
  const narrow: Respond = (from, count) =>
    (count > 1 ? after(3_000, broken) : after(1_600, honest))(from, count);
  const { download, store } = startDownload([narrow], 4);
  await run(download, 90);
  t.equal(store.height, 4);
});

t.test('download: repeated requests do not fill a slow connection', async (t) => {
  const { after, run } = createClock();
  let last: ReturnType<Respond> = Promise.resolve([]);
  // The responses follow each other, and each has one large block.
  const queued: Respond = (...range) => (last = last.then(() => after(500, slow)(...range)));
  const { download, store } = startDownload([queued], 11);
  await run(download, 70);
  t.equal(store.height, 11);
});

t.test('download: a source gets whole pieces again when it has become fast', async (t) => {
  const counts: number[] = [];
  const recovering: Respond = (from, count) =>
    (counts.push(count) === 1 ? silent : honest)(from, count);
  await startDownload([recovering], 513).ticks();
  t.strictSame(counts, [256, 128, 128, 256]);
});

t.test('download: blocks that wait in vain for confirmation void no other response', async (t) => {
  const { sleep, after, run } = createClock();
  const abandoned: Respond = async (from, count) =>
    rangeOf(from, count).map((block) => block.fill(1, 1));
  const { download, store } = startDownload(
    [after(150, honest), abandoned],
    100,
    0,
    async ({ blocks }) =>
      blocks[0]!.headerHash[1] === 0 ? blocks.length : sleep(200).then(() => 0),
  );
  await run(download, 60);
  t.equal(store.height, 100);
});

t.test('download: a failed request does not end the pause for invalid blocks', async (t) => {
  const { after, run } = createClock();
  const liar: Respond = (from, count) => (from === 1 ? shifted : after(1, broken))(from, count);
  const { download, sources } = startDownload([liar], 1_000);
  await run(download, 2);
  t.equal(sources[0]!.rejections, 1);
});

t.test('download: the failure of an old request causes no further one', async (t) => {
  const { sleep, run } = createClock();
  let open = 0;
  // All responses share a link that carries a block in six seconds, and HTTP gives up after 30 s.
  const shared: Respond = async (from, count) => {
    let seconds = 6 * count;
    open++;
    for (let left = 30; left > 0 && seconds > 0; left--) {
      await sleep(ticksPerSecond);
      seconds -= 1 / open;
    }
    open--;
    return (seconds > 0 ? broken : honest)(from, count);
  };
  const { download, store } = startDownload([shared, shared, shared], 1_000);
  await run(download, 90);
  t.ok(store.height > 1);
});
