/**
 * Gives a REST orderer the key that the restored chain lists for it, if it has got another one since the backup. It
 * needs both, because a restore cannot know how the chain goes on: the other orderers may still have the block with the
 * new key, or a restart may give that block up.
 */
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestSigner } from '../../ledger/crypto/sodium.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import { earlierKeyFileOf, findSigner, keyFilesOf } from '../../orderer/files/identity.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import type { FileEntry } from './archive.ts';
import type { RestoreTarget } from './targets.ts';

/** Returns the path of the file that it has written, if any. `configs`: the newest one of each restored channel. */
export async function restoreListedKey(
  files: readonly (FileEntry & { readonly bytes: Uint8Array })[],
  configs: readonly ChannelConfig[],
  { kind, home }: RestoreTarget,
): Promise<string[]> {
  const settings = kind === 'rest' ? attempt(() => readFolderConfig(home)) : undefined;
  // A key in another folder is provided by the platform.
  if (settings === undefined || dirname(settings.key) !== home) return [];
  const { id, key } = settings;
  const lacking = configs
    .flatMap(({ consenters }) => consenters.filter((member) => member.id === id))
    .filter((member) => attempt(() => findSigner(key, member)) === undefined)
    .map(({ identity }) => identity.trim());
  const saved = files
    .filter(({ path }) => keyFilesOf(basename(key)).includes(basename(path)))
    .map(({ bytes }) => fromUtf8(bytes))
    .find((pem) => attempt(() => lacking.includes(fastestSigner(pem).publicKeyPem.trim())));
  if (saved === undefined) return [];
  const file = existsSync(key) ? earlierKeyFileOf(key) : key;
  await writeDurably(file, saved, { mode: 0o600 });
  return [file];
}
