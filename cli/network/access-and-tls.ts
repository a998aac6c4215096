/** Changes the access control and the TLS of all orderers whose folders are on this machine. */

import { once } from 'node:events';
import { readFile, rename } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { connect, createServer } from 'node:tls';
import { Failure } from '../../base/failure.ts';
import { type KeyPair, readCertificates, readKeyPair } from '../../orderer/files/tls-files.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { listOrdererFolders, readFolderConfig } from '../machine/orderer-folder.ts';
import { createOwnClients } from './clients.ts';
import { type Access, caFile, findOrdererFolders, type Network } from './home.ts';
import { prepareSettings, writeNetwork } from './orderer-settings.ts';
import { supervise } from './orderers.ts';

type TlsFlags = {
  readonly certificate: string;
  readonly key: string;
  readonly ca?: string | undefined;
  readonly clientCa?: string | undefined;
};

export type AccessRow = { readonly id: number; readonly access: Access };

/** The rule in the settings of each orderer with a folder here, without its environment and flags. */
export const readAccess = ({ home }: Network): AccessRow[] =>
  listOrdererFolders(home)
    .map((folder) => readFolderConfig(folder, undefined, { environment: {} }))
    .map(({ id, api }) => ({ id, access: api.access }));

export async function setAccess(network: Network, access: Access): Promise<void> {
  const write = prepareSettings(listOrdererFolders(network.home), (settings) => ({
    ...settings,
    api: { ...settings.api, access },
  }));
  if (access === 'clients') await createOwnClients(network.home);
  await write();
}

/** Turns TLS on, or off if there are no flags. */
export async function setTls(network: Network, flags: TlsFlags | undefined): Promise<void> {
  const ca = flags?.ca === undefined ? undefined : readCertificates(flags.ca);
  const tls = flags && (await describeTls(network, flags, ca));
  const { isInUse, isRunning } = supervise(network);
  if (findOrdererFolders(network.home).some(network.hosts === undefined ? isInUse : isRunning)) {
    throw new Failure(
      'failed',
      'Orderers are running. Stop them with `verbatim network down`. A renewed certificate needs no command: replace its files.',
    );
  }
  const changeUrl = (url: string): string => {
    const address = url.replace(/^https?:\/\//, '');
    const host = network.hosts === undefined && (tls?.host ?? '127.0.0.1');
    const changed = host ? address.replace(/^(127\.0\.0\.1|localhost):/, `${host}:`) : address;
    return `${tls === undefined ? 'http' : 'https'}://${changed}`;
  };
  const write = prepareSettings(listOrdererFolders(network.home), ({ tls: _, ...settings }) => {
    const urls = Object.entries(settings.api.endpoints ?? {});
    const endpoints = Object.fromEntries(urls.map(([id, url]) => [id, changeUrl(url)]));
    return { ...settings, api: { ...settings.api, endpoints }, ...(tls && { tls: tls.settings }) };
  });
  if (flags !== undefined) await replaceCa(caFile(network.home), ca);
  await write();
  const { tls: _, ...plain } = network;
  await writeNetwork(network.home, { ...plain, ...(tls && { tls }) });
}

/** A file with other certificates is kept as `.old`: the operator may have put it there. */
async function replaceCa(file: string, ca: string | undefined): Promise<void> {
  const previous = await readFile(file, 'utf8').catch(() => undefined);
  if (previous === ca) return;
  if (previous !== undefined) await rename(file, `${file}.old`);
  if (ca !== undefined) await writeDurably(file, ca);
}

/**
 * On several machines, the paths are those there, and relative ones begin in the folder of the
 * orderer. On this machine, the files are checked.
 */
async function describeTls(
  { hosts }: Network,
  { certificate, key, clientCa }: TlsFlags,
  ca: string | undefined,
): Promise<NonNullable<Network['tls']>> {
  const toPath = (file: string): string => (hosts === undefined ? resolve(file) : file);
  const settings = {
    certificateFile: toPath(certificate),
    keyFile: toPath(key),
    ...(clientCa !== undefined && { clientCaFile: toPath(clientCa) }),
    ...(ca !== undefined && { caFile: caFile('..') }),
  };
  if (hosts !== undefined) return { settings };
  const pair = readKeyPair(certificate, key);
  if (clientCa !== undefined) readCertificates(clientCa);
  const host =
    pair.parsed.checkIP('127.0.0.1') ?? (pair.parsed.checkHost('localhost') && 'localhost');
  if (!host) {
    throw new Failure(
      'configuration',
      `${certificate} is valid neither for 127.0.0.1 nor for localhost, at which the orderers of this machine reach each other.`,
    );
  }
  const fault = await tryHandshake(pair, host, ca);
  if (fault === undefined) return { settings, host };
  throw new Failure(
    'configuration',
    `Clients would reject ${certificate}: ${fault}. --ca names the certificate of its CA.`,
  );
}

/** The reason for which a client rejects the certificate; undefined if it accepts it. */
async function tryHandshake(
  { certificate: cert, key }: KeyPair,
  host: string,
  ca: string | undefined,
): Promise<string | undefined> {
  const server = createServer({ cert, key }, (socket) => socket.on('error', () => {}));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const name = host === 'localhost' && { servername: host };
  const socket = connect({ host: '127.0.0.1', port, ...name, ...(ca !== undefined && { ca }) });
  try {
    await once(socket, 'secureConnect');
    return undefined;
  } catch (error) {
    return (error as Error).message;
  } finally {
    socket.destroy();
    server.close();
  }
}
