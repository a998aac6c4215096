/** `verbatim network channels add | list | remove`: further channels on the orderers of a network. */
import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { Failure, throwFailures } from '../../base/failure.ts';
import { witnessedNumber } from '../../client/light/witnesses.ts';
import { administer, openAdministration, surveyNetwork } from '../channel/administration.ts';
import { describeUnfitLimit, findLimit } from '../channel/disk-limit.ts';
import {
  addChannel,
  fetchChannelLists,
  findFurtherChannels,
  findJoined,
} from '../channel/network-channels.ts';
import { removeChannel } from '../channel/remove-channel.ts';
import { requireChannelName } from '../network/channels.ts';
import { channelFile, genesisFile } from '../network/home.ts';
import { describeMissingSettings, restRemedy } from '../network/recommended-settings.ts';
import { listInstances } from '../restart/rest-block.ts';
import {
  countersOption,
  exampleHelp,
  fastPathOption,
  faultModelOption,
  printJson,
  printTable,
  writersOption,
} from '../terminal/output.ts';
import { changeCommand } from './change-command.ts';

const list = new Command('list')
  .description('list the channels, and the orderers that are ready in each')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim network channels list'))
  .action(async ({ json }) => {
    const survey = await surveyNetwork(await openAdministration());
    const { home, config } = survey;
    const lists = await fetchChannelLists(survey);
    if (lists.size === 0)
      throw new Failure(
        'failed',
        `The orderers run an earlier version, with one channel: "${config.channel}".`,
      );
    const channels = [config.channel, ...findFurtherChannels(survey, lists)].map((name, index) => {
      const joined = findJoined(lists, name);
      const ready = joined.filter(({ ready }) => ready).map(({ id }) => id);
      const file = index === 0 ? genesisFile(home) : channelFile(home, name);
      return {
        name,
        height: String(
          witnessedNumber(
            joined.map(({ height }) => Number(height)),
            config.faultModel.b,
          ),
        ),
        ready,
        notReady: config.consenters.map(({ id }) => id).filter((id) => !ready.includes(id)),
        genesis: existsSync(file) ? file : null,
      };
    });
    if (json) printJson(channels);
    else printTable(channels.map((channel) => ({ ...channel, genesis: channel.genesis ?? '-' })));
  });

const add = changeCommand('add')
  .description('create a channel on all orderers; run it again for an orderer that was down')
  .argument('<name>', 'lowercase letters, digits, dots and hyphens')
  .addOption(writersOption())
  .addOption(fastPathOption())
  .addOption(faultModelOption('that of the first channel'))
  .addOption(countersOption())
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network channels add trade',
      'echo hello | verbatim submit --channel trade',
    ),
  )
  .action((name, options) => {
    requireChannelName(name, 'Channel');
    return administer(options.key, async (administration) => {
      const { ready, failures } = await addChannel(
        await surveyNetwork(administration),
        name,
        options,
        (config, joined) => {
          if (!config.settings.hardened)
            console.log(describeMissingSettings(config.settings, restRemedy(name)));
          const unfit = describeUnfitLimit(config, findLimit(administration));
          if (unfit !== undefined) console.log(unfit);
          return listInstances(administration, config, joined);
        },
      );
      const file = channelFile(administration.home, name);
      if (ready.length > 0)
        console.log(
          `Channel "${name}" is ready at the orderers ${ready.join(', ')}. Clients verify it with ${file}`,
        );
      throwFailures(failures.values());
    });
  });

const remove = changeCommand('remove')
  .description("delete a channel at all orderers; without the administrator's key, after a week")
  .argument('<name>', 'its name')
  .option('--yes', 'delete it; without this option, the command only says what it would delete')
  .addHelpText('after', exampleHelp('verbatim network channels remove trade --yes'))
  .action(async (name, flags) => {
    requireChannelName(name, 'Channel');
    await administer(flags.key, async (administration) =>
      removeChannel(await surveyNetwork(administration), name, flags),
    );
    console.log(`Channel "${name}" was removed.`);
  });

export const channelsCommand = new Command('channels')
  .description('list, add and remove channels: separate chains on the same orderers')
  .addCommand(list, { isDefault: true })
  .addCommand(add)
  .addCommand(remove);
