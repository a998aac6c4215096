/** Asks an orderer whether it is ready, and which blocks it has. */
import { type Credentials, createFetch } from '../../api/client/credentials.ts';
import { parseJson, ResponseError, readBody, request } from '../../api/client/request.ts';
import type { ChainJson } from '../../api/json-types.ts';
import type { OrdererProbe } from '../../coordination/gateway/readiness.ts';

const responseBytesMax = 1 << 16;

export function ordererProbe(url: string, channel: string, credentials: Credentials): OrdererProbe {
  const fetch = createFetch(credentials);
  const base = url.replace(/\/$/, '');
  const chainUrl = `${base}/v1/channels/${encodeURIComponent(channel)}/chain`;
  return async (signal) => {
    const response = await request(chainUrl, { fetch, signal });
    const chain = parseJson<ChainJson>(await readBody(response, responseBytesMax));
    const [height, oldest] = [Number(chain.height), Number(chain.oldest)];
    if (![height, oldest].every(Number.isSafeInteger))
      throw new ResponseError('the response does not describe a chain');
    const readiness = await fetch(`${base}/readyz`, { signal });
    await readBody(readiness, responseBytesMax);
    return { isReady: readiness.ok, height, oldest };
  };
}
