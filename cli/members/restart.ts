/**
 * `verbatim network restart`: restarts ordering in a local network after orderers are lost, or have
 * lost their votes, and the others are not a quorum.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../api/client/client.ts';
import type { ChainJson } from '../../api/json-types.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { fetchConfig, findAdministrator } from '../channel/config-change.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { fetchHealth, fetchJson } from '../network/health.ts';
import { apiUrl, joiningFile, type Network, ordererHome } from '../network/home.ts';
import { supervise } from '../network/orderers.ts';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';
import { prepareMember, replaceMember } from './members.ts';

/** Maximum time without a new block until all orderers have the newest one. */
const syncTimeoutMs = 60_000;
/** An orderer reads this file in its folder when it starts. */
export const restartFile = 'restart.block';

export type RestartOptions = {
  /** Orderers to replace by new ones, which copy the chain from the others. */
  readonly lost: readonly number[];
  /** True if the command only says what a restart would risk. */
  readonly isDryRun: boolean;
};

/** An orderer that is left. */
export type Survivor = { readonly id: number; readonly url: string };

/**
 * Signs a restart block as administrator, with which ordering continues after the newest common
 * block, and puts it into the folder of every orderer. Returns the number of the restart block.
 */
export async function restartNetwork(
  network: Network,
  { lost, isDryRun }: RestartOptions,
  adminKey: string,
): Promise<number> {
  const { home, orderers } = network;
  const left = orderers.filter((id) => !lost.includes(id));
  if (left.length === 0) {
    throw new Failure('usage', 'At least one orderer must be left: it has the chain.');
  }
  const missing = left.filter((id) => !existsSync(ordererHome(home, id)));
  if (missing.length > 0) {
    const all = [...lost, ...missing].join(' ');
    throw new Failure(
      'configuration',
      `The folder of orderer ${missing.join(', ')} is missing. If it is lost for good, continue with new orderers: \`verbatim network restart --replace ${all}\`.`,
    );
  }
  const remaining = { ...network, orderers: left };
  await supervise(remaining).launch();
  const survivors = left.map((id) => ({ id, url: apiUrl(network, id) }));
  const urls = survivors.map(({ url }) => url);
  const number = await waitForCommonHeight(survivors, orderers.length);
  findAdministrator(await fetchConfig(urls), adminKey);
  const running = lost.filter((id) => supervise(network).isRunning(id));
  console.error(describeRisks(number, lost, running));
  if (isDryRun) return number;
  const members = await Promise.all(lost.map((id) => prepareMember(network, id, async () => {})));
  const block = await createRestartBlock(urls, number, adminKey, members);
  await supervise(network).stop();
  await Promise.all(
    left.map((id) => writeDurably(join(ordererHome(home, id), restartFile), block)),
  );
  for (const id of lost) rmSync(joiningFile(ordererHome(home, id)), { force: true });
  await supervise(network).launch();
  await supervise(network).waitUntilReady(orderers);
  return number;
}

/** `number`: that of the restart block. `running`: those of the lost orderers that still run. */
export function describeRisks(
  number: number,
  lost: readonly number[],
  running: readonly number[],
): string {
  return [
    `The restart continues after block ${number - 1}, the newest that is left. If later blocks were certified, their transactions are lost, and their receipts no longer match the chain.`,
    ...(lost.length > 0
      ? [`If the orderers ${lost.join(', ')} continue elsewhere, there will be two chains.`]
      : []),
    ...running.map((id) => `Orderer ${id} is named as lost, but is running.`),
  ].join('\n');
}

/**
 * Signs block `number`, with which ordering continues. `urls`: of the orderers that are left.
 * `members`: new orderers that take the places of lost ones.
 */
export async function createRestartBlock(
  urls: readonly string[],
  number: number,
  adminKey: string,
  members: readonly ConsenterEntry[],
): Promise<Uint8Array> {
  const newest = await new Client({ orderers: urls }).blockBytes(number - 1);
  const config = await fetchConfig(urls);
  const administrator = findAdministrator(config, adminKey);
  let next = config;
  for (const member of members)
    next = { ...next, ...replaceMember(next, member.id, member) } as typeof config;
  const { consenters, writers } = next;
  return operatorRestartBlock(nodeCrypto, config, newest, [administrator], { consenters, writers });
}

/**
 * Waits until all orderers that are left have the same blocks, and returns the height. They fetch
 * blocks without voting, too. `total`: number of orderers in the channel.
 */
export async function waitForCommonHeight(
  survivors: readonly Survivor[],
  total: number,
): Promise<number> {
  const progress = new Progress(syncTimeoutMs);
  for (;;) {
    const states = await Promise.all(survivors.map(({ url }) => fetchState(url)));
    if (states.some((state) => state?.hasQuorum)) {
      throw new Failure(
        'failed',
        'A quorum of the orderers is voting: there is nothing to restart. `verbatim network replace` replaces an orderer.',
      );
    }
    // Orderers that still have their votes may have decided sequences that are in no ledger yet. A
    // quorum of them continues by itself, so a restart is allowed only without one.
    const recoveringCount = states.filter((state) => state?.isRecovering).length;
    const isRestartNeeded = states.length - recoveringCount < byzantineFaultModel(total).quorum;
    const tips = new Set(states.map((state) => state?.tip));
    if (isRestartNeeded && tips.size === 1 && states[0] !== undefined) return states[0].height;
    const blocks = states.reduce((sum, state) => sum + (state?.height ?? 0), 0);
    progress.update(
      blocks,
      `Waiting until all orderers have the newest block: ${blocks} blocks in all ledgers together`,
    );
    if (progress.hasTimedOut) {
      const reports = survivors.map(({ id, url }, index) => {
        const state = states[index];
        return state === undefined
          ? `Orderer ${id} does not respond at ${url}.`
          : `Orderer ${id} has ${state.height} blocks, the newest with the hash ${state.tip}.`;
      });
      const problem = isRestartNeeded
        ? 'The orderers are not voting, and did not reach the same newest block.'
        : 'A quorum of the orderers is left and has its votes, but does not vote. `verbatim network status` shows why.';
      throw new Failure('timeout', [problem, ...reports].join('\n'));
    }
    await sleep(100);
  }
}

/** Undefined if the orderer does not respond. */
async function fetchState(url: string) {
  const health = await fetchHealth(url);
  if (health === undefined) return undefined;
  const chain = await fetchJson<ChainJson>(`${url}/v1/chain`).catch(() => undefined);
  if (chain === undefined) return undefined;
  const { height, tip } = chain;
  const hasPassed = (name: string): boolean => health.checks[name]?.status === 'pass';
  return {
    height: Number(height),
    tip,
    hasQuorum: hasPassed('quorum'),
    isRecovering: !hasPassed('recovering'),
  };
}
