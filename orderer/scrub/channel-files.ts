/**
 * Every file in the folder of a channel, with its check. A check reads from the disk, and begins the repair of what
 * it finds. It does not wait for that: only a later check that finds nothing shows that the repair has worked.
 * `steps.ts` checks the blocks. `test/scrub/every-file.test.ts` fails if a real folder has a file that this table lacks,
 * unless `test/recovery/file-damage.ts` says why nothing depends on its content.
 *
 * Blocks and the summary are fetched. The database, the index, the pruning marks, `genesis.block` and the Merkle tree
 * are rebuilt from the blocks. The journal, `mark/`, `boot` and `tip` are replaced when the channel is opened again.
 * `format`, `evidence` and `_tls-keys.pem` are written again by an orderer that has run since before the damage.
 *
 * At a stopped orderer, some losses look like the result of a crash or of an earlier version, and are not reported: a
 * missing `format` or mark, and a missing or older database, index, `tip`, head of the tree, `evidence` or `_tls-keys.pem`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { Folder } from '../../base/io/disk.ts';
import { DualSlotFile } from '../../base/io/dual-slot-file.ts';
import { writeFileDurably } from '../../base/io/durable-write.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { fileNames } from '../../ledger/store/file-names.ts';
import { checkGuards } from '../../ledger/store/version-guards.ts';
import type { Damage, Store } from '../../ledger/store-interface.ts';
import { isMeantAsAnchor, readAnchor } from '../../ledger/verify/anchor.ts';
import { treeFolderName } from '../../proofs/log/tree-files.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import {
  type EvidenceFile,
  evidenceFileName,
  hasValidSignatures,
} from '../evidence/evidence-file.ts';
import { formatFileName, readStoredFormat } from '../files/stored-format.ts';
import { summaryFileName } from '../pruning/summary-file.ts';
import { markFolderName } from '../recovery/height-mark.ts';
import { bootFileName } from '../recovery/incarnation.ts';

/** Why a file is damaged; undefined if it is not. */
type Finding = Promise<string | undefined>;

/** A channel whose ledger is open, in its orderer or in the command. */
export type CheckedChannel = {
  readonly home: Folder;
  readonly genesisFile: string;
  readonly store: Store;
  readonly configs: ConfigHistory;
  readonly evidence: EvidenceFile;
  /** As the folder had it when it was opened. */
  readonly format: number | undefined;
  /** Undefined if the orderer is stopped. */
  readonly incarnation: number | undefined;
  checkJournal(): Finding;
  checkTree(): Finding;
  checkSummary(): Finding;
  /**
   * Has the channel opened again, which replaces the files that only it writes. `discarded`: one that the opening
   * must not believe. Returns `why` with what happens next.
   */
  repairByOpening(why: string, discarded?: string): Promise<string>;
};

type StoredFiles = {
  /** Matches their paths in the folder of the channel. */
  readonly paths: RegExp;
  readonly check: (channel: CheckedChannel) => Promise<Damage[]>;
};

const checkOf =
  (name: string, find: (channel: CheckedChannel) => Finding): StoredFiles['check'] =>
  async (channel) => {
    const why = await find(channel);
    return why === undefined ? [] : [{ subject: join(channel.home.path, name), why }];
  };

/** In the order of the checks. What an opening of the channel needs comes first. */
export const channelFiles: readonly StoredFiles[] = [
  { paths: /^format$/, check: checkOf(formatFileName, checkFormat) },
  {
    paths: /^ledger\/(blocks|repaired)\/(CURRENT|FORMAT-\d)$/,
    check: ({ home }) => checkGuards(home.folder(fileNames.ledger)),
  },
  {
    paths:
      /^ledger\/(blocks\/(oldest|kept)-|index\/run-|database\/(CURRENT|MANIFEST|\d+\.(log|ldb)))/,
    check: ({ store }) => store.checkFiles(),
  },
  { paths: /^genesis\.block$/, check: checkGenesis },
  { paths: /^evidence$/, check: checkOf(evidenceFileName, checkEvidence) },
  {
    paths: /^ledger\/summary$/,
    check: checkOf(summaryFileName, (channel) => channel.checkSummary()),
  },
  { paths: /^tip$/, check: checkOf(fileNames.tip, checkTip) },
  { paths: /^boot$/, check: checkOf(bootFileName, checkBoot) },
  { paths: /^journal\/segment-/, check: checkOf('journal', (channel) => channel.checkJournal()) },
  { paths: /^mark\/(journal-)?\d+-\d+$/, check: checkOf(markFolderName, checkMarks) },
  {
    paths: /^ledger\/merkle\/(head$|tiles-)/,
    check: checkOf(treeFolderName, (channel) => channel.checkTree()),
  },
];

async function checkFormat({ home, format }: CheckedChannel): Finding {
  if (format === undefined || attempt(() => readStoredFormat(home.path)) === format)
    return undefined;
  await writeFileDurably(join(home.path, formatFileName), `${format}\n`);
  return 'it is missing, or has changed since the start';
}

async function checkGenesis({
  genesisFile: subject,
  store,
  configs,
}: CheckedChannel): Promise<Damage[]> {
  const hash = attempt(() => readAnchor(crypto, readFileSync(subject)).genesis.hash);
  if (hash !== undefined && equalBytes(hash, configs.at(0).hash)) return [];
  const leaveToOperator = (why: string): Damage[] => [
    { subject, why: `${why}: copy the right file from another orderer`, needsOperator: true },
  ];
  // A valid block is not replaced. It is what the operator trusts, and the ledger may be the wrong one.
  if (hash !== undefined) return leaveToOperator('it is of another chain than the ledger');
  if (attempt(() => isMeantAsAnchor(readFileSync(subject))))
    return leaveToOperator('it is a damaged trust anchor');
  const why = 'it is missing or damaged';
  try {
    const found = await store.block(0);
    if (found.kind !== 'block') throw new Error('block 0 of the ledger is damaged, too');
    await writeFileDurably(subject, found.bytes);
    return [{ subject, why }];
  } catch (error) {
    return leaveToOperator(`${why}, and was not replaced (${(error as Error).message})`);
  }
}

function checkEvidence({ evidence, configs }: CheckedChannel): Finding {
  return evidence.check((item) => {
    const block = Number(item.members.configBlock);
    const config = configs.at(block + 1);
    // Evidence is not given up because the ledger lacks its config at present.
    return config.block === block ? hasValidSignatures(crypto, config, item) : block > 0;
  });
}

/** Undefined unless all that was written to the file is intact. */
async function readSlots(home: Folder, name: string) {
  const file = await DualSlotFile.open(home, name);
  await file?.close();
  return file?.isTorn ? undefined : file?.value;
}

async function checkTip({ home, store, repairByOpening }: CheckedChannel): Finding {
  // A ledger that has skipped pruned blocks writes the file with its next block.
  const heightMin = store.durableHeight > store.oldest ? store.durableHeight : 0;
  const tip = await readSlots(home, fileNames.tip);
  if (tip === undefined) return repairByOpening('it is missing or damaged', fileNames.tip);
  const { height, hash } = tip;
  if (height > store.height)
    return `the ledger lacks its blocks ${store.height} to ${height - 1}, which a running orderer fetches from the others. If the chain has no such blocks, delete this file`;
  if (height < heightMin || store.conflictsWith({ number: height - 1, headerHash: hash }))
    return repairByOpening('it is an older version, or that of another chain', fileNames.tip);
  return undefined;
}

async function checkBoot({ home, incarnation, repairByOpening }: CheckedChannel): Finding {
  if (incarnation === undefined && !(await wasStarted(home))) return undefined;
  const boot = await readSlots(home, bootFileName);
  if (boot === undefined) return repairByOpening('it is missing or damaged');
  if (incarnation === undefined || boot.height === incarnation) return undefined;
  return repairByOpening('it is that of another start', bootFileName);
}

/** False for a new or restored folder, in which a missing journal is no damage. */
export async function wasStarted(home: Folder): Promise<boolean> {
  return (await home.folder(markFolderName).list()).length > 0;
}

/** Their names are never synced, so a stopped orderer may lack them without any damage. */
async function checkMarks({ home, incarnation, repairByOpening }: CheckedChannel): Finding {
  if (incarnation === undefined) return undefined;
  const names = await home.folder(markFolderName).list();
  // A list can miss a mark that is being renamed.
  names.push(...(await home.folder(markFolderName).list()));
  const hasBoth = [/^journal-/, /^(\d|new)/].every((kind) => names.some((name) => kind.test(name)));
  return hasBoth ? undefined : repairByOpening('a mark is missing');
}
