/**
 * Interrupts a store at every sync of a simulated disk: by killing its process, by a power failure,
 * and by disk errors (D1 D3 D5 D22 P1). Some of the stores prune meanwhile, and some have lost
 * their database.
 */
import t from 'tap';
import type { Folder } from '../../../base/io/disk.ts';
import { DualSlotFile } from '../../../base/io/dual-slot-file.ts';
import { toHex } from '../../../base/text.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { BlockFiles } from '../../../ledger/store/block-files.ts';
import { DiskChain } from '../../../ledger/store/disk-chain.ts';
import { fileNames } from '../../../ledger/store/file-names.ts';
import { emptyTip, openChain } from '../../../ledger/store/open-chain.ts';
import type { Store } from '../../../ledger/store-interface.ts';
import { MemoryDatabase } from '../../support/memory-database.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { makeChain } from '../../support/unsigned-chain.ts';
import { VirtualDisk } from '../../support/virtual-disk.ts';

const chain = makeChain(50);
const unlimited = Number.POSITIVE_INFINITY;
const crashKinds = ['killed process', 'power failure', 'disk error', 'full disk'] as const;
type CrashKind = (typeof crashKinds)[number];

class Machine {
  readonly #disk: VirtualDisk;
  readonly #random: SeededRandom;
  readonly database = new MemoryDatabase();
  /** The problems that the store has found. */
  readonly notes: string[] = [];
  /** Syncs until the interruption. */
  #stepsLeft = unlimited;
  #onInterrupt: (end: () => void) => void = () => {};
  /** Blocks that were reported durable. */
  #durableHeight = 0;
  /** The highest block that `prune` was called for. */
  #oldestMax = 0;
  readonly #prunes: boolean;

  constructor(seed: number) {
    this.#prunes = seed >= 6;
    this.#random = new SeededRandom(BigInt(seed), 'disk');
    this.#disk = new VirtualDisk({
      random: this.#random,
      scheduleCompletion: (end) => {
        if (this.#stepsLeft-- > 0) queueMicrotask(end);
        else this.#onInterrupt(end);
      },
    });
  }

  async create(): Promise<void> {
    await (await DualSlotFile.create(this.#disk.mount(), fileNames.tip, emptyTip)).close();
  }

  async #open(folder: Folder): Promise<Store> {
    const blocks = folder.folder('ledger/blocks');
    const randomBytes = (count: number) => this.#random.bytes(count);
    const onNote = (note: string) => this.notes.push(note);
    const callbacks = { crypto: nodeCrypto, onFatal() {}, onNote, onProgress() {} };
    const sources = {
      ...callbacks,
      folder: blocks,
      files: await BlockFiles.open(blocks, { segmentBytes: 4_000, randomBytes }),
      // Each write to the database is a step at which the process can be interrupted.
      openDatabase: this.database.opener(() =>
        folder
          .folder('database')
          .list()
          .then(() => this.#step()),
      ),
    };
    const tip = await DualSlotFile.open(folder, fileNames.tip);
    const setTimer = (action: () => void) => {
      setImmediate(action);
      return () => {};
    };
    const chain = await DiskChain.open(sources, tip?.value.height ?? unlimited);
    return openChain(
      { ...callbacks, home: folder, setTimer, recentBytes: () => 2_000 },
      chain,
      this.notes,
    );
  }

  #step(): Promise<void> {
    return new Promise((end) => (this.#stepsLeft-- > 0 ? end() : this.#onInterrupt(end)));
  }

  /**
   * Opens the store, checks it, appends `writes` groups of blocks and closes it. Returns false if
   * it was interrupted.
   */
  async run(writes: number, steps = unlimited, crashKind: CrashKind = 'killed process') {
    this.#stepsLeft = steps;
    let isComplete = true;
    const interrupted = new Promise<void>((resolve) => {
      this.#onInterrupt = (step) => {
        isComplete = false;
        setImmediate(resolve);
        if (crashKind !== 'disk error' && crashKind !== 'full disk') return;
        this.#stepsLeft = unlimited;
        this.#disk.faults.add(crashKind === 'full disk' ? 'full' : 'failing');
        queueMicrotask(step);
      };
    });
    const running = this.#append(writes).catch((error) => {
      if (error.code !== 'EIO' && error.code !== 'ENOSPC') throw error;
    });
    await Promise.race([running, interrupted]);
    if (crashKind === 'power failure') this.database.cutPower(this.#random);
    if (crashKind === 'power failure') this.#disk.cutPower();
    else this.#disk.detach();
    this.#disk.faults.clear();
    return isComplete;
  }

  async #append(writes: number): Promise<void> {
    const store = await this.#open(this.#disk.mount());
    if (store.height < this.#durableHeight)
      throw new Error(`lost blocks ${store.height} to ${this.#durableHeight - 1}`);
    if (store.oldest > this.#oldestMax) throw new Error(`pruned block ${store.oldest - 1}`);
    for (const number of [
      ...store.kept,
      ...chain.slice(store.oldest, store.height).map((b) => b.number),
    ]) {
      const { parts, headerHash } = chain[number]!;
      if ((await store.numberOf(toHex(headerHash))) !== number)
        throw new Error(`block ${number} is not found by its hash`);
      const found = await store.block(number);
      if (found.kind !== 'block') throw new Error(`block ${number}: ${JSON.stringify(found)}`);
      if (!Buffer.concat(parts).equals(found.bytes)) throw new Error(`block ${number} is wrong`);
    }
    this.#durableHeight = store.height;
    let onWritten = (): void => {};
    store.onDurable((height) => {
      this.#durableHeight = height;
      if (height === store.height) onWritten();
    });
    for (let write = 0; write < writes; write++) {
      const isWritten = new Promise<void>((resolve) => {
        onWritten = resolve;
      });
      for (const block of chain.slice(store.height, store.height + 1 + (write % 4)))
        store.append(block);
      await isWritten;
      if (this.#prunes) await this.#prune(store, write);
    }
    await store.close();
  }

  /** Deletes all segments but the newest; once, skips blocks. */
  async #prune(store: Store, write: number): Promise<void> {
    const oldest = write === 5 ? store.height + 2 : (await store.pruningPoints()).at(-1)?.number;
    if (oldest === undefined) return;
    this.#oldestMax = oldest;
    await store.prune({
      oldest,
      previousHash: chain[oldest - 1]!.headerHash,
      kept: [chain[oldest - 1]!],
    });
  }
}

for (const crashKind of crashKinds) {
  t.test(`store: a ${crashKind} at any sync loses and damages no durable block`, async (t) => {
    let crashes = 0;
    for (const seed of [0, 1, 6, 7]) {
      for (let steps = 0, isComplete = false; !isComplete; steps++, crashes++) {
        const machine = new Machine(seed);
        await machine.create();
        await machine.run(seed % 4);
        if (seed % 2 === 1) machine.database.clear();
        try {
          isComplete = await machine.run(8, steps, crashKind);
          // What this start reports as durable must survive a power failure directly after it.
          await machine.run(0, unlimited, 'power failure');
          if (crashKind === 'killed process' && machine.notes.length > 0)
            throw new Error(`it looks like damage: ${machine.notes}`);
          await machine.run(2, unlimited, 'power failure');
          await machine.run(0);
        } catch (error) {
          t.fail(`seed ${seed}, after ${steps} steps: ${(error as Error).message}`);
        }
      }
    }
    t.ok(crashes > 60, `${crashes} crashes`);
  });
}
