/** Loads the private key of an orderer, or of a client of the command line. */
import { existsSync, statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { fastestSigner } from '../../ledger/crypto/sodium.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { FileError } from './stored-file.ts';
import { readPemFile } from './text-file.ts';

/**
 * Throws a FileError if the file is missing, has no valid key, or can be read by other users.
 * `remedy`: what replaces a lost key.
 */
export function loadIdentity(keyFile: string, remedy = 'restore it from a backup'): Signer {
  const pem = readPemFile(keyFile, remedy);
  const signer = attempt(() => fastestSigner(pem));
  if (signer === undefined)
    throw new FileError(`${keyFile} has no Ed25519 or P-256 private key in PEM format: ${remedy}`);
  if ((statSync(keyFile).mode & 0o077) === 0) return signer;
  throw new FileError(
    `other users can read the key in ${keyFile}: run chmod 600, or create a new key`,
  );
}

/** Has the key that a restored chain lists, if the orderer has got a new one since the backup. */
export const earlierKeyFileOf = (keyFile: string): string => `${keyFile}.earlier`;

/** The file of an orderer's key, and those of its successor and its predecessor, which are usually missing. */
export const keyFilesOf = (keyFile: string): string[] => [
  keyFile,
  `${keyFile}.next`,
  earlierKeyFileOf(keyFile),
];

/** The keys of an orderer, or why they are unusable. */
export function loadOrdererKeys(keyFile: string, id: number): (Signer | Error)[] {
  const remedy = `restore it from a backup, or create a new orderer: \`verbatim network replace ${id}\``;
  const files = keyFilesOf(keyFile).filter((file) => file === keyFile || existsSync(file));
  return files.map((file) => {
    try {
      return loadIdentity(file, remedy);
    } catch (error) {
      return error as Error;
    }
  });
}

/**
 * The private key of this consenter, from any of the orderer's key files. Undefined if it has another one.
 * Throws if it may be in a file that cannot be read.
 */
export function findSigner(
  keyFile: string,
  { id, identity }: Pick<Consenter, 'id' | 'identity'>,
): Signer | undefined {
  const keys = loadOrdererKeys(keyFile, id);
  for (const key of keys) {
    if (!(key instanceof Error) && key.publicKeyPem.trim() === identity.trim()) return key;
  }
  const error = keys.find((key) => key instanceof Error);
  if (error !== undefined) throw error;
  return undefined;
}

/** A flipped bit may leave a valid key, so it is also compared with the one that the config lists. */
export function checkOrdererKeys(
  { key: subject, id }: { readonly key: string; readonly id: number },
  consenters: readonly Consenter[],
): Damage[] {
  const errors = loadOrdererKeys(subject, id).filter((key) => key instanceof Error);
  if (errors.length > 0) return errors.map(({ message: why }) => ({ subject, why }));
  const listed = consenters.find((consenter) => consenter.id === id);
  if (listed === undefined || findSigner(subject, listed) !== undefined) return [];
  const remedy = `restore it from a backup, or run \`verbatim network replace ${id}\``;
  return [{ subject, why: `the channel config lists another key for orderer ${id}: ${remedy}` }];
}
