/** What `/readyz` and Fabric's `/healthz` say about the channels of an orderer. */
import { describeFailures, passesAll } from '../../api/port.ts';
import type { Channel } from '../channels/channel.ts';

type FailedCheck = { readonly component: string; readonly reason: string };

/** The sender of a request. The kubelet of Kubernetes names itself in the header `User-Agent`. */
type Prober = 'kubelet' | 'other';

/**
 * Longer than the ten minutes after which Kubernetes forgets the restarts of a container. Otherwise
 * its pauses would grow, and a quorum of the orderers might never run at the same time.
 */
const kubeletStandstillMs = 15 * 60_000;

export const isReady = ({ health }: Channel): boolean => passesAll(health.checks);

/** The failed checks with their causes; empty if the orderer is ready. */
export const describeFailedChecks = ({ checks }: Pick<Channel['health'], 'checks'>): string =>
  describeFailures(checks).join('; ');

/** True if the config has this orderer as a consenter, whether it can vote or not. */
const isExpected = ({ relation, lacksListedKey }: Channel): boolean =>
  relation === 'consenter' || lacksListedKey === true;

/** Followed channels count if the orderer has no others. */
export function readinessOf(channels: readonly Channel[]) {
  const ordered = channels.filter(isExpected);
  return {
    ready: (ordered.length > 0 ? ordered : channels).every(isReady),
    channels: channels.map((channel) => {
      const { name, relation, height, health } = channel;
      return { name, relation, ready: isReady(channel), height, checks: health.checks };
    }),
  };
}

/**
 * The failed checks of `/healthz`: the channels that have stood still for `standstillMs`, and those whose
 * config lists this orderer with a key that it does not have.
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
  // No restart brings a key back.
  const keyless = channels.filter((channel) => prober === 'other' && channel.lacksListedKey);
  const reasons = [...still.map(describeStandstill), ...keyless.map(describeMissingKey)];
  return reasons.map((reason) => ({ component: 'channels', reason }));
}

const describeStandstill = ({ name, health }: Channel): string =>
  `channel ${name} has stood still for ${Math.floor(health.standstillMs / 1000)} s: ${describeFailedChecks(health)}`;

const describeMissingKey = ({ name }: Channel): string =>
  `channel ${name} lists this orderer with a key that it does not have: put that key back, or list the new one through another orderer with \`verbatim fabric orderer replace\``;
