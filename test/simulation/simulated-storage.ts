/**
 * The home folder of a simulated orderer: the shipped journal, ledger and incarnation counter on a
 * faulty disk. Durable records and appended blocks are reported to the invariant checker.
 */
import type { Folder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import type { SetTimer } from '../../ledger/store/chain-store.ts';
import { fileNames } from '../../ledger/store/file-names.ts';
import { emptyTip, openChain } from '../../ledger/store/open-chain.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { createJournal, openJournal } from '../../orderer/journal/disk-journal.ts';
import type { Journal, JournalRecord, JournalState } from '../../orderer/journal/journal.ts';
import type { JournalLocation } from '../../orderer/journal/journal-options.ts';
import {
  createIncarnation,
  isCopiedFolder,
  nextIncarnation,
} from '../../orderer/recovery/incarnation.ts';
import { JournalReplay } from '../../orderer/recovery/journal-replay.ts';
import { type DiskFault, VirtualDisk } from '../support/virtual-disk.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';
import { openSimulatedChain, SimulatedTable } from './simulated-table.ts';

/** Small, so that a journal of some seconds has several segments. A large batch gets a larger one. */
const segmentSizes = {
  segmentBytesMin: 2 ** 17,
  segmentBytesPreferred: () => 2 ** 17,
  segmentBytes: 2 ** 25,
};
/** Room for a few blocks only, so that the ring wraps around. */
const recentBlocksBytes = 64 * 1024;

/** Counted when a fault takes effect. Some are also the names of the injected faults. */
const diskFaultEvents: Readonly<Record<DiskFault, string>> = {
  failing: 'failingDisk',
  full: 'fullDisk',
  lying: 'sync ignored',
  misdirecting: 'write misdirected',
  offline: 'offlineDisk',
};

export type OpenedStorage = {
  readonly home: Folder;
  readonly incarnation: number;
  readonly store: Store;
  readonly journal: Journal;
  readonly state: JournalState;
  readonly journalReplay: JournalReplay;
};

export class SimulatedStorage {
  readonly disk: VirtualDisk;
  readonly blockTable = new SimulatedTable();
  /** Added to the duration of each sync, to simulate a slow disk. */
  syncMsMin = 0;
  readonly #repairedBlocks: SimulatedTable;
  readonly #cluster: SimulatedCluster;
  readonly #orderer: SimulatedOrderer;
  #isInitialized = false;

  constructor(cluster: SimulatedCluster, orderer: SimulatedOrderer) {
    this.#cluster = cluster;
    this.#orderer = orderer;
    this.#repairedBlocks = new SimulatedTable((copies) => {
      for (const { number, bytes } of copies) {
        if (this.blockTable.corruptBlocks.has(number)) cluster.countEvent('block repaired');
        cluster.checker.onBlockCopied(orderer.id, bytes);
      }
    });
    this.disk = new VirtualDisk({
      random: cluster.random.disk,
      scheduleCompletion: (end) => {
        cluster.work.fileWrites++;
        if (this.#isInitialized) this.#schedule(cluster.profile.syncMs, end, this.syncMsMin);
        else queueMicrotask(end);
      },
      onFault: (fault) => cluster.countEvent(diskFaultEvents[fault]),
    });
  }

  #schedule(delayMsMax: number, action: () => void, delayMsMin = 0): void {
    const { random, areFaultsOver } = this.#cluster;
    this.#orderer.scheduleIfAlive(
      delayMsMin + random.disk.between(0, areFaultsOver ? Math.min(1, delayMsMax) : delayMsMax),
      action,
    );
  }

  readonly #setTimer: SetTimer = (action, delayMs) => {
    let isCancelled = false;
    this.#orderer.scheduleIfAlive(delayMs, () => {
      if (!isCancelled) action();
    });
    return () => {
      isCancelled = true;
    };
  };

  /** Creates the files as `network init` does. No fault occurs meanwhile. */
  async #initialize(): Promise<void> {
    const folder = this.disk.mount();
    await createIncarnation(folder);
    await createJournal(this.#journalOptions(folder));
    await (await DualSlotFile.create(folder, fileNames.tip, emptyTip)).close();
    this.#isInitialized = true;
  }

  #journalOptions(folder: Folder): JournalLocation {
    const { genesisHash } = this.#cluster;
    const { id } = this.#orderer;
    return {
      folder: folder.folder('journal'),
      orderer: id + 1,
      genesis: genesisHash,
      ...segmentSizes,
    };
  }

  /** Opens the files for a new process. `onFatal` is called when a disk error must end it. */
  async open(clock: () => number, onFatal: (error: Error) => void): Promise<OpenedStorage> {
    if (!this.#isInitialized) await this.#initialize();
    const { profile, checker } = this.#cluster;
    const folder = this.disk.mount();
    const store = await this.#openObservedStore(folder, onFatal);
    const journalReplay = new JournalReplay();
    /** Those of the newest epoch. The checker could not tell to which epoch earlier ones belong. */
    let records: JournalRecord[] = [];
    const { journal, state } = await openJournal(
      {
        ...this.#journalOptions(folder),
        mode: profile.mode,
        clock: () => this.#cluster.eventQueue.now,
        lossCause: (await isCopiedFolder(folder)) ? 'the folder was copied' : undefined,
        mark: { folder: folder.folder('mark'), setTimer: this.#setTimer, onError: () => {} },
        onFatal,
      },
      (record) => {
        journalReplay.visit(record);
        if (record.kind === recordKinds.epochStart) records = [];
        records.push({ ...record, bytes: Uint8Array.from(record.bytes) });
      },
    );
    for (const { kind, sequence, view, bytes } of records)
      checker.onRecordDurable(this.#orderer.id, kind, sequence, view, bytes);
    const incarnation = await nextIncarnation(
      folder,
      clock,
      (ms) => new Promise<void>((resolve) => this.#orderer.scheduleIfAlive(ms, resolve)),
    );
    return {
      home: folder,
      incarnation,
      store,
      journal: this.#observeJournal(journal),
      state,
      journalReplay,
    };
  }

  async #openObservedStore(folder: Folder, onFatal: (error: Error) => void): Promise<Store> {
    const { profile, keys, checker, genesisHash, genesisBlock } = this.#cluster;
    const ioDelay = (operation: 'read' | 'write'): Promise<void> =>
      new Promise((resolve) => {
        if (operation === 'write') this.#cluster.work.ledgerWrites++;
        this.#schedule(operation === 'read' ? profile.readMs : profile.ledgerMs, resolve);
      });
    const store = await openChain(
      {
        home: folder,
        crypto: keys,
        onFatal,
        onNote: () => {},
        setTimer: this.#setTimer,
        recentBytes: () => recentBlocksBytes,
      },
      openSimulatedChain(keys, this.blockTable, this.#repairedBlocks, ioDelay, (range) =>
        checker.onPruned(this.#orderer.id, range.oldest, range.previousHash),
      ),
      [],
    );
    const envelopeIds = new Uint8Array(0);
    store.append({ number: 0, headerHash: genesisHash, parts: [genesisBlock], envelopeIds });
    checker.onLedgerOpened(this.#orderer.id, store.height);
    return this.#observeStore(store);
  }

  /** Reports each appended block to the checker. */
  #observeStore(store: Store): Store {
    const { id } = this.#orderer;
    const append = store.append.bind(store);
    store.append = (block: NewBlock): void => {
      const isNew = block.number === store.height;
      append(block);
      if (!isNew) return;
      this.#cluster.trace(id, 'block', block.headerHash);
      this.#cluster.checker.onBlockAppended(id, Buffer.concat(block.parts));
    };
    return store;
  }

  /** Reports each durable record to the checker. */
  #observeJournal(journal: Journal): Journal {
    const { id } = this.#orderer;
    type AppendedRecord = Parameters<Journal['append']>;
    let pendingRecords: AppendedRecord[] = [];
    return {
      mode: journal.mode,
      append(...[kind, sequence, view, parts]: AppendedRecord) {
        journal.append(kind, sequence, view, parts);
        pendingRecords.push([kind, sequence, view, [Buffer.concat(parts)]]);
      },
      whenDurable: (done) => {
        const durableRecords = pendingRecords;
        pendingRecords = [];
        journal.whenDurable(() => {
          if (!this.disk.faults.has('lying') && !this.disk.isDurable('journal/segment'))
            this.#cluster.addFailure(`orderer ${id}: reported a record as durable that is not`);
          for (const [kind, sequence, view, [bytes]] of durableRecords)
            this.#cluster.checker.onRecordDurable(id, kind, sequence, view, bytes!);
          done();
        });
      },
      trim: (sequence) => journal.trim(sequence),
      startOver: () => journal.startOver(),
      discountPause: (ms) => journal.discountPause(ms),
      get waitMs() {
        return journal.waitMs;
      },
      statistics: () => journal.statistics(),
      close: () => journal.close(),
    };
  }

  /** True if every corrupt block has been repaired. */
  get isLedgerIntact(): boolean {
    return [...this.blockTable.corruptBlocks].every((number) =>
      this.#repairedBlocks.isIntact(number),
    );
  }

  /** Removes all files, or only the folder of the ledger. */
  wipe(folder?: 'ledger/'): void {
    this.disk.wipe(folder);
    this.blockTable.truncate(0);
    this.#repairedBlocks.truncate(0);
  }

  /** Saves the state of all storage. The returned function restores it; see `VirtualDisk`. */
  snapshot(): (method: 'image' | 'files') => void {
    const restores = [this.disk, this.blockTable, this.#repairedBlocks].map((component) =>
      component.snapshot(),
    );
    return (method) => {
      for (const restore of restores) restore(method);
    };
  }

  /** The process ends in the middle of its work. */
  crash(hasPower: boolean): void {
    if (hasPower) this.disk.detach();
    else this.disk.cutPower();
    for (const table of [this.blockTable, this.#repairedBlocks])
      table.crash(this.#cluster.random.disk.chance(0.5));
  }
}
