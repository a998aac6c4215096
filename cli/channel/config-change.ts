/**
 * Changes the config of a REST channel: checks the update, has it ordered, and waits until the orderers use it. The
 * administrator of an owner's network and the members of a consortium differ only in how the update is signed.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { sleep } from '../../base/waits.ts';
import { configsUpTo, descendsFrom, type VerifiedConfig } from '../../client/light/configs.ts';
import { countOrderers } from '../../client/light/witnesses.ts';
import { fetchBody, isRejection, smallBytesMax } from '../../client/transport/request.ts';
import { parseBlock } from '../../ledger/block.ts';
import { administratorKeys } from '../../ledger/config/administrators.ts';
import { identityPem } from '../../ledger/config/approval.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { publicKeyId } from '../../ledger/public-key.ts';
import { checkProposedUpdate } from '../../ledger/updates/proposed-update.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { trustedBytes } from '../client/anchors.ts';
import { type ChainSurvey, confirmChain, surveyChain } from '../client/chain-survey.ts';
import { channelOfUrl, findProblem, requestFailure } from '../client/connection.ts';
import { fetchWithinChain } from '../client/trusted-root.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { fetchChain } from '../network/health.ts';
import { newestConfigFile } from '../network/home.ts';
import { fileFailure } from '../terminal/file-errors.ts';
import { Progress, pauseAfterPoll } from '../terminal/progress.ts';
import type { Administration } from './administration.ts';
import {
  findQuorumProblem,
  type Membership,
  requireQuorum,
  restVoters,
  type VoterRules,
} from './quorum-check.ts';

/** Maximum time without a new block until an orderer that responds uses the new config. */
const activationTimeoutMs = 60_000;
/** Maximum time until an update is ordered. */
const changeTimeoutMs = 60_000;
/** The time that one orderer gets for an update, before the next one gets another. */
const attemptMs = 5_000;
const retryPauseMs = 200;
/** Rejections after which a new envelope can succeed. */
const passingCodes = ['config-outdated', 'identity-conflict', 'restart-too-soon'];
/** The time for the last b orderers. They may be liars, which could report progress without end. */
const lastOrderersMs = 5_000;

/** Returns the change of this config; undefined if the config needs none. */
export type CreateChange = (
  config: VerifiedConfig,
) => ConfigChange | undefined | Promise<ConfigChange | undefined>;

/** A change of one channel, whoever signs it. */
export type Change = VoterRules & {
  /** The trusted block 0 or anchor. Default: that of this machine. */
  readonly genesis?: Uint8Array;
  /** Signs the update that leads from this config to `next`. Undefined if the config has the change. */
  sign(
    config: VerifiedConfig,
    options: { readonly timestampMs: number; readonly nonce: Uint8Array },
  ): Promise<{ readonly envelope: Uint8Array; readonly next: Membership } | undefined>;
};

/** Throws a Failure if the orderers would reject the update. */
async function signUpdate(change: Change, config: VerifiedConfig) {
  const timestampMs = Date.now();
  const update = await change.sign(config, { timestampMs, nonce: randomBytes(24) });
  const rejection =
    update && checkProposedUpdate(nodeCrypto, config.bytes, update.envelope, timestampMs);
  if (rejection === undefined || passingCodes.includes(rejection.code)) return update;
  throw new Failure('rejected', `Invalid config update: ${rejection.why}.`);
}

/** Changes nothing. Throws a Failure if the update would be rejected, could not be ordered, or would leave no quorum. */
export async function checkUpdate(change: Change) {
  const chain = await confirmChain(change.urls, change);
  const update = await signUpdate(change, chain.config);
  if (update !== undefined) await requireQuorum(restVoters(change, chain.config, update.next));
  return { chain, update };
}

/**
 * Checks the change, and returns the config in force when the orderers that respond use it. Only a certified config
 * counts as success, and no answer of an orderer. A faulty one can void an envelope by a new epoch, hold it back, or
 * lie about it. So each attempt has a new envelope, for the next orderer.
 */
export async function orderUpdate(change: Change): Promise<VerifiedConfig> {
  let { chain, update } = await checkUpdate(change);
  const formerKeys = rulingKeys(chain.config);

  const submitted: Uint8Array[] = [];
  const rejecting = new Set<string>();
  const progress = new Progress(changeTimeoutMs);
  while (update !== undefined) {
    const { config, answers, urls } = chain;
    if (progress.hasTimedOut) {
      const problem = await findQuorumProblem(restVoters(change, config, update.next));
      throw new Failure(
        'timeout',
        `The change of channel "${config.channel}" is not ordered yet, and may still take effect. ${problem ?? 'Run the same command again to finish it.'}`,
      );
    }
    progress.showStandstill(`Waiting until channel "${config.channel}" orders the change.`);
    const url = urls[submitted.length % urls.length]!;
    submitted.push(update.envelope);
    const problem = await sendUpdate(url, update.envelope, chain.root);
    if (isRejection(problem) && !passingCodes.includes(problem.code)) {
      rejecting.add(url);
      const refusals = answers.filter(({ source }) => rejecting.has(source.url));
      const isFinal = countOrderers(refusals, config) >= config.faultModel.quorum;
      if (isFinal || refusals.length === answers.length) throw problem;
    }
    if (problem !== undefined || submitted.length > 1) await sleep(retryPauseMs);
    chain = await readOn(chain);
    const isOrdered = configsUpTo(chain.config)
      .filter(({ block }) => block > config.block)
      .some(({ bytes }) => submitted.some((each) => equalBytes(each, parseBlock(bytes)!.data[0]!)));
    update = isOrdered ? undefined : await signUpdate(change, chain.config);
  }
  await waitUntilActive(chain);
  const keys = new Set(rulingKeys(chain.config));
  // The first channel comes last, so a command says this once.
  if (channelOfUrl(change.urls[0]!) === undefined && !formerKeys.every((key) => keys.has(key)))
    console.error(
      'A key has left the config, and could still fool those that trust an earlier one. Hand out a new trust anchor of each channel (`verbatim get anchor`), and in a consortium new passes.',
    );
  return chain.config;
}

/** Returns the problem with which the orderer has answered. Only the chain shows whether the update is ordered. */
const sendUpdate = (url: string, body: Uint8Array, root: VerifiedConfig) =>
  fetchBody(`${url}/v1/transactions?wait=certified`, {
    fetch: fetchWithinChain(root),
    type: 'application/octet-stream',
    body,
    signal: AbortSignal.timeout(attemptMs),
    timeoutMs: attemptMs,
    bytesMax: smallBytesMax,
  }).then(() => undefined, findProblem);

/** The keys that certify blocks, or approve configs. */
const rulingKeys = (config: ChannelConfig): string[] => [
  ...config.consenters.map(({ identity }) => identity),
  ...(config.consortium?.members.map(({ key }) => key) ?? []),
  ...administratorKeys(config).map(({ identity }) => toHex(identity)),
];

/** A member that has removed itself may read only its own orderer. A quorum has certified what that one shows. */
async function readOn(chain: ChainSurvey): Promise<ChainSurvey> {
  const genesis = trustedBytes(chain.root);
  const later = await confirmChain(chain.urls, { genesis })
    .catch(() => surveyChain(chain.urls, genesis))
    .catch(() => chain);
  return descendsFrom(later.config, chain.config) ? later : chain;
}

const signedByAdministrator = (
  { urls, adminKey, local }: Administration,
  createChange: CreateChange,
): Change => ({
  urls,
  isReachable: () => local !== undefined,
  async sign(config, options) {
    requireOwner(config);
    const change = await createChange(config);
    if (change === undefined) return undefined;
    const administrator = findAdministrator(config, adminKey);
    const { consenters = config.consenters, settings } = change;
    const faultModel = faultModelOf(
      settings?.faultModel ?? config.faultModel.name,
      consenters.length,
    );
    const envelope = configUpdate(nodeCrypto, config.bytes, change, [administrator], options);
    return { envelope, next: { consenters, faultModel } };
  },
});

/** `checkUpdate` for the administrator. `stopping`: an orderer that is stopped before the change. */
export const checkChange = (
  access: Administration,
  createChange: CreateChange,
  stopping?: number,
) => checkUpdate({ ...signedByAdministrator(access, createChange), stopping });

/** `orderUpdate` for the administrator. New consenters must be running. */
export async function changeConfig(
  access: Administration,
  createChange: CreateChange,
): Promise<void> {
  const config = await orderUpdate(signedByAdministrator(access, createChange));
  if (!existsSync(access.home)) return;
  // A failure to record the config is only a warning, because the change is in force.
  await writeDurably(newestConfigFile(access.home, config.channel), config.bytes).catch(
    ({ message }: Error) => console.error(`The new config was not recorded: ${message}`),
  );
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

/** Waits until the orderers that respond use this config. */
async function waitUntilActive({ urls, config }: ChainSurvey): Promise<void> {
  const { block } = config;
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

/** Works on one channel after the other. A failure names its channel, unless that is the first. */
export async function inEach<Channel extends { readonly name?: string | undefined }>(
  channels: readonly Channel[],
  work: (channel: Channel) => Promise<unknown>,
): Promise<void> {
  for (const channel of channels) {
    await work(channel).catch((error) => {
      const failure = fileFailure(requestFailure(error));
      if (failure instanceof Failure && channel.name !== undefined)
        failure.message = `Channel "${channel.name}": ${failure.message}`;
      throw failure;
    });
  }
}
