/** Starts and stops the orderers of a network on this machine, and joins its channel on each. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  exitReasonIn,
  launchFailure,
  launchProgram,
  pidFileIn,
  stopTimeoutMs,
} from '../machine/launch.ts';
import { findFreeBasePort, portError } from '../machine/ports.ts';
import { findRunningPid, signalProcess, stopProcess, withLock } from '../machine/processes.ts';
import { exitCodes, Failure } from '../terminal/failure.ts';
import {
  adminAddress,
  administratorFolder,
  adminPort,
  blockFile,
  type FabricNetwork,
  operationsPort,
  ordererFolder,
  ordererPort,
  restPort,
} from './home.ts';
import { type ChannelInfo, ParticipationClient, readAdminTls } from './participation.ts';

/** The executable `orderer`. */
export const ordererProgram = join(import.meta.dirname, '../../fabric/main.js');
/** Time for an orderer to listen, and then to take part in the channel. */
const startTimeoutMs = 60_000;
const pollIntervalMs = 100;

export const portsOf = (basePort: number, id: number): number[] =>
  [ordererPort, adminPort, operationsPort, restPort].map((port) => port({ basePort }, id));

const pidFile = ({ home }: FabricNetwork, id: number): string => pidFileIn(ordererFolder(home, id));

export function isOrdererRunning(network: FabricNetwork, id: number): boolean {
  return findRunningPid(pidFile(network, id)) !== undefined;
}

/** Throws a Failure if another program uses a port that an orderer of a new network needs. */
export async function requireFreePorts(basePort: number, orderers: number): Promise<void> {
  for (let id = 1; id <= orderers; id++) {
    const conflict = await findPortConflict(basePort, id);
    if (conflict === undefined) continue;
    const other = await findFreeBasePort(orderers, basePort + 1000, portsOf);
    throw new Failure(
      'configuration',
      `${conflict} Or use other ports: VERBATIM_BASE_PORT=${other}.`,
    );
  }
}

async function findPortConflict(basePort: number, id: number): Promise<string | undefined> {
  for (const port of portsOf(basePort, id)) {
    const error = await portError(port);
    if (error?.code === 'EADDRINUSE')
      return `Port ${port} is in use by another program, and orderer ${id} needs it. Stop that program.`;
    if (error) return `Port ${port} cannot be used: ${error.message}.`;
  }
  return undefined;
}

/**
 * Starts every orderer that is not running, and joins the channel on each that has not joined it.
 * One that fails does not stop the others. Returns the failures by the number of the orderer.
 */
export async function startOrderers(network: FabricNetwork): Promise<ReadonlyMap<number, Failure>> {
  const failures = new Map<number, Failure>();
  if (network.hosts === undefined) {
    await withLock(`launch ${network.home}`, async () => {
      for (const id of network.orderers.filter((id) => !isOrdererRunning(network, id))) {
        const conflict = await findPortConflict(network.basePort, id);
        const failure = conflict ? new Failure('configuration', conflict) : launch(network, id);
        if (failure) failures.set(id, failure);
      }
    });
  }
  const configBlock = readFileSync(blockFile(network));
  const remaining = network.orderers.filter((id) => !failures.has(id));
  await Promise.all(
    remaining.map((id) =>
      joinChannel(network, id, configBlock).catch((error: Failure) => failures.set(id, error)),
    ),
  );
  return failures;
}

function launch(network: FabricNetwork, id: number): Failure | undefined {
  const folder = ordererFolder(network.home, id);
  // Settings of other orderers in this shell would override all four files.
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('ORDERER_'));
  const environment = {
    ...Object.fromEntries(variables),
    FABRIC_CFG_PATH: folder,
    // Fabric's own orderers refuse a file with this setting.
    ORDERER_VERBATIM_LISTENADDRESS: `127.0.0.1:${restPort(network, id)}`,
    // `exitReasonIn` tells log entries from errors by their first character.
    FABRIC_LOGGING_FORMAT: 'json',
  };
  const name = `Orderer ${id}`;
  try {
    launchProgram({ folder, name, args: [ordererProgram, 'start'], detached: true, environment });
    return undefined;
  } catch (error) {
    return launchFailure(folder, name, error);
  }
}

/** Resolves when the orderer takes part in the channel. */
async function joinChannel(
  network: FabricNetwork,
  id: number,
  configBlock: Uint8Array,
): Promise<void> {
  const client = participationClient(network, id);
  const deadline = performance.now() + startTimeoutMs;
  const isLocal = network.hosts === undefined;
  let info: ChannelInfo | undefined;
  while (info?.status !== 'active') {
    try {
      info = (await client.find(network.channel)) ?? (await client.join(configBlock));
      if (info.status === 'active') return;
    } catch (error) {
      if (isLocal && !isOrdererRunning(network, id)) throw exited(network, id);
      // An orderer on this machine listens soon after its start.
      if (!isLocal || !isUnreachable(error) || performance.now() > deadline) throw error;
    }
    if (performance.now() > deadline) {
      const state = `${info?.consensusRelation}, ${info?.status}, ${info?.height} blocks`;
      throw new Failure('timeout', `Orderer ${id} has not opened the channel yet: ${state}.`);
    }
    await sleep(pollIntervalMs);
  }
}

const isUnreachable = (error: unknown): boolean =>
  error instanceof Failure && error.exitCode === exitCodes.unreachable;

function exited(network: FabricNetwork, id: number): Failure {
  const folder = ordererFolder(network.home, id);
  const reason = exitReasonIn(folder) || `see ${join(folder, 'log')}`;
  return new Failure('failed', `Orderer ${id} exited during its start:\n${reason}`);
}

export function participationClient(network: FabricNetwork, id: number): ParticipationClient {
  const tls = readAdminTls(join(administratorFolder(network.home), 'tls'));
  return new ParticipationClient(adminAddress(network, id), tls);
}

/** Stops all orderers on this machine. Returns the numbers of those that had to be killed. */
export async function stopOrderers(network: FabricNetwork): Promise<number[]> {
  const stop = (id: number) => stopProcess(pidFile(network, id), stopTimeoutMs);
  const killed = await Promise.all(network.orderers.map(async (id) => (await stop(id)) && id));
  return killed.filter((id) => id !== false);
}

/** Ends an orderer with SIGKILL, like a power failure. Returns false if it is not running. */
export function killOrderer(network: FabricNetwork, id: number): boolean {
  return signalProcess(pidFile(network, id), 'SIGKILL');
}
