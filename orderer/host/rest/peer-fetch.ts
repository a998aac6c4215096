/** How a REST orderer calls the API of other orderers. Token and CAs follow their files. */
import { existsSync } from 'node:fs';
import { refusedAddressCode } from '../../../base/address-guard.ts';
import { fetchWith } from '../../../client/transport/credentials.ts';
import type { Fetch } from '../../../client/transport/fetch.ts';
import { isTlsFailure, reasonOf } from '../../../client/transport/request.ts';
import { LiveFiles } from '../../files/live-files.ts';
import { readCertificates, readToken } from '../../files/tls-files.ts';
import type { Log } from '../../observability/log.ts';
import type { OrdererConfig } from '../../settings/config.ts';

/** `fetch` with the token and the CAs of this orderer. Throws if their files cannot be used. */
export function openPeerCredentials(
  { api, tls: { caFile } }: OrdererConfig,
  log: Log,
): LiveFiles<Fetch> {
  return new LiveFiles({
    files: [api.tokenFile, ...(caFile === undefined ? [] : [caFile])],
    read: () =>
      fetchWith({
        token: existsSync(api.tokenFile) ? readToken(api.tokenFile) : undefined,
        ca: caFile === undefined ? undefined : readCertificates(caFile),
      }),
    onError: (why) =>
      log({ level: 'error', message: 'token or CA not read again, using the previous ones', why }),
  });
}

/** The same failure of one orderer is logged again after this time. */
const warningIntervalMs = 60_000;

function warningLogger(log: Log): (url: string, why: string) => void {
  const warnedAtMs = new Map<string, number>();
  return (url, why) => {
    const { origin } = new URL(url);
    if (performance.now() - (warnedAtMs.get(origin) ?? -Infinity) < warningIntervalMs) return;
    warnedAtMs.set(origin, performance.now());
    log({ level: 'warn', message: 'API of another orderer not usable', url: origin, why });
  };
}

/**
 * Returns `fetch` for the API of other orderers. It logs rejected credentials and certificates,
 * because its callers treat every failure like an orderer that is down.
 */
export function peerFetchOf(
  settings: Pick<LiveFiles<OrdererConfig>, 'get'>,
  current: LiveFiles<Fetch>,
  log: Log,
): Fetch {
  const { api } = settings.get();
  const logWarning = warningLogger(log);
  const warn = (url: string, why: string): void => {
    // The addresses in the channel config are tried, too, and a certificate need not name them.
    const endpoints = Object.values(settings.get().api.endpoints);
    if (endpoints.length > 0 && !endpoints.some((endpoint) => url.startsWith(endpoint))) return;
    logWarning(url, why);
  };
  return async (url, init) => {
    try {
      const response = await current.get()(url, init);
      if (response.status === 401 || response.status === 403)
        warn(url, `status ${response.status}: it must accept the token in ${api.tokenFile}`);
      if (response.status === 400 && url.startsWith('http:'))
        warn(url, 'status 400: if it uses TLS, its URL in api.endpoints must begin with https');
      return response;
    } catch (error) {
      if (isTlsFailure(error))
        warn(url, `${reasonOf(error).trim()}: check tls.caFile and api.endpoints`);
      throw error;
    }
  };
}

/** Logs the same for requests by key. */
export function keyFailureLogger(log: Log): (send: Fetch) => Fetch {
  const warn = warningLogger(log);
  return (send) => async (url, init) => {
    const response = await send(url, init).catch((error) => {
      if (error.cause?.code === refusedAddressCode) warn(url, reasonOf(error));
      if (isTlsFailure(error))
        warn(url, `${reasonOf(error).trim()}: a proxy between orderers must pass TCP on unchanged`);
      throw error;
    });
    if (response.status === 401)
      warn(
        url,
        'status 401: neither its config nor a current proposal of the consortium lists the key of this orderer',
      );
    return response;
  };
}
