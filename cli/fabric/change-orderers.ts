/**
 * Adds, removes and replaces orderers of a network that `verbatim fabric network` made, by the
 * procedure of `members/procedure.ts`.
 */

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { type Round, Scheduler } from '../../client/light/scheduler.ts';
import { witnessedNumber, witnessesAmong } from '../../client/light/witnesses.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import type { FabricConsenter } from '../../ledger/fabric/values.ts';
import { inEach } from '../channel/config-change.ts';
import { parseUrl } from '../client/connection.ts';
import { idsUpTo, orderersMax, requireMember } from '../machine/network-file.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import {
  admitOrderer,
  changeEntry,
  describeSetAside,
  keepOldFolder,
  type MemberChannel,
  requireRenamable,
  type Tip,
} from '../members/procedure.ts';
import { restUrl } from '../network/fabric-files.ts';
import { fetchCluster } from '../network/health.ts';
import { requireVersions, type VersionReport, withImpliedSettings } from '../network/versions.ts';
import {
  addConsenter,
  changeConsenters,
  checkChange,
  loadAdministrator,
  removeConsenter,
  replaceConsenter,
} from './change-consenters.ts';
import { counterAdvice, prepareCounter } from './counters.ts';
import { createOrderer, readOrderer, writeFabricNetwork } from './create-network.ts';
import {
  administratorMspFolder,
  counterFolder,
  type FabricNetwork,
  findConsenterOf,
  ordererAddress,
  ordererFolder,
  ordererHost,
  ordererMsp,
  ordererTlsRoot,
  settingsFile,
} from './home.ts';
import { type ChannelAccess, fetchBlock, fetchConfig, fetchConfigBlock } from './orderer-client.ts';
import {
  fetchFabricState,
  findReadyOrderer,
  participationClient,
  requireFabricQuorum,
  superviseFabric,
} from './orderers.ts';
import { witnessesOf } from './witnesses.ts';

/** Orderers are numbered from 1. */
const noOrderer = 0;

/** The channel settings that are on or off. */
export type Switch = 'fastPath' | 'strictBlocks' | 'hardened';

type Channel = MemberChannel<FabricConsenter> & {
  readonly access: ChannelAccess;
  join(): Promise<unknown>;
};

/** Creates another orderer and adds it to the channels. Returns its number. */
export function addOrderer(network: FabricNetwork, host?: string): Promise<number> {
  const words = `fabric orderer add ${host ?? ''}`;
  return runRepeatably<number, number>(network.home, words, async (earlier, begin) => {
    // An interrupted command may have put its orderer into the file of the network already.
    const { id, extended } =
      earlier !== undefined && network.orderers.includes(earlier)
        ? { id: earlier, extended: network }
        : nextOrderer(network, host);
    // The folder is created first, so that the operator can copy it to its machine even while no orderer is ready.
    await prepareOrderer(extended, id);
    if (network.faultModel === 'hybrid')
      await prepareCounter(counterFolder(network.home, id), network.channel, network);
    const channels = await openChannels(extended, id);
    await begin(id);
    await admit(extended, id, channels);
    return id;
  });
}

/** The number of the next orderer, and the network with its machine. */
function nextOrderer(network: FabricNetwork, host: string | undefined) {
  const { orderers, hosts } = network;
  if ((hosts === undefined) !== (host === undefined)) {
    throw new Failure(
      'usage',
      hosts
        ? 'Name the machine of the new orderer.'
        : 'The orderers of this network run on this machine: add one without an address.',
    );
  }
  // The machine of a removed orderer is still in the list: a new one there gets the same number.
  const allHosts = hosts && host && !hosts.includes(host) ? [...hosts, host] : hosts;
  const id = idsUpTo(orderersMax).find((id) =>
    allHosts ? allHosts[id - 1] === host : !orderers.includes(id),
  );
  if (id === undefined)
    throw new Failure('failed', `A network has at most ${orderersMax} orderers.`);
  if (orderers.includes(id)) throw new Failure('usage', `${host} has an orderer already.`);
  return { id, extended: allHosts ? { ...network, hosts: allHosts } : network };
}

/** Removes an orderer from the channels and stops it. Its folder is kept as `.old`. */
export function removeOrderer(network: FabricNetwork, id: number): Promise<void> {
  return runRepeatably(network.home, `fabric orderer remove ${id}`, async (earlier, begin) => {
    if (earlier === undefined || network.orderers.includes(id)) {
      requireMember(network, id);
      requireOthers(network, 'removed');
      await changeEntry(await openChannels(network, id), undefined);
      await begin(true);
      await writeFabricNetwork({
        ...network,
        orderers: network.orderers.filter((other) => other !== id),
      });
    }
    await retire(network, id);
  });
}

/**
 * Replaces an orderer by a new one with other certificates and an empty ledger. The folder of the
 * old one is kept as `.old`.
 */
export async function replaceOrderer(network: FabricNetwork, id: number): Promise<void> {
  requireOthers(network, 'replaced');
  const channels = await openChannels(network, id);
  const listed = findConsenterOf(network, id, await fetchConfig(channels.at(-1)!.access));
  await runRepeatably(
    network.home,
    `fabric orderer replace ${id}`,
    async (wasInterrupted, begin) => {
      // After a failure, the folder has certificates that the channel does not list yet.
      const isNew =
        existsSync(settingsFile(network.home, id)) &&
        readOrderer(network.home, network, id).identity !== listed?.identity;
      if (wasInterrupted)
        console.error(`This command finishes an earlier replacement of orderer ${id}.`);
      else if (!isNew) {
        await inEach(channels, async ({ access }) => {
          const config = await fetchConfig(access);
          await requireFabricQuorum(network, config, config, id);
        });
        await retire(network, id);
      }
      await begin(true);
      await admit(network, id, channels);
    },
  );
}

function requireOthers({ orderers }: FabricNetwork, change: 'removed' | 'replaced'): void {
  if (orderers.length > 1) return;
  throw new Failure(
    'failed',
    `The only orderer of a network cannot be ${change}: no other one has the chain.`,
  );
}

/** Switches a setting in the channels that have all orderers of the network. */
export async function changeSwitch(
  network: FabricNetwork,
  setting: Switch,
  isOn: boolean,
): Promise<void> {
  // An orderer of this version rejects the update if another one is too old. An earlier version would accept it.
  if (isOn) {
    const reports = network.orderers.map((id) =>
      fetchVersionReports(network, id, setting).catch(() => []),
    );
    requireVersions((await Promise.all(reports)).flat(), setting);
  }
  const channels = await openChannels(network);
  for (const step of [checkChange, changeConsenters])
    await inEach(channels, ({ access }) =>
      step(access, () => withImpliedSettings({ [setting]: isOn })),
    );
}

/** Other machines offer only the admin port, which does not report the fast path. */
async function fetchVersionReports(
  network: FabricNetwork,
  id: number,
  setting: Switch,
): Promise<VersionReport[]> {
  if (network.hosts === undefined)
    return [await fetchCluster(parseUrl(`http://${restUrl(network, id)}`))];
  const state =
    setting !== 'fastPath' && (await participationClient(network, id).state(network.channel));
  return state ? [{ ...state, self: id }] : [];
}

async function retire(network: FabricNetwork, id: number): Promise<void> {
  const folder = ordererFolder(network.home, id);
  requireRenamable(folder);
  await superviseFabric(network).stop([id]);
  keepOldFolder(folder);
}

async function admit(
  network: FabricNetwork,
  id: number,
  channels: readonly Channel[],
): Promise<void> {
  const supervisor = superviseFabric(network);
  await admitOrderer<{ readonly member: FabricConsenter }>({
    id,
    channels,
    async prepare(check) {
      const member = await prepareOrderer(network, id);
      await check(member);
      return { member };
    },
    async start() {
      if (network.hosts && (await supervisor.state(id)).state === 'unreachable')
        throw new Failure(
          'failed',
          `Copy ${supervisor.folder(id)} to ${ordererHost(network, id)}, start \`orderer\` there with FABRIC_CFG_PATH set to the folder, and run the same command again.${counterAdvice(network, [id])}`,
        );
      await supervisor.startListening([id]);
      await inEach(channels, (channel) => channel.join());
    },
    fetchState: (_, channel) =>
      network.hosts || supervisor.isRunning(id)
        ? fetchFabricState(network, id, channel)
        : supervisor.state(id),
    async fetchTip(_, channel = network.channel) {
      const state = await participationClient(network, id).state(channel);
      if (state !== undefined) return state;
      // An orderer of an earlier version has no such state, so its newest block is read by Deliver.
      const { access } = channels.find((each) => each.access.channel === channel)!;
      const own = { ...access, address: ordererAddress(network, id) };
      return tipOf(await fetchBlock(own, 'newest'));
    },
    async setAside() {
      if (network.hosts === undefined) await retire(network, id);
      return describeSetAside(id, supervisor.folder(id), network.hosts === undefined);
    },
    record: () =>
      writeFabricNetwork({
        ...network,
        orderers: [...new Set([...network.orderers, id])].sort((a, b) => a - b),
      }),
  });
}

/**
 * The channels of all orderers of the network, as its administrator sees them at the orderers other than
 * `id`. Those with other orderer organisations or other consenters are left to `--admin`.
 */
export async function openChannels(network: FabricNetwork, id = noOrderer): Promise<Channel[]> {
  const ready = await findReadyOrderer(
    network,
    network.orderers.filter((other) => other !== id),
  );
  const lists = await askOthers(
    network,
    id,
    async (other) => new Set(await participationClient(network, other).list()),
  );
  // A faulty orderer can invent a channel, or hide one in which another orderer would then keep its old place.
  const isDenied = (votes: readonly boolean[]): boolean => {
    const count = votes.filter((vote) => !vote).length;
    return 2 * count > votes.length && count >= witnessesAmong(network.orderers.length);
  };
  const hasAll = (config: FabricConfig): boolean =>
    config.ordererEndpoints.every(({ mspId }) => mspId === ordererMsp) &&
    network.orderers.every((member) => findConsenterOf(network, member, config));
  const further: Channel[] = [];
  for (const name of new Set(lists.flatMap((list) => [...list]))) {
    if (name === network.channel || isDenied(lists.map((list) => list.has(name)))) continue;
    const channel = openChannel(network, id, ready, name);
    const votes = await askOthers(network, id, async (other) => {
      const block = await participationClient(network, other).configBlock(name);
      return hasAll(fabricConfigOfBlock(nodeCrypto, block));
    });
    // A liar could also pass off a channel of a few orderers as one of all, to which a new orderer would be added.
    const isDisputed = new Set(votes).size > 1 && !isDenied(votes);
    if (isDisputed ? hasAll(await fetchConfig(channel.access)) : votes.every(Boolean))
      further.push(channel);
    else
      console.error(`Channel "${name}" has other orderers than this network, and is not changed.`);
  }
  return [...further, openChannel(network, id, ready, undefined)];
}

/** Once a correct orderer is among those that give the same answer, the others have this long. */
const lateAnswerMs = 5_000;

/** The answers of the orderers other than `id`. Throws the first error if there is none. */
async function askOthers<T>(
  network: FabricNetwork,
  id: number,
  ask: (other: number) => Promise<T>,
): Promise<T[]> {
  const sources = network.orderers.filter((other) => other !== id);
  const judge = ({ answers, grace }: Round<number, T>): number => {
    const all = [...answers.values()];
    const countSame = (answer: T) => all.filter((each) => isDeepStrictEqual(each, answer)).length;
    const isAgreed = all.some(
      (answer) => countSame(answer) >= witnessesAmong(network.orderers.length),
    );
    return isAgreed ? grace(lateAnswerMs) : Infinity;
  };
  const { answers, errors } = await new Scheduler<number>(systemRuntime).ask({
    sources,
    width: sources.length,
    judge,
    attempt: ({ source }) => ask(source),
  });
  if (answers.size === 0 && sources.length > 0) throw errors.get(sources[0]!);
  return [...answers.values()];
}

function openChannel(
  network: FabricNetwork,
  id: number,
  ready: number,
  name: string | undefined,
): Channel {
  const channel = name ?? network.channel;
  const access: ChannelAccess = {
    address: ordererAddress(network, ready),
    witnesses: witnessesOf(network, ready),
    tlsRoot: readFileSync(ordererTlsRoot(network.home)),
    channel,
    administrators: [loadAdministrator(ordererMsp, administratorMspFolder(network.home))],
    requireQuorum: (config, next) => requireFabricQuorum(network, config, next),
  };
  const createChange = (consenter: FabricConsenter | undefined) => async (config: FabricConfig) => {
    const present = findConsenterOf(network, id, config);
    if (consenter === undefined) return removeConsenter(config, present?.id ?? 0);
    const counter =
      config.faultModel.name === 'hybrid'
        ? await prepareCounter(counterFolder(network.home, id), channel, network)
        : undefined;
    const listed = { ...consenter, counter };
    return present ? replaceConsenter(config, present.id, listed) : addConsenter(config, listed);
  };
  const own = participationClient(network, id);
  return {
    name,
    access,
    check: (consenter) => checkChange(access, createChange(consenter)),
    change: (consenter) => changeConsenters(access, createChange(consenter)),
    async fetchHeight() {
      const found = await askOthers(network, id, (other) =>
        participationClient(network, other).find(channel),
      );
      return witnessedNumber(
        found.map((each) => each?.height ?? 0),
        found.length >> 1,
      );
    },
    fetchHashes: (number) =>
      askOthers(network, id, async (other) => {
        const address = ordererAddress(network, other);
        return tipOf(await fetchBlock({ ...access, address }, number)).tip;
      }),
    join: async () => (await own.find(channel)) ?? own.join(await fetchConfigBlock(access)),
  };
}

function tipOf(block: Uint8Array): Tip {
  const header = parseBlock(block)?.header;
  if (header === undefined) throw new Error('an orderer has delivered a malformed block');
  return { height: header.number + 1, tip: toHex(headerHash(nodeCrypto.sha256, header)) };
}

/** Creates the folder of an orderer, unless an interrupted command has done so. */
async function prepareOrderer(network: FabricNetwork, id: number): Promise<FabricConsenter> {
  if (existsSync(settingsFile(network.home, id))) {
    const consenter = readOrderer(network.home, network, id);
    const certificate = new X509Certificate(consenter.serverTlsCertificate);
    const { host } = consenter;
    // It may have been created for another machine.
    if (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) return consenter;
  }
  await retire(network, id);
  return createOrderer(network.home, network, id);
}
