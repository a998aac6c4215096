/** Passes the identity and the TLS files of an orderer to its servers and channels, and their renewals. */
import { LiveFiles } from '../../orderer/files/live-files.ts';
import type { Host } from '../../orderer/host/host.ts';
import { certificateExpiryMetric } from '../../orderer/host/operations/host-metrics.ts';
import type { Log } from '../../orderer/observability/log.ts';
import { describeError } from '../../orderer/observability/log-output.ts';
import type { KeyDevice } from '../hsm/key-device.ts';
import { FileReading, type Files, pathsOf, type ServerName } from '../settings/orderer-files.ts';
import type { OrdererSettings } from '../settings/orderer-settings.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import { type ChannelWithRoots, channelRootsOf, serverCredentials } from './server-credentials.ts';

type Channels = {
  readonly channels: readonly ChannelWithRoots[];
  addCredentials(credentials: Pick<Files, 'identity' | 'clientTls'>): Promise<void>;
};

/** Servers check the files at each handshake. Channels need renewed ones without a client, too. */
const checkIntervalMs = 1_000;

/** Throws a `SettingsError` if a file cannot be used. `getChannels`: undefined until they are open. */
export function openCredentials(
  host: Host,
  settings: OrdererSettings,
  getChannels: () => Channels | undefined,
  log: Log,
  token?: KeyDevice,
) {
  const renew = ({ identity: renewed, clientTls }: Files): void => {
    Object.assign(identity, renewed);
    getChannels()
      ?.addCredentials({ identity: renewed, clientTls })
      .catch((error) =>
        log({
          level: 'error',
          message: 'renewed files not used by channels',
          why: describeError(error),
        }),
      );
  };
  let reading: FileReading;
  const live = new LiveFiles<Files>({
    files: () => pathsOf(settings),
    read(previous) {
      reading = new FileReading(
        settings,
        previous,
        channelRootsOf(getChannels()?.channels ?? []),
        token,
      );
      return reading.read();
    },
    onChange(files) {
      renew(files);
      log({ level: 'info', message: 'identity and TLS files read again' });
    },
    onError: (why) => log({ level: 'error', message: 'identity and TLS files not changed', why }),
  });
  // Not `live.get()`, which could call `renew` before there is an identity.
  const first = live.current;
  /** The servers keep this object, and a renewal changes its members. */
  const identity = { ...first.identity };
  for (const message of first.warnings) log({ level: 'warn', message });
  host.watch(live, () => {
    const { rejection } = live;
    const used = live.get().certificates.map(({ file, ...certificate }) => ({ file, certificate }));
    return rejection === undefined ? used : [...used, { file: reading.file, rejection }];
  });
  host.metrics.add(() => {
    const values = live.get().certificates.map(({ file, expiresAtMs }) => ({
      labels: { file },
      value: expiresAtMs / 1000,
    }));
    return [certificateExpiryMetric(values)];
  });
  const unwatchExpiry = host.watchExpiry();
  const timer = setInterval(() => live.get(), checkIntervalMs).unref();

  /** Undefined if the server has no TLS, or none of its own. */
  const filesOf = (name: ServerName): (() => TlsFiles) | undefined => {
    const atStart = first.servers[name];
    return atStart && (() => live.get().servers[name] ?? atStart);
  };
  return {
    identity,
    clientTls: first.clientTls,
    filesOf,
    ofHttpServer(name: 'admin' | 'operations' | 'rest', serverLog: Log) {
      const getFiles = filesOf(name);
      return (
        getFiles && serverCredentials(name === 'rest' ? name : 'management', getFiles, serverLog)
      );
    },
    /** To be called once the channels are open: files may have been renewed meanwhile. */
    passToChannels(): void {
      if (live.get() !== first) renew(live.get());
    },
    close(): void {
      clearInterval(timer);
      unwatchExpiry();
    },
  };
}
