/** Conformance tests for every implementation of `Store`. */
import type { Test } from 'tap';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import {
  envelopeIdOfName,
  makeChain,
  namedEnvelope,
  nextBlock,
} from '../support/unsigned-chain.ts';

/** A store that a test can open several times. */
export type StoreUnderTest = {
  open(): Promise<Store>;
  /** Simulates a power failure: the next `open` finds durable blocks only. */
  crash(): Promise<void>;
};

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (block: NewBlock): Buffer => Buffer.concat(block.parts);

function untilDurable(store: Store, height: number): Promise<void> {
  return new Promise((resolve) => {
    if (store.durableHeight >= height) resolve();
    else store.onDurable((now) => now >= height && resolve());
  });
}

async function checkBlocks(t: Test, store: Store, chain: readonly NewBlock[]): Promise<void> {
  for (const block of chain) {
    const found = await store.block(block.number);
    t.ok(found.kind === 'block' && bytesOf(block).equals(found.bytes), `block ${block.number}`);
  }
}

export function storeSuite(t: Test, createSubject: (t: Test) => Promise<StoreUnderTest>): void {
  t.test('store: a new store is empty', async (t) => {
    const store = await (await createSubject(t)).open();
    t.match(store, { height: 0, tip: new Uint8Array(0) });
    t.equal(store.height, 0);
    t.strictSame(await store.block(0), { kind: 'missing' });
    t.equal(await store.transaction(envelopeIdOfName('0/0')), undefined);
    t.equal(await store.numberOf('00'.repeat(32)), undefined);
    await store.close();
  });

  t.test('store: appended blocks can be read at once, and become durable', async (t) => {
    const store = await (await createSubject(t)).open();
    const chain = makeChain(5);
    for (const block of chain) store.append(block);
    t.equal(store.height, 5);
    t.equal(store.durableHeight, 0);
    t.ok(store.waitingBytes >= chain.reduce((sum, block) => sum + bytesOf(block).length, 0));
    await checkBlocks(t, store, chain);
    t.strictSame(await store.block(5), { kind: 'missing' });
    await untilDurable(store, 5);
    t.equal(store.waitingBytes, 0);
    await checkBlocks(t, store, chain);
    await store.close();
  });

  t.test(
    'store: durable blocks survive a crash, and further ones can be appended (R47)',
    async (t) => {
      const subject = await createSubject(t);
      const chain = makeChain(9);
      const first = await subject.open();
      for (const block of chain.slice(0, 6)) first.append(block);
      await untilDurable(first, 6);
      await subject.crash();
      const second = await subject.open();
      t.match(second, { height: 6 });
      t.equal(hex(second.tip), hex(chain[5]!.headerHash));
      t.equal(second.durableHeight, 6);
      for (const block of chain.slice(6)) second.append(block);
      await checkBlocks(t, second, chain);
      await second.close();
    },
  );

  t.test('store: a range of blocks is limited by number and size', async (t) => {
    const store = await (await createSubject(t)).open();
    const chain = makeChain(200);
    const checkRange = async (
      from: number,
      countMax: number,
      bytes: number,
    ): Promise<boolean[]> => {
      const blocks = await store.blocks(from, countMax, bytes);
      return blocks.map((block, i) => bytesOf(chain[from + i]!).equals(block));
    };
    for (const block of chain.slice(0, 150)) store.append(block);
    await untilDurable(store, 150);
    for (const block of chain.slice(150)) store.append(block);
    t.strictSame(await checkRange(3, 1_000, 2 ** 20), Array(197).fill(true));
    t.strictSame(await checkRange(0, 5, 2 ** 20), Array(5).fill(true));
    const bytes = bytesOf(chain[0]!).length + bytesOf(chain[1]!).length;
    t.strictSame(await checkRange(0, 5, bytes), [true, true]);
    t.strictSame(await checkRange(0, 5, bytes + 1), [true, true, true]);
    t.strictSame(await checkRange(200, 5, bytes), []);
    await store.close();
  });

  t.test('store: blocks that are read into a buffer are the appended ones', async (t) => {
    const subject = await createSubject(t);
    const chain = makeChain(50);
    const first = await subject.open();
    for (const block of chain.slice(0, 20)) first.append(block);
    await first.close();
    const second = await subject.open();
    for (const block of chain.slice(20, 40)) second.append(block);
    await second.close();
    const store = await subject.open();
    for (const block of chain.slice(40)) store.append(block);
    for (const bufferBytes of [2, 1_000, 2 ** 20]) {
      const read: Buffer[] = [];
      while (read.length < chain.length) {
        const blocks = await store.blocksInto(read.length, 7, new Uint8Array(bufferBytes));
        if (blocks.length < 1 || blocks.length > 7) return t.fail(`${blocks.length} blocks`);
        read.push(...blocks.map((block) => Buffer.from(block)));
      }
      t.strictSame(read, chain.map(bytesOf));
    }
    for (const [from, countMax] of [
      [50, 5],
      [3, 0],
      [3, -2],
    ] as const)
      t.strictSame(await store.blocksInto(from, countMax, new Uint8Array(1_000)), []);
    return store.close();
  });

  t.test('store: a clean shutdown loses no block', async (t) => {
    const subject = await createSubject(t);
    const chain = makeChain(4);
    const first = await subject.open();
    for (const block of chain) first.append(block);
    await first.close();
    const second = await subject.open();
    t.equal(second.height, 4);
    await checkBlocks(t, second, chain);
    await second.close();
  });

  t.test('store: a gap, a different block or a wrong header is rejected (R1)', async (t) => {
    const store = await (await createSubject(t)).open();
    const chain = makeChain(3);
    const other = nextBlock(chain[0], [namedEnvelope('other')]);
    store.append(chain[0]!);
    t.throws(() => store.append(chain[2]!), /gap/);
    t.throws(() => store.append({ ...chain[1]!, headerHash: other.headerHash }), /header/);
    t.throws(() => store.append({ ...nextBlock(other, []), number: 1 }), /header/);
    store.append(chain[1]!);
    t.doesNotThrow(
      () => store.append({ ...chain[1]!, parts: [] }),
      'the same block again is ignored',
    );
    t.throws(() => store.append(other), /another block 1/);
    const stray = nextBlock(other, [namedEnvelope('stray')]);
    t.throws(() => store.append(stray), /does not follow/);
    t.equal(store.height, 2);
    await untilDurable(store, 2);
    t.doesNotThrow(() => store.append(chain[0]!));
    t.throws(() => store.append(other), /another block 1/);
    await checkBlocks(t, store, chain.slice(0, 2));
    await store.close();
  });

  t.test('store: parts are copied before append returns', async (t) => {
    const store = await (await createSubject(t)).open();
    const [block] = makeChain(1) as [NewBlock];
    const parts = block.parts.map((part) => part.slice());
    store.append({ ...block, parts });
    for (const part of parts) part.fill(0);
    await checkBlocks(t, store, [block]);
    await untilDurable(store, 1);
    await checkBlocks(t, store, [block]);
    await store.close();
  });

  t.test('store: transactions and blocks are found by ID, also after a restart', async (t) => {
    const subject = await createSubject(t);
    const chain = makeChain(40);
    const locations = chain.flatMap(({ number }) =>
      [0, 1, 2].map((index) => ({ block: number, index })),
    );
    const checkLookups = async (store: Store): Promise<void> => {
      for (const location of locations) {
        const envelopeId = envelopeIdOfName(`${location.block}/${location.index}`);
        t.strictSame(await store.transaction(envelopeId), location);
      }
      for (const { number, headerHash } of chain) {
        t.equal(await store.numberOf(hex(headerHash)), number);
      }
      t.equal(await store.transaction(envelopeIdOfName('unknown')), undefined);
      const envelopeIds = Buffer.concat(chain.map((block) => block.envelopeIds));
      const maybe = new Uint8Array(locations.length);
      t.equal(store.mayHave(envelopeIds, locations.length, maybe), locations.length);
      t.ok(maybe.every((value) => value === 1));
    };
    const first = await subject.open();
    for (const block of chain) first.append(block);
    await checkLookups(first);
    await first.close();
    const second = await subject.open();
    await checkLookups(second);
    await second.close();
  });

  t.test('store: most absent transactions are recognised without a disk access', async (t) => {
    const store = await (await createSubject(t)).open();
    for (const block of makeChain(20)) store.append(block);
    const absent = Array.from({ length: 1_000 }, (_, i) => envelopeIdOfName(`absent ${i}`));
    const maybe = new Uint8Array(1_000).fill(9);
    const count = store.mayHave(Buffer.concat(absent), 1_000, maybe);
    t.ok(count < 100, `${count} of 1000 need a disk access`);
    t.equal(
      maybe.reduce((sum, value) => sum + value, 0),
      count,
    );
    await store.close();
  });

  t.test('store: an envelope that is in two blocks is found in the first', async (t) => {
    const store = await (await createSubject(t)).open();
    const [first] = makeChain(1) as [NewBlock];
    store.append(first);
    store.append(nextBlock(first, [namedEnvelope('new'), namedEnvelope('0/1')]));
    t.strictSame(await store.transaction(envelopeIdOfName('0/1')), { block: 0, index: 1 });
    await store.close();
  });

  t.test('store: blocks of several MiB are stored and read', async (t) => {
    const subject = await createSubject(t);
    const chain: NewBlock[] = [];
    for (let i = 0; i < 6; i += 1) {
      const large = namedEnvelope(`large ${i}`, 4_000_000 + i);
      chain.push(nextBlock(chain.at(-1), [large, namedEnvelope(`small ${i}`)]));
    }
    const first = await subject.open();
    for (const block of chain) first.append(block);
    await checkBlocks(t, first, chain);
    await first.close();
    const second = await subject.open();
    await checkBlocks(t, second, chain);
    t.strictSame(await second.transaction(envelopeIdOfName('small 4')), { block: 4, index: 1 });
    await second.close();
  });

  t.test(
    'store: scrub finds no damage in an intact chain, and repair accepts a block in its place only',
    async (t) => {
      const store = await (await createSubject(t)).open();
      const chain = makeChain(7);
      for (const block of chain) store.append(block);
      await untilDurable(store, 7);
      await store.repair(chain[3]!);
      await t.rejects(store.repair({ ...chain[3]!, number: 2 }));
      const seen: unknown[] = [];
      const result = await store.scrub((number, damage) => seen.push([number, damage]));
      t.strictSame(result, { blocks: 7, damaged: 0 });
      t.strictSame(
        seen,
        chain.map(({ number }) => [number, undefined]),
      );
      await store.close();
    },
  );
}
