/** What `/readyz` and `/healthz` say about the channels of an orderer. */
import type { Check } from '../../api/port.ts';
import type { Channel } from '../channels/channel.ts';
import type { FailedCheck, Prober } from './health.ts';

/** The body of `/readyz`. */
export type Readiness = {
  readonly ready: boolean;
  /** What needs attention although the orderer may be ready, such as rejected files. */
  readonly warnings?: readonly string[];
  readonly channels: readonly {
    readonly name: string;
    readonly relation: Channel['relation'];
    readonly ready: boolean;
    readonly height: number;
    readonly checks: readonly Check[];
  }[];
};

/**
 * Longer than the ten minutes after which Kubernetes forgets the restarts of a container. Otherwise
 * its pauses would grow, and a quorum of the orderers might never run at the same time.
 */
const kubeletStandstillMs = 15 * 60_000;

export function isReady({ health }: Channel): boolean {
  return health.checks.every(({ pass }) => pass);
}

/** Channels that this orderer only follows count if it has no others. */
export function readinessOf(channels: readonly Channel[]): Readiness {
  const ordered = channels.filter(({ relation }) => relation === 'consenter');
  return {
    ready: (ordered.length > 0 ? ordered : channels).every(isReady),
    channels: channels.map((channel) => {
      const { name, relation, height, health } = channel;
      return { name, relation, ready: isReady(channel), height, checks: health.checks };
    }),
  };
}

/**
 * The failed checks of `/healthz`: the channels that have stood still for `standstillMs`.
 *
 * Fabric's charts use that path for the kubelet's probes. After a failed probe, the kubelet takes
 * the orderer out of its service and restarts it. That interrupts the other channels, and keeps the
 * consenters from connecting. So it learns only of a long standstill of all channels.
 */
export function findChannelFailures(
  channels: readonly Channel[],
  standstillMs: number,
  prober: Prober,
): FailedCheck[] {
  if (channels.length > 0 && channels.every(({ status }) => status === 'failed'))
    return [{ component: 'channels', reason: 'all channels have failed' }];
  const limitMs = prober === 'kubelet' ? Math.max(standstillMs, kubeletStandstillMs) : standstillMs;
  const ordered = channels.filter(({ relation }) => relation === 'consenter');
  const still = ordered.filter(({ health }) => health.standstillMs >= limitMs);
  if (prober === 'kubelet' && still.length < ordered.length) return [];
  return still.map(({ name, health }) => {
    const failures = health.checks.filter(({ pass }) => !pass);
    const causes = failures.map(({ name, observed, hint }) => `${name}: ${hint || observed}`);
    const seconds = Math.floor(health.standstillMs / 1000);
    const reason = `channel ${name} has stood still for ${seconds} s: ${causes.join('; ')}`;
    return { component: 'channels', reason };
  });
}
