/**
 * What an orderer of either kind has once, around its channels: the settings and files that it reads
 * again while it runs, access control, metrics, draining, and the operations port.
 *
 * A rejected change of a file leaves the previous content in force. The status reports that, as it
 * does settings without effect, because a line in the log is easily missed.
 */

import type { Server } from 'node:http';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AccessControl } from '../../api/access/access-control.ts';
import type { ClientList } from '../../api/access/client-list.ts';
import type { WarningJson } from '../../api/formats/json-types.ts';
import { type Check, failedCheck, type LocalStatus } from '../../api/port.ts';
import { readDiskSpace } from '../../base/limits/machine.ts';
import type { Damage } from '../../ledger/store-interface.ts';
import { LiveFiles } from '../files/live-files.ts';
import type { Log } from '../observability/log.ts';
import type { HostSettings } from '../settings/host-settings.ts';
import { findChangedSettings, type IgnoredSetting } from '../settings/ignored-settings.ts';
import { describeExpiry, expiryRemedy, watchExpiry } from './certificate-expiry.ts';
import { memoryWarnings } from './channels/channel-memory.ts';
import { openClientAccess } from './client-access.ts';
import { deniedMetric, localMetrics, processMetrics } from './operations/host-metrics.ts';
import { sendJson } from './operations/management-server.ts';
import type { MetricRegistry } from './operations/metric-registry.ts';
import {
  createOperationsServer,
  type OperationsOptions,
  type OperationsRoute,
} from './operations/operations-server.ts';

type HostOptions<Settings> = {
  readonly settingsFile: string;
  /** As they were read at the start. */
  readonly settings: Settings;
  /** Reads them again. Throws if they are invalid. */
  readSettings(previous: Settings): Settings;
  /** The name of a setting as that file spells it. Default: as in `orderer.json`. */
  readonly spell?: (name: string) => string;
  /** Further settings without effect, besides those that have changed since the start. */
  readonly findIgnored?: () => readonly IgnoredSetting[];
  /** On the disk of the ledgers. */
  readonly folder: string;
  readonly metrics: MetricRegistry;
  readonly log: Log;
};

type FileStatus = {
  readonly file: string;
  /** Why the file is not used as it is now. */
  readonly rejection?: string | undefined;
  /** If it has a certificate chain. `name` identifies it in the log. */
  readonly certificate?: {
    readonly name: string;
    readonly expiresAtMs: number;
    /** Why clients may reject it. */
    readonly fault?: string | undefined;
  };
};

/** The body of `/readyz` at the operations port. */
type Readiness = { readonly ready: boolean; readonly checks?: readonly Check[] };

type Watched = {
  readonly live: Pick<LiveFiles<unknown>, 'reload'>;
  readonly status: () => readonly FileStatus[];
};

export class Host<Settings extends HostSettings = HostSettings> {
  readonly settings: LiveFiles<Settings>;
  readonly access: AccessControl;
  readonly metrics: MetricRegistry;
  readonly #options: HostOptions<Settings>;
  readonly #spell: (name: string) => string;
  readonly #clients: LiveFiles<ClientList>;
  readonly #watched: Watched[] = [];
  readonly #warningSources: (() => readonly WarningJson[])[] = [];
  /** The warnings about settings that the log has. */
  #logged: readonly string[] = [];
  #isDraining = false;

  /** Throws if the file with the clients is needed and cannot be used. */
  constructor(options: HostOptions<Settings>) {
    const { settingsFile, settings, readSettings, metrics, log } = options;
    this.#options = options;
    this.#spell = options.spell ?? ((name) => name);
    const onError = (why: string): void =>
      log({ level: 'warn', message: 'settings not read again, using the previous ones', why });
    const read = (previous = settings): Settings => readSettings(previous);
    this.settings = new LiveFiles({ files: [settingsFile], read, onError }, settings);
    this.watchFile(settingsFile, this.settings);
    const { clients, access } = openClientAccess(this.settings, this.#spell, log);
    this.#clients = clients;
    this.access = access;
    this.metrics = metrics;
    metrics.add(processMetrics);
    metrics.add(() => [...localMetrics(this.status()), deniedMetric(this.access.deniedCounts)]);
  }

  /** Undefined unless `api.access` is `clients`. */
  get clients(): ClientList | undefined {
    return this.settings.get().api.access === 'clients' ? this.#clients.get() : undefined;
  }

  /** Includes these files in the status, the metrics and `reload`. */
  watch(live: Watched['live'], status: Watched['status']): void {
    this.#watched.push({ live, status });
  }

  watchFile(file: string, live: Pick<LiveFiles<unknown>, 'reload' | 'rejection'>): void {
    this.watch(live, () => [{ file, rejection: live.rejection }]);
  }

  /** Includes these warnings in the status. */
  addWarnings(source: () => readonly WarningJson[]): void {
    this.#warningSources.push(source);
  }

  /** Warns of watched certificates that expire soon. Returns the function that ends it. */
  watchExpiry(): () => void {
    const read = () => this.#files().flatMap(({ certificate }) => certificate ?? []);
    return watchExpiry(read, this.#options.log);
  }

  /** Reads all files again, whether they have changed or not. Returns why some are rejected. */
  reload(): string[] {
    for (const { live } of this.#watched) live.reload();
    if (this.clients !== undefined) this.#clients.reload();
    return this.#files().flatMap(({ rejection }) => rejection ?? []);
  }

  /** Like `reload`, for `verbatim server scrub`. Only the operator can repair these files. */
  checkFiles(): Damage[] {
    this.reload();
    const remedy = 'correct it, or restore it from a backup, before the next start';
    return this.#files().flatMap(({ file: subject, rejection }) =>
      rejection === undefined ? [] : { subject, why: `${remedy} (${rejection})` },
    );
  }

  #files(): FileStatus[] {
    const files = this.#watched.flatMap(({ status }) => status());
    if (this.clients === undefined) return files;
    const file = this.#options.settings.api.clientsFile;
    return [...files, { file, rejection: this.#clients.rejection }];
  }

  status(): LocalStatus {
    const files = this.#files();
    const expiries = files.flatMap(({ certificate }) => certificate?.expiresAtMs ?? []);
    return {
      disk: readDiskSpace(this.#options.folder),
      certificateExpiresAtMs: expiries.length === 0 ? undefined : Math.min(...expiries),
      clientsDigest: this.clients?.digest,
      liveFiles: [...new Set(files.map(({ file }) => file))],
      warnings: this.#warnings(),
    };
  }

  /** It also logs each setting without effect, once. */
  #warnings(): WarningJson[] {
    const { settingsFile, settings, findIgnored, log } = this.#options;
    const changed = findChangedSettings(settings, this.settings.get()).map((name) => ({
      name: this.#spell(name),
      why: `has changed in ${basename(settingsFile)}: restart the orderer to apply it`,
    }));
    const ignored = [...(findIgnored?.() ?? []), ...changed];
    const texts = ignored.map(({ name, why }) => `${name} ${why}`);
    for (const why of texts.filter((text) => !this.#logged.includes(text)))
      log({ level: 'warn', message: 'setting without effect', why });
    this.#logged = texts;
    return [
      ...this.#files().flatMap(fileWarnings),
      ...ignored.map(settingWarning),
      ...memoryWarnings(),
      ...this.#warningSources.flatMap((source) => source()),
    ];
  }

  /** Fails `/readyz`, and resolves after `drainSeconds`. Requests are served meanwhile. */
  async drain(): Promise<void> {
    const { settings, log } = this.#options;
    if (settings.drainSeconds === 0) return;
    this.#isDraining = true;
    log({ level: 'info', message: 'draining', seconds: settings.drainSeconds });
    await sleep(1000 * settings.drainSeconds);
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** The readiness checks that concern no channel. */
  checks(): readonly Check[] {
    if (!this.#isDraining) return [];
    const hint = `the orderer got SIGTERM, and closes its port after ${this.#spell('drainSeconds')}`;
    return [failedCheck('stopping', 'draining', hint)];
  }

  /** With `/readyz` besides these routes. The caller calls `listen`. */
  createOperationsServer(
    options: Omit<OperationsOptions, 'access'>,
    readChannels: () => Readiness,
  ): Server {
    const readiness: OperationsRoute = {
      isOpen: true,
      serve: (_request, response, client) => {
        const body = this.#readiness(readChannels());
        const { ready } = body;
        // The checks name other orderers and their faults, so only readers see them.
        sendJson(response, ready ? 200 : 503, client?.roles.has('reader') ? body : { ready });
      },
    };
    const routes = { 'GET /readyz': readiness, ...options.routes };
    return createOperationsServer({ ...options, routes, access: this.access });
  }

  #readiness(channels: Readiness): Readiness {
    const own = this.checks();
    const warnings = this.#warnings().map(({ detail }) => detail);
    return {
      ...channels,
      ...(own.length > 0 && { ready: false, checks: [...own, ...(channels.checks ?? [])] }),
      ...(warnings.length > 0 && { warnings }),
    };
  }
}

function fileWarnings({ file: subject, rejection, certificate }: FileStatus): WarningJson[] {
  const warnings: WarningJson[] = [];
  if (rejection !== undefined) {
    const detail = `A changed file is rejected, and the previous content stays in force: ${rejection.replace(/(?<![.?])$/, '.')}`;
    warnings.push({ code: 'file-rejected', subject, detail });
  }
  if (certificate?.fault !== undefined) {
    const detail = `Clients may reject the certificate in use, from ${subject}: ${certificate.fault}.`;
    warnings.push({ code: 'certificate-invalid', subject, detail });
  }
  const expiry = certificate && describeExpiry(certificate);
  if (expiry !== undefined) {
    const detail = `The ${expiry} (${subject}). ${expiryRemedy}`;
    warnings.push({ code: 'certificate-expiry', subject, detail });
  }
  return warnings;
}

function settingWarning({ name, why }: IgnoredSetting): WarningJson {
  return { code: 'setting-ignored', subject: name, detail: `The setting ${name} ${why}.` };
}
