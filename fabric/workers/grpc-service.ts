/**
 * Opens the gRPC server of an orderer with its workers (`orderer/host/workers/api-workers.ts`). A worker runs
 * the same server (`worker-main.ts`): it does TLS, HTTP/2, the checks of each envelope, and Deliver. It passes
 * envelopes to the main thread, and answers only with their results from there.
 */
import type { Socket } from 'node:net';
import { ApiWorkers, stopReading } from '../../orderer/host/workers/api-workers.ts';
import { defaultLimits, type GrpcLimits, type GrpcServerOptions } from '../grpc/options.ts';
import { type OrderingOptions, SharedOrdering } from '../grpc/ordering.ts';
import { GrpcServer, heldBytesExtra } from '../grpc/server.ts';
import type { WorkerSetup } from './messages.ts';
import { createBlockingCalls } from './registrar-mirror.ts';
import { WorkerMetrics } from './worker-metrics.ts';

export type GrpcServiceOptions = Omit<GrpcServerOptions, 'ordering' | 'registrar'> &
  OrderingOptions & { readonly workers?: number };

export type GrpcService = {
  /** Resolves when each worker takes connections, or has failed. */
  readonly started: Promise<void>;
  readonly workers: Pick<ApiWorkers, 'connectionCounts' | 'failures'>;
  accept(socket: Socket): void;
  close(): Promise<void>;
};

export function openGrpcService(options: GrpcServiceOptions): GrpcService {
  const { workers: workerCount = 0, registrar, settings, getTls, metrics, log } = options;
  const ordering = new SharedOrdering(options);
  const server = new GrpcServer({ ...options, ordering });
  const metricsOfWorkers = new WorkerMetrics();
  const workers = new ApiWorkers(workerCount, {
    name: 'gRPC',
    program: new URL('./worker-main.js', import.meta.url),
    setup: { settings, limits: shareOfLimits(options) } satisfies WorkerSetup,
    createBlockingCalls: () =>
      createBlockingCalls({ registrar, ordering, getTls, metricsOfWorkers }),
    log,
  });
  metrics.add(() => metricsOfWorkers.read());
  return {
    started: workers.start(),
    workers,
    accept(reading) {
      const stopped = workerCount > 0 ? stopReading(reading) : undefined;
      if (stopped === undefined) return server.accept(reading);
      const { socket, received } = stopped;
      server.accept(socket, (serve) => workers.distribute(socket, serve, received));
    },
    async close() {
      await workers.close(() => server.close());
      ordering.close();
    },
  };
}

/** A block that does not fit into the cache of a worker can be read once for each of its clients. */
const cachedBytesMin = 32 << 20;

/** Divides the limits on what all calls hold together. Each worker keeps room for the largest message. */
export function shareOfLimits({
  workers = 0,
  settings,
  limits: given,
}: Pick<GrpcServiceOptions, 'workers' | 'settings' | 'limits'>): GrpcLimits {
  const limits = { ...defaultLimits, ...given };
  const share = (whole: number, least = 1) =>
    Math.min(whole, Math.max(least, Math.ceil(whole / workers)));
  return {
    ...limits,
    callsMax: share(limits.callsMax),
    anonymousCallsMax: share(limits.anonymousCallsMax),
    unreadBytesMax: share(limits.unreadBytesMax, settings.sendBytesMax),
    cachedBytesMax: share(limits.cachedBytesMax, cachedBytesMin),
    incompleteBytesMax: share(limits.incompleteBytesMax, settings.receiveBytesMax + heldBytesExtra),
  };
}
