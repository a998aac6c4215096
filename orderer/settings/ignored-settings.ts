/** Finds settings that are valid, and yet do not do what the operator expects. */
import type { OrdererConfig } from './config.ts';

export type IgnoredSetting = { readonly name: string; readonly why: string };

export type SettingsInUse = {
  readonly atStart: OrdererConfig;
  /** As the orderer would read them at its next start. */
  readonly current: OrdererConfig;
  readonly isPruningAllowed: boolean;
  /** True if a client in force has a common name and no token. */
  readonly hasCertificateClients: boolean;
};

/** Changes of these apply without a restart. */
const liveSettings = [
  'api.access',
  'api.endpoints',
  'api.requestsPerSecond',
  'api.trustedProxies',
  'transport.addresses',
  'transport.fallback',
];
const sections = ['api', 'ledger', 'operations', 'tls', 'transport'];

export function findIgnoredSettings(settings: SettingsInUse): IgnoredSetting[] {
  const { atStart, current, isPruningAllowed, hasCertificateClients } = settings;
  const { ledger, transport, tls } = atStart;
  const ignored = new Map<string, string>();
  for (const [name, limit] of Object.entries(ledger)) {
    if (limit === 0 || isPruningAllowed) continue;
    const remedy = 'run `verbatim network settings pruning=allowed`';
    ignored.set(`ledger.${name}`, `has no effect, because the channel forbids pruning: ${remedy}`);
  }
  const usesTcp = transport.provider === 'tcp' || Object.keys(transport.fallback).length > 0;
  if (transport.listen !== undefined && !usesTcp)
    ignored.set('transport.listen', `has no effect with the provider ${transport.provider}`);
  if (hasCertificateClients && tls.clientCaFile === undefined)
    ignored.set(
      'tls.clientCaFile',
      'is not set, so the clients that have only a commonName are rejected',
    );
  const before = valuesByName(atStart);
  for (const [name, value] of valuesByName(current)) {
    if (value === before.get(name) || liveSettings.includes(name)) continue;
    ignored.set(name, 'has changed in orderer.json: restart the orderer to apply it');
  }
  return [...ignored].map(([name, why]) => ({ name, why: `${name} ${why}` }));
}

/** The values are in JSON, for comparison. */
function valuesByName(config: OrdererConfig): Map<string, string | undefined> {
  const entries = Object.entries(config).flatMap(([name, value]): [string, unknown][] =>
    sections.includes(name)
      ? Object.entries(value).map(([key, inner]) => [`${name}.${key}`, inner])
      : [[name, value]],
  );
  return new Map(entries.map(([name, value]) => [name, JSON.stringify(value)]));
}
