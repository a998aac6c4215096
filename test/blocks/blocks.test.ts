import t from 'tap';
import { encodeBlock } from '../../ledger/block.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { BlockReadResult, Store } from '../../ledger/store-interface.ts';
import { type BlocksPort, BlocksStage } from '../../orderer/blocks/blocks.ts';
import { ChannelState } from '../../orderer/blocks/channel-state.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { noopEquivocationDetector } from '../support/noop-equivocation.ts';
import { sealBatch } from '../support/seal-batch.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { queueOf } from '../support/signing.ts';

const n = 4;
const window = 8;
/** Used as the header hash of a block. */
const hashOf = (number: number) => number.toString(16).padStart(64, '0');

const envelopeId = (number: number) => new Uint8Array(32).fill(number);

/**
 * A ledger of blocks 0 … count with one envelope each. Every read of a block waits for `release`.
 */
function slowLedger(count: number) {
  const readers: (() => void)[] = [];
  const read: number[] = [];
  const height = count + 1;
  const store = {
    notes: [],
    height,
    durableHeight: height,
    onDurable: () => undefined,
    numberOf: async (hash: string) => Number.parseInt(hash, 16),
    async block(number: number): Promise<BlockReadResult> {
      read.push(number);
      await new Promise<void>((resolve) => readers.push(resolve));
      return { kind: 'block', bytes: blockOf(number) };
    },
    async blocks(from: number, count: number): Promise<Uint8Array[]> {
      const numbers = Array.from({ length: count }, (_, i) => from + i);
      for (const number of numbers.toReversed()) await this.block(number);
      return numbers.map(blockOf);
    },
  };
  return { store: store as unknown as Store, read, release: () => readers.shift()?.() };
}

function blockOf(number: number): Uint8Array {
  const [hash, empty] = [new Uint8Array(32), new Uint8Array(0)];
  return encodeBlock({
    header: { number, previousHash: hash, dataHash: hash },
    data: [Uint8Array.of(number)],
    metadata: [empty, empty, empty, empty, empty],
  });
}

function checkpointAt(sequence: number, height: number) {
  const tip = hashOf(height - 1);
  const state = new ChannelState(n, window, { height, tip, lastConfigBlock: 0 });
  state.sequence = sequence;
  const certificate = { sequence, height, tip, state: '', signatures: [] };
  return [certificate, state.encode()] as const;
}

const { config } = new SignedChain(1);

type EpochStart = { height?: number; duplicateWindow?: number; previous?: BlocksStage };

function createBlocks(
  store: Store,
  port: Partial<BlocksPort> = {},
  { height = 1, duplicateWindow = 10, previous }: EpochStart = {},
): BlocksStage {
  return new BlocksStage(
    {
      self: 0,
      strictBlocks: false,
      pruning: 'forbidden',
      tickMs: 10,
      viewTimeoutTicks: 15,
      ...byzantineFaultModel(n),
      window,
      checkpointInterval: 4,
      duplicateWindow,
      blockEnvelopesMax: 10,
    },
    {
      // The only envelope of a block is its number.
      bulk: { ...referenceBulk, envelopeIds: (data) => envelopeId(data.at(-1)!) },
      bufferPool: new BufferPool(0),
      onFatal: t.threw,
      store,
      signing: queueOf(generateSigner('ed25519').signer),
      signatories: [],
      epoch: { id: new Uint8Array(32), config },
      summaries: { current: undefined, want() {} },
      configs: { at: () => config },
      equivocationDetector: noopEquivocationDetector(),
      validateConfig: () => undefined,
      port: port as BlocksPort,
    },
    new ChannelState(n, window, { height, tip: hashOf(height - 1), lastConfigBlock: 0 }),
    undefined,
    previous,
  );
}

t.test('blocks: a newer state transfer replaces one whose duplicates are still read', async (t) => {
  const { store, release } = slowLedger(4);
  const blocks = createBlocks(store);
  const first = blocks.installState(...checkpointAt(4, 3));
  const second = blocks.installState(...checkpointAt(8, 5));
  const releaseTimer = setInterval(release, 0);
  t.equal(await first, false, 'replaced by the newer one');
  t.equal(await second, true);
  clearInterval(releaseTimer);
  const found = [1, 2, 3, 4].map(
    (number) => blocks.duplicates.table.find(envelopeId(number))?.high,
  );
  t.strictSame(found, [1, 2, 3, 4], 'the duplicate window belongs to the newer state');
  t.equal(blocks.state.sequence, 8);
});

t.test(
  'blocks: knows the height at the start of its epoch, and after a state transfer',
  async (t) => {
    const { store, release } = slowLedger(6);
    const blocks = createBlocks(store, {}, { height: 3 });
    const releaseTimer = setInterval(release, 0);
    await blocks.installState(...checkpointAt(4, 5));
    await blocks.installState(...checkpointAt(8, 7));
    clearInterval(releaseTimer);
    t.strictSame(
      [0, 4, 8].map((sequence) => blocks.heightAt(sequence)),
      [3, 5, 7],
    );
  },
);

t.test('blocks: a state transfer reads envelope IDs only of blocks that it skipped', async (t) => {
  const { store, read, release } = slowLedger(6);
  const blocks = createBlocks(store);
  const releaseTimer = setInterval(release, 0);
  await blocks.installState(...checkpointAt(4, 5));
  t.strictSame(read.splice(0), [4, 3, 2, 1]);
  await blocks.installState(...checkpointAt(8, 7));
  clearInterval(releaseTimer);
  t.strictSame(read, [6, 5]);
  const found = [1, 4, 5, 6].map(
    (number) => blocks.duplicates.table.find(envelopeId(number))?.high,
  );
  t.strictSame(found, [1, 4, 5, 6]);
});

t.test('blocks: a new epoch continues the duplicate window where that is right', async (t) => {
  const { store, read, release } = slowLedger(6);
  const releaseTimer = setInterval(release, 0);
  t.teardown(() => clearInterval(releaseTimer));
  async function startAfter(next: EpochStart, isPreviousReady = true) {
    const previous = createBlocks(store, {}, { height: 5 });
    if (isPreviousReady) await previous.start();
    read.length = 0;
    const blocks = createBlocks(store, {}, { ...next, previous });
    await blocks.start();
    const covered = [1, 2, 3, 4, 5, 6].filter((number) =>
      blocks.duplicates.table.find(envelopeId(number)),
    );
    return { read: [...new Set(read)], covered };
  }
  t.strictSame(await startAfter({ height: 5 }), { read: [], covered: [1, 2, 3, 4] });
  t.strictSame(
    await startAfter({ height: 7 }),
    { read: [6, 5], covered: [1, 2, 3, 4, 5, 6] },
    'the ledger got blocks from other orderers',
  );
  t.strictSame(
    await startAfter({ height: 3 }),
    { read: [2, 1], covered: [1, 2] },
    'the previous epoch had assembled blocks that this one replaces',
  );
  t.strictSame((await startAfter({ height: 5, duplicateWindow: 2 })).covered, [3, 4]);
  t.strictSame((await startAfter({ height: 5 }, false)).covered, [1, 2, 3, 4]);
});

t.test(
  'blocks: a decided block that the ledger has already is not signed again (M41)',
  async (t) => {
    const { store } = slowLedger(1);
    const compared: number[] = [];
    store.conflictsWith = ({ number }) => {
      compared.push(number);
      return false;
    };
    const unsealed = {
      count: 1,
      envelopes: Buffer.from('envelope'),
      lengths: Uint32Array.of(8),
      envelopeIds: envelopeId(1),
    };
    const header = { origin: 2, incarnation: 1, number: 1, configSequence: 0 };
    const batch = sealBatch(
      referenceBulk,
      new Uint8Array(32),
      header,
      unsealed,
      (bytes) => new Uint8Array(bytes),
      () => new Uint8Array(64),
    );
    const heights: number[] = [];
    const blocks = createBlocks(store, {
      getBatch: () => batch,
      onAssembled: ({ height }) => {
        heights.push(height);
        return false;
      },
      onCertified: () => undefined,
      onAppended: () => undefined,
      onDurable: () => undefined,
      isRecovering: () => true,
    });
    await blocks.installState(...checkpointAt(0, 1));
    const references = [batch.reference];
    const proposal = { content: 'batches', sequence: 1, time: 0, references } as const;
    blocks.addDecision({ sequence: 1, digest: hashOf(1), proposal });
    blocks.advance();
    t.strictSame(heights, [2]);
    t.strictSame(compared, [1], 'the ledger compares the two');
    t.notOk(blocks.isBusy, 'it needs no signatures');
  },
);
