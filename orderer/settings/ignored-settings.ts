/** Finds settings that are valid, and yet do not do what the operator expects. */
import { isDeepStrictEqual } from 'node:util';
import type { OrdererConfig } from './config.ts';
import type { HostSettings } from './host-settings.ts';
import { flatten } from './settings-reader.ts';

/** `why` continues a sentence that begins with the name. */
export type IgnoredSetting = { readonly name: string; readonly why: string };

type Circumstances = {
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
  'ledger.keepGigabytes',
  'transport.addresses',
  'transport.fallback',
];

export function findIgnoredSettings(
  { ledger, transport, tls }: OrdererConfig,
  { isPruningAllowed, hasCertificateClients }: Circumstances,
): IgnoredSetting[] {
  const ignored = new Map<string, string>();
  for (const [name, limit] of Object.entries(ledger)) {
    if (limit === 0 || isPruningAllowed) continue;
    const command = name === 'keepGigabytes' ? `limit ${limit}` : 'settings pruning=allowed';
    const remedy = `run \`verbatim network ${command}\``;
    ignored.set(`ledger.${name}`, `has no effect, because the channel forbids pruning: ${remedy}`);
  }
  const usesTcp = transport.provider === 'tcp' || Object.keys(transport.fallback).length > 0;
  if (transport.listen !== undefined && !usesTcp)
    ignored.set(
      'transport.listen',
      `has no effect with the provider ${transport.provider}: remove it`,
    );
  if (hasCertificateClients && tls.clientCaFile === undefined)
    ignored.set(
      'tls.clientCaFile',
      'is not set, so the clients that have only a commonName are rejected: set it to the file of their CA',
    );
  return [...ignored].map(([name, why]) => ({ name, why }));
}

/** The names of the settings whose new value applies only after a restart. */
export function findChangedSettings(atStart: HostSettings, current: HostSettings): string[] {
  const before = new Map(flatten(atStart));
  return flatten(current)
    .filter(([name, value]) => !isDeepStrictEqual(value, before.get(name)))
    .map(([name]) => name)
    .filter((name) => !liveSettings.includes(name));
}
