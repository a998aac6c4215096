/** `verbatim network administrator [replace | add-spare | remove-spare]`: the keys that change the channels. */
import { Command } from 'commander';
import { administratorKeys } from '../../ledger/config/administrators.ts';
import { identityPem } from '../../ledger/config/approval.ts';
import {
  type Administration,
  administer,
  openAdministration,
  type Survey,
  surveyNetwork,
} from '../channel/administration.ts';
import { requireOwner } from '../channel/config-change.ts';
import { fetchConfigs } from '../channel/network-channels.ts';
import { fingerprintOf, requireOwnRules } from '../channel/writers.ts';
import { replaceAdministrator, setSpare } from '../members/administrator-keys.ts';
import { exampleHelp, printJson, printTable } from '../terminal/output.ts';
import { changeCommand } from './change-command.ts';
import { readPublicKey } from './writers.ts';

const anchorAdvice =
  'Give clients a new anchor (`verbatim get anchor`): a former key can fool those that trust an earlier config.';

/** Fabric's channels and those of a consortium have no such keys. */
async function surveyOwnNetwork(administration: Administration): Promise<Survey> {
  const survey = await surveyNetwork(administration);
  requireOwnRules(survey.config);
  requireOwner(survey.config);
  return survey;
}

const withSurvey = <T>(key: string | undefined, change: (survey: Survey) => Promise<T>) =>
  administer(key, async (administration) => change(await surveyOwnNetwork(administration)));

const list = new Command('list')
  .description('list the keys of the administrator in each channel')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim network administrator list'))
  .action(async ({ json }) => {
    const survey = await surveyOwnNetwork(await openAdministration());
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

const replace = changeCommand('replace')
  .description('replace the main key in all channels; run it again after an interruption')
  .argument('[file]', "the new private key; created if it is missing (default: the network's)")
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network administrator replace',
      'verbatim network administrator replace --key spare.pem',
    ),
  )
  .action(async (target, { key }) => {
    const { file, former } = await withSurvey(key, (each) => replaceAdministrator(each, target));
    console.log(`All channels list the administrator's key in ${file}. Back it up.`);
    if (former !== undefined)
      console.log(`The former key is in ${former}. A restart from an earlier backup needs it.`);
    console.log(anchorAdvice);
  });

const addSpare = changeCommand('add-spare')
  .description('list a second key with the same rights in all channels, or replace it')
  .argument('<file>', 'its public key in PEM')
  .addHelpText('after', exampleHelp('verbatim network administrator add-spare spare.pub'))
  .action(async (file, { key }) => {
    const pem = readPublicKey(file);
    await withSurvey(key, (survey) => setSpare(survey, pem));
    console.log(`All channels list the spare key ${fingerprintOf(pem)}. Use it with --key.`);
  });

const removeSpare = changeCommand('remove-spare')
  .description('remove the spare key from all channels')
  .addHelpText('after', exampleHelp('verbatim network administrator remove-spare'))
  .action(async ({ key }) => {
    await withSurvey(key, (survey) => setSpare(survey, undefined));
    console.log(`No channel lists a spare key.\n${anchorAdvice}`);
  });

export const administratorCommand = new Command('administrator')
  .description("list or replace the administrator's key, and a spare one")
  .addCommand(list, { isDefault: true })
  .addCommand(replace)
  .addCommand(addSpare)
  .addCommand(removeSpare);
