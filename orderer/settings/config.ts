/**
 * The settings of an orderer of a REST network: those of every orderer (`host-settings.ts`), and its
 * identity and addresses. What all orderers of a channel must agree on is in the channel config
 * (`ledger/config/config.ts`).
 *
 * A setting is read from the flags, the environment, `orderer.json` or its default; the first of
 * these that has it wins. Example: `--api.listen`, `VERBATIM_API_LISTEN`, `{"api": {"listen": …}}`.
 */
import { resolve } from 'node:path';
import { consenterIdMax } from '../../ledger/config/limits.ts';
import { isLoopback, readHostSettings } from './host-settings.ts';
import {
  decimal,
  integer,
  nonEmptyString,
  oneOf,
  optional,
  optionalAddress,
  parseAddress,
  parseBoolean,
  perConsenter,
  urlPerConsenter,
} from './parsers.ts';
import {
  type ConfigSources,
  createSettingsReader,
  parseSetting,
  SettingsError,
} from './settings-reader.ts';

export type OrdererConfig = ReturnType<typeof loadConfig>;

/** Throws a SettingsError if a setting is unknown or invalid, or if two contradict each other. */
export function loadConfig(sources: ConfigSources) {
  const { home } = sources;
  const settings = createSettingsReader(sources);
  const optionalPath = optional((value) => resolve(home, nonEmptyString(value)));
  const certificateFile = settings.read('tls.certificateFile', optionalPath, '');
  const scheme = certificateFile === undefined ? 'http' : 'https';
  const id = settings.read('id', integer(1, consenterIdMax));
  const access = sources.isEarlierFolder ? 'anyone' : 'owner';
  const defaults = {
    access,
    clientsFile: '../clients.json',
    counterSocket: `../counter${id}/socket`,
    provider: 'shm',
  } as const;
  const host = readHostSettings(settings, defaults, {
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
  });
  const config = Object.freeze({
    ...host,
    /** Consenter id of this orderer in the channel config. */
    id,
    home,
    /** File with block 0 of the channel. */
    genesis: settings.path('genesis', '../genesis.block'),
    /** File with the private key, as PEM. Other users must not be able to read it. */
    key: settings.path('key', 'key.pem'),
    api: Object.freeze({
      ...host.api,
      /** Address of the REST API. Beyond loopback, `access` must be `clients` or `anyone`. */
      listen: settings.read('api.listen', parseAddress, '127.0.0.1:8001'),
      /** File with the token that this orderer sends to the API of others. It need not exist. */
      tokenFile: settings.path('api.tokenFile', '../orderers.token'),
      /** Signs data for clients without a key. Such transactions do not prove their author. */
      signForClients: settings.read('api.signForClients', parseBoolean, false),
      /**
       * Base URL of each orderer's API, by consenter id. Shown to clients, and used to follow the
       * chain without a connection to the other orderers.
       */
      endpoints: settings.read('api.endpoints', urlPerConsenter(scheme), {}),
    }),
    operations: Object.freeze({
      /** Address of `/metrics`, for operators only. Empty: not served. */
      listen: settings.read('operations.listen', optional(parseAddress), ''),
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
     * Pruning: old blocks beyond either limit are deleted, if the channel allows it. 0 is no limit.
     */
    ledger: Object.freeze({
      keepDays: settings.read('ledger.keepDays', decimal(100_000), 0),
      /** Of 10⁹ bytes, for all that the orderer stores in all channels. */
      keepGigabytes: settings.read('ledger.keepGigabytes', decimal(1e6), 0),
    }),
    /** True: the main thread keeps to one core if the orderers outnumber the cores (`runtime/cores.ts`). */
    bindToCore: settings.read('bindToCore', parseBoolean, false),
    logLevel: settings.read('logLevel', oneOf('error', 'warn', 'info', 'debug'), 'info'),
  });
  settings.rejectUnknown();
  checkAddresses(config);
  checkAccess(config);
  return config;
}

/** `ledger.keepGigabytes` in bytes; infinite if there is no limit. */
export const limitBytesOf = ({ ledger }: OrdererConfig): number =>
  ledger.keepGigabytes > 0 ? ledger.keepGigabytes * 1e9 : Number.POSITIVE_INFINITY;

/**
 * The orderers that must run on this machine, since their addresses reach no other. Only this orderer and
 * the consenters count: settings also have addresses for orderers that may be added later.
 */
export function findLocalOrderers(
  { id: self, transport }: OrdererConfig,
  consenterIds: readonly number[],
): number[] {
  return Object.entries(transport.addresses)
    .filter(([, address]) => transport.provider === 'shm' || isLoopback(parseAddress(address).host))
    .map(([id]) => Number(id))
    .filter((id) => id === self || consenterIds.includes(id));
}

function checkAddresses({ id, transport }: OrdererConfig): void {
  const own = transport.addresses[id];
  if (own === undefined)
    throw new SettingsError(`transport.addresses has no address for this orderer, ${id}`);
  for (const [peer, address] of Object.entries(transport.addresses)) {
    if (transport.provider !== 'shm') {
      const { port } = parseSetting(`transport.addresses.${peer}`, parseAddress, address);
      if (port === 0) throw new SettingsError(`transport.addresses.${peer} must have a port`);
      continue;
    }
    // Limit of the kernel: the size of sun_path without the terminating zero.
    if (Buffer.byteLength(address) > 107) {
      throw new SettingsError(
        `transport.addresses.${peer} is longer than 107 bytes, the limit for the path of a socket`,
      );
    }
  }
  const fallback = Object.entries(transport.fallback);
  for (const [peer, address] of fallback)
    parseSetting(`transport.fallback.${peer}`, parseAddress, address);
  if (fallback.length > 0 && transport.fallback[id] === undefined)
    throw new SettingsError(`transport.fallback has no address for this orderer, ${id}`);
}

function checkAccess({ api, operations, tls }: OrdererConfig): void {
  const addresses = { 'api.listen': api.listen, 'operations.listen': operations.listen };
  for (const [name, address] of Object.entries(addresses)) {
    if (api.access !== 'owner' || address === undefined || isLoopback(address.host)) continue;
    throw new SettingsError(
      `${name} is beyond loopback (${address.host}), and there is no access control: set api.access to "clients" (\`verbatim network access clients\`), or to "anyone" if all hosts that reach the port may read and write`,
    );
  }
  if ((tls.certificateFile === undefined) !== (tls.keyFile === undefined))
    throw new SettingsError('tls.certificateFile and tls.keyFile must be set together');
  if (tls.clientCaFile === undefined) return;
  if (tls.certificateFile === undefined)
    throw new SettingsError('tls.clientCaFile needs tls.certificateFile and tls.keyFile');
  if (api.access !== 'clients')
    throw new SettingsError('tls.clientCaFile has no effect unless api.access is "clients"');
}
