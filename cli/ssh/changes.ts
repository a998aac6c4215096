/** Changes the orderers by the procedures of `members/` and `restart/`, and does their steps on other machines by ssh. */

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { isSamePlace } from '../../ledger/config/addresses.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import {
  type Administration,
  fetchConfig,
  findConsenter,
  type Survey,
} from '../channel/administration.ts';
import { isHybrid } from '../channel/counters.ts';
import { fetchConfigs, readChannelFile } from '../channel/network-channels.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { unitName } from '../machine/unit.ts';
import { addressFlags, recordMachine } from '../members/addresses.ts';
import { memberChannels } from '../members/consenter-change.ts';
import {
  endJoining,
  findUnfinished,
  type JoiningOrderer,
  readJoining,
  type TypedOptions,
} from '../members/joining-folder.ts';
import { findFreeId, joinOrderer, removeOrderer } from '../members/members.ts';
import { keepOldFolder } from '../members/procedure.ts';
import { rekeyOrderer } from '../members/rekey.ts';
import { joinChannel } from '../network/channels.ts';
import {
  apiUrl,
  channelUrl,
  findAddedChannels,
  type Network,
  openNetwork,
  ordererHome,
  transportPort,
} from '../network/home.ts';
import { findSettings } from '../network/orderer-settings.ts';
import type { Survivor } from '../restart/rest-block.ts';
import { type RestartOptions, restartNetwork, withCounters } from '../restart/rest-network.ts';
import { findSurvivors, waitForChannels } from '../restart/survivors.ts';
import { ask, findHost, onEach } from './connection.ts';
import {
  copySharedFiles,
  fetchCard,
  installAt,
  requireMachines,
  requireOwnMachines,
  waitAt,
} from './machines.ts';
import { publicKeyIn } from './requests.ts';

/** A move is a replacement on another machine, because no key leaves its machine. */
type Joining =
  | { readonly kind: 'add'; readonly id?: undefined }
  | { readonly kind: 'replace' | 'move'; readonly id: number };

export async function joinBySsh(
  survey: Survey,
  destination: string,
  { kind, id: replacedId }: Joining,
  flags: TypedOptions,
): Promise<string> {
  const { home, config } = survey;
  const replaced = replacedId === undefined ? undefined : findConsenter(config, replacedId);
  const { typed, addresses, provider } = await choosePlace(
    openNetwork(home),
    destination,
    replacedId,
    flags,
  );
  const unfinished = findUnfinished(survey, typed, replacedId);
  const present = config.consenters.find((each) => isSamePlace(each.addresses, addresses));
  const id = unfinished?.member.id ?? replacedId ?? present?.id ?? findFreeId(survey);
  if (kind !== 'replace' && unfinished === undefined && present?.id === id) {
    await waitAt(home, id, destination, addresses.api);
    return `Orderer ${id} is at ${addresses.api} already, and ready.`;
  }
  const configs = await fetchConfigs(survey);
  requireAnnounceable(home, configs, [id]);
  if (replaced && !unfinished) {
    // A refused change must not leave a second key on the machine of a running orderer.
    const identity = generateSigner('ed25519').signer.publicKeyPem;
    await memberChannels(survey, [], id, true)[0]!.check({ ...replaced, identity });
  }
  const earlierKey = unfinished?.member.identity;
  const request = { id, addresses, provider, hasCounter: configs.some(isHybrid), earlierKey };
  const orderer = await fetchCard(destination, home, request);
  const { ordererKey: key, counter } = orderer.card;
  if (
    key !== earlierKey &&
    config.consenters.some(({ identity }) => publicKeyId(identity) === publicKeyId(key))
  )
    throw new Failure(
      'unverified',
      `${destination} sent the key of a present orderer instead of a new one.`,
    );
  // The machine has lost the key of an interrupted command, so that command begins again.
  if (unfinished && key !== earlierKey) keepOldFolder(unfinished.folder);
  return joinOrderer(survey, { ...typed, ownKey: key, ...(counter && { counter }) }, replacedId, {
    async start(joining) {
      await installAt(home, orderer, config.consenters);
      if (kind !== 'add' || typed.fallback !== undefined)
        await announce(home, joining, config.consenters);
    },
    async record() {
      await retirePredecessor(home, id, { destination, key });
      // The clients may have changed while it copied the chain.
      await copySharedFiles(home, [destination]);
    },
  });
}

export async function removeBySsh(survey: Survey, id: number): Promise<string> {
  await removeOrderer(survey, id);
  await retirePredecessor(survey.home, id);
  return `Orderer ${id} was removed.`;
}

export function rekeyBySsh(
  survey: Survey,
  id: number,
  destination: string,
  withoutProof = false,
): Promise<string> {
  return rekeyOrderer(survey, id, {
    withoutProof,
    machine: {
      createNextKey: async () =>
        publicKeyIn(
          await ask(destination, survey.home, { kind: 'create-next-key', id }),
          destination,
          'ed25519',
        ),
      useNextKey: () => ask(destination, survey.home, { kind: 'use-next-key', id }),
    },
  });
}

/** `verbatim network restart --replace … --ssh …`: the orderers that replace lost ones make their keys on their machines. */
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
    const { typed, addresses, provider } = await choosePlace(openNetwork(home), destination, id);
    const earlier = findJoining(id);
    const earlierKey = earlier?.command === 'restart' ? earlier.member.identity : undefined;
    const request = { id, addresses, provider, hasCounter: configs.some(isHybrid), earlierKey };
    const orderer = await fetchCard(destination, home, request);
    return { ...orderer, typed, isEarlier: orderer.card.ordererKey === earlierKey };
  });
  requireOwnMachines(orderers);
  // Once the restart blocks are stored, an interrupted command has only the installation left.
  const markOf = (id: number): string => join(ordererHome(home, id), 'restarted');
  if (!orderers.every(({ id, isEarlier }) => isEarlier && existsSync(markOf(id)))) {
    const ownKeys = new Map(
      orderers.map(({ id, typed, card }) => [id, { ...typed, ownKey: card.ordererKey }]),
    );
    const counters = withCounters(
      options.counters,
      lost,
      orderers.map(({ card }) => card),
    );
    console.error(await restartNetwork(administration, { ...options, ownKeys, counters }));
    for (const id of lost) await writeDurably(markOf(id), '');
  }
  const survivors = config.consenters.filter(({ id }) => !lost.includes(id));
  const joining = lost.map((id) => findJoining(id)!);
  for (const each of joining) await announce(home, each, survivors);
  await onEach(orderers, async (orderer) => {
    await installAt(home, orderer, [...survivors, ...joining.map(({ member }) => member)]);
    for (const name of findAddedChannels(home))
      await joinChannel(orderer.card.addresses.api, orderer.id, readChannelFile(home, name));
  });
  for (const { id, destination, card } of orderers) {
    await retirePredecessor(home, id, { destination, key: card.ordererKey });
    await waitAt(home, id, destination, card.addresses.api);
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

/**
 * What a machine is asked for a new orderer, and the same addresses as for the flags. On its present machine, an orderer
 * keeps its addresses. On another one, it gets the usual ports.
 */
async function choosePlace(
  network: Network,
  destination: string,
  id: number | undefined,
  flags: TypedOptions = {},
) {
  const host = await findHost(destination);
  const isStaying = id !== undefined && network.ssh?.[id] === destination;
  const model = findSettings(network, id ?? network.orderers[0]!)?.transport;
  const {
    api = isStaying
      ? apiUrl(network, id).replace(/^https?:\/\//, '')
      : `${host}:${network.basePort}`,
    transport = (isStaying && model?.addresses?.[id]) || `${host}:${transportPort(network)}`,
    fallback = model?.fallback &&
      (isStaying ? model.fallback[id] : `${host}:${transportPort(network)}`),
  } = flags;
  const addresses = { api: `${network.tls ? 'https' : 'http'}://${api}`, transport };
  return { typed: { ...flags, api, transport, fallback }, addresses, provider: model?.provider };
}

/** Throws a Failure unless the other orderers can learn the addresses of these new ones. */
function requireAnnounceable(
  home: string,
  configs: readonly ChannelConfig[],
  ids: readonly number[],
): void {
  for (const { channel, settings, consenters } of configs) {
    if (!settings.hardened)
      throw new Failure(
        'configuration',
        `--ssh puts addresses into the chain, which needs \`verbatim network settings hardened=true --channel ${channel}\`. Nothing was changed.`,
      );
    // An address that the chain lacks is in the settings of the others, and must be changed there.
    if (consenters.some(({ id, addresses }) => ids.includes(id) && addresses === undefined))
      requireMachines(
        home,
        consenters.flatMap(({ id }) => (ids.includes(id) ? [] : id)),
      );
  }
}

/** Changes the settings that name the orderer on the machines of the other `consenters`. A machine that is down does not stop the change. */
async function announce(
  home: string,
  { member, addresses, hasNewAddress }: JoiningOrderer,
  consenters: ChannelConfig['consenters'],
): Promise<void> {
  if (hasNewAddress === false) return;
  const { ssh } = openNetwork(home);
  const request = { kind: 'address', orderer: member.id, addresses } as const;
  await onEach(
    consenters.filter(({ id }) => id !== member.id).flatMap(({ id }) => ssh?.[id] ?? []),
    (each) => ask(each, home, request),
  ).catch(({ message }: Error) =>
    console.error(
      `${message}\nIf the orderer.json there has addresses of other orderers, run there: verbatim network address ${member.id} ${addressFlags(addresses)}`,
    ),
  );
}

/**
 * Stops the orderer on the recorded machine, and then records that of its successor, if it has one. The chain no
 * longer lists the old key, so a machine that is lost or refuses is only reported.
 */
async function retirePredecessor(
  home: string,
  id: number,
  successor?: { readonly destination: string; readonly key: string },
): Promise<void> {
  const earlier = openNetwork(home).ssh?.[id];
  if (earlier !== undefined && earlier !== successor?.destination) {
    const note = await ask(earlier, home, {
      kind: 'retire',
      id,
      keptKey: successor?.key,
    }).then(
      () =>
        `The earlier orderer on ${earlier} is stopped, and its folder is kept as orderer${id}.old.`,
      ({ message }: Error) =>
        `${message}\nIf that machine still has orderer ${id}, run there: systemctl disable --now ${unitName(id)}`,
    );
    console.error(note);
  }
  await recordMachine(home, id, successor?.destination);
}
