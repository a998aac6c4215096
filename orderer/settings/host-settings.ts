/**
 * The settings that every orderer has, in one table. `orderer.json` (`config.ts`) and Fabric's
 * `orderer.yaml` (`fabric/settings/`) both end in this type. `docs/settings.md` lists both spellings.
 */
import { isIP } from 'node:net';
import { budget } from '../../base/limits/budget.ts';
import { addressRanges, hostNames, integer, oneOf, optional, type Parser } from './parsers.ts';
import { SettingsError } from './settings-reader.ts';

/** A format of settings. Names are those of `orderer.json`, such as `api.access`. */
export interface SettingsSource {
  /** Throws a SettingsError that names the place of an invalid value. */
  read<T>(name: string, parse: Parser<T>, defaultValue: unknown): T;
  /** An absolute path. A relative one begins at the folder of the file with the settings. */
  path(name: string, defaultValue: string): string;
  /** The name of a setting as this format spells it. */
  spell(name: string): string;
}

/** Where the orderers of a channel find each other. Each format has settings of its own for this. */
type TransportAddresses = {
  /** By consenter id. Empty: the addresses in the channel config, at the port of the clients. */
  readonly addresses: Readonly<Record<number, string>>;
  readonly fallback: Readonly<Record<number, string>>;
  readonly listen: string | undefined;
  /** Without `addresses`: the folder of the sockets on `shm`, and the own address on `verbs`. */
  readonly socketFolder?: string | undefined;
  readonly nicAddress?: string | undefined;
};

/** The defaults that differ between the formats. */
type FormatDefaults = {
  readonly access: 'owner' | 'clients' | 'anyone';
  readonly clientsFile: string;
  readonly counterSocket: string;
  readonly provider: 'shm' | 'tcp';
};

/** Plain data, which can be sent to a thread. */
export type HostSettings = ReturnType<typeof readHostSettings>;

/** Throws a SettingsError if a setting is invalid, or if two contradict each other. */
export function readHostSettings(
  source: SettingsSource,
  defaults: FormatDefaults,
  transportAddresses: TransportAddresses,
) {
  const settings = Object.freeze({
    api: Object.freeze({
      /**
       * The clients of the API and of the operations port (`docs/access.md`). `owner`: processes of
       * the user that runs the orderer, and of root. `clients`: those in `clientsFile`. `anyone`: all
       * that reach the port, with every role. Changes apply without a restart.
       */
      access: source.read('api.access', oneOf('owner', 'clients', 'anyone'), defaults.access),
      /** File with the credentials and roles of clients. It is read again when it changes. */
      clientsFile: source.path('api.clientsFile', defaults.clientsFile),
      /**
       * Limit for each client with credentials, and for each address of other clients. 0: none.
       * Changes apply without a restart.
       */
      requestsPerSecond: source.read('api.requestsPerSecond', integer(0, 1e9), 0),
      /** Addresses or ranges of proxies whose `X-Forwarded-For` names the address of a client. */
      trustedProxies: source.read('api.trustedProxies', addressRanges, []),
      /**
       * Host names under which browsers may use the API, besides those of the orderers and of this
       * machine: names of a proxy, and web sites whose pages use the API. `host` or `host:port`;
       * `*` allows every web site to read and write.
       */
      hosts: source.read('api.hosts', hostNames, []),
    }),
    counter: Object.freeze({
      /** The Unix socket of this orderer's trusted counter. Only the fault model `hybrid` needs one. */
      socket: source.path('counter.socket', defaults.counterSocket),
    }),
    /**
     * After SIGTERM, `/readyz` fails and the orderer serves on for this time, so that a load balancer
     * sends it no more requests when the port closes.
     */
    drainSeconds: source.read('drainSeconds', integer(0, 600), 0),
    /** How long after its start `/readyz` may fail because another orderer has not connected yet. */
    connectSeconds: source.read('connectSeconds', integer(0, 600), 0),
    transport: Object.freeze({
      /**
       * `shm`: shared memory of one machine. `tcp`: encrypted connections. `verbs`: RDMA NICs on a
       * private network; data is authenticated and not encrypted.
       */
      provider: source.read('transport.provider', oneOf('shm', 'tcp', 'verbs'), defaults.provider),
      /**
       * On `verbs`, the traffic class (type of service) of packets: four times the DSCP value, plus
       * the ECN bits. Switches choose the lossless queue by it. 0: the default of the system.
       */
      trafficClass: source.read('transport.trafficClass', integer(0, 255), 0),
      /**
       * On `verbs`, the time after which a NIC repeats a packet that was not acknowledged. It is
       * rounded up to 4.096 µs times a power of two. After seven repetitions the connection ends.
       */
      ackTimeoutMs: source.read('transport.ackTimeoutMs', integer(1, 10_000), 67),
      /**
       * After a channel has sent or received something, its thread polls for this many microseconds
       * before it sleeps. By default it sleeps at once.
       */
      pollUs: source.read('transport.pollUs', optional(integer(0, 10_000)), ''),
      ...transportAddresses,
    }),
    /**
     * `sync`: a vote is sent when its record is on disk. `memory`: it is sent at once, and a crash
     * loses the orderer's votes.
     */
    durability: source.read('durability', oneOf('sync', 'memory'), 'sync'),
    /**
     * What an orderer does if its folder was copied, or restored from a copy, since the last start.
     * `recover`: it does not vote until a new epoch begins, because later votes may be missing.
     * `vote`: it trusts the folder. Only for the first start after a stopped orderer was moved; with
     * an older copy, certified transactions can be lost.
     */
    copiedFolder: source.read('copiedFolder', oneOf('recover', 'vote'), 'recover'),
    /**
     * Unit of all timeouts of the protocol. A shorter tick detects failures sooner and uses more
     * CPU.
     */
    tickMs: source.read('tickMs', integer(1, 1_000), 10),
    /**
     * The primary is suspected if batches wait and no sequence takes effect within this time.
     * Assumes that a decision takes a few milliseconds. Doubled by each view change.
     */
    viewTimeoutMs: source.read('viewTimeoutMs', integer(10, 600_000), 150),
    /**
     * Minimum interval between proposals that are not full, unless nothing is in flight and few
     * envelopes wait. A longer interval uses less CPU.
     */
    paceMs: source.read('paceMs', integer(0, 10_000), 30),
    /**
     * Age at which a batch is sealed. It is sealed earlier if it is full or no own batch is
     * pending.
     * After a decision for several clients, an orderer waits at most twice this time for them to
     * submit again, so that they share the next sequence. With 0 it does not wait.
     */
    sealMs: source.read('sealMs', integer(0, 10_000), 5),
    /**
     * The most memory that a channel uses for the waiting transactions of each orderer. When that of its own clients
     * is full, they must try later. A small share of the memory lowers it (`host/channels/channel-memory.ts`).
     */
    poolBytes: source.read('poolBytes', integer(4 << 20, 2 ** 32), 64 << 20),
    /** Threads that the channels share. 0: by the cores and the memory. */
    channelThreads: source.read('channelThreads', integer(0, 64), 0),
    /** Threads that verify the signatures of a channel (`verification/`). With 0, it has one. */
    workers: source.read('workers', integer(0, 16), budget.workers),
  });
  checkTimeouts(settings, source);
  return settings;
}

type Timeouts = Readonly<Record<'tickMs' | 'viewTimeoutMs' | 'paceMs' | 'sealMs', number>>;

function checkTimeouts(timeouts: Timeouts, { spell }: SettingsSource): void {
  const { tickMs, viewTimeoutMs, paceMs, sealMs } = timeouts;
  const tooShort = (least: string): SettingsError =>
    new SettingsError(`${spell('viewTimeoutMs')} must be at least ${least}`);
  if (viewTimeoutMs < 3 * tickMs) throw tooShort(`three times ${spell('tickMs')}`);
  if (viewTimeoutMs < 2 * (paceMs + sealMs))
    throw tooShort(`twice ${spell('paceMs')} and ${spell('sealMs')} together`);
}

export const isLoopback = (host: string): boolean =>
  /^(localhost|::1)$/i.test(host) || (isIP(host) === 4 && host.startsWith('127.'));
