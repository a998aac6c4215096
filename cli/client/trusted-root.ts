/**
 * Chooses the root of trust of a command, and keeps the command away from other networks. A block 0 or an anchor on this
 * machine is binding. Only without one do the orderers supply it.
 */
import { existsSync } from 'node:fs';
import { chain as chainSchema } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { Reader } from '../../client/ask/reader.ts';
import { readBlock, rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { type Round, Scheduler, type Turn } from '../../client/light/scheduler.ts';
import { VerificationError } from '../../client/light/source.ts';
import { patienceMs } from '../../client/light/survey.ts';
import { witnessesAmong } from '../../client/light/witnesses.ts';
import type { Fetch } from '../../client/transport/fetch.ts';
import { httpSource } from '../../client/transport/http-source.ts';
import {
  createProblemError,
  defaultFetch,
  isAccessDenied,
  isRejection,
} from '../../client/transport/request.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { blockFile } from '../network/fabric-files.ts';
import { fetchJson, requestTimeoutMs } from '../network/health.ts';
import { networkHome } from '../network/home.ts';
import { findOwnAnchor, findPass, genesisHashOf, readAnchorFile } from './anchors.ts';
import { channelInUrls, channelOfUrl, selectedGenesisFile } from './connection.ts';

/**
 * The root of trust for the channel at these URLs. Throws the error of the requests if too few orderers say which block 0 they
 * have. If this machine has one, each orderer has `localTimeoutMs` for that.
 */
export async function findRoot(
  urls: readonly string[],
  localTimeoutMs = requestTimeoutMs,
): Promise<VerifiedConfig> {
  const local = findLocalRoot(urls);
  if (local === undefined) return findAgreedRoot(urls);
  await findHolder(urls, local, localTimeoutMs);
  return local;
}

/** The root of trust that `--genesis` names, or that this machine has for the channel at these URLs. */
export function findLocalRoot(urls: readonly string[]): VerifiedConfig | undefined {
  const file = selectedGenesisFile();
  if (file !== undefined) return readAnchorFile(file);
  const channel = channelOfUrl(urls[0]!);
  const own = findOwnAnchor(channel);
  if (own !== undefined || channel === undefined || channel !== channelInUrls()) return own;
  const fabricFile = blockFile({ home: networkHome('verbatim-fabric'), channel });
  return existsSync(fabricFile) ? readAnchorFile(fabricFile) : undefined;
}

/** Throws if the orderers that answer have another block 0. If none answers, the request that follows reports that. */
export async function refuseOtherChain(urls: readonly string[], root: VerifiedConfig) {
  await findHolder(urls, root, requestTimeoutMs).catch((error) => {
    if (!(error instanceof AggregateError)) throw error;
  });
}

/** True if the orderer says that it has another block 0. */
export const hasOtherChain = (url: string, root: VerifiedConfig): Promise<boolean> =>
  fetchGenesisHash(url, requestTimeoutMs).then(
    (hash) => hash !== genesisHashOf(root),
    () => false,
  );

/** Sends a transaction only to an orderer that has just named this block 0. Another network may have any single address. */
export const fetchWithinChain =
  (root: VerifiedConfig): Fetch =>
  async (url, init) => {
    const base =
      init.method === 'POST' ? /^(.*)\/v1\/transactions(\?|$)/.exec(url)?.[1] : undefined;
    if (base === undefined) return defaultFetch(url, init);
    const hash = await fetchGenesisHash(base, patienceMs).catch((error) => {
      // A listed writer may lack the right to read. Unknown credentials do not let it write either.
      if (!isRejection(error) || (error.problem.status === 401 && !('role' in error.problem)))
        throw error;
    });
    if (hash === undefined || hash === genesisHashOf(root)) return defaultFetch(url, init);
    throw createProblemError(421, 'other-chain', describeOtherChain([base], root));
  };

const fetchGenesisHash = async (url: string, timeoutMs: number): Promise<string> =>
  (await fetchJson(`${url}/v1/chain`, chainSchema, timeoutMs)).genesis;

/** Resolves as soon as one orderer has this block 0. */
async function findHolder(urls: readonly string[], root: VerifiedConfig, timeoutMs: number) {
  const sources = [...new Set(urls)];
  const hasHolder = ({ answers }: Round<string, string>) =>
    [...answers.values()].includes(genesisHashOf(root));
  const round = await new Scheduler<string>(systemRuntime).ask<string>({
    sources,
    width: sources.length,
    attempt: ({ source }) => fetchGenesisHash(source, timeoutMs),
    judge: (round) => (hasHolder(round) ? 0 : Infinity),
  });
  if (hasHolder(round)) return;
  const { answers, errors } = round;
  // A listed writer needs no token. If correct orderers refuse to let it read, the only one that answers may be a liar.
  const deniedCount = [...errors.values()].filter(isAccessDenied).length;
  if (answers.size === 0 || deniedCount >= witnessesAmong(sources.length))
    throw new AggregateError(
      sources.map((url) => errors.get(url) ?? new VerificationError('block 0 is not confirmed')),
    );
  const others = sources.filter((url) => answers.has(url));
  throw new Failure('unverified', `${describeOtherChain(others, root)} (other-chain)`);
}

function describeOtherChain(urls: readonly string[], { channel }: VerifiedConfig): string {
  const cause = (source: string) =>
    `Another network answers at ${urls.join(', ')}: its block 0 is not that of the channel ${channel} in ${source}.`;
  const file = selectedGenesisFile();
  if (file !== undefined) return `${cause(file)} Check --genesis, --channel and VERBATIM_API.`;
  if (findPass()) return `${cause('VERBATIM_PASS')} Ask your member for a new pass.`;
  const remedy = process.env['VERBATIM_API']
    ? 'Correct VERBATIM_API'
    : 'Stop that network and start your own, or name the addresses of your own in VERBATIM_API';
  return `${cause('the files of this machine')} ${remedy}. To use that network, give it a VERBATIM_HOME of its own, or name its block 0 with --genesis.`;
}

/**
 * For a further channel whose block 0 this machine lacks: the first channel shows whose it is. A URL that names the channel
 * itself may be that of any network.
 */
export async function refuseOtherNetwork(urls: readonly string[]): Promise<void> {
  if (channelOfUrl(urls[0]!) === undefined || channelInUrls() !== undefined) return;
  const first = findOwnAnchor(undefined);
  const ofFirst = urls.map((url) => url.replace(/\/channels\/[^/]+$/, ''));
  if (first) await refuseOtherChain(ofFirst, first);
}

/** The block 0 that a client without `trust` would keep to. */
async function findAgreedRoot(urls: readonly string[]): Promise<VerifiedConfig> {
  await refuseOtherNetwork(urls);
  const reader = await new Reader({ orderers: [...new Set(urls)], retryMs: 0 }).open();
  const root = reader.trustedChain.genesis;
  if ((channelOfUrl(urls[0]!) ?? root.channel) === root.channel) return root;
  throw new Failure('unverified', `The blocks at ${urls[0]} are those of channel ${root.channel}.`);
}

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
  const [root] = answers.values();
  if (root !== undefined) return root;
  const invalid = [...errors.values()].find((each) => each instanceof VerificationError);
  if (invalid === undefined) throw new AggregateError(errors.values());
  throw new Failure('unverified', `No orderer served a valid block 0: ${invalid.message}.`);
}
