/** Creates and changes `clients.json`, and the tokens of a network's own parts. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import {
  type ClientEntries,
  type ClientEntry,
  formatClients,
  hashToken,
  keyNamePrefix,
  parseClients,
} from '../../api/access/client-list.ts';
import { type Role, roles } from '../../api/access/roles.ts';
import { keyCertificateName } from '../../api/formats/key-certificate.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import {
  connectByKey,
  createRandomIdentity,
  identityOfToken,
  keyTokenPrefix,
} from '../../client/transport/key-connection.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { readToken } from '../../orderer/files/tls-files.ts';
import { writeDurably, writeSecret } from '../machine/durable-files.ts';
import { withLock } from '../machine/processes.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { requestTimeoutMs } from './health.ts';
import { clientsFile, orderersTokenFile, tokenFile } from './home.ts';

/** The entry with which orderers read each other's chain. */
const commandLineName = 'command-line';
export const orderersName = 'orderers';

/** 256 random bits. The prefix lets scanners find tokens that were published by mistake. */
export const createToken = ({ isText = false } = {}): string =>
  `${isText ? 'vbt_' : keyTokenPrefix}${randomBytes(32).toString('base64url')}`;

/** The members of an entry by which orderers recognise this token, and its key if it has one. */
export function credentialsOfToken(token: string): Pick<ClientEntry, 'tokenSha256' | 'commonName'> {
  const key = identityOfToken(token);
  return { tokenSha256: hashToken(token), ...(key && { commonName: keyNamePrefix + key.id }) };
}

/** Empty if the file does not exist. */
export function readClients(file: string): Map<string, ClientEntry> {
  if (!existsSync(file)) return new Map();
  const entries = parseClients(readTextFile(file));
  if (typeof entries !== 'string') return new Map(entries);
  throw new Failure('configuration', `${file} is invalid: ${entries}.`);
}

/** Changes nothing if an orderer would reject the entries. */
export async function writeClients(file: string, entries: ClientEntries): Promise<void> {
  const text = formatClients(entries);
  const fault = parseClients(text);
  if (typeof fault === 'string') throw new Failure('usage', `Nothing was changed: ${fault}.`);
  await writeDurably(file, text);
}

/** False if the orderers have a token that no client has. */
export function hasOrderersEntry(home: string): boolean {
  if (!existsSync(orderersTokenFile(home))) return true;
  const hash = hashToken(readTextFile(orderersTokenFile(home)).trim());
  return [...readClients(clientsFile(home)).values()].some(
    ({ tokenSha256 }) => tokenSha256 === hash,
  );
}

/** Orderers of earlier versions reject a file that names the role `administrator`. */
const commonRoles = roles.filter((role) => role !== 'administrator');

/** Gives the command line that role, if it has an entry. For orderers that have several channels. */
export async function grantAdministratorRole(home: string): Promise<void> {
  const file = clientsFile(home);
  await withLock(`clients ${file}`, async () => {
    const entries = readClients(file);
    const entry = entries.get(commandLineName);
    if (!entry?.roles.includes('operator') || entry.roles.includes('administrator')) return;
    entries.set(commandLineName, { ...entry, roles: [...entry.roles, 'administrator'] });
    await writeClients(file, entries);
    console.error(`Client "${commandLineName}" in ${file} has the role administrator now.`);
    await sleep(liveFilesAgeMaxMs);
  });
}

/** Gives the orderers and the command line a token and an entry, unless they have them. */
export async function createOwnClients(
  home: string,
  { ownRoles = commonRoles as readonly Role[], hasOrderersToken = true, isText = false } = {},
): Promise<void> {
  const entries = readClients(clientsFile(home));
  const own = [
    [orderersName, orderersTokenFile(home), ['reader']],
    [commandLineName, tokenFile(home), ownRoles],
  ] as const;
  for (const [name, file, roles] of own.slice(hasOrderersToken ? 0 : 1)) {
    if (!existsSync(file)) {
      // The orderers on other machines may still use the token of the entry.
      if (name === orderersName && entries.has(name)) continue;
      await writeSecret(file, `${createToken({ isText })}\n`);
    }
    const credentials = credentialsOfToken(readToken(file));
    const { tokenSha256 } = credentials;
    if ([...entries.values()].some((entry) => entry.tokenSha256 === tokenSha256)) continue;
    // Without a limit, which would slow down copying and verifying the chain.
    entries.set(name, {
      roles,
      requestsPerSecond: 0,
      ...withoutTokenKey(entries.get(name)),
      ...credentials,
    });
  }
  await writeClients(clientsFile(home), entries);
}

/** The key of a token ends with that token. */
function withoutTokenKey(entry: Partial<ClientEntry> = {}): Partial<ClientEntry> {
  const { commonName, ...rest } = entry;
  return commonName?.startsWith(keyNamePrefix) ? rest : entry;
}

/**
 * Gives the command line a new key token, because all orderers have seen the old one. It changes the entry, which the
 * caller writes. It needs no valid token, so it can be repeated.
 */
export async function renewToken(
  home: string,
  entries: Map<string, ClientEntry>,
  urls: readonly string[],
): Promise<void> {
  const [file, entry] = [tokenFile(home), entries.get(commandLineName)];
  const hash = attempt(() => hashToken(readToken(file))) ?? '';
  const name =
    [...entries].find(([, { tokenSha256 }]) => tokenSha256 === hash)?.[0] ?? commandLineName;
  if (name !== commandLineName || entry === undefined || withoutTokenKey(entry).commonName)
    throw new Failure(
      'configuration',
      `Nothing was changed: the list has no client "${commandLineName}" with only the token in ${file}. \`verbatim network access clients\` creates a missing one. For another client, put the output of \`verbatim network clients add NAME --role ROLES --replace\` into that file.`,
    );
  const refusing = await findRefusalOfKeys(urls);
  if (refusing !== undefined)
    throw new Failure(
      'failed',
      `Nothing was changed: ${refusing} would not accept the new token from commands, because it has a version before 0.5, or is an HTTP proxy. Upgrade or stop that orderer.`,
    );
  const token = createToken();

  await writeSecret(file, `${token}\n`);
  entries.set(name, { ...entry, ...credentialsOfToken(token) });
}

/** The first of these URLs that takes no key connection. An orderer that does not answer is no obstacle. */
export async function findRefusalOfKeys(urls: readonly string[]): Promise<string | undefined> {
  const refusals = await Promise.all(urls.map(refusesKeys));
  return urls[refusals.indexOf(true)];
}

async function refusesKeys(url: string): Promise<boolean> {
  const socket = connectByKey(new URL(url), { identity: createRandomIdentity() }) as TLSSocket;
  const isRefused = await once(socket, 'secureConnect', {
    signal: AbortSignal.timeout(requestTimeoutMs),
  }).then(
    () => socket.getPeerCertificate().subject?.CN !== keyCertificateName,
    (error) => /SSL/.test(errorCode(error) ?? ''),
  );
  socket.on('error', () => {}).destroy();
  return isRefused;
}
