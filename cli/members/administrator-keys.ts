/**
 * Replaces the administrator's key, and lists a spare one, in all channels. A key is on disk before a config
 * lists it, and stays there until none does, so an interruption locks nobody out.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import type { Survey } from '../channel/administration.ts';
import { findAdministrator, findAdministratorKey } from '../channel/config-change.ts';
import { prepareChange } from '../channel/network-channels.ts';
import { writeSecret } from '../machine/durable-files.ts';
import { clientMsp, keyFile } from '../network/home.ts';

/**
 * `target`: the file of the new private key, which is created if it is missing. By default, the new key takes
 * the place of the network's. Returns the files of the new key and, if it was moved, of the former one.
 */
export async function replaceAdministrator(survey: Survey, target: string | undefined) {
  const own = keyFile(survey.home, 'admin');
  const file = resolve(target ?? `${own}.next`);
  const created = existsSync(file) ? undefined : generateSigner('ed25519');
  const { publicKeyPem } = created?.signer ?? loadIdentity(file);
  const change = await prepareChange(survey, (config) => {
    const listed = findAdministratorKey(config, publicKeyPem);
    if (listed?.isSpare) throw new Failure('usage', `${file} has the spare key. Name another one.`);
    if (listed !== undefined) return undefined;
    const { id } = findAdministrator(config, survey.adminKey);
    const identity = serializedIdentity(clientMsp, publicKeyPem);
    return { administrators: config.administrators.with(id - 1, identity) };
  });
  if (created !== undefined) {
    await writeSecret(file, created.privateKeyPem);
    if (target === undefined) await syncEntry(survey.home);
  }
  await change();
  if (target !== undefined) return { file };
  // The configs in earlier backups list the former key, and a restart after their restore needs it.
  const former = existsSync(own) ? nameFormerKey(own, file) : undefined;
  if (former !== undefined) await writeSecret(former, readFileSync(own));
  await rename(file, own);
  await syncEntry(dirname(own));
  return { file: own, former };
}

/** The name has the time of the successor, so that a repeated command keeps no second copy. */
function nameFormerKey(own: string, successor: string): string {
  for (let timeMs = Math.floor(statSync(successor).mtimeMs); ; timeMs++) {
    const file = `${own}.${timeMs}.old`;
    if (!existsSync(file) || readFileSync(file).equals(readFileSync(own))) return file;
  }
}

/** Lists this public key as the spare one, in the place of an earlier one. Undefined lists none. */
export async function setSpare(survey: Survey, pem: string | undefined): Promise<void> {
  const change = await prepareChange(survey, (config) => {
    const { id, isSpare } = findAdministrator(config, survey.adminKey);
    const { spares = [] } = config;
    const others = spares.filter(({ administrator }) => administrator !== id);
    if (
      pem === undefined
        ? others.length === spares.length
        : findAdministratorKey(config, pem)?.isSpare
    )
      return undefined;
    if (isSpare)
      throw new Failure(
        'usage',
        'The spare key cannot remove itself, because the main key may be lost. Sign with that one, or run `verbatim network administrator replace` first.',
      );
    if (pem === undefined) return { spares: others };
    const spare = { administrator: id, identity: serializedIdentity(clientMsp, pem) };
    return { spares: [...others, spare].sort((a, b) => a.administrator - b.administrator) };
  });
  await change();
}
