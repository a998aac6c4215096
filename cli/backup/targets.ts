/** Decides which orderers `verbatim server restore` gives the chain to, and where the other files go. */
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { listNames, volumeEntry } from '../machine/create-home.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import { UnfinishedCommand, unfinishedPrefix } from '../machine/unfinished-command.ts';
import { unitHome } from '../machine/unit.ts';
import { channelFile, serverHome } from '../network/home.ts';
import type { ChannelEntry, Contents } from './archive.ts';
import {
  defaultNetworkHome,
  findHome,
  findLocalNetwork,
  findOrderer,
  folderIn,
  furtherChannelsIn,
  isNumbered,
  type LocalNetwork,
  type OrdererLocation,
  readLedgerFolder,
  settingsNames,
} from './location.ts';
import type { Replacement } from './replace-ledger.ts';
import { type Bases, basesOf } from './small-files.ts';

export type RestoreTarget = OrdererLocation & {
  /** Holds the ledger, or the folder of each channel. */
  readonly dataFolder: string;
};

export type RestorePlan = {
  readonly targets: readonly RestoreTarget[];
  /** Where missing settings and keys are written. */
  readonly bases: readonly Bases[];
  /** The folder of the local network to which the targets belong. */
  readonly networkHome?: string;
  /** True if the whole network is restored, because its folder is lost. */
  readonly isLostNetwork?: true;
};

type RestoreNote = {
  readonly isLostNetwork: boolean;
  /** The time of the backup, and the planned moves. Both are undefined until the backup has been verified. */
  readonly time?: string;
  readonly replacements?: readonly Replacement[];
};

/** `folder`: that of the local network, or else the data folder of the orderer. */
export const restoreRecordIn = (folder: string) =>
  new UnfinishedCommand<RestoreNote>(folder, 'restore');

/** The first channel of a REST orderer is in the orderer's own folder. */
export function channelFolderOf(
  { kind, dataFolder }: RestoreTarget,
  { channels }: Contents,
  channel: string,
): string {
  if (kind === 'fabric') return join(dataFolder, channel);
  return channel === channels[0]!.name ? dataFolder : join(furtherChannelsIn(dataFolder), channel);
}

/** `ids`: orderers of a local network. By default, the one that the backup was made of. A lost network gets all. */
export function planRestore(
  contents: Contents,
  given: string | undefined,
  ids: readonly number[] | undefined,
): RestorePlan {
  const { kind, orderer, files } = contents;
  const hasNetwork = files.some(({ base }) => base === 'network');
  const fallback = hasNetwork
    ? defaultNetworkHome(kind)
    : kind === 'rest' && existsSync(unitHome)
      ? unitHome
      : undefined;
  const isOfServer = files.some(({ base, path }) => base === 'parent' && path === 'card');
  const home = findHome(given, [kind], isOfServer ? serverHome() : fallback);
  const network = findLocalNetwork(home);
  if (hasNetwork && isBeingRestored(home)) return planLostNetwork(contents, home, ids);
  if (network !== undefined) return planInNetwork(contents, network, ids);
  const isOrderer = findOrderer(home) !== undefined || /^orderer\d*(\.|$)/.test(basename(home));
  if (ids !== undefined) {
    if (hasNetwork && !isOrderer) return planLostNetwork(contents, home, ids);
    throw new Failure('usage', `--orderer is for a local network, and ${home} has none.`);
  }
  const isParent =
    home === unitHome || listNames(home).some(isNumbered) || (isOfServer && !isOrderer);
  if (isParent && isNumbered(orderer)) return planForOrderer(contents, join(home, orderer));
  return hasNetwork && !isOrderer
    ? planLostNetwork(contents, home, ids)
    : planForOrderer(contents, home);
}

/** True if the restore of a lost network was interrupted here, and none of its orderers has run since. */
function isBeingRestored(home: string): boolean {
  const { isLostNetwork = false, replacements = [] } = restoreRecordIn(home).read() ?? {};
  return isLostNetwork && !replacements.some(({ folder }) => existsSync(join(folder, 'journal')));
}

function planInNetwork(
  contents: Contents,
  network: LocalNetwork,
  ids: readonly number[] | undefined,
): RestorePlan {
  const { kind, orderer, files } = contents;
  requireKind(contents, network);
  const own = [...network.orderers.values()].filter((folder) => basename(folder) === orderer);
  const homes = ids === undefined ? own : [...new Set(ids)].map((id) => folderIn(network, id));
  if (homes.length === 0)
    throw new Failure(
      'usage',
      `This is a backup of ${orderer}, which ${network.home} does not have. Name the orderers to restore with --orderer.`,
    );
  const isLost = (home: string): boolean => !existsSync(join(home, settingsNames[kind]));
  const lost = homes.filter((home) => isLost(home) && !own.includes(home));
  const hasFiles = (home: string): boolean =>
    files.some(
      ({ base, path }) => base === 'network' && dirname(join(network.home, path)) === home,
    );
  const keyless = lost.find((home) => !hasFiles(home));
  if (keyless !== undefined) throw otherOrderer(contents, keyless);
  const bases = [
    ...homes.filter((home) => own.includes(home)).map((home) => basesOf({ kind, home })),
    ...lost.map((home) => ({ network: network.home, within: home })),
  ];
  return {
    targets: homes.map((home) => targetAt(contents, home)),
    bases,
    networkHome: network.home,
  };
}

/** Every orderer gets the chain, whichever `ids` name: one without a ledger would join with an empty journal, and vote. */
function planLostNetwork(
  contents: Contents,
  home: string,
  ids: readonly number[] = [],
): RestorePlan {
  const earlier = restoreRecordIn(home).read();
  // `coordination` may exist: a gateway that still runs creates the folder of its snapshots again.
  const isOwn = (name: string): boolean =>
    ['coordination', volumeEntry].includes(name) || name.startsWith(unfinishedPrefix);
  if (!earlier?.isLostNetwork && !listNames(home).every(isOwn))
    throw new Failure(
      'configuration',
      `${home} has no network and is not empty. Name an empty folder with --home.`,
    );
  // Its keys would stay, and might not fit the chain of this backup.
  if (earlier?.time !== undefined && earlier.time !== contents.time)
    throw new Failure(
      'configuration',
      `${home} has an unfinished restore of the backup of ${earlier.time}. Repeat that command, or name an empty folder with --home.`,
    );
  const targets = contents.files
    .filter(
      ({ base, path }) => base === 'network' && basename(path) === settingsNames[contents.kind],
    )
    .map(({ path }) => targetAt(contents, join(home, dirname(path))));
  const orderers = new Map(
    targets.map(({ home }) => [Number(/\d+/.exec(basename(home))?.[0]), home]),
  );
  for (const id of ids) folderIn({ kind: contents.kind, home, orderers }, id);
  return { targets, bases: [{ network: home }], networkHome: home, isLostNetwork: true };
}

function planForOrderer(contents: Contents, home: string): RestorePlan {
  const { kind, orderer } = contents;
  const existing = findOrderer(home);
  if (existing !== undefined) requireKind(contents, existing);
  const isOther = basename(home) !== orderer;
  const hasSettings = existsSync(join(home, settingsNames[kind]));
  // Two orderers with one key would be one faulty orderer.
  if (isOther && !hasSettings && [basename(home), orderer].every(isNumbered))
    throw otherOrderer(contents, home);
  const target = targetAt(contents, home);
  const takesFiles = hasSettings ? !isOther : target.dataFolder !== home || kind === 'rest';
  return { targets: [target], bases: takesFiles ? [basesOf(target)] : [] };
}

function targetAt({ kind, ledgerFolder }: Contents, home: string): RestoreTarget {
  if (kind === 'rest') return { kind, home, dataFolder: home };
  const fromBackup = process.env['ORDERER_FILELEDGER_LOCATION'] || ledgerFolder;
  return { kind, home, dataFolder: readLedgerFolder(home) ?? resolve(home, fromBackup) };
}

const otherOrderer = ({ orderer }: Contents, home: string): Failure =>
  new Failure(
    'configuration',
    `This is a backup of ${orderer}. It can give its chain to ${home}, but that folder lacks its own settings and key.`,
  );

function requireKind({ kind }: Contents, found: OrdererLocation): void {
  if (found.kind === kind) return;
  const [backup, folder] = kind === 'fabric' ? ['is', 'is not'] : ['is not', 'is'];
  throw new Failure(
    'configuration',
    `This backup ${backup} of an orderer for Fabric, and ${found.home} ${folder}.`,
  );
}

export type ChannelSelection = {
  readonly restored: readonly ChannelEntry[];
  /** The channels that were removed and added again since the backup. They stay as they are. */
  readonly renewed: readonly ChannelEntry[];
};

/**
 * Which channels the targets get. `names`: those that were asked for, by default all but the renewed
 * ones. Throws a Failure if one of the named channels was renewed, or if the backup is of another network.
 */
export function selectChannels(
  { targets, networkHome }: RestorePlan,
  contents: Contents,
  names: readonly string[] | undefined,
): ChannelSelection {
  const { kind, channels } = contents;
  const unknown = names?.find((name) => !channels.some((channel) => channel.name === name));
  if (unknown !== undefined) {
    const known = channels.map(({ name }) => name).join(', ');
    throw new Failure('usage', `--channel ${unknown}: the backup has the channels ${known}.`);
  }
  const renewed = new Map<ChannelEntry, string>();
  for (const target of targets) {
    const found = channels.flatMap((channel) => {
      const own = genesisFileOf(target, channelFolderOf(target, contents, channel.name));
      // An orderer that has lost its folder must not get a channel that its network has replaced.
      const file = existsSync(own) || !networkHome ? own : channelFile(networkHome, channel.name);
      return compareChain(channel, file) ?? [];
    });
    const others = found.filter(({ isSame }) => !isSame);
    // The first channel of a REST orderer cannot be removed, so it identifies the network.
    const foreign =
      kind === 'rest'
        ? others.find(({ channel }) => channel === channels[0])
        : others.find(() => others.length === found.length);
    if (foreign !== undefined) {
      const cause = kind === 'rest' ? '' : ', or all its channels were removed and joined anew';
      throw new Failure(
        'configuration',
        `The backup has another chain than ${foreign.file}, so it belongs to another network${cause}. Nothing was changed. To restore it, stop that orderer and move its network's folder away, or name an empty folder with --home.`,
      );
    }
    for (const { channel, file } of others) renewed.set(channel, file);
  }
  const wanted = channels.filter(({ name }) => names?.includes(name) ?? true);
  const refused = names && wanted.find((channel) => renewed.has(channel));
  if (refused)
    throw new Failure(
      'configuration',
      `The backup has an earlier channel "${refused.name}" than ${renewed.get(refused)}: it was removed and added again since. Nothing was changed.`,
    );
  return {
    restored: wanted.filter((channel) => !renewed.has(channel)),
    renewed: wanted.filter((channel) => renewed.has(channel)),
  };
}

/** Compares block 0 in this file with that of the backup. Undefined if there is none. */
function compareChain(channel: ChannelEntry, file: string) {
  if (!existsSync(file)) return undefined;
  const bytes = readFileSync(file);
  const header = parseBlock(bytes)?.header;
  const hash = header
    ? headerHash(nodeCrypto.sha256, header)
    : attempt(() => readAnchor(nodeCrypto, bytes).genesis.hash);
  return hash && { channel, file, isSame: toHex(hash) === channel.genesis };
}

function genesisFileOf({ home, dataFolder }: RestoreTarget, channelFolder: string): string {
  if (channelFolder !== dataFolder) return join(channelFolder, 'genesis.block');
  const settings = join(home, settingsNames.rest);
  return existsSync(settings)
    ? readFolderConfig(home).genesis
    : join(dirname(home), 'genesis.block');
}
