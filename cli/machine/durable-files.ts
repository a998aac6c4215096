/** Writes keys and other files that must survive a power failure once a command has reported them. */

import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { renameDurably } from '../../base/io/durable-folder.ts';
import { type WriteOptions, writeFileDurably } from '../../base/io/durable-write.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { earlierKeyFileOf, loadIdentity } from '../../orderer/files/identity.ts';
import { findOtherOwner } from './orderer-folder.ts';

/** If root creates a file in the folder of an orderer, it belongs to the orderer's user. */
export function writeDurably(
  path: string,
  content: string | Uint8Array,
  options?: WriteOptions,
): Promise<void> {
  return writeFileDurably(path, content, { ...options, findOwner: findOtherOwner });
}

/** For a key or a token. Creates its folder, too. */
export async function writeSecret(file: string, content: string | Uint8Array): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeDurably(file, content, { mode: 0o600 });
}

/** Ends the change of an orderer's key, when all channels list the one in `KEY.next`. */
export async function useNextKey(keyFile: string): Promise<void> {
  await rm(earlierKeyFileOf(keyFile), { force: true });
  await renameDurably(`${keyFile}.next`, keyFile);
}

/** Creates the key unless it exists. The file is complete or missing, and only its owner can read it. */
export async function provideKey(
  file: string,
  algorithm: 'ed25519' | 'p256' = 'ed25519',
): Promise<Signer> {
  if (!existsSync(file)) await writeSecret(file, generateSigner(algorithm).privateKeyPem);
  return loadIdentity(file);
}

/** True if the file has the private key of this public one. */
export const hasKey = (file: string, publicKeyPem: string): boolean =>
  existsSync(file) && publicKeyId(loadIdentity(file).publicKeyPem) === publicKeyId(publicKeyPem);
