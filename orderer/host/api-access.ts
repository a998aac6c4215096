/**
 * The access policy and the TLS credentials of an orderer's ports, and its own credentials for the
 * API of other orderers. All follow their files while the orderer runs.
 */
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import type { AccessPolicy, AccessRule } from '../../api/access/access-control.ts';
import { ClientList, parseClients } from '../../api/access/client-list.ts';
import { createAddressList } from '../../api/access/rate-limits.ts';
import { createFetch } from '../../api/client/credentials.ts';
import { type Fetch, isTlsFailure, reasonOf } from '../../api/client/request.ts';
import type { TlsCredentials } from '../../api/http/tls-handshakes.ts';
import { findPeerUser } from '../../rdma-binding/socket-owner.ts';
import {
  type CertificateUse,
  earliestExpiryMs,
  findCertificateFault,
} from '../files/certificate-check.ts';
import { LiveFiles } from '../files/live-files.ts';
import { FileError } from '../files/stored-file.ts';
import { readTextFile } from '../files/text-file.ts';
import { readCertificates, readKeyPair, readToken } from '../files/tls-files.ts';
import type { Log } from '../observability/log.ts';
import type { OrdererConfig } from '../settings/config.ts';

export type ServerTls = TlsCredentials & {
  /** The earliest expiry in the chain. */
  readonly expiresAtMs: number;
  /** The content of `tls.caFile`, if it can be read. */
  readonly ca: string | undefined;
};

/** Throws if `api.access` is `clients` and their file cannot be used. */
export function openClients({ api }: OrdererConfig, log: Log): LiveFiles<ClientList> {
  const { clientsFile, access } = api;
  return new LiveFiles(
    {
      files: [clientsFile],
      read: () => readClients(clientsFile),
      onChange: () => log({ level: 'info', message: 'clients read again', file: clientsFile }),
      onError: (why) =>
        log({ level: 'error', message: 'clients not read again, using the previous ones', why }),
    },
    access === 'clients' ? undefined : new ClientList(new Map()),
  );
}

/** The function returns the same object until the settings or the clients change. */
export function accessPolicyOf(
  settings: LiveFiles<OrdererConfig>,
  clients: LiveFiles<ClientList>,
  log: Log,
): () => AccessPolicy {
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

/**
 * Undefined without TLS. Throws if the files cannot be used. A certificate that clients would reject
 * does not replace a better one. At the start there is no other, and the orderer can vote without it.
 */
export function openServerTls(
  settings: LiveFiles<OrdererConfig>,
  log: Log,
): LiveFiles<ServerTls> | undefined {
  const { certificateFile, keyFile, clientCaFile, caFile } = settings.get().tls;
  if (certificateFile === undefined || keyFile === undefined) return undefined;
  const read = (previous?: ServerTls): ServerTls => {
    const { certificate, key } = readKeyPair(certificateFile, keyFile);
    const clientCa = clientCaFile === undefined ? undefined : readCertificates(clientCaFile);
    const ca = caFile === undefined ? undefined : readCaOr(caFile, previous?.ca);
    const use = { ...serverUse(settings.get(), ca), previous: previous?.certificate };
    const fault = previous && findCertificateFault(certificate, use);
    if (fault !== undefined)
      throw new FileError(`clients would reject ${certificateFile}: ${fault}`);
    return { certificate, key, clientCa, ca, expiresAtMs: earliestExpiryMs(certificate) };
  };
  const report = (tls: ServerTls): void => {
    const details = { file: certificateFile, expires: new Date(tls.expiresAtMs).toISOString() };
    const why = findTlsFault(settings.get(), tls);
    const message =
      tls.expiresAtMs > Date.now()
        ? 'clients may reject the certificate'
        : 'certificate has expired';
    if (why === undefined) log({ level: 'info', message: 'certificate read', ...details });
    else log({ level: 'error', message, ...details, why });
  };
  const files = new LiveFiles({
    files: [certificateFile, keyFile, clientCaFile, caFile].filter((file) => file !== undefined),
    read,
    onChange: report,
    onError: (why) =>
      log({ level: 'error', message: 'certificate not read again, using the previous one', why }),
  });
  report(files.get());
  return files;
}

/** `openPeerCredentials` reports the errors of this file. */
function readCaOr(file: string, previous: string | undefined): string | undefined {
  try {
    return readCertificates(file);
  } catch {
    return previous;
  }
}

function serverUse({ id, api }: OrdererConfig, ca: string | undefined): CertificateUse {
  const url = api.endpoints[id] ?? '';
  const isOwnUrl = url.startsWith('https:') && URL.canParse(url);
  const hosts = isOwnUrl ? [new URL(url).hostname.replace(/^\[|\]$/g, '')] : [];
  return { purposes: ['server'], hosts, ca };
}

/** The check verifies signatures, and every request for the status of the orderer needs it. */
const tlsFaultAgeMaxMs = 5_000;
const tlsFaults = new WeakMap<
  ServerTls,
  { config: OrdererConfig; atMs: number; fault: string | undefined }
>();

/** Why clients may reject the certificate now; undefined if no reason is known. */
export function findTlsFault(config: OrdererConfig, tls: ServerTls): string | undefined {
  const [known, atMs] = [tlsFaults.get(tls), performance.now()];
  if (known?.config === config && atMs - known.atMs < tlsFaultAgeMaxMs) return known.fault;
  const fault = findCertificateFault(tls.certificate, serverUse(config, tls.ca));
  tlsFaults.set(tls, { config, atMs, fault });
  return fault;
}

/** `fetch` with the token and the CAs of this orderer. Throws if their files cannot be used. */
export function openPeerCredentials(
  { api, tls: { caFile } }: OrdererConfig,
  log: Log,
): LiveFiles<Fetch> {
  return new LiveFiles({
    files: [api.tokenFile, ...(caFile === undefined ? [] : [caFile])],
    read: () =>
      createFetch({
        token: existsSync(api.tokenFile) ? readToken(api.tokenFile) : undefined,
        ca: caFile === undefined ? undefined : readCertificates(caFile),
      }),
    onError: (why) =>
      log({ level: 'error', message: 'token or CA not read again, using the previous ones', why }),
  });
}

/** The same failure of one orderer is logged again after this time. */
const warningIntervalMs = 60_000;

/**
 * Returns `fetch` for the API of other orderers. It logs rejected credentials and certificates,
 * because its callers treat every failure like an orderer that is down.
 */
export function peerFetchOf(
  settings: LiveFiles<OrdererConfig>,
  current: LiveFiles<Fetch>,
  log: Log,
): Fetch {
  const { api } = settings.get();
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
