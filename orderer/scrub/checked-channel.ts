/** Provides a running or a stopped channel to the checks of `channel-files.ts`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { diskFolder, type Folder } from '../../base/io/disk.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { openStore } from '../../ledger/store/disk-store.ts';
import { fileNames } from '../../ledger/store/file-names.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { identifyLog } from '../../proofs/chain-policy.ts';
import { checkStoppedTree } from '../../proofs/log/tree-check.ts';
import { nativeHasher, referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { ConfigHistory } from '../epoch/config-history.ts';
import { EvidenceFile } from '../evidence/evidence-file.ts';
import { explainStartError } from '../files/start-error.ts';
import { readStoredFormat } from '../files/stored-format.ts';
import type { Owner } from '../journal/group.ts';
import { readMarkedGroups } from '../journal/position-mark.ts';
import { createAllocator, verifyJournal } from '../journal/verify-journal.ts';
import {
  describeUnfit,
  fitsLedger,
  needsSummary,
  readSummaryFile,
} from '../pruning/summary-file.ts';
import { hasReportedQuorum } from '../reconfiguration/amnesia-recovery.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import { markFolderName } from '../recovery/height-mark.ts';
import { type CheckedChannel, wasStarted } from './channel-files.ts';

type RunningParts = Pick<
  CheckedChannel,
  'home' | 'genesisFile' | 'store' | 'evidence' | 'format' | 'incarnation'
> & {
  readonly epochs: EpochManager;
  readonly journal: { check(): Promise<string | undefined> };
  /** Closes the channel soon, and opens it again. */
  readonly reopen: (why: string) => void;
};

export function checkedWhileRunning({
  epochs,
  journal,
  reopen,
  ...parts
}: RunningParts): CheckedChannel {
  /**
   * A running orderer still knows the votes that its journal has lost. It forgets them when it opens the channel
   * again, and then only a quorum of the others can readmit it.
   */
  async function repairByOpening(why: string, discarded?: string): Promise<string> {
    if (epochs.self >= 0 && !hasReportedQuorum(epochs.channel))
      return `${why}. The repair would interrupt this orderer, which the quorum needs: repeat the check when the others are ready, or restart this orderer`;
    if (discarded !== undefined) await parts.home.remove(discarded);
    reopen(why);
    return why;
  }

  async function checkJournal(): Promise<string | undefined> {
    const why = await journal.check().catch((error) => {
      throw explainStartError(error, parts.home.path);
    });
    if (why !== undefined) return repairByOpening(why);
    const { recovering, self } = epochs.channel.consensus;
    if (!recovering || self < 0) return undefined;
    return `the orderer may have lost votes, and ${epochs.recoveryWait}`;
  }

  return {
    ...parts,
    configs: epochs.configs,
    repairByOpening,
    checkJournal,
    checkTree: () => epochs.transparencyLog.check(),
    checkSummary: () => epochs.summaries.check(),
  };
}

export type StoppedChannel = {
  readonly folder: string;
  readonly genesisFile: string;
  /** The owner that its journal names. */
  readonly orderer: number;
};

/** Opens the ledger for the time of `use`. `onNote` is told what the opening has found and repaired. */
export async function withStoppedChannel<T>(
  { folder, genesisFile, orderer }: StoppedChannel,
  onNote: (note: string) => void,
  use: (channel: CheckedChannel) => Promise<T>,
): Promise<T> {
  // Opening a store would create it.
  for (const path of [folder, join(folder, fileNames.ledger)])
    if (!existsSync(path)) throw new Error(`${path} is missing`);
  const [home, format] = [diskFolder(folder), readStoredFormat(folder)];
  const store = await openStore({ home, crypto, onNote });
  let evidence: EvidenceFile | undefined;
  try {
    for (const note of store.notes) onNote(note);
    await store.keep([0]);
    const first = await store.block(0);
    const genesis = attempt(
      () =>
        readAnchor(crypto, first.kind === 'block' ? first.bytes : readFileSync(genesisFile))
          .genesis,
    );
    if (genesis === undefined)
      throw new Error(`${genesisFile} is missing or damaged: copy it from another orderer`);
    const configs = new ConfigHistory(genesis);
    await configs.load(crypto, store);
    evidence = await EvidenceFile.open(home, ({ message }) => onNote(message));
    if (evidence.isReplaced) onNote(`the evidence in ${folder} cannot be read: moved it aside`);
    const repairByOpening = async (why: string) => `${why}: the next start replaces it`;
    const checkJournal = async () => {
      const why = await checkStoppedJournal(home, { orderer, genesis: genesis.hash }, onNote);
      return why && repairByOpening(why);
    };
    const checkTree = async () => {
      if (configs.unreadableBlocks.length > 0)
        return 'it cannot be checked while a config block is damaged';
      const log = identifyLog(configs.upTo(store.height));
      const treeHasher = nativeHasher() ?? referenceHasher(crypto.sha256);
      return log && checkStoppedTree({ home, store, crypto, treeHasher }, log);
    };
    const parts = { home, genesisFile, store, configs, evidence, format, incarnation: undefined };
    const isConsenter = configs.newest.consenters.some(({ id }) => id === orderer);
    const checkSummary = async () => (isConsenter ? checkStoppedSummary(parts) : undefined);
    return await use({ ...parts, repairByOpening, checkJournal, checkTree, checkSummary });
  } finally {
    await evidence?.close();
    await store.close();
  }
}

async function checkStoppedJournal(
  home: Folder,
  owner: Owner,
  onNote: (note: string) => void,
): Promise<string | undefined> {
  const folder = home.folder('journal');
  if (!existsSync(folder.path) && !(await wasStarted(home))) {
    onNote(`${home.path} has no journal, as after a restore`);
    return undefined;
  }
  const { allocate, free } = createAllocator();
  const [marked] = await readMarkedGroups(home.folder(markFolderName));
  const found = await verifyJournal(folder, owner, allocate, marked).finally(free);
  return found.kind === 'amnesia' ? found.why : undefined;
}

async function checkStoppedSummary({
  home,
  store,
  configs,
}: Pick<CheckedChannel, 'home' | 'store' | 'configs'>): Promise<string | undefined> {
  if (!(await needsSummary({ store, configs }))) return undefined;
  const summary = await readSummaryFile(crypto, home);
  return summary && fitsLedger(summary, store) ? undefined : describeUnfit(summary);
}
