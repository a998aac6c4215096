/** Connects the settings, the channels and the servers of an orderer. `main.ts` runs it as a process. */
import type { Server as HttpServer } from 'node:http';
import type { AddressInfo, Server, Socket } from 'node:net';
import { hostname } from 'node:os';
import { fastestCrypto } from '../ledger/crypto/sodium.ts';
import { watchExpiry } from '../orderer/host/certificate-expiry.ts';
import { listen } from '../orderer/host/listen.ts';
import { closeHttpServer, setHttpTls } from '../orderer/host/operations/management-server.ts';
import { Metrics } from '../orderer/host/operations/metric-registry.ts';
import type { Log } from '../orderer/observability/log.ts';
import type { HostSettings } from '../orderer/settings/host-settings.ts';
import type { LocalIdentity, Registrar } from './channels/channel.ts';
import { submitConfigUpdate } from './channels/config-update.ts';
import type { Credentials, RestOptions } from './channels/thread-messages.ts';
import { createGrpcServer, type GrpcServer } from './grpc/server.ts';
import { addChannelMetrics, addDurations, addStorageTimes } from './operations/channel-metrics.ts';
import { addFileMetrics } from './operations/file-metrics.ts';
import type { LogLevels } from './operations/log-levels.ts';
import { addCollectionCount, addProcessMetrics } from './operations/process-metrics.ts';
import { createOperationsServer } from './operations/routes.ts';
import { startStatsd } from './operations/statsd.ts';
import type { Version } from './operations/version.ts';
import { createParticipationServer } from './participation/participation-server.ts';
import { createRestServer } from './rest/rest-server.ts';
import { OrdererFiles } from './settings/orderer-files.ts';
import type { OrdererSettings } from './settings/orderer-settings.ts';
import { RenewableIdentity } from './settings/renewable-identity.ts';
import type { Address } from './settings/settings-file.ts';
import type { TlsFiles } from './settings/tls-files.ts';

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
    readonly settings: HostSettings;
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
  const files = new OrdererFiles(settings);
  const { servers: tls, clientTls, warnings } = files.current;
  const identity = new RenewableIdentity(files.current.identity);
  for (const message of [...settings.warnings, ...warnings]) log({ level: 'warn', message });
  closers.push(watchExpiry(() => files.current.certificates, log));
  addFileMetrics(metrics, files);

  /** Set when all servers listen. */
  let serving: Registrar | undefined;
  const operationsServer = createOperationsServer({
    tls: tls.operations,
    log: logs('orderer.operations'),
    levels,
    version,
    metrics: settings.hasMetrics ? metrics : undefined,
    channels: () => serving?.channels,
    warnings: () =>
      files.rejection ? [`renewed files are not in force: ${files.rejection.message}`] : [],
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
    settings: settings.host,
    folder: settings.ledgerFolder,
    standstillMs: settings.standstillMs,
    honoursBatchTimeout: settings.honoursBatchTimeout,
    identity,
    clientTls,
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

  const openGrpc = (serverTls: TlsFiles | undefined, serverMetrics: Metrics): GrpcServer => {
    const server = createGrpcServer({
      registrar,
      identity,
      crypto,
      tls: serverTls,
      settings: general,
      metrics: serverMetrics,
      log: logs('comm.grpc.server'),
    });
    closers.push(() => server.close());
    return server;
  };
  const grpc = openGrpc(tls.general, metrics);
  // The metrics count the calls of clients, and not those at a port for other orderers.
  const clusterGrpc = tls.cluster === undefined ? grpc : openGrpc(tls.cluster, new Metrics());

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
    const { listen: address } = settings.rest;
    restServer = createRestServer({
      registrar,
      version: version.version,
      browsers: { names: [address.host, hostname()], hosts: settings.host.api.hosts },
      hasExpirationChecks,
      tls: tls.rest,
      log: logs('orderer.rest'),
    });
    restAddress = await listen(restServer, address, 'Verbatim.ListenAddress', log);
  }

  const openPort = (address: Address, key: string, server: GrpcServer): Promise<AddressInfo> => {
    const port = registrar.createPort(
      (socket) => server.accept(socket),
      general.connectionTimeoutMs,
    );
    // Its connections end with the gRPC server and the channels.
    closers.push(() => void port.close());
    return listen(port, address, key, log);
  };
  // The addresses of consenters in a channel config have this port, if it is set.
  if (cluster.listen.port !== 0)
    await openPort(cluster.listen, 'General.Cluster.ListenAddress', clusterGrpc);
  const generalAddress = await openPort(general.listen, 'General.ListenAddress', grpc);
  serving = registrar;

  return {
    addresses: {
      general: generalAddress,
      admin: adminAddress,
      operations: operationsAddress,
      ...(restAddress && { rest: restAddress }),
    },
    async reload() {
      const roots = registrar.channels.flatMap(({ config }) => config.tlsRoots);
      const channelRoots = new Set(roots.map((root) => Buffer.from(root).toString()));
      const { identity: next, servers, clientTls } = files.reload([...channelRoots]);
      if (servers.general) grpc.setTls(servers.general);
      if (servers.cluster && clusterGrpc !== grpc) clusterGrpc.setTls(servers.cluster);
      if (servers.admin) setHttpTls(adminServer, servers.admin);
      if (servers.operations) setHttpTls(operationsServer, servers.operations);
      if (restServer && servers.rest) setHttpTls(restServer, servers.rest);
      identity.renew(next);
      await registrar.addCredentials({ identity: next, clientTls });
    },
  };
}
