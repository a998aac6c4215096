/** `verbatim server seed` and `verbatim server probe`: prepare and check the orderer of a container. */
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { readFolderConfig } from '../machine/orderer-folder.ts';
import { probe } from '../machine/probe.ts';
import { formatCard } from '../network/card-file.ts';
import { exampleHelp } from '../terminal/output.ts';
import { type SeedResult, seedCard, seedOrderer } from '../volume/seed.ts';
import { recordsAt } from '../volume/seed-records.ts';

const homeOption = () =>
  new Option('--home <folder>', 'folder of the orderer')
    .env('VERBATIM_ORDERER_HOME')
    .makeOptionMandatory();

const outcomes: Readonly<Record<SeedResult['kind'], string>> = {
  first: 'has its first folder.',
  again:
    'had a folder before, and has an empty one now. It copies the chain, and votes when a new epoch begins.',
  kept: 'keeps its folder.',
};

const seed = new Command('seed')
  .description('create the folder of an orderer in an empty volume; an existing one is kept')
  .addOption(homeOption())
  .requiredOption('--settings <file>', 'its orderer.json; the folder gets a link to it')
  .option(
    '--records <place>',
    'where it is recorded that the orderer has had a folder: a folder on another volume, or "kubernetes"',
  )
  .option('--key <file>', 'its private key; copied, with <file>.next, to the setting `key`')
  .addOption(
    new Option(
      '--card',
      'only make its key in the volume unless it has one, and print its card',
    ).conflicts(['key', 'records']),
  )
  .option(
    '--counter-entry <file>',
    'for the card: the file of `verbatim server counter seed --entry`',
  )
  .addHelpText(
    'after',
    exampleHelp(
      'VERBATIM_ID=2 verbatim server seed --home /data/orderer --settings /etc/verbatim/orderer.json --records /admin/records --key /admin/orderer2/key.pem',
    ),
  )
  .action(async ({ home, settings, records, key, card, counterEntry }) => {
    const volume = { home: resolve(home), settings: resolve(settings), environment: process.env };
    if (card)
      return console.log(formatCard((await seedCard(volume, counterEntry)).bytes).trimEnd());
    const { id, kind } = await seedOrderer({
      ...volume,
      key,
      addRecord: recordsAt(records),
      onWarning: (message) => console.error(message),
    });
    console.log(`Orderer ${id} ${outcomes[kind]}`);
  });

const probeCommand = new Command('probe')
  .description('exit with 0 if the orderer of a folder on this machine is ready')
  .addOption(homeOption())
  .option('--live', 'exit with 0 if it responds, even if it is not ready')
  .addHelpText('after', exampleHelp('verbatim server probe --home /var/lib/verbatim/orderer2'))
  .action(async ({ home, live = false }) => {
    const { id, api, tls } = readFolderConfig(resolve(home));
    const options = { live, hasTls: tls.certificateFile !== undefined };
    const { isGood } = await probe(api.listen, options, `Orderer ${id} does not respond`);
    if (!isGood)
      throw new Failure('failed', `Orderer ${id} is not ready. \`verbatim status\` shows why.`);
    console.log(`Orderer ${id} is ${live ? 'running' : 'ready'}.`);
  });

export const commands = [seed, probeCommand];
