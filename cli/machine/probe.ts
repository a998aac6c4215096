/** Asks a server on this machine whether it is ready, for the health check of a container. */
import { once } from 'node:events';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import { Failure } from '../../base/failure.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { type Address, reachableHost } from './addresses.ts';

const timeoutMs = 4_000;

/** Without a response, throws a Failure with `problem` and exit code 1: Docker reserves the others. */
export async function probe(
  { host, port }: Address,
  { live = false, hasTls = false },
  problem: string,
): Promise<{ readonly isGood: boolean; readonly body: string }> {
  const request = (hasTls ? getHttps : getHttp)({
    host: reachableHost(host),
    port,
    path: live ? '/livez' : '/readyz',
    // The certificate is for other names than this address, and the request has no credentials.
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(timeoutMs),
  });
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return { isGood: response.statusCode === 200, body: await text(response) };
  } catch (error) {
    const { name, message } = error as Error;
    const why = name === 'AbortError' ? 'timeout' : (errorCode(error) ?? message);
    throw new Failure('failed', `${problem}: ${why}.`);
  }
}
