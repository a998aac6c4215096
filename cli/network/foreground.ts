/**
 * `npm start` and `verbatim network start`: runs a local network in the foreground until Ctrl-C.
 */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Failure, throwFailures } from '../../base/failure.ts';
import { machine } from '../../base/limits/machine.ts';
import { requireFreePorts, restPorts } from '../machine/addresses.ts';
import { faultModelIn, idsUpTo } from '../machine/network-file.ts';
import { describeInstalled } from '../machine/orderer-folder.ts';
import { acquireLock, interruption } from '../machine/processes.ts';
import { isCounterRunning } from '../supervisor/counters.ts';
import { otherTerminalLines } from '../terminal/other-terminal.ts';
import { describeFaultModel } from '../terminal/output.ts';
import { initNetwork, type NetworkOptions } from './create-network.ts';
import {
  apiUrl,
  caFile,
  counterHome,
  findNetwork,
  type Network,
  openNetwork,
  tokenFile,
} from './home.ts';
import {
  changeEndpoints,
  findSettings,
  readSettings,
  replaceLostSockets,
} from './orderer-settings.ts';
import { supervise } from './orderers.ts';

/** How often to check for orderers that exited or were started by another command. */
const pollIntervalMs = 300;

/**
 * Resolves when the network was stopped by a signal or another command. `program`: see
 * LaunchOptions.
 */
export async function runNetwork(
  home: string,
  options: NetworkOptions,
  program?: string,
): Promise<void> {
  const release = await acquireLock(`run ${home}`);
  if (!release) {
    throw new Failure(
      'failed',
      `The network in ${home} is already running in another terminal. Stop it there with Ctrl-C.`,
    );
  }
  const stop = interruption();
  const stopped = once(stop, 'abort').then(() => undefined);
  const begin = performance.now();
  const network = await prepareNetwork(home, options);
  try {
    const starting = supervise(network).start(network.orderers, {
      detached: false,
      ...(program && { program }),
    });
    const failures = (await Promise.race([starting, stopped]))?.failures ?? new Map();
    if (!stop.aborted) {
      if (!supervise(network).hasQuorum(network.orderers, failures))
        throwFailures(failures.values());
      for (const { message } of failures.values()) console.error(message);
      console.log(readyMessage(network, (performance.now() - begin) / 1000));
      await Promise.race([watchUntilStopped(network, stop), stopped]);
    }
    console.log(stop.aborted ? '\nStopping …' : 'All orderers have exited.');
  } finally {
    const killed = await supervise(network).stop();
    if (killed.length > 0) console.log(`Killed after a timeout: ${killed.join(', ')}.`);
    release();
  }
}

/**
 * Opens the network, or creates one. Applies a changed base port or provider if no orderer is
 * running.
 */
export async function prepareNetwork(home: string, options: NetworkOptions): Promise<Network> {
  const network = findNetwork(home);
  const warning = lockedMemoryWarning(network?.orderers.length ?? options.orderers);
  if (warning) console.error(warning);
  if (network === undefined) {
    const installed = describeInstalled(home);
    if (installed) throw new Failure('configuration', `No network was created. ${installed}`);
    await requireFreePorts({ ...options, ports: restPorts }, idsUpTo(options.orderers));
    console.log(`Creating a network in ${home} …`);
    return initNetwork(home, options);
  }
  if (network.hosts !== undefined) return network;
  requireSameTls(network);
  const isStopped = !network.orderers.some((id) => supervise(network).isRunning(id));
  if (isStopped) await replaceLostSockets(network);
  const basePort = process.env['VERBATIM_BASE_PORT'] ? options.basePort : network.basePort;
  if (basePort === network.basePort && options.provider === undefined) return network;
  const currentProvider = readSettings(network, network.orderers[0]!).transport.provider;
  const { provider = currentProvider } = options;
  if (basePort === network.basePort && provider === currentProvider) return network;
  if (isStopped) {
    await requireFreePorts({ basePort, ports: restPorts }, network.orderers);
    return changeEndpoints(network, basePort, provider);
  }
  if (provider === currentProvider) return network;
  throw new Failure(
    'failed',
    `Orderers are already running with the provider ${currentProvider}. Stop them with \`verbatim network down\`.`,
  );
}

/** Commands take the URLs from `network.json`, so they cannot reach an orderer that uses TLS unless that file says so. */
function requireSameTls(network: Network): void {
  const id = network.orderers.find((id) => findSettings(network, id)?.tls?.certificateFile);
  if (id === undefined || network.tls !== undefined) return;
  throw new Failure(
    'configuration',
    `Orderer ${id} has settings for TLS, and network.json has none. Turn it on for the whole network: \`verbatim network tls --certificate <file> --key <file> --ca <file>\`.`,
  );
}

/** Reports orderers and counters that exit, and orderers that start, until none is running or `stop` aborts. */
async function watchUntilStopped(network: Network, stop: AbortSignal): Promise<void> {
  const { home } = network;
  const hasCounter = (id: number): boolean => isCounterRunning(counterHome(home, id));
  let previous = network.orderers;
  let counters = previous.filter(hasCounter);
  while (previous.length > 0) {
    await sleep(pollIntervalMs);
    if (stop.aborted) return;
    // Orderers may have been added or removed.
    const { orderers } = openNetwork(home);
    const running = orderers.filter((id) => supervise(network).isRunning(id));
    for (const id of previous.filter((id) => orderers.includes(id) && !running.includes(id))) {
      const reason = supervise(network).exitReason(id);
      // An orderer without a reason was stopped on purpose, as by `network down` or `network replace`.
      const advice = reason && ` Start it again with \`verbatim network up\`.\n${reason}`;
      console.log(`Orderer ${id} has exited.${advice}`);
    }
    for (const id of running.filter((id) => !previous.includes(id))) {
      console.log(`Orderer ${id} is running.`);
    }
    for (const id of counters.filter((id) => running.includes(id) && !hasCounter(id)))
      console.log(`Counter ${id} has exited. Start it again with \`verbatim network up\`.`);
    previous = running;
    counters = running.filter(hasCounter);
  }
}

function readyMessage(network: Network, seconds: number): string {
  const addresses = network.orderers.map((id) => `  ${apiUrl(network, id)}`);
  const [first = '', second = first] = addresses;
  const model = faultModelIn(network);
  const curlFlags = [
    ...(existsSync(caFile(network.home)) ? [` --cacert ${caFile(network.home)}`] : []),
    ...(existsSync(tokenFile(network.home))
      ? [` --oauth2-bearer "$(cat ${tokenFile(network.home)})"`]
      : []),
  ];
  return `
${model.n === 1 ? '1 orderer is' : `${model.n} orderers are`} ready after ${seconds.toFixed(1)} s, channel "${network.channel}":
${addresses.join('\n')}

${describeFaultModel(model)}
Dashboard: ${first.trim()}/

Try in another terminal:
${otherTerminalLines(network.home)}  echo hello | verbatim submit
  curl -s${curlFlags.join('')} ${second.trim()}/v1/blocks/latest
  verbatim get receipt <id> | verbatim verify receipt
${model.f > 0 ? '  verbatim network kill 1\n' : ''}
Ctrl-C stops the orderers. The chain is kept in ${network.home}
`;
}

/** The keys of a connection take one page. */
const pageKibibytes = 4;
const reservedPages = 12;

/** Orderers lock the keys of their connections into memory, so that they are not swapped to disk. Undefined if they can. */
export function lockedMemoryWarning(
  orderers: number,
  bytes = machine.lockableBytes,
): string | undefined {
  const kibibytesMin = (orderers + reservedPages) * pageKibibytes;
  if (bytes >= kibibytesMin << 10) return undefined;
  return `Warning: only ${bytes} bytes of memory can be locked, so the keys of connections may be swapped to disk. Raise the limit with \`ulimit -l ${kibibytesMin}\`.`;
}
