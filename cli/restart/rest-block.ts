/** Signs the block with which one channel of a REST network continues, and hands it to the orderers. */
import { randomBytes } from 'node:crypto';
import { toHex } from '../../base/text.ts';
import { Client } from '../../client/client.ts';
import { ProblemError, request } from '../../client/request.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import {
  approveRestart,
  haveSameConfig,
  operatorRestartBlock,
} from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import { auditBlock } from '../../ledger/verify/audit.ts';
import { handOverBlock, type RestartReceiver, reachAll } from '../../orderer/restart/hand-over.ts';
import type { Administration } from '../channel/administration.ts';
import { fetchConfigBlock, findAdministrator } from '../channel/config-change.ts';
import {
  isHybrid,
  type NamedCounters,
  requireRunningCounter,
  withNamedCounters,
  withRunningCounters,
} from '../channel/counters.ts';
import { counterSourceOf, nameCounters } from '../channel/rest-counters.ts';
import { fetchReport } from '../client/installations.ts';
import { replaceMember } from '../members/consenter-change.ts';
import { fetchChain, fetchHealth, reachesUnusableCounter } from '../network/health.ts';
import { Failure } from '../terminal/failure.ts';
import { repeatUntil } from '../terminal/progress.ts';
import { type ChainReport, waitForCommonChain } from './common-chain.ts';
import { refusalTimeoutMs } from './procedure.ts';
import { SignedRestart } from './signed-restart.ts';

const requestTimeoutMs = 10_000;
const saltBytes = 24;

/** An orderer that is left. `url`: the base URL of the channel there. */
export type Survivor = { readonly id: number; readonly url: string };

/** The end of the chain that all survivors have. `number`: that of the restart block. */
export type ChainEnd = { readonly number: number; readonly tip: string };

/** Undefined if the channel is ordering. `quorum`: that of all its members. */
export async function findChainEnd(
  survivors: readonly Survivor[],
  quorum: number,
): Promise<ChainEnd | undefined> {
  const reports = await waitForCommonChain(async () => ({
    orderers: await Promise.all(survivors.map(fetchChainReport)),
    quorum,
    // The operator has named all other members as lost.
    mayOthersVote: false,
  }));
  const first = reports?.[0];
  return first && { number: first.height, tip: first.tip! };
}

async function fetchChainReport({ id, url }: Survivor): Promise<ChainReport> {
  const health = await fetchHealth(url);
  const chain = health && (await fetchChain(url).catch(() => undefined));
  const seesQuorum = health?.checks['quorum']?.status === 'pass';
  return {
    tip: chain?.tip,
    height: Number(chain?.height ?? 0),
    seesQuorum,
    isOrdering: seesQuorum,
    mayVote:
      health === undefined ||
      (health.checks['recovering']?.status === 'pass' &&
        !(await reachesUnusableCounter(url, health))),
    description: chain
      ? `Orderer ${id} has ${chain.height} blocks, the newest with the hash ${chain.tip}.`
      : `Orderer ${id} does not respond at ${url}.`,
  };
}

/**
 * Signs the block after `end`, with which ordering continues.
 * `members`: new orderers that take the places of lost ones.
 */
export async function createRestartBlock(
  { adminKey, local }: Administration,
  survivors: readonly Survivor[],
  end: ChainEnd,
  members: readonly ConsenterEntry[],
  counters?: NamedCounters,
): Promise<Uint8Array> {
  const urls = survivors.map(({ url }) => url);
  const configBlock = await fetchConfigBlock(urls);
  const config = channelConfig(nodeCrypto, configBlock);
  const newest = await fetchNewestBlock(urls, end, configBlock);
  const administrator = findAdministrator(config, adminKey);
  let next = config;
  for (const member of members)
    next = { ...next, ...replaceMember(next, member.id, member) } as typeof config;
  const { writers } = next;
  let consenters: readonly ConsenterEntry[] = next.consenters;
  if (isHybrid(config)) {
    const named = withNamedCounters(consenters, await nameCounters(local, config, counters));
    consenters = await withRunningCounters(named, survivors.map(counterSourceOf));
  }
  const change = { consenters, writers };
  const block = operatorRestartBlock(
    nodeCrypto,
    config,
    newest,
    [administrator],
    change,
    randomBytes(saltBytes),
  );
  // The block is checked here, because the orderers stop voting before they can check its signature.
  const audited = auditBlock(nodeCrypto, config, block);
  if (typeof audited === 'string')
    throw new Failure('rejected', `Restart block rejected: ${audited}.`);
  return block;
}

/**
 * A liar that had the administrator sign a successor of an older block could fork the chain with it later. So
 * the block must be the one that all survivors have, with a valid certificate for its sequence and time.
 */
async function fetchNewestBlock(urls: readonly string[], end: ChainEnd, configBlock: Uint8Array) {
  const config = channelConfig(nodeCrypto, configBlock);
  if (toHex(config.hash) === end.tip) return configBlock;
  for (const url of urls) {
    const client = new Client({ orderers: [url], firstRetryMs: 0 });
    const bytes = await client.blockBytes(end.number - 1).catch(() => empty);
    const audited = auditBlock(nodeCrypto, config, bytes);
    if (typeof audited === 'string' || audited.head.config.block !== config.block) continue;
    if (toHex(audited.head.tip) === end.tip) return bytes;
  }
  throw new Failure(
    'unverified',
    `No orderer serves a valid block ${end.number - 1} with the hash ${end.tip}, which all report as their newest. Run the same command again.`,
  );
}

/** The random value that an approval must cover, so that it is valid only for this process of the orderer; undefined if it does not report that. */
export async function fetchChallenge({ url }: Survivor): Promise<Uint8Array | undefined> {
  const report = await fetchReport(url);
  const text = report.kind === 'reported' ? report.installation.restartChallenge : undefined;
  return text ? Buffer.from(text, 'hex') : undefined;
}

/**
 * Hands the block over as `orderer/restart/hand-over.ts` says. False if some survivors accept it only as a file.
 * `repeatMs`: for how long an announcement that an orderer rejects is repeated.
 */
export async function handOver(
  survivors: readonly Survivor[],
  signer: Signer,
  block: Uint8Array,
  record: SignedRestart,
  repeatMs = 0,
): Promise<boolean> {
  const challenges = await Promise.all(survivors.map(fetchChallenge));
  if (!challenges.every(Boolean)) return false;
  const receivers = survivors.map(
    (survivor, index): RestartReceiver => ({
      announce(announcement) {
        const approval = toHex(approveRestart(nodeCrypto, signer, block, challenges[index]!));
        const announce = () => postBlock(survivor, `?approval=${approval}`, announcement);
        return repeatUntil(performance.now() + repeatMs, announce);
      },
      append: (signed) => postBlock(survivor, '', signed),
    }),
  );
  await handOverBlock(channelConfig(nodeCrypto, block), receivers, block, () =>
    record.remember(block),
  );
  await record.forget();
  return true;
}

/**
 * The block that an interrupted command has signed in the place of `wanted`, or else `wanted`. If that one has other
 * members or counters, the survivors get it without an announcement, and a Failure asks for a further restart.
 */
export async function preferSigned(
  survivors: readonly Survivor[],
  { number, tip }: ChainEnd,
  record: SignedRestart,
  wanted: Uint8Array,
): Promise<Uint8Array> {
  const signed = record.find(tip);
  if (signed === undefined || haveSameConfig(signed, wanted)) return signed ?? wanted;
  await reachAll(survivors.map((survivor) => postBlock(survivor, '', signed)));
  await record.forget();
  throw new Failure(
    'failed',
    `An interrupted command has signed block ${number} with other members or counters, and the orderers have that block now. Run the same command again.`,
  );
}

/**
 * Restarts a new, empty channel if its block 0 lists too few instances of its counters for a quorum.
 * They have others after a loss of their state, or if a removed channel had the same name.
 */
export async function listInstances(
  administration: Administration,
  config: ChannelConfig,
  joined: readonly Survivor[],
): Promise<void> {
  if (!isHybrid(config)) return;
  const { quorum } = config.faultModel;
  // The readiness checks do not show this: they pass while a counter has not answered yet.
  const reports = await Promise.all(joined.map((orderer) => checkInstance(config, orderer)));
  if (reports.filter((report) => report === 'listed').length >= quorum) return;
  const usable = joined.filter((_, index) => reports[index] !== 'unusable');
  if (usable.length < quorum) {
    const unusable = joined.filter((orderer) => !usable.includes(orderer)).map(({ id }) => id);
    throw new Failure(
      'failed',
      `Channel "${config.channel}" was created, and cannot order: the orderers ${unusable.join(', ')} do not reach the counters that it lists. \`verbatim network status\` shows the cause.`,
    );
  }
  const { signer } = findAdministrator(config, administration.adminKey);
  const end = { number: 1, tip: toHex(config.hash) };
  const record = new SignedRestart(administration.home, config.channel);
  const wanted = await createRestartBlock(administration, usable, end, []);
  const block = await preferSigned(joined, end, record, wanted);
  if (await handOver(joined, signer, block, record, refusalTimeoutMs)) return;
  throw new Failure(
    'failed',
    `Channel "${config.channel}" was created, and its counters have other instances than it lists. Run \`verbatim network restart\` with a token that has the role operator.`,
  );
}

/** Compares the instance of an orderer's counter with the config. It never throws, so that a faulty orderer cannot stop the command. */
async function checkInstance({ consenters }: ChannelConfig, orderer: Survivor) {
  const listed = consenters.find(({ id }) => id === orderer.id)?.counter;
  const running =
    listed &&
    (await requireRunningCounter(counterSourceOf(orderer), listed).catch(() => undefined));
  if (listed === undefined || running === undefined) return 'unusable';
  return equalBytes(running.instance, listed.instance) ? 'listed' : 'other';
}

export async function postBlock(
  { id, url }: Survivor,
  query: string,
  body: Uint8Array,
): Promise<void> {
  const signal = AbortSignal.timeout(requestTimeoutMs);
  try {
    await request(`${url}/v1/restart${query}`, { type: 'application/octet-stream', body, signal });
  } catch (error) {
    const isRejected = error instanceof ProblemError;
    throw new Failure(
      isRejected ? 'rejected' : 'unreachable',
      `Orderer ${id} at ${url}: ${isRejected ? error.message : 'No response.'} The restart is unfinished: run the same command again.`,
    );
  }
}
