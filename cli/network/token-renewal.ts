/** Gives the command line of an existing network a key token. It is a new one, because all orderers have seen the old one. */
import { once } from 'node:events';
import type { TLSSocket } from 'node:tls';
import { type ClientEntry, hashToken } from '../../api/access/client-list.ts';
import { keyCertificateName } from '../../api/formats/key-certificate.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { connectByKey, createRandomIdentity } from '../../client/key-connection.ts';
import { readToken } from '../../orderer/files/tls-files.ts';
import { writeSecret } from '../machine/durable-files.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { commandLineName, createToken, credentialsOfToken, withoutTokenKey } from './clients.ts';
import { requestTimeoutMs } from './health.ts';
import { tokenFile } from './home.ts';

/** Writes the token, and changes its entry, which the caller writes. It needs no valid token, so it can be repeated. */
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
      `Nothing was changed: the list has no client "${commandLineName}" with only the token in ${file}. \`verbatim network access clients\` creates a missing one. For another client, put the output of \`verbatim network clients add NAME --role ROLES --replace --key-token\` into that file.`,
    );
  const refusing = await findRefusalOfKeys(urls);
  if (refusing !== undefined)
    throw new Failure(
      'failed',
      `Nothing was changed: ${refusing} would not accept the new token from commands, because it has a version before 0.5, or is an HTTP proxy. Upgrade or stop that orderer.`,
    );
  const token = createToken(true);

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
