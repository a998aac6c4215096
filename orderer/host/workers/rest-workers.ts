/** The workers of the REST interface, for an orderer of either kind. */
import { shareOfLimits } from '../../../api/http/limits.ts';
import type { Log } from '../../observability/log.ts';
import { browserHosts, withHostStatus } from '../api-server.ts';
import type { Host } from '../host.ts';
import { ApiWorkers } from './api-workers.ts';
import {
  createBlockingHostCalls,
  createParticipationCalls,
  type HostPort,
  type WorkerSetup,
} from './host-calls.ts';

type RestWorkerOptions = {
  readonly count: number;
  /** A module that calls `serveRest`. */
  readonly program: URL;
  readonly host: Host;
  /** Returns plain data for the program, and the same object until it changes. Default: no TLS. */
  readonly getTls?: (() => object) | undefined;
  readonly clientKeyFile?: WorkerSetup['clientKeyFile'];
  /** Calls back when the default channel may have changed. Default: it never does. */
  readonly onChannelChange?: (listener: () => void) => void;
  readonly log: Log;
};

/** `port` and `names` are those of `buildApiServer`, which gets `distribute`. The caller starts the workers. */
export function createRestWorkers(
  port: HostPort,
  names: readonly string[],
  { count, program, host, getTls, clientKeyFile, onChannelChange, log }: RestWorkerOptions,
) {
  const channelChanges = new Int32Array(new SharedArrayBuffer(4));
  onChannelChange?.(() => Atomics.add(channelChanges, 0, 1));
  const workers = new ApiWorkers(count, {
    name: 'REST',
    program,
    setup: {
      channelChanges,
      hasParticipation: port.participation !== undefined,
      clientKeyFile,
      browsers: browserHosts(names, host),
      limits: shareOfLimits(count),
      accessCounts: host.access.counts,
    } satisfies WorkerSetup,
    createBlockingCalls: () =>
      createBlockingHostCalls({ host, getTls, port: withHostStatus(port, host) }),
    calls: createParticipationCalls(port),
    log,
  });
  return { workers, distribute: count > 0 ? workers.distribute : undefined };
}
