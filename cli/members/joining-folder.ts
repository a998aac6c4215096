/** The folder of a new orderer for another machine, from its creation until the orderer has joined. */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { makeDurable, syncEntry } from '../../ledger/io/durable-folder.ts';
import { loadKey } from '../client/envelopes.ts';
import { createOrdererFolder, makeKey, ordererKeyFile } from '../network/create-network.ts';
import { joiningFile, ordererHome, ordererMsp, readGenesisFile } from '../network/home.ts';
import { readSettingsFile, settingsFile } from '../network/orderer-settings.ts';
import { createRemoteSettings, mostFrequent, type RemoteOptions } from './remote-settings.ts';
import type { Addresses } from './remote-steps.ts';

/** The content of the file `joining`. Earlier versions leave it empty. */
type JoiningRecord = {
  /** The command that has created the folder. */
  readonly command?: 'add' | 'replace' | 'restart';
  /** The private key may be deleted here once the folder was copied. */
  readonly publicKey?: string;
  /** True if the other orderers had another address for it, or none. */
  readonly hasNewAddress?: boolean;
};

/** An orderer whose folder was created here, and that is not known to have joined. */
export type JoiningOrderer = Omit<JoiningRecord, 'publicKey'> & {
  readonly folder: string;
  /** Its entry for the channel config. */
  readonly member: ConsenterEntry;
  readonly url: string;
  readonly addresses: Addresses;
};

/**
 * Creates the folder, unless `check` throws. An existing folder is kept as `.old`.
 */
export async function createRemoteFolder(
  home: string,
  id: number,
  options: RemoteOptions & Pick<JoiningRecord, 'command'>,
  check: (orderer: JoiningOrderer) => Promise<void>,
): Promise<JoiningOrderer> {
  const settings = createRemoteSettings(home, id, options);
  const folder = ordererHome(home, id);
  const newFolder = `${folder}.new`;
  const genesis = readGenesisFile(home);
  const usual = mostFrequent((options.installations ?? []).map(({ addresses }) => addresses))[id];
  const address = (settings.transport.addresses as Record<number, string>)[id];
  const hasNewAddress = usual === undefined ? options.transport !== undefined : usual !== address;
  rmSync(newFolder, { recursive: true, force: true });
  try {
    const publicKey = await makeKey(ordererKeyFile(newFolder));
    await createOrdererFolder(newFolder, genesis, settings);
    const record = { command: options.command, publicKey, hasNewAddress };
    writeFileSync(joiningFile(newFolder), JSON.stringify(record));
    await makeDurable(newFolder);
    await check(readJoining(newFolder, id)!);
  } catch (error) {
    rmSync(newFolder, { recursive: true, force: true });
    throw error;
  }
  if (existsSync(folder)) {
    rmSync(`${folder}.old`, { recursive: true, force: true });
    renameSync(folder, `${folder}.old`);
  }
  renameSync(newFolder, folder);
  await syncEntry(home);
  return readJoining(folder, id)!;
}

/** Undefined if the folder is not that of a joining orderer, or its key is no longer known. */
export function readJoining(folder: string, id: number): JoiningOrderer | undefined {
  if (!existsSync(joiningFile(folder))) return undefined;
  const { publicKey, ...record } = readRecord(joiningFile(folder));
  const keyFile = ordererKeyFile(folder);
  const identity = existsSync(keyFile) ? loadKey(keyFile).publicKeyPem : publicKey;
  if (identity === undefined) return undefined;
  const { api, transport } = readSettingsFile(settingsFile(folder));
  const url = api.endpoints![id]!;
  const { hostname, port, protocol } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  const apiPort = Number(port || (protocol === 'https:' ? 443 : 80));
  const own = (list: object | undefined) => (list as Record<number, string> | undefined)?.[id];
  return {
    ...record,
    folder,
    member: { id, host, port: apiPort, mspId: ordererMsp, identity },
    url,
    addresses: {
      api: url.replace(/^https?:\/\//, ''),
      transport: own(transport.addresses),
      fallback: own(transport.fallback),
    },
  };
}

function readRecord(file: string): JoiningRecord {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return {};
  }
}

export function endJoining({ folder }: JoiningOrderer): void {
  rmSync(joiningFile(folder), { force: true });
}
