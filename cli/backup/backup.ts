/** `verbatim server backup`: copies and verifies the chain of an orderer, running or not, with its keys. */
import { existsSync } from 'node:fs';
import { basename, isAbsolute, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure } from '../../base/failure.ts';
import { descriptorsMax } from '../../base/limits/descriptors.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  type LedgerReader,
  PrunedBlockError,
  readDurableHeight,
} from '../../ledger/store/ledger-reader.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { listNames } from '../machine/create-home.ts';
import { localSnapshotFolder, ordererHome } from '../network/home.ts';
import { Progress } from '../terminal/progress.ts';
import {
  ArchiveWriter,
  type ChannelEntry,
  type ContentCheck,
  type Gap,
  type Output,
} from './archive.ts';
import { checkChain } from './chain-check.ts';
import {
  type BackupSource,
  findHome,
  findLocalNetwork,
  findOrderer,
  folderIn,
  furtherChannelsIn,
  isNumbered,
  listChannels,
  type OrdererLocation,
  readLedgerFolder,
} from './location.ts';
import {
  checkLog,
  checkSummary,
  checkTree,
  openSummarizedLedger,
  readLogStart,
  type SummarizedLedger,
  writeSummary,
} from './pruned-channel.ts';
import { chooseFiles, readMemberKeys } from './small-files.ts';

/** Blocks reach the ledger about 100 ms after their certificate. */
const settleMs = 500;
/** The files of blocks that are kept open, in all channels together. */
const heldFilesTotal = Number.isFinite(descriptorsMax) ? descriptorsMax / 2 : 4096;

/** The orderer that the options name. In a local network, by default the one with the most channels and blocks. */
export async function findSource(
  given: string | undefined,
  id: number | undefined,
): Promise<BackupSource> {
  const home = findHome(given, ['rest', 'fabric']);
  const network = findLocalNetwork(home);
  if (network !== undefined) {
    const folders = id === undefined ? [...network.orderers.values()] : [folderIn(network, id)];
    const { kind } = network;
    const channelCounts = folders.map((home) => channelFolders({ kind, home }).length);
    const complete = folders.filter(
      (_, index) => channelCounts[index] === Math.max(...channelCounts),
    );
    const counts = await Promise.all(complete.map((home) => countBlocks({ kind, home })));
    return { kind, home: complete[counts.indexOf(Math.max(...counts))]!, network };
  }
  const inner =
    id === undefined
      ? listNames(home)
          .filter(isNumbered)
          .map((name) => join(home, name))
      : [ordererHome(home, id)];
  if (inner.length > 1)
    throw new Failure('usage', `${home} has several orderers. Choose one with --orderer.`);
  const [folder = home] = inner;
  const orderer = findOrderer(folder);
  if (orderer !== undefined) return orderer;
  throw new Failure('configuration', `${folder} is not the folder of an orderer or of a network.`);
}

/** The folders of an orderer that contain a ledger, one for each channel. */
function channelFolders({ kind, home }: OrdererLocation): string[] {
  const foldersIn = (parent: string | undefined): string[] =>
    parent === undefined ? [] : listChannels(parent).map((name) => join(parent, name));
  if (kind === 'fabric') return foldersIn(readLedgerFolder(home));
  return existsSync(join(home, 'ledger')) ? [home, ...foldersIn(furtherChannelsIn(home))] : [];
}

async function countBlocks(orderer: OrdererLocation): Promise<number> {
  const heights = await Promise.all(channelFolders(orderer).map(readDurableHeight));
  return heights.reduce((sum: number, height = 0) => sum + height, 0);
}

export async function writeBackup(source: BackupSource, output: Output, withoutKeys = false) {
  const archive = new ArchiveWriter(output);
  const { kind, home } = source;
  const time = new Date().toISOString();
  const folders = channelFolders(source);
  if (folders.length === 0)
    throw new Failure('configuration', `The orderer in ${home} has no ledger.`);
  await sleep(settleMs);
  // The archive begins with the range of each channel. So all ledgers are opened first, and hold their
  // oldest files open: the orderer may prune one channel while another is copied.
  const heldFilesMax = Math.floor(heldFilesTotal / folders.length);
  const ledgers: SummarizedLedger[] = [];
  try {
    const channels: ChannelEntry[] = [];
    for (const folder of folders) {
      ledgers.push(await inLedger(folder, () => openSummarizedLedger(folder, heldFilesMax)));
      channels.push(await inLedger(folder, () => describeChannel(folder, ledgers.at(-1)!)));
    }
    const memberKeys =
      kind === 'rest' ? await inLedger(home, () => readMemberKeys(ledgers[0]!.ledger)) : [];
    const { taken, withheld } = chooseFiles(source, memberKeys, withoutKeys);
    const files = taken.map(({ base, path }) => ({ base, path }));
    const ledgerFolder = kind === 'rest' ? '' : innerOrAbsolute(home, readLedgerFolder(home)!);
    const contents = {
      kind,
      orderer: basename(home),
      time,
      ledgerFolder,
      files,
      channels,
      ...(withoutKeys && { withoutKeys }),
    };
    await archive.add('contents', Buffer.from(JSON.stringify(contents)));
    for (const { bytes } of taken) await archive.add('file', bytes);
    const gaps = describeMissingChannels(source, channels);
    for (const [index, channel] of channels.entries()) {
      const [folder, { ledger, summary }] = [folders[index]!, ledgers[index]!];
      const [tree, log] = [checkTree(channel), checkLog(channel)];
      const ids = checkSummary(channel, summary, (why) => ledgerFailure(folder, why));
      if (summary !== undefined) await writeSummary(archive, summary);
      await copyBlocks(folder, ledger, channel, archive, [tree, log, ids]);
      gaps.push(...log.findGaps(), ...ids.findGaps());
      const remedy =
        'Start or upgrade a gateway that has the tree, and back up again. If none has it any more, see docs/backup.md.';
      for (const gap of tree.findGaps(findGatewayFolder(source, channel)))
        gaps.push(gap.isCertain ? { ...gap, text: `${gap.text} ${remedy}` } : gap);
    }
    await archive.finish();
    return { contents, bytes: archive.bytes, gaps, withheld };
  } finally {
    for (const { ledger } of ledgers) await ledger.close();
  }
}

/** The folder in which the gateways of a local network have snapshots of this channel, if they have any. */
function findGatewayFolder(
  { network }: BackupSource,
  { genesis }: ChannelEntry,
): string | undefined {
  const folder = network && localSnapshotFolder(network.home, genesis);
  return folder && listNames(folder).some((name) => name.endsWith('.snapshot'))
    ? folder
    : undefined;
}

/** The channels of a local network that this orderer has not joined. */
function describeMissingChannels(
  { home, network }: BackupSource,
  channels: readonly ChannelEntry[],
): Gap[] {
  if (network === undefined) return [];
  const namesOf = (orderer: string) =>
    channelFolders({ kind: network.kind, home: orderer })
      .filter((folder) => folder !== orderer)
      .map((folder) => basename(folder));
  return [...new Set([...network.orderers.values()].flatMap(namesOf))]
    .filter((name) => !channels.some((channel) => channel.name === name))
    .map((name) => ({
      text: `The backup lacks channel "${name}", which ${basename(home)} has not joined. Back up an orderer that has it with --orderer.`,
      isCertain: true,
    }));
}

function innerOrAbsolute(home: string, folder: string): string {
  const path = relative(home, folder);
  return path.startsWith('..') || isAbsolute(path) ? folder : path;
}

async function describeChannel(
  folder: string,
  { ledger: { oldest, height, block }, summary }: SummarizedLedger,
): Promise<ChannelEntry> {
  if (height <= oldest || existsSync(join(folder, 'join.block')))
    throw new Failure(
      'failed',
      `The orderer has not copied the chain into ${folder} yet. Start it and wait, or back up another one.`,
    );
  const { config, hash } = readGenesis(fastestCrypto, await block(0));
  const signedStart = summary?.treeStart.length ? toBase64(summary.treeStart) : undefined;
  const logStart = (await readLogStart(folder, oldest, height)) ?? signedStart;
  return {
    name: config.channel,
    genesis: toHex(hash),
    oldest,
    height,
    ...(logStart !== undefined && { logStart }),
    ...(summary && { summaryBytes: summary.bytes.length }),
  };
}

async function copyBlocks(
  folder: string,
  ledger: LedgerReader,
  channel: ChannelEntry,
  archive: ArchiveWriter,
  checks: readonly ContentCheck[],
): Promise<void> {
  const { name, oldest, height } = channel;
  console.error(
    `Copying and verifying ${height - oldest} blocks of channel "${name}" from ${folder} …`,
  );
  const progress = new Progress();
  const blocks = ledger.blocks();
  const copyNext = async (): Promise<Uint8Array> => {
    const { value = empty } = await inLedger(folder, () => blocks.next());
    await archive.add('block', value);
    return value;
  };
  const failure = (why: string): Failure => ledgerFailure(folder, why);
  try {
    for await (const { block } of checkChain(channel, copyNext, failure, checks)) {
      const count = block.number + 1;
      progress.update(count, `  block ${count} of ${height}, ${formatBytes(archive.bytes)} so far`);
    }
  } finally {
    await blocks.return(undefined); // closes its file
  }
}

export const formatBytes = (bytes: number): string =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;

/** Turns errors about the content of a ledger into a Failure. Those of the system stay as they are. */
async function inLedger<T>(folder: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof Failure || (error as NodeJS.ErrnoException).errno !== undefined)
      throw error;
    throw ledgerFailure(folder, (error as Error).message, error instanceof PrunedBlockError);
  }
}

function ledgerFailure(folder: string, why: string, isPruned = false): Failure {
  const remedy = isPruned
    ? 'Run the command again, with a higher limit of open files if this recurs'
    : 'Back up another orderer, or let `verbatim server scrub` repair this one while it runs';
  return new Failure('unverified', `No backup was made of ${folder}: ${why}. ${remedy}.`);
}
