/** The section `Verbatim` of `orderer.yaml`: the settings of every orderer, and the REST interface. */
import { isIP } from 'node:net';
import {
  type HostSettings,
  isLoopback,
  readHostSettings,
  type SettingsSource,
} from '../../orderer/settings/host-settings.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { SettingsFile } from './settings-file.ts';
import { readTls } from './tls-settings.ts';

/** `transport.provider` → `Verbatim.Transport.Provider`, `api.access` → `Verbatim.Access` */
export function spellKey(name: string): string {
  const parts = ['verbatim', ...name.replace(/^api\./, '').split('.')];
  return parts.map((part) => part.replace(/^./, (first) => first.toUpperCase())).join('.');
}

/**
 * `previous`: the settings in force, if the file is read again. Its access stays if the key is missing:
 * an editor that empties the file for a moment must not open the ports to all.
 */
export function readHost(file: SettingsFile, previous?: HostSettings): HostSettings {
  const source: SettingsSource = {
    read: (name, parse, defaultValue) => file.parsed(spellKey(name), parse, defaultValue),
    path: (name, defaultValue) => file.path(spellKey(name), defaultValue),
    spell: spellKey,
  };
  const socketFolder = file.path('Verbatim.Transport.SocketFolder') || undefined;
  const nicAddress = file.parsed('Verbatim.Transport.NicAddress', optionalIpAddress, '');
  return readHostSettings(
    source,
    {
      access: previous?.api.access ?? 'anyone',
      clientsFile: 'clients.json',
      counterSocket: 'counter/socket',
      provider: 'tcp',
    },
    { addresses: {}, fallback: {}, listen: undefined, socketFolder, nicAddress },
  );
}

function optionalIpAddress(value: unknown): string | undefined {
  if (value === '') return undefined;
  if (typeof value !== 'string' || isIP(value) === 0) throw new Error('must be an IP address');
  return value;
}

/**
 * Undefined if the REST interface is off. By default it has no access control, so an address without
 * a host is a loopback address.
 */
export function readRest(file: SettingsFile) {
  const { host, port } = file.address('Verbatim.ListenAddress', { host: '', port: 0 });
  const tls = readTls(file, 'Verbatim.TLS');
  if (file.text('Verbatim.ListenAddress') === '') return undefined;
  const listen = { host: host || '127.0.0.1', port };
  const isAccessChosen = ['anyone', 'clients'].includes(file.text('Verbatim.Access'));
  if (isLoopback(listen.host) || isAccessChosen || (tls.enabled && tls.clientAuthRequired))
    return { listen, tls };
  throw new SettingsError(
    `Verbatim.ListenAddress is beyond loopback (${listen.host}), and there is no access control: set Verbatim.Access to clients, require client certificates in Verbatim.TLS, or set Verbatim.Access to anyone if all hosts that reach the port may read all channels`,
  );
}
