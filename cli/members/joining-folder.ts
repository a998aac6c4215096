/** The folder of a new orderer of a REST network, from its creation until the orderer has joined. */

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { createWholeFolder } from '../../base/io/durable-folder.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { findEndpoints, type Survey } from '../channel/administration.ts';
import { namedUrls } from '../client/connection.ts';
import { requireFreePorts, withoutBrackets } from '../machine/addresses.ts';
import { provideKey } from '../machine/durable-files.ts';
import { createOrdererFolder } from '../network/create-network.ts';
import {
  findOrdererFolders,
  joiningFile,
  type Network,
  ordererHome,
  ordererKeyFile,
  ordererMsp,
  readOwnChain,
} from '../network/home.ts';
import {
  addMissingAddresses,
  createSettings,
  type OrdererSettings,
  readSettings,
  readSettingsFile,
  settingsFile,
  writeJson,
} from '../network/orderer-settings.ts';
import { supervise } from '../network/orderers.ts';
import { type Addresses, addressFlags } from './addresses.ts';
import { isListed } from './consenter-change.ts';
import { keepOldFolder, requireRenamable } from './procedure.ts';
import { createRemoteSettings, mostFrequent, type RemoteOptions } from './remote-settings.ts';

/** The content of the file `joining`. Earlier versions leave it empty. */
type JoiningRecord = {
  /** The command that has created the folder. */
  readonly command?: 'init' | 'add' | 'replace' | 'restart';
  /** The private key may be deleted here once the folder was copied. */
  readonly publicKey?: string;
  /** True if the other orderers had another address for it, or none. */
  readonly hasNewAddress?: boolean;
  /** True if its entry in the channel config has its addresses. */
  readonly listsAddresses?: boolean;
};

/** An orderer whose folder was created here, and that is not known to have joined. */
export type JoiningOrderer = Omit<JoiningRecord, 'publicKey'> & {
  readonly folder: string;
  /** Its entry for the channel config. */
  readonly member: ConsenterEntry;
  readonly url: string;
  readonly addresses: Addresses;
};

export type TypedOptions = Addresses &
  Pick<RemoteOptions, 'settings'> & {
    /** The public key of an orderer that has made its key on its machine. The folder here then has only its settings. */
    readonly ownKey?: string;
  };

/**
 * Creates the folder, unless `check` throws. An orderer with this id is stopped if it runs here, and
 * its folder is kept as `.old`.
 */
export async function createJoiningFolder(
  survey: Survey,
  id: number,
  { command, ownKey, ...typed }: TypedOptions & Required<Pick<JoiningRecord, 'command'>>,
  check?: (entry: ConsenterEntry) => Promise<void>,
): Promise<JoiningOrderer> {
  const { home, local, installations, responders } = survey;
  const settings = local
    ? await createLocalSettings(local, id)
    : createRemoteSettings(home, id, {
        ...typed,
        isReplacement: command !== 'add',
        running: responders.map(({ cluster }) => cluster),
        endpoints: findEndpoints(survey),
        installations,
      });
  const folder = ordererHome(home, id);
  requireRenamable(folder);
  const genesis = readOwnChain(home).genesis.bytes;
  const usual = mostFrequent(installations.map(({ addresses }) => addresses))[id];
  const address = settings.transport.addresses?.[id];
  const hasNewAddress = usual === undefined ? typed.transport !== undefined : usual !== address;
  // The others may know the address of a replaced orderer only from the chain.
  const listsAddresses =
    ownKey !== undefined ||
    survey.config.consenters.some((each) => each.id === id && each.addresses);
  async function fill(newFolder: string): Promise<void> {
    mkdirSync(newFolder, { recursive: true, mode: 0o700 });
    const publicKey = ownKey ?? (await provideKey(ordererKeyFile(newFolder))).publicKeyPem;
    if (ownKey === undefined) await createOrdererFolder(newFolder, genesis, settings);
    else await writeJson(settingsFile(newFolder), settings);
    const record: JoiningRecord = { command, publicKey, hasNewAddress, listsAddresses };
    writeFileSync(joiningFile(newFolder), JSON.stringify(record));
  }
  async function onDurable(newFolder: string): Promise<void> {
    const orderer = readJoining(newFolder, id)!;
    if (!local) requireFreeAddresses(survey, orderer);
    await check?.(orderer.member);
    if (local) {
      await addMissingAddresses(local, settings);
      await supervise(local).stop([id]);
    }
    keepOldFolder(folder);
  }
  await createWholeFolder(folder, fill, { onDurable });
  return readJoining(folder, id)!;
}

/** Copies the settings of another orderer. Throws a Failure if the ports are in use. */
async function createLocalSettings(network: Network, id: number): Promise<OrdererSettings> {
  const supervisor = supervise(network);
  if (!supervisor.isRunning(id)) await requireFreePorts(supervisor.network, [id]);
  const otherId = network.orderers.find((other) => existsSync(supervisor.folder(other)))!;
  return createSettings(readSettings(network, otherId), network, id);
}

function requireFreeAddresses(survey: Survey, { member, url, addresses }: JoiningOrderer): void {
  const hasAddress = (id: number): boolean =>
    findEndpoints(survey)[id] === url ||
    survey.installations.some(
      (other) => other.id === id && other.addresses[id] === addresses.transport,
    );
  const other = survey.config.consenters.find(({ id }) => id !== member.id && hasAddress(id));
  if (other === undefined) return;
  throw new Failure(
    'usage',
    `Orderer ${other.id} of the channel has this address. \`verbatim network replace ${other.id}\` puts a new orderer in its place.`,
  );
}

/** The orderer that an earlier run of this command has created. Throws if other addresses were typed. */
export function findUnfinished(
  { home, config, local }: Survey,
  typed: Addresses,
  replacedId: number | undefined,
): JoiningOrderer | undefined {
  const isAsTyped = ({ addresses }: JoiningOrderer): boolean =>
    (['api', 'transport', 'fallback'] as const).every(
      (name) => typed[name] === undefined || typed[name] === addresses[name],
    );
  const isOfCommand = (orderer: JoiningOrderer): boolean => {
    const { command, member } = orderer;
    // Earlier versions name no command, and end the joining when a local network has the member in its file.
    if (replacedId === undefined && local?.orderers.includes(member.id) && command !== 'add')
      return false;
    if (isListed(config, member)) {
      const own = replacedId === undefined ? 'add' : 'replace';
      return (command ?? own) === own && isAsTyped(orderer);
    }
    if (replacedId !== undefined) return command !== 'add';
    return (command ?? 'add') === 'add' && !config.consenters.some(({ id }) => id === member.id);
  };
  const ids = replacedId === undefined ? findOrdererFolders(home) : [replacedId];
  const found = ids.flatMap((id) => readJoining(ordererHome(home, id), id) ?? []).find(isOfCommand);
  if (found === undefined || isAsTyped(found)) return found;
  const command = replacedId === undefined ? 'add' : `replace ${replacedId}`;
  throw new Failure(
    'failed',
    `\`verbatim network ${command} ${addressFlags(found.addresses)}\` is unfinished for orderer ${found.member.id}. Run it again to finish it, or give it up by moving ${found.folder} to another place. Nothing was changed.`,
  );
}

/** Undefined if the folder is not that of a joining orderer, or its key is no longer known. */
export function readJoining(folder: string, id: number): JoiningOrderer | undefined {
  if (!existsSync(joiningFile(folder))) return undefined;
  const { publicKey, ...record }: JoiningRecord =
    attempt(() => JSON.parse(readFileSync(joiningFile(folder), 'utf8'))) ?? {};
  const keyFile = ordererKeyFile(folder);
  const identity = existsSync(keyFile) ? loadIdentity(keyFile).publicKeyPem : publicKey;
  if (identity === undefined) return undefined;
  const { api, transport } = readSettingsFile(settingsFile(folder));
  const url = api.endpoints![id]!;
  // The network's file has it only when the orderer has joined.
  namedUrls.add(url);
  const { hostname, port, protocol } = new URL(url);
  const host = withoutBrackets(hostname);
  const apiPort = Number(port || (protocol === 'https:' ? 443 : 80));
  const listed = record.listsAddresses && {
    addresses: { api: url, transport: transport.addresses![id]! },
  };
  return {
    ...record,
    folder,
    member: { id, host, port: apiPort, mspId: ordererMsp, identity, ...listed },
    url,
    addresses: {
      api: url.replace(/^https?:\/\//, ''),
      transport: transport.addresses?.[id],
      fallback: transport.fallback?.[id],
    },
  };
}

export function endJoining({ folder }: JoiningOrderer): void {
  rmSync(joiningFile(folder), { force: true });
}
