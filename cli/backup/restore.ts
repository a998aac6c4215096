/**
 * `verbatim server restore`: rebuilds the ledgers of stopped orderers from a backup. They get no journal, so
 * they do not vote before a new epoch (protocol.md §9). Nothing is changed until the whole backup has
 * been verified, and nothing is deleted. A restore that was interrupted is finished by repeating it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { diskFolder } from '../../base/io/disk.ts';
import { ShortWriteError } from '../../base/io/urgent-writes.ts';
import { keptKeysFile } from '../../fabric/channels/kept-keys.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestCrypto as crypto, fastestSigner } from '../../ledger/crypto/sodium.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { createStore, openStore } from '../../ledger/store/disk-store.ts';
import { lockLedger } from '../../ledger/store/ledger-lock.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import type { Store } from '../../ledger/store-interface.ts';
import { earlierKeyFileOf, findSigner, keyFilesOf } from '../../orderer/files/identity.ts';
import { writeSummaryFile } from '../../orderer/pruning/summary-file.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { pidFileIn } from '../machine/launch.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import { findRunningPid } from '../machine/processes.ts';
import { unfinishedPrefix } from '../machine/unfinished-command.ts';
import { channelFile } from '../network/home.ts';
import { Progress } from '../terminal/progress.ts';
import type { ArchiveReader, ChannelEntry, Contents, Gap, SavedFile } from './archive.ts';
import { checkChain } from './chain-check.ts';
import {
  checkLog,
  checkSummary,
  checkTree,
  readSummary,
  restoreLogStart,
} from './pruned-channel.ts';
import { planReplacement, type Replacement, replaceLedger } from './replace-ledger.ts';
import { findWritingStage, writeMissingFiles } from './small-files.ts';
import {
  type ChannelSelection,
  channelFolderOf,
  type RestorePlan,
  type RestoreTarget,
  restoreRecordIn,
  selectChannels,
} from './targets.ts';

export type RestoreResult = ChannelSelection & {
  readonly gaps: readonly Gap[];
  /** Settings and keys that were missing. */
  readonly files: readonly string[];
  /** The ledgers that were there before: where each is now, and its blocks beyond the backup. */
  readonly replaced: readonly Replacement[];
};

/** A Fabric orderer deletes a folder with such a name at its start. */
const scratchName = `${unfinishedPrefix}.restore`;
const waitingBytesMax = 32 << 20;

export async function readSmallFiles(archive: ArchiveReader, { files }: Contents) {
  const read = [];
  for (const file of files) read.push({ ...file, bytes: await archive.read('file') });
  return read;
}

/** Verifies the blocks of the next channel, and appends them to `store` if there is one. */
export async function readChannel(archive: ArchiveReader, channel: ChannelEntry, store?: Store) {
  const { name, oldest, height } = channel;
  console.error(`Verifying ${height - oldest} blocks of channel "${name}" …`);
  const progress = new Progress();
  let genesisBlock: Uint8Array | undefined;
  let newestConfig: ChannelConfig | undefined;
  const read = () => archive.read('block');
  const failure = (why: string) => archive.damage(why);
  const summary = await readSummary(archive, channel);
  const checks = [checkTree(channel), checkLog(channel), checkSummary(channel, summary, failure)];
  for await (const { start, block, config } of checkChain(channel, read, failure, checks)) {
    genesisBlock ??= block.parts[0];
    newestConfig = config;
    if (start) await store?.prune(start);
    store?.append(block);
    if (store && store.waitingBytes > waitingBytesMax) await whenDurable(store);
    progress.update(block.number + 1, `  block ${block.number + 1} of ${height}`);
  }
  if (store) await whenDurable(store);
  const gaps = checks.flatMap((check) => check.findGaps());
  return { genesisBlock: genesisBlock!, config: newestConfig!, summary, gaps };
}

/** `names`: the channels to restore, by default all that fit. */
export async function restore(
  archive: ArchiveReader,
  contents: Contents,
  plan: RestorePlan,
  names: readonly string[] | undefined,
): Promise<RestoreResult> {
  const files = await readSmallFiles(archive, contents);
  const selection = selectChannels(plan, contents, names);
  const recordFolder = plan.networkHome ?? plan.targets[0]!.dataFolder;
  const record = restoreRecordIn(recordFolder);
  const earlier = record.read();
  const isLostNetwork = plan.isLostNetwork === true;
  const cleanups: (() => Promise<void>)[] = [];
  /** The folders that this command has created, which it removes again if it fails. */
  let created: string[] = [];
  let keepsRecord = earlier !== undefined;
  try {
    const home = await mkdir(recordFolder, { recursive: true, mode: 0o700 });
    if (home !== undefined) created.push(home);
    // Without it, a repetition would take the folders of the orderers for another kind of place.
    if (isLostNetwork && earlier === undefined) await record.write({ isLostNetwork });
    for (const target of plan.targets) {
      const first = await mkdir(target.dataFolder, { recursive: true, mode: 0o700 });
      if (first !== undefined) created.push(first);
      const removeScratch = () => rm(scratchOf(target), { recursive: true, force: true });
      await removeScratch();
      cleanups.unshift(removeScratch);
      await requireStopped(target, contents, cleanups);
    }
    const [first, ...others] = plan.targets.map((target) => join(scratchOf(target), 'channels'));
    const built: BuiltLedger[] = [];
    for (const channel of contents.channels) {
      if (!selection.restored.includes(channel)) await readChannel(archive, channel);
      else built.push(await buildLedger(archive, channel, join(first!, channel.name)));
    }
    await archive.finish();
    for (const other of others) await cp(first!, other, { recursive: true });
    const moves = [];
    for (const target of plan.targets) {
      for (const { name, height } of selection.restored) {
        const folder = channelFolderOf(target, contents, name);
        const planned = earlier?.replacements?.find((each) => each.folder === folder);
        moves.push({ target, name, replacement: await planReplacement(folder, height, planned) });
      }
    }
    const replacements = moves.map(({ replacement }) => replacement);
    await record.write({ isLostNetwork, time: contents.time, replacements });
    [created, keepsRecord] = [[], true];
    const written: string[] = [];
    const writeFiles = async (stage: ReturnType<typeof findWritingStage>): Promise<void> => {
      const chosen = files.filter((file) => findWritingStage(file) === stage);
      for (const bases of plan.bases) written.push(...(await writeMissingFiles(chosen, bases)));
    };
    await writeFiles('keys');
    for (const target of plan.targets)
      written.push(...(await restoreKeptKeys(files, plan, target)));
    written.push(...(await writeChannelFiles(plan, contents, selection, first!)));
    for (const { target, name, replacement } of moves)
      await replaceLedger(
        replacement,
        join(scratchOf(target), 'channels', name),
        target.dataFolder,
      );
    await writeFiles('settings');
    const configs = built.map(({ config }) => config);
    for (const target of plan.targets)
      written.push(...(await restoreListedKey(files, configs, target)));
    await writeFiles('network');
    keepsRecord = false;
    const replaced = replacements.filter(({ previous }) => previous.length > 0);
    const gaps = built.flatMap((ledger) => ledger.gaps);
    return { ...selection, gaps, files: written, replaced };
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    const { dataFolder } = plan.targets[0]!;
    throw new Failure(
      'configuration',
      `The disk of ${dataFolder} is full, or a limit on its use is reached. A restore needs room for one more copy of the chain.`,
    );
  } finally {
    for (const cleanup of cleanups) await cleanup();
    for (const folder of created.reverse()) await rm(folder, { recursive: true, force: true });
    if (!keepsRecord) record.remove();
  }
}

/** LevelDB gives no code for the errors of the system, but only their texts. */
function isDiskFull(error: unknown): boolean {
  const { code, message, cause } = error as NodeJS.ErrnoException;
  const isFull =
    error instanceof ShortWriteError ||
    ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(code ?? '') ||
    /No space left|quota exceeded|File too large/.test(message);
  return isFull || (cause !== undefined && isDiskFull(cause));
}

const scratchOf = ({ dataFolder }: RestoreTarget): string => join(dataFolder, scratchName);

/** Throws a Failure if the orderer runs. Otherwise it cannot start until the `cleanups` release the locks. */
async function requireStopped(
  target: RestoreTarget,
  contents: Contents,
  cleanups: (() => Promise<void>)[],
): Promise<void> {
  const running = new Failure(
    'failed',
    `The orderer in ${target.home} is running. Stop it first: nothing was changed.`,
  );
  if (findRunningPid(pidFileIn(target.home)) !== undefined) throw running;
  for (const { name } of contents.channels) {
    const unlock = await lockLedger(
      diskFolder(join(channelFolderOf(target, contents, name), 'ledger')),
      join(scratchOf(target), 'locks', name),
    );
    if (unlock === undefined) throw running;
    cleanups.unshift(unlock);
  }
}

/**
 * Writes block 0 of each channel that was removed since the backup, because the commands of a local REST
 * network read it. A restore of a single orderer does not do so: the channel stays removed at the others.
 */
async function writeChannelFiles(
  { networkHome, targets }: RestorePlan,
  { kind, channels }: Contents,
  { restored }: ChannelSelection,
  built: string,
): Promise<string[]> {
  if (networkHome === undefined || kind !== 'rest' || targets.length === 1) return [];
  const written: string[] = [];
  for (const { name } of restored.filter((channel) => channel !== channels[0])) {
    const file = channelFile(networkHome, name);
    if (existsSync(file)) continue;
    await mkdir(dirname(file), { recursive: true });
    await writeDurably(file, readFileSync(join(built, name, 'genesis.block')));
    written.push(file);
  }
  return written;
}

/** `gaps`: what the blocks lack. `config`: the newest one. */
type BuiltLedger = { readonly gaps: readonly Gap[]; readonly config: ChannelConfig };

async function buildLedger(
  archive: ArchiveReader,
  channel: ChannelEntry,
  folder: string,
): Promise<BuiltLedger> {
  const home = diskFolder(folder);
  await createStore(home);
  let onFatal!: (error: Error) => void;
  const failedWrite = new Promise<never>((_, reject) => {
    onFatal = (error) => reject(error.cause ?? error);
  });
  const store = await openStore({ home, crypto, onFatal });
  const { genesisBlock, summary, gaps, config } = await Promise.race([
    readChannel(archive, channel, store),
    failedWrite,
  ]).finally(() => Promise.race([store.close(), failedWrite]));
  await writeFile(join(folder, 'genesis.block'), genesisBlock);
  await restoreLogStart(folder, channel);
  if (summary !== undefined) await writeSummaryFile(home, summary);
  return { gaps, config };
}

/**
 * Gives a REST orderer the key that the restored chain lists for it, if it has got another one since the backup. It
 * needs both, because a restore cannot know how the chain goes on: the other orderers may still have the block with the
 * new key, or a restart may give that block up.
 *
 * Returns the path of the file that it has written, if any. `configs`: the newest one of each restored channel.
 */
async function restoreListedKey(
  files: readonly SavedFile[],
  configs: readonly ChannelConfig[],
  { kind, home }: RestoreTarget,
): Promise<string[]> {
  const settings = kind === 'rest' ? attempt(() => readFolderConfig(home)) : undefined;
  // A key in another folder is provided by the platform.
  if (settings === undefined || dirname(settings.key) !== home) return [];
  const { id, key } = settings;
  const lacking = configs
    .flatMap(({ consenters }) => consenters.filter((member) => member.id === id))
    .filter((member) => attempt(() => findSigner(key, member)) === undefined)
    .map(({ identity }) => identity.trim());
  const saved = files
    .filter(({ path }) => keyFilesOf(basename(key)).includes(basename(path)))
    .map(({ bytes }) => fromUtf8(bytes))
    .find((pem) => attempt(() => lacking.includes(fastestSigner(pem).publicKeyPem.trim())));
  if (saved === undefined) return [];
  const file = existsSync(key) ? earlierKeyFileOf(key) : key;
  await writeDurably(file, saved, { mode: 0o600 });
  return [file];
}

/** Each entry is a certificate, followed by its key. */
const splitKeptKeys = (text: string): string[] => text.split(/(?=-----BEGIN CERTIFICATE-----)/);

/**
 * Adds the keys of the backup to the target's file, and returns its path if it has changed. Unlike other
 * files, an existing one does not suffice: the orderer drops a key once the newest config no longer lists it.
 */
export async function restoreKeptKeys(
  files: readonly SavedFile[],
  { networkHome, bases }: RestorePlan,
  { home, dataFolder }: RestoreTarget,
): Promise<string[]> {
  const file = join(dataFolder, keptKeysFile);
  // The plan gives the files of the backed-up orderer only to that orderer.
  const takesOwnFiles = bases.some(({ orderer }) => orderer === home);
  const saved = files.find(({ base, path }) =>
    base === 'network'
      ? networkHome !== undefined && join(networkHome, path) === file
      : base === 'parent' && path === keptKeysFile && takesOwnFiles,
  );
  if (saved === undefined) return [];
  const present = existsSync(file) ? splitKeptKeys(readFileSync(file, 'utf8')) : [];
  const certificateOf = (entry: string) => entry.split('-----END CERTIFICATE-----')[0];
  const missing = splitKeptKeys(Buffer.from(saved.bytes).toString()).filter(
    (entry) => !present.some((each) => certificateOf(each) === certificateOf(entry)),
  );
  if (missing.length === 0) return [];
  await writeDurably(file, [...missing, ...present].join(''), { mode: 0o600 });
  return [file];
}
