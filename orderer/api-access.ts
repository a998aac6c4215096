/**
 * The access policy and the TLS credentials of an orderer's ports, and its own credentials for the
 * API of other orderers. All follow their files while the orderer runs.
 */
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createFetch } from '../api/client/credentials.ts';
import { type Fetch, isTlsFailure, reasonOf } from '../api/client/request.ts';
import type { AccessPolicy, AccessRule } from '../api/rest/access/access-control.ts';
import { ClientList, parseClients } from '../api/rest/access/client-list.ts';
import { createAddressList } from '../api/rest/access/rate-limits.ts';
import type { TlsCredentials } from '../api/rest/tls-handshakes.ts';
import { findPeerUser } from '../rdma-binding/socket-owner.ts';
import type { OrdererConfig } from './config.ts';
import type { Log } from './observability/log.ts';
import { LiveFiles } from './runtime/live-files.ts';
import { FileError } from './runtime/stored-file.ts';
import { readTextFile } from './runtime/text-file.ts';
import { readCertificates, readKeyPair, readToken } from './runtime/tls-files.ts';

export type ServerTls = TlsCredentials & { readonly expiresAtMs: number };

/** Throws if `api.access` is `clients` and their file cannot be used. */
export function openAccessPolicy(settings: LiveFiles<OrdererConfig>, log: Log): () => AccessPolicy {
  const { clientsFile, access } = settings.get().api;
  const clients = new LiveFiles(
    {
      files: [clientsFile],
      read: () => readClients(clientsFile),
      onChange: () => log({ level: 'info', message: 'clients read again', file: clientsFile }),
      onError: (why) =>
        log({ level: 'error', message: 'clients not read again, using the previous ones', why }),
    },
    access === 'clients' ? undefined : new ClientList(new Map()),
  );
  let last: { api: OrdererConfig['api']; list: unknown; policy: AccessPolicy } | undefined;
  return () => {
    const { api } = settings.get();
    const list = api.access === 'clients' ? clients.get() : undefined;
    if (last?.api === api && last.list === list) return last.policy;
    if (last !== undefined && last.api.access !== api.access)
      log({ level: 'info', message: 'api.access changed', access: api.access });
    const rule: AccessRule =
      list !== undefined
        ? { kind: 'clients', clients: list }
        : api.access === 'anyone'
          ? { kind: 'anyone' }
          : { kind: 'owner', isOwner };
    const { requestsPerSecond, trustedProxies } = api;
    const policy = { rule, requestsPerSecond, trustedProxies: createAddressList(trustedProxies) };
    last = { api, list, policy };
    return policy;
  };
}

/** Root can read the keys of the owner anyway. */
function isOwner(socket: Socket): boolean {
  const user = findPeerUser(socket);
  return user !== undefined && (user === 0 || user === process.geteuid?.());
}

function readClients(file: string): ClientList {
  const remedy =
    'api.access is "clients", so copy it and orderers.token from the folder of the network, or create both with `verbatim network access clients`';
  const entries = parseClients(readTextFile(file, remedy));
  if (typeof entries === 'string') throw new FileError(`${file} is invalid: ${entries}`);
  return new ClientList(entries);
}

/** Undefined without TLS. Throws if the files cannot be used. */
export function openServerTls({ tls }: OrdererConfig, log: Log): (() => ServerTls) | undefined {
  const { certificateFile, keyFile, clientCaFile } = tls;
  if (certificateFile === undefined || keyFile === undefined) return undefined;
  const read = (): ServerTls => {
    const { certificate, key, parsed } = readKeyPair(certificateFile, keyFile);
    const clientCa = clientCaFile === undefined ? undefined : readCertificates(clientCaFile);
    return { certificate, key, clientCa, expiresAtMs: Date.parse(parsed.validTo) };
  };
  const report = ({ expiresAtMs }: ServerTls): void => {
    const details = { file: certificateFile, expires: new Date(expiresAtMs).toISOString() };
    if (expiresAtMs > Date.now()) log({ level: 'info', message: 'certificate read', ...details });
    else log({ level: 'error', message: 'certificate has expired', ...details });
  };
  const files = new LiveFiles({
    files: [certificateFile, keyFile, ...(clientCaFile === undefined ? [] : [clientCaFile])],
    read,
    onChange: report,
    onError: (why) =>
      log({ level: 'error', message: 'certificate not read again, using the previous one', why }),
  });
  report(files.get());
  return () => files.get();
}

/** The same failure of one orderer is logged again after this time. */
const warningIntervalMs = 60_000;

/**
 * Returns `fetch` for the API of other orderers. It logs rejected credentials and certificates,
 * because its callers treat every failure like an orderer that is down.
 */
export function openPeerFetch(settings: LiveFiles<OrdererConfig>, log: Log): Fetch {
  const { api, tls } = settings.get();
  const { caFile } = tls;
  const current = new LiveFiles({
    files: [api.tokenFile, ...(caFile === undefined ? [] : [caFile])],
    read: () =>
      createFetch({
        token: existsSync(api.tokenFile) ? readToken(api.tokenFile) : undefined,
        ca: caFile === undefined ? undefined : readCertificates(caFile),
      }),
    onError: (why) =>
      log({ level: 'error', message: 'token or CA not read again, using the previous ones', why }),
  });
  const warnedAtMs = new Map<string, number>();
  const warn = (url: string, why: string): void => {
    // The addresses in the channel config are tried, too, and a certificate need not name them.
    const endpoints = Object.values(settings.get().api.endpoints);
    if (endpoints.length > 0 && !endpoints.some((endpoint) => url.startsWith(endpoint))) return;
    const { origin } = new URL(url);
    if (performance.now() - (warnedAtMs.get(origin) ?? -Infinity) < warningIntervalMs) return;
    warnedAtMs.set(origin, performance.now());
    log({ level: 'warn', message: 'API of another orderer not usable', url: origin, why });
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
