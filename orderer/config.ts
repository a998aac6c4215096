/**
 * The settings of one orderer. Settings that all orderers share are in the channel config
 * (`ledger/channel/config.ts`).
 *
 * A setting is read from the flags, the environment, `orderer.json` or its default; the first of
 * these that has it wins. Example: `--api.listen`, `VERBATIM_API_LISTEN`, `{"api": {"listen": …}}`.
 */
import { isIP } from 'node:net';
import { resolve } from 'node:path';

/** What to do if `orderer.json` is lost or damaged. */
export const settingsRemedy =
  'copy it from another orderer, and change id, api.listen and operations.listen';

/** A file in the folder of each orderer with the number of its stored format, from format 6 on. */
export const formatFileName = 'format';

/** A missing, unknown or invalid setting. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

export type ConfigSources = {
  /** The orderer's folder. Relative paths start here. */
  readonly home: string;
  /** Content of `orderer.json`. */
  readonly file: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** By name, without dashes: `{ 'api.listen': '127.0.0.1:8001' }`. */
  readonly flags: Readonly<Record<string, string>>;
  /** True if a version without access control has created the folder. */
  readonly isEarlierFolder?: boolean;
};

export type OrdererConfig = ReturnType<typeof loadConfig>;

/** Throws a ConfigError if a setting is unknown or invalid, or if two contradict each other. */
export function loadConfig(sources: ConfigSources) {
  const { home } = sources;
  const settings = new SettingsReader(sources);
  const path = (value: unknown) => resolve(home, nonEmptyString(value));
  const optionalPath = (value: unknown) => (value === '' ? undefined : path(value));
  const certificateFile = settings.read('tls.certificateFile', optionalPath, '');
  const scheme = certificateFile === undefined ? 'http' : 'https';
  const config = Object.freeze({
    /** Consenter id of this orderer in the channel config. */
    id: settings.read('id', integer(1, 2 ** 32 - 1)),
    home,
    /** File with block 0 of the channel. */
    genesis: settings.read('genesis', path, '../genesis.block'),
    /** File with the private key, as PEM. Other users must not be able to read it. */
    key: settings.read('key', path, 'key.pem'),
    api: Object.freeze({
      /** Address of the REST API. Beyond loopback, `access` must be `clients` or `anyone`. */
      listen: settings.read('api.listen', parseAddress, '127.0.0.1:8001'),
      /**
       * The clients of the API and of the operations port (`docs/access.md`). `owner`: processes of
       * the user that runs the orderer, and of root. `clients`: those in `clientsFile`. `anyone`: all
       * that reach the port, with every role. Changes apply without a restart.
       */
      access: settings.read(
        'api.access',
        oneOf('owner', 'clients', 'anyone'),
        sources.isEarlierFolder ? 'anyone' : 'owner',
      ),
      /** File with the credentials and roles of clients. It is read again when it changes. */
      clientsFile: settings.read('api.clientsFile', path, '../clients.json'),
      /** File with the token that this orderer sends to the API of others. It need not exist. */
      tokenFile: settings.read('api.tokenFile', path, '../orderers.token'),
      /**
       * Limit for each client with credentials, and for each address of other clients. 0: none.
       * Changes apply without a restart.
       */
      requestsPerSecond: settings.read('api.requestsPerSecond', integer(0, 1e9), 0),
      /** Addresses or ranges of proxies whose `X-Forwarded-For` names the address of a client. */
      trustedProxies: settings.read('api.trustedProxies', addressRanges, []),
      /** Signs data for clients without a key. Such transactions do not prove their author. */
      signForClients: settings.read('api.signForClients', parseBoolean, false),
      /**
       * Base URL of each orderer's API, by consenter id. Shown to clients, and used to follow the
       * chain without a connection to the other orderers.
       */
      endpoints: settings.read('api.endpoints', urlPerConsenter(scheme), {}),
      /**
       * Host names under which browsers may use the API, besides those of `endpoints` and of this
       * machine: names of a proxy, and web sites whose pages use the API. `host` or `host:port`;
       * `*` allows every web site to read and write.
       */
      hosts: settings.read('api.hosts', hostNames, []),
    }),
    operations: Object.freeze({
      /** Address of `/metrics`, for operators only. Empty: not served. */
      listen: settings.read(
        'operations.listen',
        (address) => (address === '' ? undefined : parseAddress(address)),
        '',
      ),
    }),
    /** For the API and the operations port, in PEM format. The files are read again when they change. */
    tls: Object.freeze({
      /** The certificate, followed by those of intermediate CAs. Empty: no TLS. */
      certificateFile,
      keyFile: settings.read('tls.keyFile', optionalPath, ''),
      /** The CAs of client certificates. Empty: clients are not asked for one. */
      clientCaFile: settings.read('tls.clientCaFile', optionalPath, ''),
      /** The CAs of the other orderers' certificates. Empty: those that Node trusts. */
      caFile: settings.read('tls.caFile', optionalPath, ''),
    }),
    /**
     * After SIGTERM, `/readyz` fails and the orderer serves on for this time, so that a load balancer
     * sends it no more requests when the port closes.
     */
    drainSeconds: settings.read('drainSeconds', integer(0, 600), 0),
    transport: Object.freeze({
      /**
       * `shm`: shared memory of one machine. `tcp`: encrypted connections. `verbs`: RDMA NICs on a
       * private network; data is authenticated and not encrypted.
       */
      provider: settings.read('transport.provider', oneOf('shm', 'tcp', 'verbs'), 'shm'),
      /**
       * Listen address of each orderer, including this one, by consenter id. On shm the path of a
       * Unix socket, else `host:port`; on verbs the host is an address of the NIC.
       */
      addresses: settings.read('transport.addresses', perConsenter),
      /**
       * Where this orderer listens on `tcp`, if that differs from its address for the others, such
       * as behind NAT. Default: at its address if that is an IP address, and at all addresses of the
       * machine if it is a host name.
       */
      listen: settings.read('transport.listen', optionalAddress, ''),
      /**
       * Additional `tcp` addresses, by consenter id. Used for orderers that the provider does not
       * reach, for example because a NIC failed. Empty: no fallback.
       */
      fallback: settings.read('transport.fallback', perConsenter, {}),
    }),
    /**
     * `sync`: a vote is sent when its record is on disk. `memory`: it is sent at once, and a crash
     * loses the orderer's votes.
     */
    durability: settings.read('durability', oneOf('sync', 'memory'), 'sync'),
    /**
     * What an orderer does if its folder was copied, or restored from a copy, since the last start.
     * `recover`: it does not vote until a new epoch begins, because later votes may be missing.
     * `vote`: it trusts the folder. Only for the first start after a stopped orderer was moved; with
     * an older copy, certified transactions can be lost.
     */
    copiedFolder: settings.read('copiedFolder', oneOf('recover', 'vote'), 'recover'),
    /**
     * Unit of all timeouts of the protocol. A shorter tick detects failures sooner and uses more
     * CPU.
     */
    tickMs: settings.read('tickMs', integer(1, 1_000), 10),
    /**
     * The primary is suspected if batches wait and no sequence takes effect within this time.
     * Assumes that a decision takes a few milliseconds. Doubled by each view change.
     */
    viewTimeoutMs: settings.read('viewTimeoutMs', integer(10, 600_000), 150),
    /**
     * Minimum interval between proposals that are not full, unless nothing is in flight and few
     * envelopes wait. A longer interval uses less CPU.
     */
    paceMs: settings.read('paceMs', integer(0, 10_000), 30),
    /**
     * Age at which a batch is sealed. It is sealed earlier if it is full or no own batch is
     * pending. One of 500 envelopes or more waits for `paceMs` instead, if that is longer.
     */
    sealMs: settings.read('sealMs', integer(0, 10_000), 5),
    /** Memory for envelopes of own clients. When it is full, clients must try again later. */
    poolBytes: settings.read('poolBytes', integer(4 << 20, 2 ** 32), 64 << 20),
    /**
     * Pruning: old blocks beyond either limit are deleted, if the channel allows it. 0 is no limit.
     */
    ledger: Object.freeze({
      keepDays: settings.read('ledger.keepDays', decimal(100_000), 0),
      /** Of 10⁹ bytes. */
      keepGigabytes: settings.read('ledger.keepGigabytes', decimal(1e6), 0),
    }),
    logLevel: settings.read('logLevel', oneOf('error', 'warn', 'info', 'debug'), 'info'),
  });
  settings.rejectUnknown();
  checkConsistency(config);
  checkAccess(config);
  return config;
}

function checkConsistency({ id, transport, tickMs, viewTimeoutMs, paceMs, sealMs }: OrdererConfig) {
  const own = transport.addresses[id];
  if (own === undefined)
    throw new ConfigError(`transport.addresses has no address for this orderer, ${id}`);
  for (const [peer, address] of Object.entries(transport.addresses)) {
    if (transport.provider !== 'shm') {
      const { port } = parseSetting(`transport.addresses.${peer}`, parseAddress, address);
      if (port === 0) throw new ConfigError(`transport.addresses.${peer} must have a port`);
      continue;
    }
    // Limit of the kernel: the size of sun_path without the terminating zero.
    if (new TextEncoder().encode(address).length > 107) {
      throw new ConfigError(
        `transport.addresses.${peer} is longer than 107 bytes, the limit for the path of a socket`,
      );
    }
  }
  const fallback = Object.entries(transport.fallback);
  for (const [peer, address] of fallback)
    parseSetting(`transport.fallback.${peer}`, parseAddress, address);
  if (fallback.length > 0 && transport.fallback[id] === undefined)
    throw new ConfigError(`transport.fallback has no address for this orderer, ${id}`);
  if (viewTimeoutMs < 3 * tickMs)
    throw new ConfigError('viewTimeoutMs must be at least three times tickMs');
  if (viewTimeoutMs < 2 * (paceMs + sealMs)) {
    throw new ConfigError('viewTimeoutMs must be at least twice paceMs and sealMs together');
  }
}

export const isLoopback = (host: string): boolean =>
  /^(localhost|::1)$/i.test(host) || (isIP(host) === 4 && host.startsWith('127.'));

function checkAccess({ api, operations, tls }: OrdererConfig): void {
  const addresses = { 'api.listen': api.listen, 'operations.listen': operations.listen };
  for (const [name, address] of Object.entries(addresses)) {
    if (api.access !== 'owner' || address === undefined || isLoopback(address.host)) continue;
    throw new ConfigError(
      `${name} is beyond loopback (${address.host}), and there is no access control: set api.access to "clients" (\`verbatim network access clients\`), or to "anyone" if all hosts that reach the port may read and write`,
    );
  }
  if ((tls.certificateFile === undefined) !== (tls.keyFile === undefined))
    throw new ConfigError('tls.certificateFile and tls.keyFile must be set together');
  if (tls.clientCaFile === undefined) return;
  if (tls.certificateFile === undefined)
    throw new ConfigError('tls.clientCaFile needs tls.certificateFile and tls.keyFile');
  if (api.access !== 'clients')
    throw new ConfigError('tls.clientCaFile has no effect unless api.access is "clients"');
}

type Parser<T> = (value: unknown) => T;

function parseSetting<T>(source: string, parse: Parser<T>, value: unknown): T {
  try {
    return parse(value);
  } catch (error) {
    throw new ConfigError(`${source} ${(error as Error).message}, not ${JSON.stringify(value)}`);
  }
}

/** Reads settings from their sources, and remembers which names exist. */
class SettingsReader {
  readonly #file: ReadonlyMap<string, unknown>;
  readonly #sources: ConfigSources;
  readonly #knownNames = new Set<string>();

  constructor(sources: ConfigSources) {
    this.#sources = sources;
    this.#file = new Map(flatten(parseObject(sources.file)));
  }

  read<T>(name: string, read: Parser<T>, defaultValue?: unknown): T {
    this.#knownNames.add(name);
    const { flags, environment } = this.#sources;
    const environmentVariable = environmentVariableOf(name);
    const [value, source] = [
      [flags[name], `--${name}`],
      [environment[environmentVariable], environmentVariable],
      [this.#file.get(name), `${name} in orderer.json`],
      [defaultValue, name],
    ].find(([found]) => found !== undefined) ?? [undefined, name];
    if (value === undefined) throw new ConfigError(`${name} is missing in orderer.json`);
    return parseSetting(String(source), read, value);
  }

  /**
   * Throws if the file or the flags have unknown names. Unknown environment variables are ignored.
   */
  rejectUnknown(): void {
    for (const name of [...Object.keys(this.#sources.flags), ...this.#file.keys()]) {
      if (this.#knownNames.has(name)) continue;
      throw new ConfigError(
        `unknown setting "${name}"; did you mean "${closestName(name, this.#knownNames)}"?`,
      );
    }
  }
}

/** `api.signForClients` → `VERBATIM_API_SIGN_FOR_CLIENTS` */
function environmentVariableOf(name: string): string {
  return `VERBATIM_${name.replace('.', '_').replace(/[A-Z]/g, '_$&').toUpperCase()}`;
}

function parseObject(json: string): object {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    throw new ConfigError(
      `orderer.json is not valid JSON (${(error as Error).message}): ${settingsRemedy}`,
    );
  }
  if (!isObject(value)) throw new ConfigError('orderer.json must be an object');
  return value;
}

/** Settings by their dotted names. Sections have one level. */
function flatten(file: object): [string, unknown][] {
  return Object.entries(file).flatMap(([name, value]): [string, unknown][] =>
    isObject(value)
      ? Object.entries(value).map(([key, inner]) => [`${name}.${key}`, inner])
      : [[name, value]],
  );
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function nonEmptyString(value: unknown): string {
  if (typeof value !== 'string' || value === '') throw new Error('must be a string');
  return value;
}

function integer(min: number, max: number): Parser<number> {
  return (value) => {
    const number = typeof value === 'string' && /^\d{1,15}$/.test(value) ? Number(value) : value;
    if (typeof number === 'number' && Number.isInteger(number) && number >= min && number <= max) {
      return number;
    }
    throw new Error(`must be a whole number from ${min} to ${max}`);
  };
}

function decimal(max: number): Parser<number> {
  return (value) => {
    const number = typeof value === 'string' && /^\d+(\.\d+)?$/.test(value) ? Number(value) : value;
    if (typeof number === 'number' && number >= 0 && number <= max) return number;
    throw new Error(`must be a number from 0 to ${max}`);
  };
}

function parseBoolean(value: unknown): boolean {
  if (value === true || value === 'true') return true;
  if (value === false || value === 'false') return false;
  throw new Error('must be true or false');
}

function oneOf<const T extends string>(...options: readonly T[]): Parser<T> {
  return (value) => {
    const option = options.find((candidate) => candidate === value);
    if (option === undefined) throw new Error(`must be ${options.join(' or ')}`);
    return option;
  };
}

/** `host:port`, with an IPv6 host in brackets. Port 0 selects a free port. */
function parseAddress(value: unknown): { readonly host: string; readonly port: number } {
  const [, host, port] = String(value).match(/^(\[[0-9a-fA-F:.]+\]|[^:\s]+):(\d{1,5})$/) ?? [];
  if (host === undefined || Number(port) > 65_535) throw new Error('must be host:port');
  return Object.freeze({ host: host.replace(/^\[|\]$/g, ''), port: Number(port) });
}

/** The text of an address; undefined if it is empty. */
function optionalAddress(value: unknown): string | undefined {
  if (value === '') return undefined;
  if (parseAddress(value).port === 0) throw new Error('must have a port');
  return String(value);
}

/** An array of host names, each with or without a port, or a string with commas. */
function hostNames(value: unknown): readonly string[] {
  const items = typeof value === 'string' ? value.split(',').filter(Boolean) : value;
  const isHost = (item: unknown): boolean =>
    typeof item === 'string' && /^(\*|([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?)$/i.test(item);
  if (!Array.isArray(items) || !items.every(isHost)) {
    throw new Error('must be host names such as ["ledger.example.com", "localhost:3000"]');
  }
  return Object.freeze(items.map((item: string) => item.toLowerCase()));
}

/** An array of IP addresses, each with or without the length of a prefix, or a string with commas. */
function addressRanges(value: unknown): readonly string[] {
  const items = typeof value === 'string' ? value.split(',').filter(Boolean) : value;
  const isRange = (item: unknown): boolean => {
    const [, address = '', prefix = '0'] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(String(item)) ?? [];
    const bits = { 4: 32, 6: 128 }[isIP(address)];
    return typeof item === 'string' && bits !== undefined && Number(prefix) <= bits;
  };
  if (!Array.isArray(items) || !items.every(isRange)) {
    throw new Error('must be IP addresses or ranges such as ["10.0.0.9", "10.1.0.0/16"]');
  }
  return Object.freeze([...items]);
}

/** An object with consenter ids as keys, or a string `1=…,2=…`. */
function perConsenter(value: unknown): Readonly<Record<number, string>> {
  const entries =
    typeof value === 'string'
      ? value.split(',').map((item) => item.split(/=(.*)/s, 2))
      : Object.entries(isObject(value) ? value : { '': '' });
  if (
    !entries.every(
      ([id, item]) => /^[1-9]\d{0,9}$/.test(id ?? '') && typeof item === 'string' && item,
    )
  ) {
    throw new Error('must have a value for each consenter id');
  }
  return Object.freeze(Object.fromEntries(entries));
}

/** The same for URLs. `host:port` stands for a URL with this scheme. */
function urlPerConsenter(scheme: string): Parser<Readonly<Record<number, string>>> {
  return (value) => {
    const urls = Object.entries(perConsenter(value)).map(([id, url]) => [
      id,
      /^https?:\/\//i.test(url) ? url : `${scheme}://${url}`,
    ]);
    return Object.freeze(Object.fromEntries(urls));
  };
}

/** The known name with the smallest edit distance. */
function closestName(name: string, known: Iterable<string>): string {
  const distances = [...known].map(
    (candidate) => [editDistance(name, candidate), candidate] as const,
  );
  return distances.sort(([a], [b]) => a - b)[0]?.[1] ?? '';
}

function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, i) => i);
  for (const [i, a] of [...from].entries()) {
    const next = [i + 1];
    for (const [j, b] of [...to].entries()) {
      next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, row[j]! + (a === b ? 0 : 1)));
    }
    row = next;
  }
  return row[to.length]!;
}
