/** `verbatim network restart --replace … --ssh …`: the orderers that replace lost ones make their keys on their machines. */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Administration } from '../channel/administration.ts';
import { fetchConfig } from '../channel/config-change.ts';
import { isHybrid } from '../channel/counters.ts';
import { readChannelFile } from '../channel/network-channels.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { endJoining, readJoining } from '../members/joining-folder.ts';
import { joinChannel } from '../network/channels.ts';
import { channelUrl, findAddedChannels, openNetwork, ordererHome } from '../network/home.ts';
import { fetchNetworkState } from '../network/orderers.ts';
import type { Survivor } from '../restart/rest-block.ts';
import { type RestartOptions, restartNetwork } from '../restart/rest-network.ts';
import { findSurvivors, waitForChannels } from '../restart/survivors.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { onEach } from './connection.ts';
import { chainOf } from './machines.ts';
import { adviseAbout, fetchCard, installAt, requireOwnMachines } from './new-orderer.ts';
import { announce, choosePlace, requireAnnounceable, retirePredecessor } from './succession.ts';

export async function restartBySsh(
  administration: Administration,
  destinations: readonly string[],
  options: RestartOptions,
): Promise<string> {
  const [{ home }, { lost }] = [administration, options];
  if (destinations.length !== lost.length)
    throw new Failure(
      'usage',
      '--ssh needs one machine for each orderer of --replace, in the same order.',
    );
  if (options.isDryRun) return restartNetwork(administration, options);
  const first = await findSurvivors(administration, options);
  const { config } = first;
  const configs = [config, ...(await fetchFurtherConfigs(home, first.survivors))];
  requireAnnounceable(home, configs, lost);
  const findJoining = (id: number) => readJoining(ordererHome(home, id), id);
  const orderers = await onEach(lost, async (id, index) => {
    const destination = destinations[index]!;
    const { typed, addresses } = await choosePlace(openNetwork(home), destination, id);
    const earlier = findJoining(id);
    const earlierKey = earlier?.command === 'restart' ? earlier.member.identity : undefined;
    const request = { id, addresses, hasCounter: configs.some(isHybrid), earlierKey };
    const orderer = await fetchCard(destination, chainOf(home), request);
    return { ...orderer, typed, isEarlier: orderer.card.ordererKey === earlierKey };
  });
  requireOwnMachines(orderers);
  // Once the restart blocks are stored, an interrupted command has only the installation left.
  const markOf = (id: number): string => join(ordererHome(home, id), 'restarted');
  if (!orderers.every(({ id, isEarlier }) => isEarlier && existsSync(markOf(id)))) {
    const ownKeys = new Map(
      orderers.map(({ id, typed, card }) => [id, { ...typed, ownKey: card.ordererKey }]),
    );
    const counters = new Map(options.counters);
    for (const { id, card } of orderers) if (card.counter) counters.set(id, card.counter);
    console.error(
      await restartNetwork(administration, {
        ...options,
        ownKeys,
        ...(counters.size > 0 && { counters }),
      }),
    );
    for (const id of lost) await writeDurably(markOf(id), '');
  }
  const survivors = config.consenters.filter(({ id }) => !lost.includes(id));
  const joining = lost.map((id) => findJoining(id)!);
  for (const each of joining)
    await announce(
      home,
      each,
      survivors.map(({ id }) => id),
    );
  await onEach(orderers, async (orderer) => {
    await installAt(home, orderer, [...survivors, ...joining.map(({ member }) => member)]);
    for (const name of findAddedChannels(home))
      await joinChannel(orderer.card.addresses.api, orderer.id, readChannelFile(home, name));
  });
  for (const { id, destination, card } of orderers) {
    await retirePredecessor(home, id, { destination, key: card.ordererKey });
    // The restart block lists it, although it says otherwise until it has copied the chain.
    await waitForState(id, () => fetchNetworkState(home, id, card.addresses.api, false), {
      advice: adviseAbout(id, destination),
    });
  }
  joining.forEach(endJoining);
  for (const id of lost) await rm(markOf(id));
  return `The new orderers ${lost.join(', ')} are ready.`;
}

/** Too few orderers may be left to confirm these configs. They only decide what a new machine needs. */
async function fetchFurtherConfigs(home: string, survivors: readonly Survivor[]) {
  const names = findAddedChannels(home);
  await waitForChannels(survivors, names);
  const configs: ChannelConfig[] = [];
  for (const name of names) {
    const urls = survivors.map(({ url }) => channelUrl(url, name));
    configs.push(await fetchConfig(urls, { acceptsDoubt: true }));
  }
  return configs;
}
