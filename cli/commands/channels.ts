/** `verbatim network channels add | list | remove`: further channels on the orderers of a network. */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure, throwFailures } from '../../base/failure.ts';
import { syncEntry } from '../../base/io/durable-folder.ts';
import { withEnding } from '../../base/io/durable-write.ts';
import { witnessedNumber } from '../../client/light/witnesses.ts';
import { deletionMessage } from '../../ledger/channel-deletion.ts';
import { votersOf } from '../../ledger/config/administrators.ts';
import {
  changeNetwork,
  fetchConfig,
  type Survey,
  surveyNetwork,
} from '../channel/administration.ts';
import { findAdministrator, requireOwner } from '../channel/config-change.ts';
import { describeUnfitLimit, findLimit } from '../channel/disk-limit.ts';
import {
  addChannel,
  fetchChannelLists,
  findFurtherChannels,
  findJoined,
  findSilent,
} from '../channel/network-channels.ts';
import { genesisHashOf } from '../client/anchors.ts';
import type { Responder } from '../client/responders.ts';
import { fetchDeletionChallenge, leaveChannel, requireChannelName } from '../network/channels.ts';
import { grantAdministratorRole } from '../network/clients.ts';
import { channelFile, genesisFile, newestConfigFile } from '../network/home.ts';
import { describeRisk, restRemedy } from '../network/recommended-settings.ts';
import { listInstances } from '../restart/rest-block.ts';
import {
  countersOption,
  defineCommand,
  fastPathOption,
  faultModelOption,
  printJson,
  printTable,
  writersOption,
} from '../terminal/output.ts';
import { changeCommand } from './change-command.ts';

const list = defineCommand(
  'list',
  'list the channels, and the orderers that are ready in each',
  'verbatim network channels list',
)
  .option('--json', 'print JSON')
  .action(async ({ json }) => {
    const survey = await surveyNetwork();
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

const add = changeCommand(
  'add',
  'create a channel on all orderers; run it again for an orderer that was down',
  'verbatim network channels add trade',
  'echo hello | verbatim submit --channel trade',
)
  .argument('<name>', 'lowercase letters, digits, dots and hyphens')
  .addOption(writersOption())
  .addOption(fastPathOption())
  .addOption(faultModelOption('that of the first channel'))
  .addOption(countersOption())
  .action((name, options) => {
    requireChannelName(name, 'Channel');
    return changeNetwork(options.key, async (survey) => {
      const { ready, failures } = await addChannel(survey, name, options, (config, joined) => {
        if (!config.settings.hardened)
          console.log(
            `${describeRisk(config.settings)} When all orderers are upgraded and running, run ${restRemedy(name)}.`,
          );
        const unfit = describeUnfitLimit(config, findLimit(survey));
        if (unfit !== undefined) console.log(unfit);
        return listInstances(survey, config, joined);
      });
      const file = channelFile(survey.home, name);
      if (ready.length > 0)
        console.log(
          `Channel "${name}" is ready at the orderers ${ready.join(', ')}. Clients verify it with ${file}`,
        );
      throwFailures(failures.values());
    });
  });

const remove = changeCommand(
  'remove',
  "delete a channel at all orderers; without the administrator's key, after a week",
  'verbatim network channels remove trade --yes',
)
  .argument('<name>', 'its name')
  .option('--yes', 'delete it; without this option, the command only says what it would delete')
  .action(async (name, flags) => {
    requireChannelName(name, 'Channel');
    await changeNetwork(flags.key, (survey) => removeChannel(survey, name, flags));
    console.log(`Channel "${name}" was removed.`);
  });

export const channelsCommand = defineCommand(
  'channels',
  'list, add and remove channels: separate chains on the same orderers',
)
  .addCommand(list, { isDefault: true })
  .addCommand(add)
  .addCommand(remove);

/** Without `yes`, it only lists what it would delete. A `key` that was named must be the administrator's. */
async function removeChannel(
  survey: Survey,
  name: string,
  { yes, key }: { readonly yes?: true; readonly key?: string },
): Promise<void> {
  const { home, config, responders } = survey;
  if (name === config.channel)
    throw new Failure('usage', `"${name}" is the first channel, which cannot be removed.`);
  requireOwner(config);
  const joined = findJoined(await fetchChannelLists(survey), name);
  const file = channelFile(home, name);
  // All orderers must respond: one that kept the channel could not join a later channel of the same name.
  throwFailures(findSilent(survey, 'Start it, or replace it. Nothing was deleted.').values());
  if (joined.length === 0 && !existsSync(file))
    throw new Failure(
      'failed',
      `There is no channel "${name}". \`verbatim network channels\` lists them.`,
    );
  const approve = await openApprover(survey, name, key !== undefined);
  const lines = [
    approve
      ? `Removing channel "${name}" deletes for good:`
      : `Removing channel "${name}" without the administrator's key deletes after a week, or in version 0.4 at once:`,
    ...joined.map(
      ({ id, height }) =>
        `  at orderer ${id}: its ledger with ${Number(height)} blocks, and its journal`,
    ),
  ];
  if (approve && existsSync(file))
    lines.push(`  ${file}, without which its receipts cannot be verified`);
  console.log(lines.join('\n'));
  if (!yes) throw new Failure('usage', 'Nothing was deleted. Add --yes to remove it.');
  await grantAdministratorRole(home);
  const results = await Promise.allSettled(
    responders.map(async (each) => leaveChannel(each.url, each.id, name, await approve?.(each))),
  );
  throwFailures(results.flatMap((result) => (result.status === 'rejected' ? result.reason : [])));
  await rm(newestConfigFile(home, name), { force: true });
  if (!existsSync(file)) return;
  if (approve) await rm(file);
  else await keepBlock0(file, name);
  await syncEntry(dirname(file));
}

/** Returns the function that signs for one orderer; undefined if this machine has no key that suffices. */
async function openApprover({ urls, adminKey }: Survey, channel: string, isRequired: boolean) {
  const config = await fetchConfig(urls);
  const find = () => findAdministrator(config, adminKey).signer;
  const signer = isRequired ? find() : attempt(find);
  if (signer === undefined || votersOf(config).quorum > 1) return undefined;
  const network = genesisHashOf(config);
  return async ({ url, id: orderer }: Responder): Promise<Uint8Array | undefined> => {
    const challenge = await fetchDeletionChallenge(url, orderer);
    if (challenge === undefined) return undefined;
    return signer.sign(deletionMessage({ network, orderer, channel, challenge }));
  };
}

async function keepBlock0(file: string, name: string): Promise<void> {
  const kept = withEnding(`${dirname(file)}/${name}`, `.${Date.now()}.removed`);
  await rename(file, kept);
  console.log(
    `To bring it back, rename ${kept} to ${name}.block, and run \`verbatim network channels add ${name}\`.`,
  );
}
