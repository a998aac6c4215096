/** `verbatim server start` and `verbatim server scrub`: run one orderer, or check the stored files. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { runInForeground } from '../machine/dependent-program.ts';
import { environmentOf, findOtherOwner, readFolderConfig } from '../machine/orderer-folder.ts';
import { listeningOf, requireFitMachine } from '../machine/ports.ts';
import { unitOrdererOf } from '../machine/unit.ts';
import { findNetwork, networkFile } from '../network/home.ts';
import { ordererProgram } from '../network/orderers.ts';
import { exampleHelp } from '../terminal/output.ts';
import { scrubCommand } from './scrub.ts';

/** True for a folder that stayed with the administrator as a template, without its key and its ledger. */
const isModel = (folder: string): boolean =>
  existsSync(join(folder, 'orderer.json')) &&
  !['key.pem', 'ledger'].some((name) => existsSync(join(folder, name))) &&
  findNetwork(dirname(folder))?.hosts !== undefined;

const start = new Command('start')
  .description('run one orderer in the foreground')
  .requiredOption('--home <folder>', 'folder of the orderer, with its orderer.json')
  .argument('[settings...]', 'such as --api.listen=127.0.0.1:8001; override orderer.json')
  .allowUnknownOption()
  .addHelpText(
    'after',
    exampleHelp('verbatim server start --home .verbatim/orderer1 --logLevel=debug'),
  )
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

export const commands = [start, scrubCommand];
