import type { HostSettings } from '../../orderer/settings/host-settings.ts';

type TransportSettings = HostSettings['transport'];

/** Without changes, the defaults of Fabric's orderer. */
export function transportSettings(changes: Partial<TransportSettings> = {}): TransportSettings {
  const nic = { trafficClass: 0, ackTimeoutMs: 67 };
  return { provider: 'tcp', ...nic, addresses: {}, fallback: {}, listen: undefined, ...changes };
}
