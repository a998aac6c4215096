/**
 * Adds, removes and replaces orderers of a network that `verbatim fabric network` made. Each command
 * can be repeated after an interruption.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import type { Consenter } from '../../ledger/fabric/values.ts';
import { makeDurable } from '../../ledger/io/durable-folder.ts';
import { idsUpTo, orderersMax } from '../machine/orderer-ids.ts';
import { describeState, isReady, type OrdererState } from '../supervisor/orderer-state.ts';
import { Failure, throwFailures } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';
import {
  addConsenter,
  type ChannelAccess,
  changeConsenters,
  fetchChannelConfig,
  loadAdministrator,
  removeConsenter,
  replaceConsenter,
} from './change-consenters.ts';
import { createOrderer, readOrderer, writeFabricNetwork } from './create-network.ts';
import {
  administratorMspFolder,
  type FabricNetwork,
  ordererAddress,
  ordererFolder,
  ordererHost,
  ordererMsp,
  ordererPort,
  ordererTlsRoot,
  settingsFile,
} from './home.ts';
import { superviseFabric } from './orderers.ts';

/** Maximum time without a new block while an orderer copies the chain. */
const copyTimeoutMs = 60_000;
/** After a config block or the loss of the primary, no orderer is ready for a moment. */
const settleTimeoutMs = 10_000;
const pollIntervalMs = 200;

/** Creates another orderer and adds it to the channel. Returns its number. */
export async function addOrderer(network: FabricNetwork, host?: string): Promise<number> {
  const { id, extended } = nextOrderer(network, host);
  const consenter = await prepareOrderer(extended, id);
  const access = await openAccess(network, id);
  await startOrderer(extended, id, network.orderers);
  await changeConsenters(access, (config) => addConsenter(config, consenter));
  const orderers = [...network.orderers, id].sort((a, b) => a - b);
  await save({ ...extended, orderers });
  await superviseFabric(extended).waitUntilReady([id]);
  return id;
}

/** The number of the next orderer, and the network with its machine. */
function nextOrderer(
  network: FabricNetwork,
  host: string | undefined,
): { readonly id: number; readonly extended: FabricNetwork } {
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
  if (id === undefined) {
    throw new Failure('failed', `A network has at most ${orderersMax} orderers.`);
  }
  if (orderers.includes(id)) {
    throw new Failure('usage', `${host} has an orderer already.`);
  }
  return { id, extended: allHosts ? { ...network, hosts: allHosts } : network };
}

/** Removes an orderer from the channel and stops it. Its folder is kept as `.old`. */
export async function removeOrderer(network: FabricNetwork, id: number): Promise<void> {
  const access = await openAccess(network, id);
  await changeConsenters(access, (config) =>
    removeConsenter(config, findConsenter(network, id, config)?.id ?? 0),
  );
  await save({ ...network, orderers: network.orderers.filter((other) => other !== id) });
  await superviseFabric(network).stop([id]);
  keepOldFolder(ordererFolder(network.home, id));
}

/**
 * Replaces an orderer by a new one with other certificates and an empty ledger. The folder of the
 * old one is kept as `.old`.
 */
export async function replaceOrderer(network: FabricNetwork, id: number): Promise<void> {
  const access = await openAccess(network, id);
  const listed = findConsenter(network, id, await fetchChannelConfig(access));
  // After an interruption, the folder has certificates that the channel does not list yet.
  const isNew =
    existsSync(settingsFile(network.home, id)) &&
    readOrderer(network.home, network, id).identity !== listed?.identity;
  if (!isNew) {
    await superviseFabric(network).stop([id]);
    keepOldFolder(ordererFolder(network.home, id));
  }
  const consenter = await prepareOrderer(network, id);
  await startOrderer(network, id, network.orderers);
  await changeConsenters(access, (config) =>
    replaceConsenter(config, findConsenter(network, id, config)?.id ?? 0, consenter),
  );
  await superviseFabric(network).waitUntilReady([id]);
}

/**
 * The entry of an orderer in the channel config, found by its address: in Raft channels, the id of a
 * consenter is its position in the list.
 */
function findConsenter(
  network: FabricNetwork,
  id: number,
  { consenters }: FabricConfig,
): Consenter | undefined {
  const [host, port] = [ordererHost(network, id), ordererPort(network, id)];
  return consenters.find((each) => each.host === host && each.port === port);
}

const save = ({ home, ...options }: FabricNetwork): Promise<void> =>
  writeFabricNetwork(home, options);

/**
 * Renames the folder of an orderer to `.old`. A folder without a ledger does not replace an earlier
 * one: an interrupted command has left it after it had renamed the first.
 */
export function keepOldFolder(folder: string): void {
  const oldFolder = `${folder}.old`;
  if (!existsSync(folder)) return;
  const isUsed = existsSync(join(folder, 'ledger'));
  if (!isUsed && existsSync(oldFolder)) {
    rmSync(folder, { recursive: true });
    return;
  }
  rmSync(oldFolder, { recursive: true, force: true });
  renameSync(folder, oldFolder);
}

/** Creates the folder of an orderer, unless an interrupted command has done so. */
async function prepareOrderer(network: FabricNetwork, id: number): Promise<Consenter> {
  if (existsSync(settingsFile(network.home, id))) {
    const consenter = readOrderer(network.home, network, id);
    const certificate = new X509Certificate(consenter.serverTlsCertificate);
    const { host } = consenter;
    // It may have been created for another machine.
    if (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) return consenter;
  }
  const folder = ordererFolder(network.home, id);
  rmSync(folder, { recursive: true, force: true });
  const consenter = await createOrderer(network.home, network, id);
  await makeDurable(folder);
  return consenter;
}

/** The channel as an administrator sees it at an orderer that takes part, other than `id`. */
async function openAccess(network: FabricNetwork, id: number): Promise<ChannelAccess> {
  const others = network.orderers.filter((other) => other !== id);
  const ready = await findReadyOrderer(network, others);
  const folder = administratorMspFolder(network.home);
  return {
    address: ordererAddress(network, ready),
    tlsRoot: readFileSync(ordererTlsRoot(network.home)),
    channel: network.channel,
    administrators: [loadAdministrator(ordererMsp, folder)],
  };
}

/** Starts an orderer, and waits until it has copied the chain of the others. */
async function startOrderer(
  network: FabricNetwork,
  id: number,
  orderers: readonly number[],
): Promise<void> {
  if (network.hosts && (await superviseFabric(network).state(id)).state === 'unreachable') {
    throw new Failure(
      'failed',
      `Copy ${ordererFolder(network.home, id)} to ${ordererHost(network, id)}, start \`orderer\` there with FABRIC_CFG_PATH set to the folder, and run the same command again.`,
    );
  }
  const isReached = ({ height }: OrdererState): boolean => height !== undefined;
  throwFailures((await superviseFabric(network).start([id], { isReached })).failures.values());
  const others = orderers.filter((other) => other !== id);
  const states = await Promise.all(others.map((other) => superviseFabric(network).state(other)));
  const target = Math.max(...states.map(({ height = 0 }) => height));
  await waitFor(network, id, `copies the chain of ${target} blocks`, ({ height }) => {
    return Number(height) >= target;
  });
}

/** One of these orderers that is ready. Throws a Failure with the states if there is none. */
async function findReadyOrderer(network: FabricNetwork, ids: readonly number[]): Promise<number> {
  for (const deadline = performance.now() + settleTimeoutMs; ; await sleep(100)) {
    const states = await Promise.all(ids.map((id) => superviseFabric(network).state(id)));
    if (states.some(isReady)) return ids[states.findIndex(isReady)]!;
    const running = states.flatMap((state, index) =>
      state.height === undefined ? [] : describeState(ids[index]!, state),
    );
    if (running.length > 0 && performance.now() < deadline) continue;
    const advice = 'No orderer is ready. Start them with `verbatim fabric network`.';
    throw new Failure('failed', [advice, ...running].join('\n'));
  }
}

async function waitFor(
  network: FabricNetwork,
  id: number,
  goal: string,
  isReached: (state: OrdererState) => boolean,
): Promise<void> {
  const progress = new Progress(copyTimeoutMs);
  for (;;) {
    const state = await superviseFabric(network).state(id);
    if (isReached(state)) return;
    const reason = state.why || state.state;
    if (state.state === 'stopped') {
      throw new Failure('failed', `Orderer ${id} has exited: ${reason}`);
    }
    progress.update(Number(state.height), `Orderer ${id} ${goal}: ${state.height} blocks so far`);
    if (progress.hasTimedOut) {
      throw new Failure(
        'timeout',
        `Orderer ${id} has received no block for ${copyTimeoutMs / 1000} s: ${reason}. Run the same command again to continue.`,
      );
    }
    await sleep(pollIntervalMs);
  }
}
