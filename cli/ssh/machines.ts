/** The machines of a network that its administrator reaches by ssh: their list in `network.json`, and the files that all share. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { withLock } from '../machine/processes.ts';
import { readClients } from '../network/clients.ts';
import { clientsFile, openNetwork, readOwnChain } from '../network/home.ts';
import { ask, onEach } from './connection.ts';
import { type SharedFiles, sharedNames } from './requests.ts';

/** Each request names the chain, so that a mistyped host cannot change an orderer of another network. */
export const chainOf = (home: string): string => toHex(readOwnChain(home).genesis.hash);

/** Throws a Failure if the orderers would reject the list of clients. */
export function readSharedFiles(home: string): SharedFiles {
  readClients(clientsFile(home));
  const names = sharedNames.filter((name) => existsSync(join(home, name)));
  return Object.fromEntries(names.map((name) => [name, readTextFile(join(home, name))]));
}

/** Throws a Failure unless the machines of these orderers are known. */
export function requireMachines(home: string, ids: readonly number[]): void {
  const { ssh } = openNetwork(home);
  const unknown = ids.filter((id) => ssh?.[id] === undefined);
  if (unknown.length === 0) return;
  throw new Failure(
    'configuration',
    `The machines of the orderers ${unknown.join(', ')} are not known here. Name them once with \`verbatim network attach --ssh <machines...>\`.`,
  );
}

/** Gives the shared files to the named machines, or else to those of all orderers. */
export function copySharedFiles(home: string, named?: readonly string[]): Promise<void> {
  // Without the lock, an older list could arrive after a newer one.
  return withLock(`clients ${clientsFile(home)}`, async () => {
    const { orderers, ssh } = openNetwork(home);
    const [chain, files] = [chainOf(home), readSharedFiles(home)];
    const destinations = named ?? orderers.flatMap((id) => ssh?.[id] ?? []);
    try {
      await onEach(destinations, (each) => ask(each, chain, { kind: 'files', files }));
      if (named === undefined) requireMachines(home, orderers);
    } catch (error) {
      if (error instanceof Failure)
        error.message +=
          '\nThe previous clients keep their access there until `verbatim network clients copy` succeeds.';
      throw error;
    }
  });
}
