/** The orderers of a network for Fabric: their program for the supervisor, their state, and which of them vote. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isUnusableCounter } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { describeFailedChecks, type readinessOf } from '../../fabric/operations/health.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { readToken } from '../../orderer/files/tls-files.ts';
import { expiryRemedy } from '../../orderer/host/certificate-expiry.ts';
import { requireQuorum } from '../channel/quorum-check.ts';
import { describeExpiryAt, isExpiry } from '../client/expired-certificates.ts';
import { faultModelIn } from '../machine/network-file.ts';
import { blockFile, restPort } from '../network/fabric-files.ts';
import { fetchReadiness } from '../network/health.ts';
import { clientsFile, tokenFile } from '../network/home.ts';
import {
  describeState,
  isReady,
  type OrdererState,
  type StartTask,
  tasksIn,
} from '../supervisor/orderer-state.ts';
import { Supervisor } from '../supervisor/supervisor.ts';
import {
  adminAddress,
  administratorFolder,
  adminPort,
  counterFolder,
  type FabricNetwork,
  findConsenterOf,
  operationsPort,
  ordererFolder,
  ordererPort,
  ordererTlsRoot,
} from './home.ts';
import { type ChannelState, ParticipationClient, readAdminTls } from './participation.ts';

/** The executable `orderer`. */
export const ordererProgram = join(import.meta.dirname, '../../fabric/main.js');

export const portsOf = (basePort: number, id: number): number[] =>
  [ordererPort, adminPort, operationsPort, restPort].map((port) => port({ basePort }, id));

export function superviseFabric(network: FabricNetwork): Supervisor {
  return new Supervisor({
    ...network,
    replaceCommand: 'verbatim fabric orderer replace',
    restartCommand: 'verbatim fabric network restart',
    hasMovablePorts: false,
    // The start does not wait longer for a lagging orderer, which may have a long chain to fetch.
    allReadyTimeoutMs: 15_000,
    folder: (id) => ordererFolder(network.home, id),
    counters: {
      folder: (id) => counterFolder(network.home, id),
      lostAdvice:
        '`verbatim fabric orderer fault-model hybrid` lists a new counter in its place. If too few orderers are left to vote on that, as after a restore, `verbatim fabric network restart` does.',
    },
    ports: portsOf,
    program: (id, environment) => ({
      args: [ordererProgram, 'start'],
      environment: ordererEnvironment(network, id, environment),
    }),
    async fetchState(id) {
      const state = await fetchFabricState(network, id);
      if (state.state !== 'unreachable' || network.hosts !== undefined) return state;
      return { ...state, tasks: await fetchStartTasks(network, id).catch(() => []) };
    },
    async join(id) {
      await participationClient(network, id).join(readFileSync(blockFile(network)));
    },
  });
}

/**
 * The advice of a restart after orderers have `failed` to start. It mentions `--without` only if none of them is
 * still running, and the remaining orderers are a quorum.
 */
export function adviseWithout(
  { network, isInUse }: Pick<Supervisor, 'network' | 'isInUse'>,
  lost: readonly number[],
  failed: readonly number[],
): Failure[] {
  if (failed.length === 0) return [];
  const advice =
    'Nothing was changed. An orderer that is missing may have the newest blocks: let it start, and run the same command again.';
  const { n, quorum } = faultModelIn(network);
  const all = [...lost, ...failed].sort((a, b) => a - b);
  if (failed.some(isInUse) || n - all.length < quorum) return [new Failure('failed', advice)];
  const lastResort = `If it is lost for good, --without ${all.join(' ')} gives up the blocks that only it has.`;
  return [new Failure('failed', `${advice} ${lastResort}`)];
}

function ordererEnvironment(network: FabricNetwork, id: number, base: NodeJS.ProcessEnv) {
  // Settings of other orderers in this shell would override the files of all of them.
  const isOfShell = (name: string): boolean => name.startsWith('ORDERER_') && name in process.env;
  return {
    ...Object.fromEntries(Object.entries(base).filter(([name]) => !isOfShell(name))),
    FABRIC_CFG_PATH: ordererFolder(network.home, id),
    // Fabric's own orderers refuse a file with these two settings.
    ORDERER_VERBATIM_LISTENADDRESS: `127.0.0.1:${restPort(network, id)}`,
    ORDERER_VERBATIM_CLIENTSFILE: clientsFile(network.home),
    // `exitReasonIn` distinguishes log entries from errors by their first character.
    FABRIC_LOGGING_FORMAT: 'json',
  };
}

/** The admin port opens after all channels. Until then, the operations port of this machine reports the start. */
async function fetchStartTasks(network: FabricNetwork, id: number): Promise<StartTask[]> {
  const file = tokenFile(network.home);
  const { channels } = await fetchReadiness<ReturnType<typeof readinessOf>>(
    `http://127.0.0.1:${operationsPort(network, id)}`,
    existsSync(file) ? { authorization: `Bearer ${readToken(file)}` } : {},
  );
  const done = channels.filter(({ checks }) => checks.every(({ name }) => name !== 'channel'));
  return [
    ...channels.flatMap(({ name, checks }) => tasksIn(checks, name)),
    { task: 'opening its channels', done: done.length, total: channels.length },
  ];
}

/** Returns each different answer once, the most frequent first. */
export function sortByFrequency<Answer>(answers: readonly Answer[]): Answer[] {
  const found = new Map<string, { answer: Answer; count: number }>();
  for (const answer of answers) {
    const key = JSON.stringify(answer);
    found.set(key, { answer, count: (found.get(key)?.count ?? 0) + 1 });
  }
  return [...found.values()].sort((a, b) => b.count - a.count).map(({ answer }) => answer);
}

export function participationClient(network: FabricNetwork, id: number): ParticipationClient {
  const tls = readAdminTls(join(administratorFolder(network.home), 'tls'));
  return new ParticipationClient(adminAddress(network, id), tls);
}

export type FabricState = OrdererState &
  Pick<ChannelState, 'faultModel' | 'strictBlocks' | 'hardened' | 'counter' | 'warnings'> & {
    /** The hints of the failed checks, by their names. */
    readonly failures?: Readonly<Record<string, string>>;
    /** Defined if it cannot be asked because a certificate has expired. */
    readonly expiry?: string;
  };

export async function fetchFabricState(
  network: FabricNetwork,
  id: number,
  channel = network.channel,
): Promise<FabricState> {
  try {
    const client = participationClient(network, id);
    const info = await client.find(channel);
    if (info === undefined) return { state: 'not joined', why: '' };
    const { consensusRelation: relation, status, height } = info;
    const isOpening = status !== 'active';
    if (relation !== 'consenter' || isOpening)
      return { state: 'not ready', why: `${relation}, ${status}`, height, isOpening };
    const state = await client.state(channel);
    if (state === undefined)
      return { state: 'ready', why: 'its version does not report whether it can order', height };
    const why = describeFailedChecks(state);
    const failed = state.checks.filter(({ pass }) => !pass);
    const { isRecovering, providers, faultModel, strictBlocks, hardened, counter } = state;
    const needsCounter = faultModel?.name === 'hybrid';
    return {
      state: isRecovering ? 'recovering' : why ? 'not ready' : 'ready',
      why,
      height,
      providers,
      lacksCounter: needsCounter && counter?.isReachable === false,
      // It reaches a counter that the config does not let it use.
      needsConfig: !isRecovering && needsCounter && isUnusableCounter(counter),
      faultModel,
      strictBlocks,
      hardened,
      counter,
      warnings: state.warnings,
      failures: Object.fromEntries(failed.map(({ name, hint = '' }) => [name, hint])),
    };
  } catch (error) {
    const why = (error as Error).message;
    if (!isExpiry(error)) return { state: 'unreachable', why };
    const ca = readFileSync(ordererTlsRoot(network.home));
    const expiry = await describeExpiryAt(`https://${adminAddress(network, id)}`, ca);
    const deadEnd = `Orderer ${id} cannot be asked: ${expiry}. ${expiryRemedy}`;
    return { state: 'unreachable', why, expiry, deadEnd };
  }
}

/** After a config block or the loss of the primary, no orderer is ready for a moment. */
const settleTimeoutMs = 10_000;

/** One of these orderers that is ready. Throws a Failure with the states if there is none. */
export async function findReadyOrderer(
  network: FabricNetwork,
  ids: readonly number[],
): Promise<number> {
  for (const deadline = performance.now() + settleTimeoutMs; ; await sleep(100)) {
    const states = await Promise.all(ids.map((id) => superviseFabric(network).state(id)));
    if (states.some(isReady)) return ids[states.findIndex(isReady)]!;
    const running = states.flatMap((state, index) =>
      state.height === undefined ? [] : describeState(ids[index]!, state),
    );
    if (running.length > 0 && performance.now() < deadline) continue;
    const advice =
      'No orderer is ready. Start them with `verbatim fabric network`. If too many have lost their votes or their counters, continue with `verbatim fabric network restart`.';
    throw new Failure('failed', [advice, ...running].join('\n'));
  }
}

/**
 * Throws a Failure unless a quorum votes on the change from `config` to `next`, and after it. `stopping`: an orderer
 * that is stopped before the change, and replaced by a new one.
 */
export function requireFabricQuorum(
  network: FabricNetwork,
  config: FabricConfig,
  next: FabricConfig,
  stopping?: number,
): Promise<void> {
  const members = network.orderers.filter((id) => findConsenterOf(network, id, config));
  const asked = members.filter((id) => id !== stopping);
  return requireQuorum({
    before: config.faultModel,
    after: next.faultModel,
    timeoutMs: settleTimeoutMs,
    async count() {
      const states = await Promise.all(
        asked.map((id) => fetchFabricState(network, id, config.channel)),
      );
      const notVoting = members.filter(
        (id) => id === stopping || !isReady(states[asked.indexOf(id)]!),
      );
      const causes = states.flatMap((state, index) =>
        isReady(state) ? [] : `${describeState(asked[index]!, state).replace(/\.$/, '')}.`,
      );
      const advice =
        causes.length > 0
          ? 'Start the others first, with their counters if they have any.'
          : 'Run `verbatim fabric orderer add` first.';
      // Consenters of other operators cannot be asked, and count as voters. So does a new orderer, which copies the
      // chain before the change.
      return {
        before: config.consenters.length - notVoting.length,
        after:
          next.consenters.length -
          notVoting.filter((id) => findConsenterOf(network, id, next)).length,
        remedies: [...causes, advice],
      };
    },
  });
}
