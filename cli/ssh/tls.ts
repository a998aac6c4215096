/** The CA of a network that was installed by ssh. Its key stays with the administrator, and signs keys that stay on their machines. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { tlsFiles } from '../consortium/install.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { caFile } from '../network/home.ts';

export const tlsSettings = { ...tlsFiles('..'), caFile: caFile('..') };

const authorityFile = (home: string, ending: 'crt' | 'key'): string =>
  join(home, 'admin', `ca.${ending}`);

export async function createNetworkAuthority(home: string): Promise<void> {
  const { createAuthority } = await import('../fabric/certificate.ts');
  const commonName = `Verbatim network ${randomBytes(8).toString('hex')}`;
  const { certificate, privateKey } = await createAuthority({ commonName });
  await writeDurably(authorityFile(home, 'key'), privateKey, { mode: 0o600 });
  // Operators may add other CAs to the second file.
  for (const file of [authorityFile(home, 'crt'), caFile(home)])
    await writeDurably(file, certificate);
}

/** Undefined if the network has no CA of its own. `host` is what the administrator has named, and no claim of that machine. */
export async function certifyHost(
  home: string,
  host: string,
  publicKey: string,
): Promise<string | undefined> {
  if (!existsSync(authorityFile(home, 'crt'))) return undefined;
  const { certifyKey } = await import('../fabric/certificate.ts');
  const certificate = readTextFile(authorityFile(home, 'crt'));
  const privateKey = readTextFile(authorityFile(home, 'key'));
  const purpose = { kind: 'tls', hosts: [host] } as const;
  return certifyKey({ certificate, privateKey }, { commonName: 'orderer' }, purpose, publicKey);
}
