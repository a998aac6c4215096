/**
 * The files that an orderer reads again while it runs: settings, clients, certificates and its token.
 * A rejected change leaves the previous content in force. It is reported here, as are settings
 * without effect, because a line in the log is easily missed.
 */
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import type { Warning } from '../../api/port.ts';
import type { LocalStatus } from '../api-adapter/local-status.ts';
import { LiveFiles } from '../files/live-files.ts';
import type { Log } from '../observability/log.ts';
import type { OrdererConfig } from '../settings/config.ts';
import { findIgnoredSettings } from '../settings/ignored-settings.ts';
import {
  accessPolicyOf,
  findTlsFault,
  openClients,
  openPeerCredentials,
  openServerTls,
  peerFetchOf,
} from './api-access.ts';

/** Throws if a file cannot be used. `reloadConfig` reads the settings again. */
export function openOrdererFiles(
  config: OrdererConfig,
  reloadConfig: () => OrdererConfig,
  log: Log,
) {
  const settingsFile = join(config.home, 'orderer.json');
  const onError = (why: string): void =>
    log({ level: 'warn', message: 'settings not read again, using the previous ones', why });
  const settings = new LiveFiles({ files: [settingsFile], read: reloadConfig, onError }, config);
  const clients = openClients(config, log);
  const tls = openServerTls(settings, log);
  const peerCredentials = openPeerCredentials(config, log);
  /** The warnings about settings that the log has. */
  let logged: readonly string[] = [];

  function getStatus(isPruningAllowed: boolean): LocalStatus {
    const current = settings.get();
    const clientList = current.api.access === 'clients' ? clients.get() : undefined;
    const { certificateFile = '' } = config.tls;
    const files = new Map<string, Pick<LiveFiles<unknown>, 'rejection'>>();
    files.set(settingsFile, settings).set(config.api.tokenFile, peerCredentials);
    if (clientList !== undefined) files.set(config.api.clientsFile, clients);
    if (tls !== undefined) files.set(certificateFile, tls);
    const tlsFault = tls && findTlsFault(current, tls.get());
    const hasCertificateClients = clientList?.hasCertificateClients === true;
    const ignored = findIgnoredSettings({
      atStart: config,
      current,
      isPruningAllowed,
      hasCertificateClients,
    });
    for (const { why } of ignored)
      if (!logged.includes(why)) log({ level: 'warn', message: 'setting without effect', why });
    logged = ignored.map(({ why }) => why);
    const warnings: Warning[] = [];
    for (const [subject, { rejection }] of files) {
      if (rejection === undefined) continue;
      const detail = `A changed file is rejected, and the previous content stays in force: ${rejection.replace(/(?<![.?])$/, '.')}`;
      warnings.push({ code: 'file-rejected', subject, detail });
    }
    if (tlsFault !== undefined) {
      const detail = `Clients may reject the certificate in use, from ${certificateFile}: ${tlsFault}.`;
      warnings.push({ code: 'certificate-invalid', subject: certificateFile, detail });
    }
    for (const { name, why } of ignored)
      warnings.push({ code: 'setting-ignored', subject: name, detail: `The setting ${why}.` });
    return {
      disk: readDiskSpace(config.home),
      certificateExpiresAtMs: tls?.get().expiresAtMs,
      clientsDigest: clientList?.digest,
      liveFiles: [...files.keys()],
      warnings,
    };
  }

  return {
    settings,
    getPolicy: accessPolicyOf(settings, clients, log),
    getTls: tls && (() => tls.get()),
    peerFetch: peerFetchOf(settings, peerCredentials, log),
    getStatus,
  };
}

/** Undefined if the disk fails. */
function readDiskSpace(folder: string): LocalStatus['disk'] {
  try {
    const { bavail, blocks, bsize } = statfsSync(folder);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    return undefined;
  }
}
