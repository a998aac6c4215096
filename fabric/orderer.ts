/** Connects the settings, the channels and the servers of an orderer. `main.ts` runs it as a process. */
import type { AddressInfo, Server } from 'node:net';
import { hostname } from 'node:os';
import { gauge } from '../base/metrics/metric.ts';
import { buildApiServer, createRandomServerKeys } from '../orderer/host/api-server.ts';
import { Host } from '../orderer/host/host.ts';
import { listen } from '../orderer/host/listen.ts';
import { channelMetrics, formerWorkerMetrics } from '../orderer/host/operations/host-metrics.ts';
import { closeHttpServer } from '../orderer/host/operations/management-server.ts';
import { MetricRegistry } from '../orderer/host/operations/metric-registry.ts';
import type { Log } from '../orderer/observability/log.ts';
import { type HostSettings, isLoopback } from '../orderer/settings/host-settings.ts';
import { SettingsError } from '../orderer/settings/settings-reader.ts';
import type { Channel, Registrar } from './channels/channel.ts';
import { submitConfigUpdate } from './channels/config-update.ts';
import type { FabricRegistrar, RegistrarOptions } from './channels/registrar.ts';
import { GrpcServer } from './grpc/server.ts';
import { beginPinAttempt } from './hsm/refused-pin.ts';
import { Token } from './hsm/token.ts';
import { fabricMetrics } from './operations/channel-metrics.ts';
import type { LogLevels } from './operations/log-levels.ts';
import { createFabricOperations } from './operations/routes.ts';
import { addCollectionCount, startStatsd } from './operations/statsd.ts';
import type { Version } from './operations/version.ts';
import { createParticipationServer } from './participation/participation-server.ts';
import type { OrdererSettings } from './settings/orderer-settings.ts';
import type { Address } from './settings/settings-file.ts';
import { spellKey } from './settings/verbatim-settings.ts';
import { openCredentials } from './tls/credentials.ts';

/** The channels of this orderer, and the port that they share with the clients. */
type OrdererChannels = Registrar &
  Pick<FabricRegistrar, 'createPort' | 'addCredentials' | 'checkKeptKeys' | 'port' | 'close'> & {
    readonly joined: readonly Channel[];
  };

export type OpenChannels = (
  options: Required<Omit<RegistrarOptions, 'ports'>>,
) => Promise<OrdererChannels>;

export type OrdererOptions = {
  readonly settings: OrdererSettings;
  /** Reads the section `Verbatim` again. Default: it does not change. */
  readonly readSettings?: (previous: HostSettings) => HostSettings;
  readonly openChannels: OpenChannels;
  /** The log of a component. */
  readonly logs: (component: string) => Log;
  readonly levels: LogLevels;
  readonly metrics: MetricRegistry;
  readonly version: Version;
};

type Closers = (() => void | Promise<void>)[];

/** Resolves when all servers are open. Throws an error that names the cause, and closes what was open. */
export async function startOrderer(options: OrdererOptions) {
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
  {
    settings,
    readSettings = (previous) => previous,
    openChannels,
    logs,
    levels,
    metrics,
    version,
  }: OrdererOptions,
  closers: Closers,
) {
  const { general, admin, cluster, participation } = settings;
  const log = logs('orderer.common.server');
  for (const message of settings.warnings) log({ level: 'warn', message });
  const host = new Host({
    settingsFile: settings.file,
    settings: settings.host,
    readSettings,
    spell: spellKey,
    folder: settings.ledgerFolder,
    metrics,
    log,
  });
  const versions = [{ labels: { version: version.version }, value: 1 }];
  metrics.add(() => [gauge('fabric_version', 'The active version.', versions)]);
  /** Set when all servers listen. */
  let serving: OrdererChannels | undefined;
  let listResuming = (): readonly Channel[] => [];
  const token =
    settings.token &&
    new Token(
      settings.token,
      logs('bccsp_p11'),
      await beginPinAttempt(settings.ledgerFolder, settings.token.pinAttempt),
    );
  closers.push(() => token?.close());
  const credentials = openCredentials(host, settings, () => serving, log, token);
  closers.push(credentials.close);
  const { identity } = credentials;
  const keyProblem = await token?.findProblem(identity.signer.publicKeyPem);
  if (keyProblem !== undefined) throw new SettingsError(keyProblem);
  /** As in Fabric, `0.0.0.0` stands for all addresses of the machine, IPv6 included. */
  const listenAt = (server: Server, { host, port }: Address, key: string) =>
    listen(server, { host: host === '0.0.0.0' ? '' : host, port }, key, log);

  const operationsServer = createFabricOperations(host, {
    getTls: credentials.ofHttpServer('operations', logs('orderer.operations')),
    log: logs('orderer.operations'),
    levels,
    version,
    hasMetrics: settings.hasMetrics,
    channels: () => serving?.joined,
    resumingChannels: () => listResuming(),
    standstillMs: settings.standstillMs,
  });
  closers.push(() => closeHttpServer(operationsServer));
  const operationsAddress = await listenAt(
    operationsServer,
    settings.operations.listen,
    'Operations.ListenAddress',
  );

  const registrar = await openChannels({
    settings: settings.host,
    folder: settings.ledgerFolder,
    standstillMs: settings.standstillMs,
    honoursBatchTimeout: settings.honoursBatchTimeout,
    hasExpirationChecks: general.hasExpirationChecks,
    identity,
    token,
    clientTls: credentials.clientTls,
    onResuming: (list) => (listResuming = list),
    log: logs('orderer.consensus'),
    logs,
  });
  closers.push(() => registrar.close());
  metrics.add(() => fabricMetrics(registrar.channels));
  metrics.add(() => channelMetrics(registrar.joined));
  metrics.add(formerWorkerMetrics);
  if (settings.statsd !== undefined) {
    closers.push(addCollectionCount(metrics));
    closers.push(startStatsd(metrics, settings.statsd, logs('orderer.operations')));
  }

  const openGrpc = (name: 'general' | 'cluster', serverMetrics: MetricRegistry): GrpcServer => {
    const server = new GrpcServer({
      registrar,
      identity,
      getTls: credentials.filesOf(name),
      settings: general,
      metrics: serverMetrics,
      log: logs('comm.grpc.server'),
    });
    closers.push(() => server.close());
    return server;
  };
  const grpc = openGrpc('general', metrics);
  // The metrics count the calls of clients, and not those at a port for other orderers.
  const clusterGrpc = credentials.filesOf('cluster')
    ? openGrpc('cluster', new MetricRegistry())
    : grpc;

  const { hasExpirationChecks } = general;
  const adminLog = logs('orderer.admin');
  const adminServer = createParticipationServer({
    registrar,
    updateConfig: async (channel, envelope) => {
      const filters = { hasExpirationChecks, log: adminLog, nowMs: Date.now() };
      const { status, info } = await submitConfigUpdate(channel, envelope, identity, filters);
      return status === 200 ? undefined : info;
    },
    scrub: {
      port: registrar.port,
      async checkOwnFiles() {
        const { damage, repaired } = await registrar.checkKeptKeys();
        return { damage: [...host.checkFiles(), ...damage], repaired };
      },
    },
    readWarnings: () => host.status().warnings,
    ...participation,
    names: [admin.listen.host, hostname()],
    getTls: credentials.ofHttpServer('admin', adminLog),
    log: adminLog,
  });
  closers.push(() => closeHttpServer(adminServer));
  const adminAddress = await listenAt(adminServer, admin.listen, 'Admin.ListenAddress');

  let restAddress: AddressInfo | undefined;
  if (settings.rest !== undefined) {
    const { listen: address, tls } = settings.rest;
    const restLog = logs('orderer.rest');
    const getTls = credentials.ofHttpServer('rest', restLog);
    // Any key completes the handshake of a key connection, so it would get past a demand for client certificates.
    const getKeys = tls.enabled && tls.clientAuthRequired ? undefined : createRandomServerKeys();
    const options = { host, getTls, getKeys, log: restLog };
    const rest = buildApiServer(registrar.port, [address.host], options);
    // fastify ends the streams and waits, but closes only a server that it has made listen.
    closers.push(() => rest.close().then(() => closeHttpServer(rest.server)));
    await rest.ready();
    restAddress = await listenAt(rest.server, address, 'Verbatim.ListenAddress');
    if (getTls === undefined && host.clients !== undefined && !isLoopback(address.host)) {
      const why = 'Verbatim.TLS is off: tokens and transactions can be read on their way';
      log({ level: 'warn', message: 'the API is not encrypted', why });
    }
  }

  const openPort = (address: Address, key: string, server: GrpcServer): Promise<AddressInfo> => {
    const port = registrar.createPort(
      (socket) => server.accept(socket),
      general.connectionTimeoutMs,
    );
    // Its connections end with the gRPC server and the channels.
    closers.push(() => void port.close());
    return listenAt(port, address, key);
  };
  // The addresses of consenters in a channel config have this port, if it is set.
  if (cluster.listen.port !== 0)
    await openPort(cluster.listen, 'General.Cluster.ListenAddress', clusterGrpc);
  const generalAddress = await openPort(general.listen, 'General.ListenAddress', grpc);
  serving = registrar;
  credentials.passToChannels();

  return {
    addresses: {
      general: generalAddress,
      admin: adminAddress,
      operations: operationsAddress,
      ...(restAddress && { rest: restAddress }),
    },
    drain: () => host.drain(),
    reload: () => host.reload(),
  };
}
