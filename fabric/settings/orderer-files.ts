/**
 * The identity and the TLS files of an orderer, which SIGHUP reads again. Renewed files take effect
 * together, and only if clients and channels would accept them as they do the previous ones.
 */
import {
  type CertificateUse,
  findCertificateFault,
} from '../../orderer/files/certificate-check.ts';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';
import type { LocalIdentity } from '../channels/channel.ts';
import { loadLocalMsp } from './local-msp.ts';
import type { OrdererSettings } from './orderer-settings.ts';
import {
  type ClientTls,
  findIncompleteChains,
  findKeyPairFault,
  readClientTls,
  readTlsFiles,
  type TlsFiles,
} from './tls-files.ts';
import type { TlsSettings } from './tls-settings.ts';

export type ServerName = 'general' | 'cluster' | 'admin' | 'operations' | 'rest';

/** `file`: its path, or the MSP folder. `name` identifies it in the log. */
export type UsedCertificate = {
  readonly file: string;
  readonly name: string;
  readonly pem: string;
};

export type Files = {
  readonly identity: LocalIdentity;
  /** Only servers with TLS. `cluster` only if that port has a certificate of its own. */
  readonly servers: Readonly<Partial<Record<ServerName, TlsFiles>>>;
  readonly clientTls: ClientTls | undefined;
  readonly certificates: readonly UsedCertificate[];
  /** Why others may refuse these files. */
  readonly warnings: readonly string[];
};

/** The files at `file` are not used. */
class Rejection extends SettingsError {
  readonly file: string;

  constructor(file: string, message: string) {
    super(message);
    this.file = file;
  }
}

export class OrdererFiles {
  readonly #settings: OrdererSettings;
  #current: Files;
  #rejection: Rejection | undefined;

  /** Throws a `SettingsError` if a file cannot be used. */
  constructor(settings: OrdererSettings) {
    this.#settings = settings;
    this.#current = new Reading(settings, undefined).read();
  }

  get current(): Files {
    return this.#current;
  }

  /** Why the last reload has changed nothing; undefined if it has succeeded. */
  get rejection(): { readonly file: string; readonly message: string } | undefined {
    return this.#rejection;
  }

  /**
   * Throws a `SettingsError` and changes nothing if a file is worse than the one in force.
   * `channelRoots`: the TLS authorities in the channel configs, which peers trust, in PEM.
   */
  reload(channelRoots: readonly string[]): Files {
    try {
      this.#current = new Reading(this.#settings, this.#current, channelRoots).read();
      this.#rejection = undefined;
      return this.#current;
    } catch (error) {
      if (error instanceof Rejection) this.#rejection = error;
      throw error;
    }
  }
}

/** One reading of all files. A fault is a warning at the start, and an error if there are previous files. */
class Reading {
  readonly #settings: OrdererSettings;
  readonly #previous: Files | undefined;
  readonly #channelRoots: string | undefined;
  readonly #certificates: UsedCertificate[] = [];
  readonly #warnings = new Set<string>();

  constructor(
    settings: OrdererSettings,
    previous: Files | undefined,
    channelRoots: readonly string[] = [],
  ) {
    this.#channelRoots = channelRoots.join('\n') || undefined;
    this.#settings = settings;
    this.#previous = previous;
  }

  read(): Files {
    const { msp, general, cluster, admin, operations, rest } = this.#settings;
    const identity = blame(msp.folder, () => this.#readIdentity());
    const clientFile = cluster.clientCertificate || general.tls.certificate;
    const servers: Partial<Record<ServerName, TlsFiles>> = {};
    for (const [name, section, tls] of [
      ['general', 'General.TLS', general.tls],
      ['cluster', 'General.Cluster', cluster.serverTls],
      ['admin', 'Admin.TLS', admin.tls],
      ['operations', 'Operations.TLS', operations.tls],
      ['rest', 'Verbatim.TLS', rest?.tls],
    ] as const) {
      const files = tls && blame(tls.certificate, () => this.#readServer(name, section, tls));
      if (files !== undefined) servers[name] = files;
    }
    const clientTls = blame(clientFile, () => this.#readClient(clientFile));
    const warnings = [...this.#warnings, ...findIncompleteChains(servers.rest)];
    return { identity, servers, clientTls, certificates: this.#certificates, warnings };
  }

  #readIdentity(): LocalIdentity {
    const { msp } = this.#settings;
    const { identity, warnings } = loadLocalMsp(msp);
    const previous = this.#previous?.identity.certificate;
    const fault = findCertificateFault(identity.certificate, { purposes: [], previous });
    for (const why of [...warnings, fault]) {
      const isKnown = why !== undefined && this.#previous?.warnings.includes(why) === true;
      if (isKnown) this.#warnings.add(why);
      else this.#report(why);
    }
    this.#certificates.push({
      file: msp.folder,
      name: 'identity of this orderer',
      pem: identity.certificate,
    });
    return identity;
  }

  #readServer(name: ServerName, section: string, settings: TlsSettings): TlsFiles | undefined {
    const previous = this.#previous?.servers[name];
    let files: TlsFiles | undefined;
    try {
      // The other servers verify a certificate that a client presents without having to.
      const needsRoots = settings.clientAuthRequired || name === 'admin' || name === 'operations';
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
      previous: previous && String(previous.certificate),
    } as const;
    this.#check(
      settings.certificate,
      `TLS certificate of the ${name} server`,
      String(files.certificate),
      use,
    );
    return files;
  }

  #readClient(file: string): ClientTls | undefined {
    const tls = readClientTls(this.#settings);
    if (tls === undefined) return undefined;
    const { cluster, general } = this.#settings;
    const mismatch = findKeyPairFault(tls.certificate, tls.privateKey);
    if (mismatch !== undefined)
      this.#report(
        `${file} and ${cluster.clientPrivateKey} are no certificate with its key: ${mismatch}`,
      );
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
      this.#certificates.push({ file, name, pem });
  }

  #report(fault: string | undefined): void {
    if (fault === undefined) return;
    if (this.#previous !== undefined) throw new SettingsError(fault);
    this.#warnings.add(fault);
  }
}

/** Turns an error of `read` into a rejection of this file. */
function blame<Result>(file: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    const { message } = error as Error;
    throw new Rejection(file, error instanceof SettingsError ? message : `${file}: ${message}`);
  }
}
