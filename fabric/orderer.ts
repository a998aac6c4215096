/** Connects the settings, the channels and the servers of an orderer. `main.ts` runs it as a process. */
import type { Server as HttpServer } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import { hostname } from 'node:os';
import { fastestCrypto } from '../ledger/crypto/sodium.ts';
import type { Log } from '../orderer/observability/log.ts';
import type { LocalIdentity, Registrar } from './channels/channel.ts';
import { submitConfigUpdate } from './channels/config-update.ts';
import type { Credentials, RestOptions } from './channels/thread-messages.ts';
import { createGrpcServer } from './grpc/server.ts';
import { type NamedCertificate, watchExpiry } from './operations/certificate-expiry.ts';
import { addChannelMetrics, addDurations, addStorageTimes } from './operations/channel-metrics.ts';
import { closeHttpServer, setHttpTls } from './operations/http-server.ts';
import { listen } from './operations/listen.ts';
import type { LogLevels } from './operations/log-levels.ts';
import type { Metrics } from './operations/metrics.ts';
import { createOperationsServer } from './operations/operations-server.ts';
import { addCollectionCount, addProcessMetrics } from './operations/process-metrics.ts';
import { startStatsd } from './operations/statsd.ts';
import type { Version } from './operations/version.ts';
import { createParticipationServer } from './participation/participation-server.ts';
import { createRestServer } from './rest/rest-server.ts';
import { loadLocalMsp } from './settings/local-msp.ts';
import type { OrdererSettings } from './settings/orderer-settings.ts';
import { RenewableIdentity } from './settings/renewable-identity.ts';
import type { Address } from './settings/settings-file.ts';
import {
  findIncompleteChains,
  readClientTls,
  readServerTls,
  type ServerTls,
} from './settings/tls-files.ts';

/** The channels of this orderer, and the port that they share with the clients. */
export interface OrdererChannels extends Registrar {
  /** `onClient` takes over the connections of clients. They must greet within `timeoutMs`. */
  createPort(onClient: (socket: Socket) => void, timeoutMs: number): Server;
  /** Adds renewed credentials. The previous ones stay valid in configs that list them. */
  addCredentials(credentials: Credentials<LocalIdentity>): Promise<void>;
  /** The Unix socket of a channel's REST interface; undefined while the channel does not run. */
  openRest(channel: string, options: RestOptions): Promise<string | undefined>;
  close(): Promise<void>;
}

export type OpenChannels = (
  options: Credentials<LocalIdentity> & {
    /** Holds the ledgers. */
    readonly folder: string;
    /** A channel refuses envelopes when it could order none for this long. */
    readonly standstillMs: number;
    /** True if envelopes wait for `BatchTimeout` or a full batch. */
    readonly honoursBatchTimeout: boolean;
    readonly log: Log;
    readonly logs: (component: string) => Log;
    /** Blocks of a channel are on disk, after as many seconds since their certificate. */
    readonly onStored: (channel: string, seconds: readonly number[]) => void;
    readonly onDurations: ReturnType<typeof addDurations>;
  },
) => Promise<OrdererChannels>;

export type OrdererOptions = {
  readonly settings: OrdererSettings;
  readonly openChannels: OpenChannels;
  /** The log of a component. */
  readonly logs: (component: string) => Log;
  readonly levels: LogLevels;
  readonly metrics: Metrics;
  readonly version: Version;
};

export interface Orderer {
  readonly addresses: Readonly<Record<'general' | 'admin' | 'operations', AddressInfo>> & {
    /** Undefined if the REST interface is off. */
    readonly rest?: AddressInfo;
  };
  /**
   * Reads the local MSP folder and the TLS files again. Throws an error and changes nothing if one is
   * wrong.
   */
  reload(): Promise<void>;
  close(): Promise<void>;
}

type Closers = (() => void | Promise<void>)[];

/** Resolves when all servers are open. Throws an error that names the cause, and closes what was open. */
export async function startOrderer(options: OrdererOptions): Promise<Orderer> {
  const closers: Closers = [];
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer();
  };
  try {
    return { ...(await open(options, closers)), close };
  } catch (error) {
    await close().catch(() => {}); // the first error tells the cause
    throw error;
  }
}

/** `closers` gets a function for each part that is open. */
async function open(
  { settings, openChannels, logs, levels, metrics, version }: OrdererOptions,
  closers: Closers,
): Promise<Omit<Orderer, 'close'>> {
  const { general, admin, cluster, participation } = settings;
  const crypto = fastestCrypto;
  const log = logs('orderer.common.server');
  addProcessMetrics(metrics, version);
  const { identity: loaded, warnings } = loadLocalMsp(settings.msp);
  const identity = new RenewableIdentity(loaded);
  let tls = readServerTls(settings);
  for (const message of [...settings.warnings, ...warnings, ...findIncompleteChains(tls)])
    log({ level: 'warn', message });
  closers.push(watchExpiry(() => certificatesInUse(identity, tls), log));

  /** Set when all servers listen. */
  let serving: Registrar | undefined;
  const operationsServer = createOperationsServer({
    tls: tls.operations,
    log: logs('orderer.operations'),
    levels,
    version,
    metrics: settings.hasMetrics ? metrics : undefined,
    channels: () => serving?.channels,
    standstillMs: settings.standstillMs,
  });
  closers.push(() => closeHttpServer(operationsServer));
  const operationsAddress = await listen(
    operationsServer,
    settings.operations.listen,
    'Operations.ListenAddress',
    log,
  );

  // Closed after the channels, which tell the clients of streams where to continue.
  let restServer: HttpServer | undefined;
  closers.push(async () => {
    if (restServer !== undefined) await closeHttpServer(restServer);
  });
  const registrar = await openChannels({
    folder: settings.ledgerFolder,
    standstillMs: settings.standstillMs,
    honoursBatchTimeout: settings.honoursBatchTimeout,
    identity,
    clientTls: readClientTls(settings),
    log: logs('orderer.consensus'),
    logs,
    onStored: addStorageTimes(metrics),
    onDurations: addDurations(metrics, (name) => serving?.find(name)),
  });
  closers.push(() => registrar.close());
  addChannelMetrics(metrics, registrar);
  if (settings.statsd !== undefined) {
    closers.push(addCollectionCount(metrics));
    closers.push(startStatsd(metrics, settings.statsd, logs('orderer.operations')));
  }

  const grpc = createGrpcServer({
    registrar,
    identity,
    crypto,
    tls: tls.general,
    settings: general,
    metrics,
    log: logs('comm.grpc.server'),
  });
  closers.push(() => grpc.close());

  const { hasExpirationChecks } = general;
  const adminServer = createParticipationServer({
    registrar,
    crypto,
    updateConfig: async (channel, envelope) => {
      const filters = {
        crypto,
        hasExpirationChecks,
        log: logs('orderer.admin'),
        nowMs: Date.now(),
      };
      const { status, info } = await submitConfigUpdate(channel, envelope, identity, filters);
      return status === 200 ? undefined : info;
    },
    ...participation,
    names: [admin.listen.host, hostname()],
    tls: tls.admin,
    log: logs('orderer.admin'),
  });
  closers.push(() => closeHttpServer(adminServer));
  const adminAddress = await listen(adminServer, admin.listen, 'Admin.ListenAddress', log);

  let restAddress: AddressInfo | undefined;
  if (settings.rest !== undefined) {
    const { listen: address, hosts } = settings.rest;
    restServer = createRestServer({
      registrar,
      version: version.version,
      browsers: { names: [address.host, hostname()], hosts },
      hasExpirationChecks,
      tls: tls.rest,
      log: logs('orderer.rest'),
    });
    restAddress = await listen(restServer, address, 'Verbatim.ListenAddress', log);
  }

  const openPort = (address: Address, key: string): Promise<AddressInfo> => {
    const port = registrar.createPort((socket) => grpc.accept(socket), general.connectionTimeoutMs);
    // Its connections end with the gRPC server and the channels.
    closers.push(() => void port.close());
    return listen(port, address, key, log);
  };
  // The addresses of consenters in a channel config have this port, if it is set.
  if (cluster.listen.port !== 0) await openPort(cluster.listen, 'General.Cluster.ListenAddress');
  const generalAddress = await openPort(general.listen, 'General.ListenAddress');
  serving = registrar;

  return {
    addresses: {
      general: generalAddress,
      admin: adminAddress,
      operations: operationsAddress,
      ...(restAddress && { rest: restAddress }),
    },
    async reload() {
      const { identity: next } = loadLocalMsp(settings.msp);
      const clientTls = readClientTls(settings);
      tls = readServerTls(settings);
      if (tls.general !== undefined) grpc.setTls(tls.general);
      if (tls.admin !== undefined) setHttpTls(adminServer, tls.admin);
      if (tls.operations !== undefined) setHttpTls(operationsServer, tls.operations);
      if (restServer && tls.rest) setHttpTls(restServer, tls.rest);
      identity.renew(next);
      await registrar.addCredentials({ identity: next, clientTls });
    },
  };
}

function certificatesInUse(identity: LocalIdentity, tls: ServerTls): NamedCertificate[] {
  const servers = Object.entries(tls).flatMap(([server, files]) =>
    files === undefined
      ? []
      : [{ name: `TLS certificate of the ${server} server`, pem: files.certificate }],
  );
  return [{ name: 'identity of this orderer', pem: identity.certificate }, ...servers];
}
