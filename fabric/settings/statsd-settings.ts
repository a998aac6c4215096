/** The statsd server that gets the metrics. */
import type { SettingsFile } from './settings-file.ts';

export type StatsdSettings = NonNullable<ReturnType<typeof readStatsd>>;

const section = 'Metrics.Statsd';
const dayMs = 86_400_000;

/** Undefined if `Metrics.Provider` is another one. The section has no effect then. */
export function readStatsd(file: SettingsFile) {
  if (file.text('Metrics.Provider') !== 'statsd') {
    file.ignore(section);
    return undefined;
  }
  const network = file.text(`${section}.Network`, 'udp');
  if (network !== 'udp' && network !== 'tcp')
    throw file.error(`${section}.Network must be udp or tcp, not "${network}"`);
  const { host, port } = file.address(`${section}.Address`, { host: '', port: 0 });
  if (port === 0) {
    throw file.error(
      `${section}.Address must name a server and its port, such as 127.0.0.1:8125, if Metrics.Provider is statsd`,
    );
  }
  const writeIntervalMs = file.milliseconds(`${section}.WriteInterval`, 30_000);
  if (writeIntervalMs < 100 || writeIntervalMs > dayMs)
    throw file.error(`${section}.WriteInterval must be from 100ms to 24h`);
  /** Begins all names. */
  const prefix = file.text(`${section}.Prefix`);
  if (!/^[^\s:|]{0,200}$/.test(prefix)) {
    throw file.error(
      `${section}.Prefix must have at most 200 characters, and no space, colon or vertical bar`,
    );
  }
  return {
    network,
    address: { host: host || '127.0.0.1', port },
    writeIntervalMs,
    prefix,
  } as const;
}
