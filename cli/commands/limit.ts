/** `verbatim network limit`: sets one limit for the disk of each orderer. */
import { InvalidArgumentError } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { changeNetwork, fetchConfig, type Survey } from '../channel/administration.ts';
import { confirmFinalChanges, describeFinalChanges } from '../channel/consequences.ts';
import { type ChannelFit, fitChannel, writeLimit } from '../channel/disk-limit.ts';
import { fetchConfigs, prepareChange } from '../channel/network-channels.ts';
import { genesisHashOf } from '../client/anchors.ts';
import { findInstalledFolders, listOrdererFolders } from '../machine/orderer-folder.ts';
import { findNetwork } from '../network/home.ts';
import { ask, onEach } from '../ssh/connection.ts';
import { chainOf } from '../ssh/requests.ts';
import { exampleHelp } from '../terminal/output.ts';
import { changeCommand } from './change-command.ts';

const gigabytesMax = 1e6;

function parseGigabytes(text: string): number {
  const gigabytes = /^\d*\.?\d+$/.test(text) ? Number(text) : 0;
  if (gigabytes > 0 && gigabytes <= gigabytesMax) return gigabytes;
  throw new InvalidArgumentError(
    `It must be a number above 0 and up to ${gigabytesMax}, such as 500 or 0.5.`,
  );
}

export const limitCommand = changeCommand(
  'limit',
  'limit what each orderer stores, by deleting its oldest blocks; the orderers keep running',
)
  .argument('<gigabytes>', 'for all channels of an orderer together', parseGigabytes)
  .option('--yes', 'do not ask on a terminal before pruning is allowed')
  .addHelpText(
    'after',
    '\nIt allows pruning in all channels, which cannot be undone, and fits their windows to the limit.\nBelow about 0.1 GB for each channel, it also lowers the size of the largest transaction.\nRun it again after adding a channel.',
  )
  .addHelpText('after', exampleHelp('verbatim network limit 500'))
  .action((gigabytes, { key, yes }) =>
    changeNetwork(key, async (survey) => {
      const configs = await fetchConfigs(survey);
      const limit = { bytes: gigabytes * 1e9, channelCount: configs.length };
      const fits = configs.map((config) => fitChannel(config, limit));
      if (survey.config.consortium === undefined) await limitAll(survey, fits, gigabytes, yes);
      else await limitOwnOrderer(survey, fits, gigabytes);
    }),
  );

async function limitAll(
  survey: Survey,
  fits: readonly ChannelFit[],
  gigabytes: number,
  isConfirmed: boolean | undefined,
): Promise<void> {
  const change = await prepareChange(survey, (config) => {
    const settings = fitChannel(config, {
      bytes: gigabytes * 1e9,
      channelCount: fits.length,
    }).change;
    return settings && { settings };
  });
  await confirmFinalChanges(
    fits.flatMap(({ config, change = {} }) =>
      describeFinalChanges(config.channel, config.settings, change),
    ),
    isConfirmed,
  );
  // The limit comes first, so that the files that the new configs begin are small.
  const elsewhere = await limitOrderers(survey, gigabytes);
  await change();
  console.log(fits.flatMap(({ notes }) => notes).join('\n'));
  console.log(
    elsewhere.length === 0
      ? `Each orderer stores at most ${gigabytes} GB.`
      : `The settings of the orderers ${elsewhere.join(', ')} are on other machines. Unless they have it already, add "ledger": { "keepGigabytes": ${gigabytes} } to the orderer.json of each.`,
  );
}

/** Returns the orderers whose settings this machine cannot change. */
async function limitOrderers(
  { home, local, config, urls }: Survey,
  gigabytes: number,
): Promise<number[]> {
  const ids = config.consenters.map(({ id }) => id);
  const network = local ?? findNetwork(home);
  // With VERBATIM_API, the folders here may be those of another network.
  if (network === undefined || (local === undefined && !(await isNetworkOf(home, urls))))
    return ids;
  // On several machines, these folders are the models for new orderers.
  await writeLimit(listOrdererFolders(home), gigabytes);
  if (network.hosts === undefined) return [];
  const destinations = ids.flatMap((id) => network.ssh?.[id] ?? []);
  await onEach(destinations, (each) => ask(each, home, { kind: 'limit', gigabytes }));
  return ids.filter((id) => network.ssh?.[id] === undefined);
}

const isNetworkOf = async (home: string, urls: readonly string[]): Promise<boolean> =>
  attempt(() => chainOf(home)) === genesisHashOf(await fetchConfig(urls));

/** Each member has a limit of its own, and the members decide the channel settings together. */
async function limitOwnOrderer({ home }: Survey, fits: readonly ChannelFit[], gigabytes: number) {
  const folders = findInstalledFolders(home);
  if (folders.length === 0)
    throw new Failure(
      'usage',
      "Run this on a member's server: each member has a limit of its own.",
    );
  await writeLimit(folders, gigabytes);
  // Another member may have a lower limit, so no window is raised.
  const proposals = fits.flatMap(({ config: { channel, settings }, change }, index) => {
    const needed = Object.entries(change ?? {}).filter(([name, value]) =>
      name === 'pruning' ? settings.pruning !== value : Number(value) < settings[name as 'window'],
    );
    const assignments = needed.map(([name, value]) => `${name}=${value}`).join(' ');
    const option = index === 0 ? '' : ` --channel ${channel}`;
    return assignments ? `  verbatim consortium propose settings${option} ${assignments}` : [];
  });
  if (proposals.length === 0) return console.log(`This orderer stores at most ${gigabytes} GB.`);
  throw new Failure(
    'unfinished',
    `This orderer has a limit of ${gigabytes} GB. It holds once the members have approved:\n${proposals.join('\n')}`,
  );
}
