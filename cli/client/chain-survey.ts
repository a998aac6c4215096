/**
 * The light client of the commands. An update names the config block that it follows, and an
 * administrator's key is often valid in several channels. So a faulty orderer that could pass off the config of
 * another channel would get an update that it could submit there.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { sleep } from '../../base/waits.ts';
import { descendsFrom, rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { LightClient } from '../../client/light/light-client.ts';
import { type Source, VerificationError } from '../../client/light/source.ts';
import type { Survey } from '../../client/light/survey.ts';
import { countOrderers, witnessesAmong } from '../../client/light/witnesses.ts';
import { httpSource } from '../../client/transport/http-source.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { commonReason } from '../../ledger/verify/rejection.ts';
import { blockFile, findFabricBase, restUrl } from '../network/fabric-files.ts';
import { watchStarts } from '../network/health.ts';
import { inChannelOf, networkHome } from '../network/home.ts';
import { advanceOwnAnchor, ownAnchorFile, readAnchorFile, trustedBytes } from './anchors.ts';
import {
  asksMembers,
  channelOfUrl,
  findMemberUrls,
  networkUrls,
  parseUrl,
  unconfirmedFailure,
} from './connection.ts';
import { findListedMembers, findResponders } from './responders.ts';
import { findRoot, refuseOtherChain } from './trusted-root.ts';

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
  const survey = await light.survey().catch(async (error) => {
    if (genesis && findInvalid(error)) await refuseOtherChain(urls, root);
    return throwFailure(error);
  });
  return { ...survey, light, root, urls };
}

/** As `surveyChain`, for URLs that no orderer has chosen. So the result may advance the anchor of this machine. */
export async function surveyGiven(urls: readonly string[], genesis?: Uint8Array) {
  const first = await surveyChain(urls, genesis);
  const moved = findMovedUrls(first);
  const survey = moved ? await surveyChain(moved, trustedBytes(first.root)) : first;
  if (hasEnoughUrls(survey)) await advanceOwnAnchor(survey, survey.root, urls[0]!);
  return survey;
}

/** On a member's server, the URLs come from the anchor. Enough orderers, or the member's own, may show later ones. */
function findMovedUrls({ urls, root, config, doubt, answers }: ChainSurvey): string[] | undefined {
  const urlsUnder = (each: VerifiedConfig) =>
    findMemberUrls(each)?.map((url) => inChannelOf(urls[0]!, url));
  const own = answers.find(({ source }) => source.url === urls[0]);
  const newest = doubt === undefined ? config : own?.config;
  if (newest === undefined || urlsUnder(root)?.join() !== urls.join()) return undefined;
  const moved = urlsUnder(newest);
  return moved?.join() === urls.join() ? undefined : moved;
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
  // With `--from`, the survey has only that orderer, although this machine may know the others.
  const usual = (attempt(networkUrls) ?? [])
    .map((url) => inChannelOf(urls[0]!, url))
    .filter((url) => channelOfUrl(url) === channelOfUrl(urls[0]!));
  const ofFabric = config.kind === 'fabric' ? findFabricUrls(config) : [];
  const known = [...new Set([...urls, ...usual, ...ofFabric])];
  const found = await findResponders(known, config, config.settings.hardened, timeoutMs);
  const isAuditor = found.length === 0 && answers.length > 0;
  const members = isAuditor ? await findListedMembers(urls[0]!, config, timeoutMs) : found;
  return [
    ...new Set([...urls, ...members.flatMap(({ id, url }) => (asked.includes(id) ? [] : url))]),
  ];
}

/** The config of a Fabric channel has no addresses of the REST interface, but this machine may have made that network. */
function findFabricUrls(config: VerifiedConfig): string[] {
  const network = attempt(() => findFabricBase(networkHome('verbatim-fabric')));
  const root = network && attempt(() => readAnchorFile(blockFile(network)));
  if (!network || !root || !descendsFrom(config, root)) return [];
  return network.orderers.map((id) => parseUrl(restUrl(network, id)));
}

/** Asks the other members too if all URLs of the survey may be those of liars. The result has a doubt if too few answer. */
export async function widenSurvey(first: ChainSurvey, timeoutMs?: number): Promise<ChainSurvey> {
  if (hasEnoughUrls(first)) return first;
  const urls = await addMemberUrls(first, timeoutMs);
  const wide = await surveyChain(urls, trustedBytes(first.root)).catch(() => first);
  return { ...wide, doubt: wide.doubt ?? describeShortage(wide) };
}

/** Undefined if so many members have the config that a correct one is among them. */
export function describeShortage({ config, answers }: Survey): string | undefined {
  const holders = answers.filter((answer) => descendsFrom(answer.config, config));
  const count = countOrderers(holders, config);
  if (count >= witnessesAmong(config.faultModel.n)) return undefined;
  return `the chain was found at only ${count} of ${config.faultModel.n} orderers`;
}

/** A command needs enough members only when it first reads a chain, because it may then stop and add members itself. */
const readChains = new Set<string>();

export function noteChainRead({ history }: VerifiedConfig): void {
  readChains.add(history);
}

/** Throws a Failure unless enough orderers have the config. If these are too few for that, it asks the other members. */
export async function confirmChain(
  given: readonly string[],
  { genesis, acceptsDoubt }: SurveyOptions = {},
): Promise<ChainSurvey> {
  const first = await whileStarting(given, () => surveyGiven(given, genesis));
  const { doubt, root } = first;
  const isSettled = acceptsDoubt || (doubt === undefined && hasEnoughUrls(first));
  const survey = isSettled ? first : await confirmAtMembers(first);
  noteChainRead(root);
  return survey;
}

async function confirmAtMembers(first: ChainSurvey): Promise<ChainSurvey> {
  const { root } = first;
  const urls = await addMemberUrls(first);
  const light = openLightClient(urls, root);
  const survey = await whileStarting(urls, () => light.current()).catch(throwFailure);
  const shortage = describeShortage(survey);
  if (shortage !== undefined && asksMembers() && !readChains.has(root.history))
    throw unconfirmedFailure(shortage);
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

const findInvalid = (error: unknown): VerificationError | undefined =>
  error instanceof AggregateError
    ? error.errors.find((each) => each instanceof VerificationError)
    : undefined;

/** Errors of requests stay as they are, for `requestFailure`. */
function throwFailure(error: unknown): never {
  if (error instanceof VerificationError)
    throw new Failure(
      'failed',
      `The config in force is not known: ${error.message}. \`verbatim status\` says what to do.`,
    );
  const invalid = findInvalid(error);
  const anchors = dirname(ownAnchorFile(networkHome(), ''));
  const advice = existsSync(anchors)
    ? ` If a chain restart has abandoned the trust anchor in ${anchors}, replace it by a new one.`
    : '';
  throw invalid
    ? new Failure(
        'unverified',
        `No orderer served a valid config: ${invalid.message} (${commonReason((error as AggregateError).errors)}).${advice}`,
      )
    : error;
}
