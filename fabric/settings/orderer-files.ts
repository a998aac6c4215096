/**
 * The identity and the TLS files of an orderer, which are read again when they change. Renewed files
 * take effect together, and only if clients and channels would accept them as they do the previous ones.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import {
  type CertificateUse,
  earliestExpiryMs,
  findCertificateFault,
} from '../../orderer/files/certificate-check.ts';
import { readKeyPair } from '../../orderer/files/tls-files.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { KeyDevice } from '../hsm/key-device.ts';
import { loadLocalMsp, loadMspOfDevice, type OrdererIdentity } from './local-msp.ts';
import type { OrdererSettings } from './orderer-settings.ts';
import { type ClientTls, readClientTls, readTlsFiles, type TlsFiles } from './tls-files.ts';
import type { TlsSettings } from './tls-settings.ts';

export type ServerName = 'general' | 'cluster' | 'admin' | 'operations' | 'rest';

/** `file`: its path, or the MSP folder. `name` identifies it in the log. */
type UsedCertificate = {
  readonly file: string;
  readonly name: string;
  readonly expiresAtMs: number;
};

export type Files = {
  readonly identity: OrdererIdentity;
  /** Only servers with TLS. `cluster` only if that port has a certificate of its own. */
  readonly servers: Readonly<Partial<Record<ServerName, TlsFiles>>>;
  readonly clientTls: ClientTls | undefined;
  readonly certificates: readonly UsedCertificate[];
  /** Why others may refuse these files. */
  readonly warnings: readonly string[];
};

function serversOf({ general, cluster, admin, operations, rest }: OrdererSettings) {
  return [
    ['general', 'General.TLS', general.tls],
    ['cluster', 'General.Cluster', cluster.serverTls],
    ['admin', 'Admin.TLS', admin.tls],
    ['operations', 'Operations.TLS', operations.tls],
    ['rest', 'Verbatim.TLS', rest?.tls],
  ] as const;
}

/** The files whose change causes a reading. */
export function pathsOf(settings: OrdererSettings): string[] {
  const { msp, cluster } = settings;
  const ofServers = serversOf(settings).flatMap(([, , tls]) =>
    tls?.enabled ? [tls.certificate, tls.privateKey, ...tls.clientRootCas] : [],
  );
  const ofClient = [cluster.clientCertificate, cluster.clientPrivateKey, ...cluster.rootCas];
  const ofIdentity = [join(msp.folder, 'signcerts'), msp.keystore].flatMap(listFolder);
  return [...new Set([...ofServers, ...ofClient, ...ofIdentity])].filter((path) => path !== '');
}

function listFolder(folder: string): string[] {
  const names = attempt(() => readdirSync(folder)) ?? []; // The reading reports a failure.
  return names.map((name) => join(folder, name));
}

/** One reading of all files. A fault is a warning at the start, and an error if there are previous files. */
export class FileReading {
  /** The file or folder that was read last: after an error, the one at fault. */
  file = '';
  readonly #settings: OrdererSettings;
  readonly #previous: Files | undefined;
  readonly #channelRoots: string | undefined;
  readonly #device: KeyDevice | undefined;
  readonly #certificates: UsedCertificate[] = [];
  readonly #warnings = new Set<string>();

  /**
   * `channelRoots`: the TLS authorities in the channel configs, which peers trust, in PEM. `device`: the HSM of the
   * settings, if it is open.
   */
  constructor(
    settings: OrdererSettings,
    previous: Files | undefined,
    channelRoots: readonly string[],
    device?: KeyDevice,
  ) {
    this.#device = device;
    this.#channelRoots = channelRoots.join('\n') || undefined;
    this.#settings = settings;
    this.#previous = previous;
  }

  /** Throws a `SettingsError` if a file cannot be used. */
  read(): Files {
    const { msp, general, cluster } = this.#settings;
    const identity = this.#at(msp.folder, () => this.#readIdentity());
    const clientFile = cluster.clientCertificate || general.tls.certificate;
    const servers: Partial<Record<ServerName, TlsFiles>> = {};
    for (const [name, section, tls] of serversOf(this.#settings)) {
      const files = tls && this.#at(tls.certificate, () => this.#readServer(name, section, tls));
      if (files !== undefined) servers[name] = files;
    }
    const clientTls = this.#at(clientFile, () => this.#readClient(clientFile));
    const warnings = [...this.#warnings];
    return { identity, servers, clientTls, certificates: this.#certificates, warnings };
  }

  /** Runs a step that concerns this file. An error names the file, unless it names its setting. */
  #at<Result>(file: string, step: () => Result): Result {
    this.file = file;
    try {
      return step();
    } catch (error) {
      if (error instanceof SettingsError) throw error;
      throw new SettingsError(`${file}: ${(error as Error).message}`);
    }
  }

  #readIdentity(): OrdererIdentity {
    const { msp, token } = this.#settings;
    const { identity, warnings } = token ? loadMspOfDevice(msp, this.#device) : loadLocalMsp(msp);
    const previous = this.#previous?.identity.certificate;
    const fault = findCertificateFault(identity.certificate, { purposes: [], previous });
    for (const why of [...warnings, fault]) {
      const isKnown = why !== undefined && this.#previous?.warnings.includes(why) === true;
      if (isKnown) this.#warnings.add(why);
      else this.#report(why);
    }
    // The first question starts a trial of the new key, and the next reading finds its result.
    const { publicKeyPem: key } = identity.signer;
    if (this.#previous !== undefined && key !== this.#previous.identity.signer.publicKeyPem)
      this.#report(this.#device?.problemOf(key));
    this.#certificates.push({
      file: msp.folder,
      name: 'identity of this orderer',
      expiresAtMs: earliestExpiryMs(identity.certificate),
    });
    return identity;
  }

  #readServer(name: ServerName, section: string, settings: TlsSettings): TlsFiles | undefined {
    const previous = this.#previous?.servers[name];
    let files: TlsFiles | undefined;
    try {
      // These servers verify a certificate that a client presents without having to.
      const hasClients = name === 'rest' && this.#settings.host.api.access === 'clients';
      const isOptional = name === 'admin' || name === 'operations' || hasClients;
      const needsRoots = settings.clientAuthRequired || isOptional;
      files = readTlsFiles(section, needsRoots ? settings : { ...settings, clientRootCas: [] });
    } catch (error) {
      // Earlier versions did not read these files, and must be replaceable as they are set up.
      if (name !== 'cluster' || previous !== undefined) throw error;
      this.#warnings.add(`${(error as Error).message}: the port uses General.TLS`);
    }
    if (files === undefined) return undefined;
    if (files.clientRoots.length < (previous?.clientRoots.length ?? 0))
      this.#report(
        `${section}.ClientRootCAs: a file that had certificates has none, or a damaged one`,
      );
    const use = {
      purposes: ['server'],
      ca: name === 'general' || name === 'cluster' ? this.#channelRoots : undefined,
      key: files.privateKey,
      previous: previous?.certificate,
      previousKey: previous?.privateKey,
    } as const;
    this.#check(
      settings.certificate,
      `TLS certificate of the ${name} server`,
      files.certificate,
      use,
    );
    return files;
  }

  #readClient(file: string): ClientTls | undefined {
    const tls = readClientTls(this.#settings);
    if (tls === undefined) return undefined;
    const { cluster, general } = this.#settings;
    try {
      readKeyPair(
        file,
        cluster.clientCertificate ? cluster.clientPrivateKey : general.tls.privateKey,
      );
    } catch (error) {
      this.#report((error as Error).message);
    }
    // Only mutual TLS verifies it, and the other orderers probably have the same setting.
    const purposes = general.tls.clientAuthRequired ? (['client'] as const) : [];
    const use = {
      purposes,
      ca: this.#channelRoots,
      previous: this.#previous?.clientTls?.certificate,
    };
    this.#check(file, 'TLS certificate for other orderers', tls.certificate, use);
    return tls;
  }

  #check(file: string, name: string, pem: string, use: CertificateUse): void {
    const fault = findCertificateFault(pem, use);
    this.#report(fault && `${file}: ${fault}`);
    if (!this.#certificates.some((known) => known.file === file))
      this.#certificates.push({ file, name, expiresAtMs: earliestExpiryMs(pem) });
  }

  #report(fault: string | undefined): void {
    if (fault === undefined) return;
    if (this.#previous !== undefined) throw new SettingsError(fault);
    this.#warnings.add(fault);
  }
}
