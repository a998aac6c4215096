/**
 * `verbatim network administrator [replace | add-spare | remove-spare]`: the keys that change the channels. A key is on
 * disk before a config lists it, and stays there until none does, so an interruption locks nobody out.
 */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { administratorKeys } from '../../ledger/config/administrators.ts';
import { identityPem } from '../../ledger/config/approval.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { changeNetwork, type Survey, surveyNetwork } from '../channel/administration.ts';
import { findAdministrator, findAdministratorKey, requireOwner } from '../channel/config-change.ts';
import { fetchConfigs, prepareChange } from '../channel/network-channels.ts';
import { fingerprintOf, requireOwnRules } from '../channel/writers.ts';
import { writeSecret } from '../machine/durable-files.ts';
import { clientMsp, keyFile } from '../network/home.ts';
import { defineCommand, printJson, printTable } from '../terminal/output.ts';
import { changeCommand } from './change-command.ts';
import { readPublicKey } from './writers.ts';

/** Fabric's channels and those of a consortium have no such keys. */
function requireAdministrator(survey: Survey): Survey {
  requireOwnRules(survey.config);
  requireOwner(survey.config);
  return survey;
}

const withSurvey = <T>(key: string | undefined, change: (survey: Survey) => Promise<T>) =>
  changeNetwork(key, (survey) => change(requireAdministrator(survey)));

const list = defineCommand(
  'list',
  'list the keys of the administrator in each channel',
  'verbatim network administrator list',
)
  .option('--json', 'print JSON')
  .action(async ({ json }) => {
    const survey = requireAdministrator(await surveyNetwork());
    const configs = await fetchConfigs(survey);
    const rows = configs.flatMap((config) =>
      administratorKeys(config).map(({ identity, isSpare }) => ({
        channel: config.channel,
        key: isSpare ? 'spare' : 'main',
        fingerprint: fingerprintOf(Buffer.from(identityPem(identity)).toString()),
      })),
    );
    if (json) printJson(rows);
    else printTable(rows);
  });

const replace = changeCommand(
  'replace',
  'replace the main key in all channels; run it again after an interruption',
  'verbatim network administrator replace',
  'verbatim network administrator replace --key spare.pem',
)
  .argument('[file]', "the new private key; created if it is missing (default: the network's)")
  .action(async (target, { key }) => {
    const { file, former } = await withSurvey(key, (each) => replaceAdministrator(each, target));
    console.log(`All channels list the administrator's key in ${file}. Back it up.`);
    if (former !== undefined)
      console.log(
        `The former key is in ${former}. A chain restart from an earlier backup needs it.`,
      );
  });

const addSpare = changeCommand(
  'add-spare',
  'list a second key with the same rights in all channels, or replace it',
  'verbatim network administrator add-spare spare.pub',
)
  .argument('<file>', 'its public key in PEM')
  .action(async (file, { key }) => {
    const pem = readPublicKey(file);
    await withSurvey(key, (survey) => setSpare(survey, pem));
    console.log(`All channels list the spare key ${fingerprintOf(pem)}. Use it with --key.`);
  });

const removeSpare = changeCommand(
  'remove-spare',
  'remove the spare key from all channels',
  'verbatim network administrator remove-spare',
).action(async ({ key }) => {
  await withSurvey(key, (survey) => setSpare(survey, undefined));
  console.log('No channel lists a spare key.');
});

export const administratorCommand = defineCommand(
  'administrator',
  "list or replace the administrator's key, and a spare one",
)
  .addCommand(list, { isDefault: true })
  .addCommand(replace)
  .addCommand(addSpare)
  .addCommand(removeSpare);

/**
 * `target`: the file of the new private key, which is created if it is missing. By default, the new key takes
 * the place of the network's. Returns the files of the new key and, if it was moved, of the former one.
 */
async function replaceAdministrator(survey: Survey, target: string | undefined) {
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
async function setSpare(survey: Survey, pem: string | undefined): Promise<void> {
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
