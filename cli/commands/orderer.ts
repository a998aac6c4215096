/** `verbatim server start | seed | probe`: run one orderer, and prepare and check that of a container. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Option } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { listeningOf, requireFitMachine } from '../machine/addresses.ts';
import { runInForeground } from '../machine/dependent-program.ts';
import { environmentOf, findOtherOwner, readFolderConfig } from '../machine/orderer-folder.ts';
import { probe } from '../machine/probe.ts';
import { unitOrdererOf } from '../machine/unit.ts';
import { formatCard } from '../network/card-file.ts';
import { findNetwork, networkFile } from '../network/home.ts';
import { ordererProgram } from '../network/orderers.ts';
import { defineCommand } from '../terminal/output.ts';
import { type SeedResult, seedCard, seedOrderer } from '../volume/seed.ts';
import { recordsAt } from '../volume/seed-records.ts';

/** True for a folder that stayed with the administrator as a template, without its key and its ledger. */
const isModel = (folder: string): boolean =>
  existsSync(join(folder, 'orderer.json')) &&
  !['key.pem', 'ledger'].some((name) => existsSync(join(folder, name))) &&
  findNetwork(dirname(folder))?.hosts !== undefined;

const start = defineCommand(
  'start',
  'run one orderer in the foreground',
  'verbatim server start --home .verbatim/orderer1 --logLevel=debug',
)
  .requiredOption('--home <folder>', 'folder of the orderer, with its orderer.json')
  .argument('[settings...]', 'such as --api.listen=127.0.0.1:8001; override orderer.json')
  .allowUnknownOption()
  .action(async (settings, { home }) => {
    if (existsSync(networkFile(home))) {
      throw new Failure(
        'usage',
        `${home} is the folder of a network. \`--home ${join(home, 'orderer1')}\` starts one of its orderers, \`verbatim network up\` all of them.`,
      );
    }
    const folder = resolve(home);
    if (isModel(folder)) {
      throw new Failure(
        'configuration',
        `${home} is only the model of an orderer that runs on another machine. Start the orderer there.`,
      );
    }
    // The unit could not open the files that root would create.
    const owner = unitOrdererOf(folder) === undefined ? undefined : findOtherOwner(folder);
    const args = [ordererProgram, '--home', home, ...settings];
    await runInForeground(args, { env: environmentOf(folder), ...owner });
    // The orderer has printed only the error of the system.
    const config =
      process.exitCode && settings.length === 0 && attempt(() => readFolderConfig(folder));
    if (config)
      await requireFitMachine(config.transport.provider, listeningOf(config)).catch(({ message }) =>
        console.error(message),
      );
  });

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

const seed = defineCommand(
  'seed',
  'create the folder of an orderer in an empty volume; an existing one is kept',
  'VERBATIM_ID=2 verbatim server seed --home /data/orderer --settings /etc/verbatim/orderer.json --records /admin/records --key /admin/orderer2/key.pem',
)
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
  .action(async ({ home, settings, records, key, card, counterEntry }) => {
    const volume = { home: resolve(home), settings: resolve(settings), environment: process.env };
    if (card)
      return console.log(formatCard((await seedCard(volume, counterEntry)).bytes).trimEnd());
    const { id, kind } = await seedOrderer({
      ...volume,
      key,
      addRecord: recordsAt(records),
      onWarning: console.error,
    });
    console.log(`Orderer ${id} ${outcomes[kind]}`);
  });

const probeCommand = defineCommand(
  'probe',
  'exit with 0 if the orderer of a folder on this machine is ready',
  'verbatim server probe --home /var/lib/verbatim/orderer2',
)
  .addOption(homeOption())
  .option('--live', 'exit with 0 if it responds, even if it is not ready')
  .action(async ({ home, live = false }) => {
    const { id, api, tls } = readFolderConfig(resolve(home));
    const options = { live, hasTls: tls.certificateFile !== undefined };
    const { isGood } = await probe(api.listen, options, `Orderer ${id} does not respond`);
    if (!isGood)
      throw new Failure('failed', `Orderer ${id} is not ready. \`verbatim status\` shows why.`);
    console.log(`Orderer ${id} is ${live ? 'running' : 'ready'}.`);
  });

export const commands = [start, seed, probeCommand];
