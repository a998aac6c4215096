/**
 * Changes the channel config: signs a config update as administrator, submits it, and waits until
 * the orderers use it.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { toHex } from '../../base/text.ts';
import { channelBases, isBlockNumber } from '../../client/arguments.ts';
import { Client } from '../../client/client.ts';
import { type Attempt, hedgedRequest } from '../../client/hedged-request.ts';
import { OrdererRanking } from '../../client/orderer-ranking.ts';
import { ProblemError } from '../../client/request.ts';
import { identityPem } from '../../ledger/config/approval.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { type ConfigChange, configUpdate, validateUpdate } from '../../ledger/updates/update.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { fetchChain } from '../network/health.ts';
import { recordNewestConfig } from '../network/newest-config.ts';
import { watchStarts } from '../network/starting-orderers.ts';
import { Failure } from '../terminal/failure.ts';
import { Progress } from '../terminal/progress.ts';
import { requireQuorum } from './quorum-check.ts';
import { restVoters } from './rest-voters.ts';
import { fetchVerifiedConfigBlock, selectChain } from './verified-config.ts';

/** Maximum time without a new block until an orderer that responds uses the new config. */
const activationTimeoutMs = 60_000;
/** How often an update is created again because another change was ordered first. */
const attemptsMax = 5;
const silenceMs = 2_000;

/** The orderers that a change is submitted to, and the file with the administrator's key. */
export type ChannelAccess = {
  readonly urls: readonly string[];
  readonly adminKey: string;
  /** True if the orderers run on other machines, so that new members may be unable to connect. */
  readonly isRemote?: boolean;
  /** The folder in which the newest config is recorded. */
  readonly home?: string;
};

/** Returns the change of this config; undefined if the config needs none. */
export type CreateChange = (
  config: ChannelConfig,
) => ConfigChange | undefined | Promise<ConfigChange | undefined>;

/**
 * Fetches the newest config block that one of the orderers has, and verifies it from block 0 on.
 * `genesis`: the trusted block 0. Without it, `selectChain` chooses one.
 */
export async function fetchConfigBlock(
  urls: readonly string[],
  genesis?: Uint8Array,
): Promise<Uint8Array> {
  const ranking = new OrdererRanking(channelBases(urls, undefined), silenceMs);
  const chains = await fetchChains(urls);
  if (!chains.some(Boolean))
    chains.push(await new Client({ orderers: urls, firstRetryMs: 0 }).chain());
  const trusted = genesis
    ? { genesisHash: toHex(channelConfig(nodeCrypto, genesis).hash), channel: undefined }
    : selectChain(
        urls[0]!,
        chains.flatMap((chain) => chain?.genesis ?? []),
        ranking.witnessCount,
      );
  const own = chains.filter((chain) => chain?.genesis === trusted.genesisHash);
  if (own.length === 0)
    throw new Failure('unverified', 'The orderers have another block 0 than the trusted one.');
  const claims = own.map((chain) => chain?.lastConfigBlock).filter(isBlockNumber);
  const numbers = claims.map(Number).sort((a, b) => b - a);
  let failure: unknown = new Failure('unverified', 'No orderer names its config block.');
  // At least one of the highest `witnessCount` numbers is from a correct orderer, so any lower one is outdated.
  for (const number of new Set(numbers.slice(0, ranking.witnessCount))) {
    try {
      const attempt: Attempt<Uint8Array> = (orderer, signal) =>
        fetchVerifiedConfigBlock(orderer, trusted, number, signal);
      return await hedgedRequest(ranking, attempt, 0);
    } catch (error) {
      const errors = error instanceof AggregateError ? error.errors : [];
      failure = errors.find((each) => each instanceof Failure) ?? error;
    }
  }
  throw failure;
}

/** Undefined for each orderer that does not respond. Waits while none does, and one is opening the channel. */
async function fetchChains(urls: readonly string[]) {
  for (const isStarting = watchStarts(); ; await sleep(200)) {
    const chains = await Promise.all(urls.map((url) => fetchChain(url).catch(() => undefined)));
    if (chains.some(Boolean) || !(await isStarting(urls))) return chains;
  }
}

/** Takes the arguments of `fetchConfigBlock`. */
export async function fetchConfig(
  urls: readonly string[],
  genesis?: Uint8Array,
): Promise<ChannelConfig> {
  return channelConfig(nodeCrypto, await fetchConfigBlock(urls, genesis));
}

/**
 * Applies a change to the config in force. Resolves when every orderer that responds uses the new
 * config. New consenters must be running.
 */
export async function changeConfig(
  access: ChannelAccess,
  createChange: CreateChange,
): Promise<void> {
  await submitChange(access, createChange);
  const { home, urls } = access;
  if (home === undefined) return;
  // A failure to record the config is only a warning, because the change is in force.
  await fetchConfigBlock(urls)
    .then((block) => recordNewestConfig(home, block))
    .catch(({ message }: Error) => console.error(`The new config was not recorded: ${message}`));
}

async function submitChange(access: ChannelAccess, createChange: CreateChange): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const envelope = await checkChange(access, createChange);
    if (envelope === undefined) return;
    try {
      const { block } = await new Client({ orderers: access.urls }).submit(envelope);
      if (block !== undefined) return await waitUntilActive(access.urls, Number(block.number));
    } catch (error) {
      const isOutdated = error instanceof ProblemError && error.code === 'config-outdated';
      if (isOutdated && attempt < attemptsMax) continue;
      throw error;
    }
    // An earlier update with the same change may have been ordered instead.
    if ((await createChange(await fetchConfig(access.urls))) === undefined) return;
    throw new Failure(
      'timeout',
      'The change is under way: it was submitted, but not ordered yet, and may still take effect. `verbatim status` shows whether a quorum is running. Run the same command again to finish the change.',
    );
  }
}

/**
 * Signs the update, if the config needs one. Throws a Failure if it would be rejected, or could not be
 * ordered, or would leave too few running orderers. `stopping`: an orderer that is stopped before it.
 */
export async function checkChange(
  access: ChannelAccess,
  createChange: CreateChange,
  stopping?: number,
): Promise<Uint8Array | undefined> {
  const current = await fetchConfigBlock(access.urls);
  const config = channelConfig(nodeCrypto, current);
  const change = await createChange(config);
  if (change === undefined) return undefined;
  const administrator = findAdministrator(config, access.adminKey);
  const options = { timestampMs: Date.now(), nonce: randomBytes(24) };
  const envelope = configUpdate(nodeCrypto, current, change, [administrator], options);
  const verdict = validateUpdate(nodeCrypto, current, envelope, options.timestampMs);
  if (verdict.kind === 'rejected') {
    throw new Failure('rejected', `Invalid config update: ${verdict.why}.`);
  }
  const { urls, isRemote = false } = access;
  const next = change.consenters ?? config.consenters;
  const voters = restVoters(urls, { config, next, stopping, isRemote });
  await requireQuorum(config.faultModel, verdict.config.faultModel, voters);
  return envelope;
}

/** The administrator of the channel with the key in this file, and its position, from 1. */
export function findAdministrator(
  { administrators }: ChannelConfig,
  file: string,
): { readonly id: number; readonly identity: Uint8Array; readonly signer: Signer } {
  const signer = loadIdentity(file);
  const key = publicKeyId(signer.publicKeyPem);
  const index = administrators.findIndex((identity) => publicKeyId(identityPem(identity)) === key);
  const identity = administrators[index];
  if (identity !== undefined) return { id: index + 1, identity, signer };
  throw new Failure(
    'rejected',
    `The key in ${file} is not that of an administrator of the channel.`,
  );
}

/** Waits until the orderers that respond use the config of this block. */
async function waitUntilActive(urls: readonly string[], block: number): Promise<void> {
  for (const url of urls) {
    for (const progress = new Progress(activationTimeoutMs); ; await sleep(20)) {
      // An orderer that does not respond will adopt the new config when it is back.
      const chain = await fetchChain(url).catch(() => undefined);
      if (chain === undefined || Number(chain.lastConfigBlock) >= block) break;
      progress.update(Number(chain.height), `${url} is still at block ${chain.height} of ${block}`);
      progress.showStandstill(`Waiting until ${url} uses the config of block ${block}.`);
      if (!progress.hasTimedOut) continue;
      console.error(`${url} does not use the config of block ${block} yet.`);
      break;
    }
  }
}
