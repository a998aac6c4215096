/**
 * Finds the folders that `verbatim server backup` and `verbatim server restore` work on: in a local network, in the
 * layout of the systemd unit, in a container, or where the settings of a Fabric orderer say.
 */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { readOrdererSettings } from '../../fabric/settings/orderer-settings.ts';
import { introductionFile } from '../../orderer/files/introduction.ts';
import { fabricHome, findFabricNetwork, ordererFolder } from '../fabric/home.ts';
import { listNames } from '../machine/create-home.ts';
import { unitHome, unitName, unitOrdererOf } from '../machine/unit.ts';
import { findNetwork, networkHome, ordererHome, ownCardFile } from '../network/home.ts';
import { readingSettings } from '../terminal/file-errors.ts';
import type { Contents } from './archive.ts';

export type OrdererLocation = {
  readonly kind: Contents['kind'];
  /** Holds the settings. For a Fabric orderer without them, it is the folder of the ledgers. */
  readonly home: string;
};

/** Its `home` is the folder of the network. */
export type LocalNetwork = OrdererLocation & {
  /** The folder of each orderer, by its number. */
  readonly orderers: ReadonlyMap<number, string>;
};

export const settingsNames = { rest: 'orderer.json', fabric: 'orderer.yaml' } as const;

export type BackupSource = OrdererLocation & { readonly network?: LocalNetwork };

export const defaultNetworkHome = (kind: Contents['kind']): string =>
  kind === 'rest' ? networkHome() : fabricHome();

/** Undefined if this folder has no network. Throws a Failure if its orderers are on other machines. */
export function findLocalNetwork(home: string): LocalNetwork | undefined {
  const [rest, fabric] = [findNetwork(home), findFabricNetwork(home)];
  const network = rest ?? fabric;
  if (network === undefined) return undefined;
  if (network.hosts !== undefined) {
    throw new Failure(
      'configuration',
      `The orderers of ${home} run on other machines. Run this command on one of them, with --home and the folder of its orderer.`,
    );
  }
  const folderOf = rest ? ordererHome : ordererFolder;
  const orderers = new Map(network.orderers.map((id) => [id, folderOf(home, id)]));
  return { kind: rest ? 'rest' : 'fabric', home, orderers };
}

/** The folder of an orderer of the network. Throws a Failure if there is none with this number. */
export function folderIn({ orderers }: LocalNetwork, id: number): string {
  const folder = orderers.get(id);
  if (folder !== undefined) return folder;
  const ids = [...orderers.keys()].join(', ');
  throw new Failure('usage', `--orderer ${id}: the orderers of this network are ${ids}.`);
}

/** Undefined if this folder shows no sign of an orderer. */
export function findOrderer(home: string): OrdererLocation | undefined {
  const has = (name: string): boolean => existsSync(join(home, name));
  if (has(settingsNames.rest)) return { kind: 'rest', home };
  if (has(settingsNames.fabric) || listChannels(home).length > 0) return { kind: 'fabric', home };
  return has('tip') ? { kind: 'rest', home } : undefined;
}

/** The folder in which a REST orderer has the folder of each channel but its first. */
export const furtherChannelsIn = (home: string): string => join(home, 'channels');

/** The names of the channels in that folder, or in the ledger folder of a Fabric orderer. */
export const listChannels = (ledgerFolder: string): string[] =>
  listNames(ledgerFolder).filter(
    (name) =>
      !name.startsWith('.') &&
      ['genesis.block', 'ledger'].every((file) => existsSync(join(ledgerFolder, name, file))),
  );

/** `FileLedger.Location` of a Fabric orderer; undefined if the folder has no settings. */
export function readLedgerFolder(home: string): string | undefined {
  const file = join(home, settingsNames.fabric);
  if (!existsSync(file)) return listChannels(home).length > 0 ? home : undefined;
  return readingSettings('', () => readOrdererSettings(file, process.env).ledgerFolder);
}

/** The folder that `--home` names, or else that of this machine's network or orderer, or else `fallback`. */
export function findHome(
  given: string | undefined,
  kinds: readonly Contents['kind'][],
  fallback?: string,
): string {
  if (given !== undefined) return resolve(given);
  const { VERBATIM_ORDERER_HOME: own, FABRIC_CFG_PATH: fabricSettings } = process.env;
  if (own) return resolve(own);
  const networks = [...new Set(kinds.map(defaultNetworkHome))].filter(
    (home) => findNetwork(home) ?? findFabricNetwork(home) ?? existsSync(ownCardFile(home)),
  );
  if (networks.length > 1)
    throw new Failure(
      'usage',
      `There are two networks. Add --home ${networks.join(', or --home ')}.`,
    );
  const others = [
    ...(kinds.includes('rest') && listNames(unitHome).some(isNumbered) ? [unitHome] : []),
    ...(kinds.includes('fabric') ? [fabricSettings || '/etc/hyperledger/fabric'] : []).filter(
      (folder) => findOrderer(folder) !== undefined,
    ),
  ];
  const home = networks[0] ?? (others[0] && resolve(others[0])) ?? fallback;
  if (home !== undefined) return home;
  const problem = 'No orderer was found on this machine. Name its folder with --home.';
  throw new Failure('configuration', problem);
}

/** True for a name like those that orderers have in a network and in the unit's layout. */
export const isNumbered = (name: string): boolean => /^orderer\d+(\.example\.com)?$/.test(name);

/** The command that starts the orderer in this folder, as a sentence. */
export function startAdvice({ kind, home }: OrdererLocation, dataFolder: string): string {
  if (kind === 'fabric') return `Start \`orderer\`. Its FileLedger.Location must be ${dataFolder}.`;
  if (findNetwork(dirname(home)) !== undefined) return 'Start it with `verbatim network up`.';
  if (existsSync(introductionFile(home)))
    return 'Start it with `verbatim consortium join`, or `verbatim consortium join --service`.';
  const id = unitOrdererOf(home);
  if (id !== undefined) return `Start it with \`systemctl start ${unitName(id)}\`.`;
  return process.env['VERBATIM_ORDERER_HOME']
    ? 'Start its container.'
    : `Start it with \`verbatim server start --home ${home}\`.`;
}
