/**
 * Changes the channel config: signs a config update as administrator, submits it, and waits until
 * the orderers use it.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { Client } from '../../client/client.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import { ProblemError } from '../../client/request.ts';
import { administratorKeys } from '../../ledger/config/administrators.ts';
import { identityPem } from '../../ledger/config/approval.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { checkProposedUpdate } from '../../ledger/updates/proposed-update.ts';
import { type ConfigChange, configUpdate, validateUpdate } from '../../ledger/updates/update.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { trustedBytes } from '../client/anchors.ts';
import { type ChainSurvey, confirmChain, type SurveyOptions } from '../client/chain-survey.ts';
import { fetchChain } from '../network/health.ts';
import { recordNewestConfig } from '../network/newest-config.ts';
import { Progress, pauseAfterPoll } from '../terminal/progress.ts';
import { requireQuorum } from './quorum-check.ts';
import { restVoters } from './rest-voters.ts';

/** Maximum time without a new block until an orderer that responds uses the new config. */
const activationTimeoutMs = 60_000;
/** How often an update is created again because another change was ordered first. */
const attemptsMax = 5;
/** The time for the last b orderers. They may be liars, which could report progress without end. */
const lastOrderersMs = 5_000;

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
  config: VerifiedConfig,
) => ConfigChange | undefined | Promise<ConfigChange | undefined>;

/** The config in force. Throws like `confirmChain`. */
export async function fetchConfig(
  urls: readonly string[],
  options?: SurveyOptions,
): Promise<VerifiedConfig> {
  return (await confirmChain(urls, options)).config;
}

export const fetchConfigBlock = async (urls: readonly string[]): Promise<Uint8Array> =>
  (await fetchConfig(urls)).bytes;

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
    const update = await checkChange(access, createChange);
    if (update === undefined) return;
    const { envelope, chain } = update;
    const client = new Client({
      orderers: chain.urls,
      trust: { crypto: nodeCrypto, genesis: trustedBytes(chain.root) },
      // Only a certified result counts here.
      onDoubt: () => {},
    });
    try {
      const { block, status } = await client.submit(envelope);
      if (status === 'certified') return await waitUntilActive(chain, Number(block?.number));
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
): Promise<{ readonly envelope: Uint8Array; readonly chain: ChainSurvey } | undefined> {
  const chain = await confirmChain(access.urls);
  const [config, current] = [chain.config, chain.config.bytes];
  requireOwner(config);
  const change = await createChange(config);
  if (change === undefined) return undefined;
  const administrator = findAdministrator(config, access.adminKey);
  const options = { timestampMs: Date.now(), nonce: randomBytes(24) };
  const envelope = configUpdate(nodeCrypto, current, change, [administrator], options);
  const update = [nodeCrypto, current, envelope, options.timestampMs] as const;
  const verdict = checkProposedUpdate(...update) ?? validateUpdate(...update);
  if (verdict.kind === 'rejected')
    throw new Failure('rejected', `Invalid config update: ${verdict.why}.`);
  const { urls, isRemote = false } = access;
  const next = change.consenters ?? config.consenters;
  const voters = restVoters(urls, { config, next, stopping, isRemote });
  await requireQuorum(config.faultModel, verdict.config.faultModel, voters);
  return { envelope, chain };
}

/** The key in this file, and its successor while `network administrator replace` is unfinished. */
export function loadAdministratorKeys(file: string): Signer[] {
  const files = [file, `${file}.next`].filter(existsSync);
  return (files.length > 0 ? files : [file]).map((each) => loadIdentity(each));
}

/** The administrator whose main or spare key is one of those. Its `id` is its position, from 1. */
export function findAdministrator(config: ChannelConfig, file: string) {
  requireOwner(config);
  for (const signer of loadAdministratorKeys(file)) {
    const listed = findAdministratorKey(config, signer.publicKeyPem);
    if (listed !== undefined) return { ...listed, signer };
  }
  throw new Failure(
    'rejected',
    `The key in ${file} is not that of an administrator of the channel.`,
  );
}

let memberForm = 'propose';

/** Names the command that the members of a consortium use in place of the running one. */
export function setMemberForm(form: string): void {
  memberForm = form;
}

/** Throws a Failure in a consortium. */
export function requireOwner({ consortium }: ChannelConfig): void {
  if (consortium === undefined) return;
  throw new Failure(
    'rejected',
    `Nothing was changed: the network is a consortium, and has no administrator. Its members use \`verbatim consortium ${memberForm}\`.`,
  );
}

export const findAdministratorKey = (config: ChannelConfig, pem: string) =>
  administratorKeys(config).find(
    ({ identity }) => publicKeyId(identityPem(identity)) === publicKeyId(pem),
  );

/** Waits until the orderers that respond use the config of this block. */
export async function waitUntilActive({ urls, config }: ChainSurvey, block: number): Promise<void> {
  const lagging = new Set(urls);
  const startMs = performance.now();
  let endMs = Number.POSITIVE_INFINITY;
  const waitFor = async (url: string): Promise<void> => {
    for (const progress = new Progress(activationTimeoutMs); ; await pauseAfterPoll(startMs, 20)) {
      // An orderer that does not respond will adopt the new config when it is back.
      const chain = await fetchChain(url).catch(() => undefined);
      if (chain === undefined || Number(chain.lastConfigBlock) >= block) break;
      progress.update(Number(chain.height), `${url} is still at block ${chain.height} of ${block}`);
      progress.showStandstill(`Waiting until ${url} uses the config of block ${block}.`);
      if (lagging.size <= config.faultModel.b)
        endMs = Math.min(endMs, performance.now() + lastOrderersMs);
      if (!progress.hasTimedOut && performance.now() < endMs) continue;
      console.error(`${url} does not use the config of block ${block} yet.`);
      break;
    }
    lagging.delete(url);
  };
  await Promise.all(urls.map(waitFor));
}
