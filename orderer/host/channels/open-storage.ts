/**
 * Opens what a channel has on disk: its ledger, its journal and its evidence. Decides whether the
 * journal can be trusted, and marks the folder as used by this run.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { diskFolder } from '../../../base/io/disk.ts';
import { toHex } from '../../../base/text.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { openStore } from '../../../ledger/store/disk-store.ts';
import type { OnProgress, Store } from '../../../ledger/store-interface.ts';
import { readGenesis } from '../../../ledger/verify/audit.ts';
import { EvidenceFile } from '../../evidence/evidence-file.ts';
import { FileError } from '../../files/stored-file.ts';
import { readStoredFormat } from '../../files/stored-format.ts';
import { openJournal } from '../../journal/disk-journal.ts';
import type { Log } from '../../observability/log.ts';
import { blockFileBytes, journalFileBytes } from '../../pruning/disk-budget.ts';
import { HeightMark, isOverwrittenFolder, markFolderName } from '../../recovery/height-mark.ts';
import {
  isCopiedFolder,
  isSameMachineStart,
  nextIncarnation,
  readIncarnation,
  readMachineStart,
} from '../../recovery/incarnation.ts';
import { JournalReplay } from '../../recovery/journal-replay.ts';
import { repeatAligned } from '../../runtime/aligned-timers.ts';
import { systemTimers } from '../../runtime/system-timers.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { recentBytesMax } from './channel-memory.ts';

/** `home` is the folder of the channel. */
export type StorageSettings = Pick<OrdererConfig, 'id' | 'home' | 'durability' | 'copiedFolder'> & {
  /** The file with block 0, for errors. */
  readonly genesis?: string;
  readonly segmentBytesMin?: number;
  /** By default, all blocks are kept. */
  readonly ledger?: Pick<OrdererConfig['ledger'], 'keepDays'>;
  /** The part of `ledger.keepGigabytes` that falls to this channel now, in bytes. By default, it is infinite. */
  readonly diskShareBytes?: () => number;
  /** How often the channel checks that no other process has started in its folder. */
  readonly folderCheckMs?: number;
};

/** Settings for the channels of which an orderer may have many: its start reads the whole journal of each. */
export const oneOfMany = { segmentBytesMin: 4 << 20, folderCheckMs: 10_000 } as const;

export type StorageHost = {
  readonly log: Log;
  readonly onFatal: (error: Error) => void;
  readonly onProgress?: OnProgress | undefined;
  readonly onJournalWrite: (ms: number) => void;
  /** Is given a function that closes it for each part that has been opened, also if a later one fails. */
  readonly onOpened: (close: () => unknown) => void;
};

const copyCause =
  'the folder was copied, or restored from a copy, since the last start. If it is certainly the newest state, the setting copiedFolder=vote avoids this';

export async function openStorage(
  settings: StorageSettings,
  genesisBlock: Uint8Array,
  { log, onFatal, onProgress, onJournalWrite, onOpened }: StorageHost,
) {
  const format = readStoredFormat(settings.home);
  const home = diskFolder(settings.home);
  const { hash: genesis, newBlock } = readGenesis(fastestCrypto, genesisBlock);
  let heightMark: HeightMark | undefined;
  onOpened(() => heightMark?.close());

  const onNote = (note: string): void => log({ level: 'warn', message: 'ledger', note });
  const { diskShareBytes = () => Number.POSITIVE_INFINITY, segmentBytesMin } = settings;
  const store = await openStore({
    segmentBytesPreferred: () => blockFileBytes(diskShareBytes()),
    recentBytes: recentBytesMax,
    home,
    crypto: fastestCrypto,
    onFatal,
    onNote,
    onProgress,
  });
  onOpened(() => store.close());
  store.notes.forEach(onNote);
  const intactHeight = store.notes.length === 0 ? store.height : undefined;
  if (store.conflictsWith(newBlock)) throw await otherGenesisError(settings, store, genesis);
  store.append(newBlock);

  const journalReplay = new JournalReplay();
  const isCopy =
    settings.copiedFolder === 'recover' &&
    ((await isCopiedFolder(home)) || (await isOverwrittenFolder(home, intactHeight)));
  const { journal, state, isCut, isEarlierFormat } = await openJournal(
    {
      folder: home.folder('journal'),
      orderer: settings.id,
      genesis,
      mode: settings.durability,
      segmentBytesMin,
      segmentBytesPreferred: () => journalFileBytes(diskShareBytes()),
      lossCause: isCopy ? copyCause : undefined,
      mark: {
        folder: home.folder(markFolderName),
        setTimer: (action, delayMs) => systemTimers.after(delayMs, action),
        onError: ({ message: why }) =>
          log({ level: 'warn', message: 'mark of the journal not renamed', why }),
      },
      onFatal,
      onWritten: onJournalWrite,
    },
    (record) => journalReplay.visit(record),
  );
  onOpened(() => journal.close());
  if (isCut) log({ level: 'info', message: 'journal: the last write was incomplete' });

  // Only now: this marks the folder as known, and the journal must have recorded a loss before.
  const machineStart = readMachineStart();
  const mayBeSnapshot =
    settings.copiedFolder !== 'recover' || // copies are not recognised
    machineStart === undefined ||
    !(await isSameMachineStart(home, machineStart));
  const incarnation = await nextIncarnation(home, Date.now, sleep, machineStart);
  heightMark = await HeightMark.create(home, ({ message: why }) =>
    log({ level: 'warn', message: 'height mark not renamed', why }),
  );
  heightMark?.advance(store.durableHeight);
  store.onDurable((height) => heightMark?.advance(height));

  // The ledger's lock prevents this, except on some network file systems.
  const stopFolderCheck = repeatAligned(settings.folderCheckMs ?? 2_000, async () => {
    const newest = await readIncarnation(home).catch(() => undefined);
    if (newest === undefined || newest <= incarnation) return;
    onFatal(new Error(`a newer process uses ${settings.home}: this one ends`));
  });
  onOpened(stopFolderCheck);

  const evidence = await EvidenceFile.open(home, onFatal);
  onOpened(() => evidence.close());
  if (evidence.isReplaced) {
    const why = 'the file cannot be read: moved it to evidence.aside';
    log({ level: 'warn', message: 'evidence lost', why });
  }
  return {
    store,
    journal,
    journalReplay,
    journalState: state,
    evidence,
    incarnation,
    format,
    mayBeSnapshot,
    hasEarlierJournal: isEarlierFormat,
  };
}

async function otherGenesisError(
  { home, genesis: file = 'the genesis block' }: StorageSettings,
  store: Store,
  hash: Uint8Array,
): Promise<FileError> {
  const stored = await store.block(0);
  const own =
    stored.kind === 'block' ? toHex(readGenesis(fastestCrypto, stored.bytes).hash) : 'another one';
  const hashes = `its hash is ${toHex(hash)}, and block 0 of the ledger has ${own}`;
  const remedy = 'copy the right file from another orderer, or give this orderer a new folder';
  return new FileError(
    `${file} belongs to another network than the ledger in ${home} (${hashes}): ${remedy}`,
  );
}
