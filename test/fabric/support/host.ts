/** A host with the default settings of `orderer.yaml`, for tests of single servers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { readOrdererSettings } from '../../../fabric/settings/orderer-settings.ts';
import type { TlsFiles } from '../../../fabric/settings/tls-files.ts';
import { type ServerKind, serverCredentials } from '../../../fabric/tls/server-credentials.ts';
import { Host } from '../../../orderer/host/host.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

export async function createHost(t: Test): Promise<Host> {
  const folder = await makeTempFolder(t);
  const settingsFile = join(folder, 'orderer.yaml');
  writeFileSync(settingsFile, '');
  const { host: settings } = readOrdererSettings(settingsFile, {});
  const [metrics, log] = [new MetricRegistry(), () => {}];
  return new Host({ settingsFile, settings, readSettings: () => settings, folder, metrics, log });
}

/** The option `getTls` of a server with these files. */
export const credentialsOf = (files: TlsFiles, kind: ServerKind = 'management') =>
  serverCredentials(
    kind,
    () => files,
    () => {},
  );
