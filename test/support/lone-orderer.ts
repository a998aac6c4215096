/** The epochs of one orderer without connections, which reads a given chain from the others. Tests tick it. */
import { randomBytes } from 'node:crypto';
import type { Test } from 'tap';
import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import { EpochManager } from '../../orderer/reconfiguration/epoch-manager.ts';
import { JournalReplay } from '../../orderer/recovery/journal-replay.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import { systemTimers } from '../../orderer/runtime/system-timers.ts';
import { nullTransport } from '../../orderer/transport/transport.ts';
import { referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { inlineBlockVerifier } from './inline-block-verifier.ts';
import { memoryDisk } from './memory-folder.ts';
import { memoryJournal } from './memory-journal.ts';
import { memoryStore } from './memory-store.ts';
import { members } from './model-chain.ts';
import { toNewBlock } from './unsigned-chain.ts';

/** Starts the first of `members`, with block 0 in its ledger. */
export async function startLoneOrderer(
  t: Test,
  blocks: readonly Uint8Array[],
  overrides: Partial<Environment> = {},
  replay = new JournalReplay(),
) {
  const store = memoryStore(crypto);
  store.append(toNewBlock(blocks[0]!));
  const journal = memoryJournal();
  /** The heights that the chain follower and the history check are told; 0 for no response. */
  const heights = { follower: 0, check: 0 };
  const open = (name: string) => ({
    name,
    height: async () => heights[name as keyof typeof heights] || Promise.reject(new Error('down')),
    blocks: async (from: number, countMax: number) => blocks.slice(from, from + countMax),
    close() {},
  });
  const ticks = { viewTimeoutTicks: 15, paceTicks: 1, statusTicks: 10, tickMs: 10, sealTicks: 1 };
  const environment: Environment = {
    crypto,
    home: memoryDisk().mount(),
    treeHasher: referenceHasher(crypto.sha256),
    store,
    journal,
    options: { incarnation: 1, poolBytesMax: () => 1 << 24, ...ticks },
    isSelf: ({ id }) => id === 1,
    signer: () => members[0]!.signer,
    bulk: referenceBulk,
    rows: allocateColumns(10_000),
    bufferPool: new BufferPool(1 << 24),
    metrics: new Metrics(),
    blockVerifier: inlineBlockVerifier(crypto),
    signatureVerifiers() {
      throw new Error('anyone may write');
    },
    remoteChains: { addresses: () => ['follower'], addressesOf: () => ['check'], open },
    transport: () => nullTransport,
    random: randomBytes,
    clock: Date.now,
    timers: systemTimers,
    log() {},
    onFatal: (error) => t.error(error),
    onTurnEnd() {},
    onEquivocation() {},
    ...overrides,
  };
  const epochs = new EpochManager(environment, blocks[0]!);
  t.teardown(() => epochs.close());
  await epochs.start(replay, { kind: 'intact' });
  /** Ticks this often, or until `isDone`. */
  async function tick(count: number, isDone = () => false): Promise<void> {
    for (let done = 0; done < count && !isDone(); done++) {
      epochs.tick(0);
      await new Promise(setImmediate);
    }
  }
  return { epochs, store, journal, heights, tick };
}
