/**
 * The settings of one orderer. Settings that all orderers share are in the channel config
 * (`ledger/config/config.ts`).
 *
 * A setting is read from the flags, the environment, `orderer.json` or its default; the first of
 * these that has it wins. Example: `--api.listen`, `VERBATIM_API_LISTEN`, `{"api": {"listen": …}}`.
 */
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import {
  addressRanges,
  decimal,
  hostNames,
  integer,
  nonEmptyString,
  oneOf,
  optionalAddress,
  parseAddress,
  parseBoolean,
  perConsenter,
  urlPerConsenter,
} from './parsers.ts';
import {
  ConfigError,
  type ConfigSources,
  parseSetting,
  SettingsReader,
} from './settings-reader.ts';

/** A file in the folder of each orderer with the number of its stored format, from format 6 on. */
export const formatFileName = 'format';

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
      /**
       * On `verbs`, the traffic class (type of service) of packets: four times the DSCP value, plus
       * the ECN bits. Switches choose the lossless queue by it. 0: the default of the system.
       */
      trafficClass: settings.read('transport.trafficClass', integer(0, 255), 0),
      /**
       * On `verbs`, the time after which a NIC repeats a packet that was not acknowledged. It is
       * rounded up to 4.096 µs times a power of two. After seven repetitions the connection ends.
       */
      ackTimeoutMs: settings.read('transport.ackTimeoutMs', integer(1, 10_000), 67),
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
