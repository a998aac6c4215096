/**
 * The light client of the commands, and its root of trust. An update names the config block that it follows, and an
 * administrator's key is often valid in several channels. So a faulty orderer that could pass off the config of
 * another channel would get an update that it could submit there.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { chain as chainSchema } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { sleep } from '../../base/waits.ts';
import { findAgreed } from '../../client/ask/rejections.ts';
import {
  descendsFrom,
  readBlock,
  rootOf,
  type VerifiedConfig,
} from '../../client/light/configs.ts';
import { LightClient } from '../../client/light/light-client.ts';
import { type Round, Scheduler, type Turn } from '../../client/light/scheduler.ts';
import { type Source, VerificationError } from '../../client/light/source.ts';
import { patienceMs, type Survey } from '../../client/light/survey.ts';
import { countOrderers, witnessesAmong } from '../../client/light/witnesses.ts';
import { httpSource } from '../../client/transport/http-source.ts';
import { isRejection } from '../../client/transport/request.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { commonReason } from '../../ledger/verify/rejection.ts';
import { fetchJson, requestTimeoutMs, watchStarts } from '../network/health.ts';
import { channelFile, genesisFile, networkHome } from '../network/home.ts';
import {
  advanceOwnAnchor,
  findOwnAnchor,
  genesisHashOf,
  isAnchorFile,
  ownAnchorFile,
  rootFiles,
  trustedBytes,
} from './anchors.ts';
import { channelOfUrl } from './connection.ts';
import { findListedMembers, findResponders } from './responders.ts';

/**
 * The root of trust for the channel at these URLs. The block 0 on this machine counts as soon as one orderer has it.
 * If none has, the URLs are those of another network, and enough orderers must agree on its block 0. On a machine
 * without any, it also suffices that all that respond agree.
 *
 * If this machine has a block 0, each orderer has `localTimeoutMs` to answer.
 */
export async function findRoot(
  urls: readonly string[],
  localTimeoutMs = requestTimeoutMs,
): Promise<VerifiedConfig> {
  const { channel, files, local } = findLocalRoot(urls);
  const localHash = local && genesisHashOf(local);
  const distinct = [...new Set(urls)];
  const needed = witnessesAmong(distinct.length);
  // Without a block 0 on this machine, a liar would choose it if the others are too late.
  const timeoutMs = local ? localTimeoutMs : patienceMs;
  const findExpected = ({ answers }: Round<string, string>) => {
    const reported = [...answers.values()];
    return local ? reported.find((each) => each === localHash) : findAgreed(reported, needed);
  };
  const round = await new Scheduler<string>(systemRuntime).ask<string>({
    sources: distinct,
    width: distinct.length,
    attempt: async ({ source }) =>
      (await fetchJson(`${source}/v1/chain`, chainSchema, timeoutMs)).genesis,
    judge: (round) => (findExpected(round) === undefined ? Infinity : 0),
  });
  const [reported, errors] = [[...round.answers.values()], [...round.errors.values()]];
  // A listed writer needs no token. If correct orderers refuse to let it read, the only one that answers may be a liar.
  const isClosed = reported.length === 0 || errors.filter(isAccessDenied).length >= needed;
  if (findExpected(round) === undefined && isClosed)
    throw new AggregateError(
      distinct.map(
        (url) => round.errors.get(url) ?? new VerificationError('block 0 is not confirmed'),
      ),
    );
  const hash = findExpected(round) ?? findAgreed(reported, local ? needed : reported.length);
  if (typeof hash !== 'string')
    throw new Failure(
      'unverified',
      `Too few orderers agree on block 0 of the channel: ${needed} must. Start those that are down, or copy the right block 0 to ${files[0]}.`,
    );
  const root = local && hash === localHash ? local : await fetchRoot(distinct, hash);
  if ((channel ?? root.channel) === root.channel) return root;
  throw new Failure('unverified', `The blocks at ${urls[0]} are those of channel ${root.channel}.`);
}

/** The root of trust that this machine has for the channel at these URLs, and the files in which it may be. */
export function findLocalRoot(urls: readonly string[]) {
  const [home, channel] = [networkHome(), channelOfUrl(urls[0]!)];
  const files = [...(channel ? [channelFile(home, channel)] : []), genesisFile(home)];
  try {
    return { channel, files, local: findOwnAnchor(channel, home) };
  } catch (error) {
    // The orderers can replace a damaged block 0, but not an anchor.
    const roots = channel ? rootFiles(channel, home) : files;
    if (existsSync(ownAnchorFile(home, channel ?? 'main')) || roots.some(isAnchorFile)) throw error;
    return { channel, files, local: undefined };
  }
}

export const isAccessDenied = (error: unknown): boolean =>
  isRejection(error) && [401, 403].includes(error.problem.status);

export async function fetchRoot(urls: readonly string[], hash: string): Promise<VerifiedConfig> {
  const read = async ({ source: url, signal }: Turn<string>): Promise<VerifiedConfig> => {
    const bytes = await readBlock(httpSource(url), 0, signal);
    const root = attempt(() => rootOf(nodeCrypto, bytes));
    if (root?.block === 0 && toHex(root.hash) === hash) return root;
    throw new VerificationError(`block 0 at ${url} does not match its header, or the hash ${hash}`);
  };
  const { answers, errors } = await new Scheduler<string>(systemRuntime).ask({
    sources: urls,
    attempt: read,
  });
  return answers.values().next().value ?? throwFailure(new AggregateError(errors.values()));
}

/** A command reads the config many times, and verifies each once. */
const lightClients = new Map<string, LightClient>();

function openLightClient(urls: readonly string[], root: VerifiedConfig): LightClient {
  const key = [root.history, ...urls].join(' ');
  const sources: Source[] = [...new Set(urls)].map((url) => httpSource(url));
  if (!lightClients.has(key))
    lightClients.set(
      key,
      new LightClient({ crypto: nodeCrypto, root, sources, runtime: systemRuntime }),
    );
  return lightClients.get(key)!;
}

/** `urls`: those that were asked. */
export type ChainSurvey = Survey & {
  readonly light: LightClient;
  readonly root: VerifiedConfig;
  readonly urls: readonly string[];
};

export type SurveyOptions = {
  /** The trusted block 0 or anchor. Without it, `findRoot` chooses one. */
  readonly genesis?: Uint8Array;
  /** For commands that must work while too few orderers are left to confirm the config. */
  readonly acceptsDoubt?: boolean;
};

/** Asks these orderers once. The caller decides what a doubt means. */
export async function surveyChain(
  urls: readonly string[],
  genesis?: Uint8Array,
): Promise<ChainSurvey> {
  const root = genesis ? rootOf(nodeCrypto, genesis) : await findRoot(urls);
  const light = openLightClient(urls, root);
  return { ...(await light.survey().catch(throwFailure)), light, root, urls };
}

/** As `surveyChain`, for URLs that no orderer has chosen. So the result may advance the anchor of this machine. */
export async function surveyGiven(urls: readonly string[], genesis?: Uint8Array) {
  const survey = await surveyChain(urls, genesis);
  if (hasEnoughUrls(survey)) await advanceOwnAnchor(survey, survey.root, urls[0]!);
  return survey;
}

/** The fault model must not decide this: a liar can show an old config, in which all orderers were trusted. */
export const hasEnoughUrls = ({ urls, config }: Pick<ChainSurvey, 'urls' | 'config'>): boolean =>
  new Set(urls).size >= witnessesAmong(config.faultModel.n);

/** The URLs of the survey, and those of the other members that respond. */
export async function addMemberUrls(
  { urls, config, answers }: Pick<ChainSurvey, 'urls' | 'config' | 'answers'>,
  timeoutMs?: number,
): Promise<string[]> {
  // A single URL stands for no member: it may pass on the answer of one, so that this one is not asked.
  const asked = new Set(urls).size > 1 ? answers.map(({ id }) => id) : [];
  const found = await findResponders(urls, config, config.settings.hardened, timeoutMs);
  const isAuditor = found.length === 0 && answers.length > 0;
  const members = isAuditor ? await findListedMembers(urls[0]!, config, timeoutMs) : found;
  return [
    ...new Set([...urls, ...members.flatMap(({ id, url }) => (asked.includes(id) ? [] : url))]),
  ];
}

/** Asks the other members too if all URLs of the survey may be those of liars. The result has a doubt if too few answer. */
export async function widenSurvey(first: ChainSurvey, timeoutMs?: number): Promise<ChainSurvey> {
  if (hasEnoughUrls(first)) return first;
  const urls = await addMemberUrls(first, timeoutMs);
  const wide = await surveyChain(urls, trustedBytes(first.root)).catch(() => first);
  return { ...wide, doubt: wide.doubt ?? describeShortage(wide) };
}

/** Undefined if so many members have the config that a correct one is among them. */
function describeShortage({ config, answers }: Survey): string | undefined {
  const holders = answers.filter((answer) => descendsFrom(answer.config, config));
  const count = countOrderers(holders, config);
  if (count >= witnessesAmong(config.faultModel.n)) return undefined;
  return `the chain was found at only ${count} of ${config.faultModel.n} orderers`;
}

export function warnUnconfirmed(why: string): void {
  console.error(`The chain may be outdated or abandoned: ${why}.`);
}

/** A command warns only when it first reads a chain, because it may then stop and add members itself. */
const readChains = new Set<string>();

/** Throws a Failure unless enough orderers have the config. If these are too few for that, it asks the other members. */
export async function confirmChain(
  given: readonly string[],
  { genesis, acceptsDoubt }: SurveyOptions = {},
): Promise<ChainSurvey> {
  const first = await whileStarting(given, () => surveyGiven(given, genesis));
  const { doubt, root } = first;
  const isFirstRead = !readChains.has(root.history);
  readChains.add(root.history);
  if (acceptsDoubt || (doubt === undefined && hasEnoughUrls(first))) return first;
  const urls = await addMemberUrls(first);
  const light = openLightClient(urls, root);
  const survey = await whileStarting(urls, () => light.current()).catch(throwFailure);
  const shortage = describeShortage(survey);
  if (isFirstRead && shortage !== undefined) warnUnconfirmed(shortage);
  return { ...survey, light, root, urls };
}

/** Repeats the work while it fails and an orderer is opening the channel. */
async function whileStarting<T>(urls: readonly string[], work: () => Promise<T>): Promise<T> {
  for (const isStarting = watchStarts(); ; await sleep(200)) {
    try {
      return await work();
    } catch (error) {
      // The last orderer may have opened the channel since the failure.
      if (!(await isStarting(urls)))
        return error instanceof AggregateError ? work() : Promise.reject(error);
    }
  }
}

/** Errors of requests stay as they are, for `requestFailure`. */
function throwFailure(error: unknown): never {
  if (error instanceof VerificationError)
    throw new Failure(
      'failed',
      `The config in force is not known: ${error.message}. \`verbatim status\` says what to do.`,
    );
  const errors = error instanceof AggregateError ? error.errors : [];
  const invalid = errors.find((each) => each instanceof VerificationError);
  const anchors = dirname(ownAnchorFile(networkHome(), ''));
  const advice = existsSync(anchors)
    ? ` If a chain restart has abandoned the trust anchor in ${anchors}, replace it by a new one.`
    : '';
  throw invalid
    ? new Failure(
        'unverified',
        `No orderer served a valid config: ${invalid.message} (${commonReason(errors)}).${advice}`,
      )
    : error;
}
