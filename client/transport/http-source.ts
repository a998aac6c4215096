/** Connects the light client to the REST interface of orderers. */
import type { ChainJson, ClaimJson, HeaderJson } from '../../api/formats/json-types.ts';
import { splitList } from '../../ledger/envelope.ts';
import { isBlockNumber, isDigest } from '../arguments.ts';
import type { Source } from '../light/source.ts';
import type { Fetch } from './fetch.ts';
import {
  type FetchOptions,
  fetchBody,
  onProblem,
  parseClaim,
  parseJson,
  ResponseError,
  smallBytesMax,
} from './request.ts';
import { fetchStoredBlock, fetchStoredBlocks } from './stored-blocks.ts';

/** Time without any data after which a request fails. */
const timeoutMs = 10_000;
/** Enough for the largest certificate, in which each signature names its signer by an identity. */
const headerBytesMax = 4 << 20;
/** Orderers end a list of config blocks at 512 KiB. Only a single larger block exceeds that. */
const configPage = { bytesMax: 64 << 20, countMax: 10_000 };

export type HttpSource = Required<Source>;

/** `base`: the URL below which the orderer at `url` has the routes of the channel. */
export function httpSource(url: string, base = `${url}/v1`, fetch?: Fetch): HttpSource {
  const read = (path: string, signal: AbortSignal, content?: Partial<FetchOptions>) =>
    fetchBody(`${base}/${path}`, { fetch, signal, timeoutMs, bytesMax: smallBytesMax, ...content });
  const header = async (number: number, signal: AbortSignal): Promise<HeaderJson> =>
    parseJson((await read(`blocks/${number}/header`, signal, { bytesMax: headerBytesMax })).body);
  return {
    url,
    async state(signal) {
      const { height, oldest = '0' } = parseClaim<ChainJson>(await read('chain', signal));
      return { height: toNumber(height, 'height'), oldest: toNumber(oldest, 'oldest block') };
    },
    blocks: async (from, countMax, signal) =>
      countMax === 1
        ? [await fetchStoredBlock(base, from, signal, fetch)]
        : fetchStoredBlocks(base, from, { fetch, countMax, signal }),
    claim: (nonce, signal) =>
      read(`claim?nonce=${nonce}`, signal).then(parseClaim).then(readClaim, ignoreUnknownRoute),
    async configs(after, signal) {
      const accept = 'application/vnd.verbatim.blocks';
      const content = { accept, bytesMax: configPage.bytesMax };
      const page = await read(`configs?after=${after}`, signal, content).catch(ignoreUnknownRoute);
      return page && (splitList(page.body, configPage.countMax) ?? []);
    },
    lastConfigAt: async (number, signal) =>
      toNumber((await header(number, signal))?.certificate?.lastConfig, 'config block'),
    async hashOf(number, signal) {
      const hash = (await header(number, signal))?.hash;
      if (typeof hash === 'string') return hash;
      throw new ResponseError('the response has no valid hash');
    },
  };
}

/** Orderers of version 0.4 and earlier lack some routes. */
const ignoreUnknownRoute = onProblem({ 'not-found': undefined });

function toNumber(text: unknown, what: string): number {
  if (isBlockNumber(text)) return Number(text);
  throw new ResponseError(`the response has no valid ${what}`);
}

/** Throws a ResponseError unless each member has its form. Otherwise two claims could have one signed text. */
export function readClaim(json: object): ClaimJson {
  const { id, height, tip, oldest, lastConfigBlock, history, address, signature } =
    json as ClaimJson;
  const isValid =
    Number.isSafeInteger(id) &&
    [height, oldest, lastConfigBlock].every(isBlockNumber) &&
    [tip, history].every(isDigest) &&
    [address, signature].every((text) => typeof text === 'string');
  if (isValid) return { id, height, tip, oldest, lastConfigBlock, history, address, signature };
  throw new ResponseError('the response is not a claim');
}
