/** What the gRPC server is given: settings, limits and dependencies. */
import { budget } from '../../base/limits/budget.ts';
import type { MetricRegistry } from '../../orderer/host/operations/metric-registry.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { Registrar } from '../channels/channel.ts';
import type { OrdererIdentity } from '../settings/local-msp.ts';
import type { OrdererSettings } from '../settings/orderer-settings.ts';
import type { TlsFiles } from '../settings/tls-files.ts';

/** What `orderer.yaml` sets in the section `General`. */
export type GrpcSettings = Omit<OrdererSettings['general'], 'listen' | 'tls'>;

/** With room for the largest message, which Fabric's defaults limit to 100 MiB. */
const bufferBytes = Math.max(128 << 20, budget.clientBufferBytes);

/** What Fabric does not limit. */
export const defaultLimits = {
  connectionsMax: 20_000,
  streamsPerConnectionMax: 10_000,
  callsMax: 100_000,
  anonymousCallsMax: 10_000,
  /** Bytes of blocks that all clients together have requested and not read. */
  unreadBytesMax: bufferBytes,
  /** Bytes of blocks that Deliver keeps for further clients, of all channels together. */
  cachedBytesMax: 64 << 20,
  /** Bytes of messages that all clients with credentials together have not sent completely. */
  incompleteBytesMax: bufferBytes,
  /** Time for the first message of a call, if the client has shown no credentials yet. */
  firstMessageMs: 20_000,
  /** The same for Broadcast. `peer` opens the call before the endorsement, which may start a chaincode. */
  firstEnvelopeMs: 360_000,
};

export type GrpcLimits = Readonly<typeof defaultLimits>;

export type GrpcServerOptions = {
  readonly registrar: Registrar;
  /** Signs configs. */
  readonly identity: OrdererIdentity;
  /** Returns the same object until the files change. Undefined: without TLS. */
  readonly getTls: (() => TlsFiles) | undefined;
  readonly settings: GrpcSettings;
  readonly limits?: Partial<GrpcLimits>;
  readonly metrics: MetricRegistry;
  readonly log: Log;
  readonly now?: () => number;
};

/** The options as Broadcast and Deliver get them. Each has metrics of its own. */
export type ServiceOptions = Required<Omit<GrpcServerOptions, 'metrics'>> & GrpcSettings;
