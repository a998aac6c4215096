/** Tokens of SoftHSM, each in a folder of its own, behind the library of `faulty-token.cc`. */
import { execFileSync } from 'node:child_process';
import { createHash, createPrivateKey, createPublicKey } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TokenSettings } from '../../../fabric/hsm/sessions.ts';
import { root } from '../../support/sources.ts';

const softHsm = '/usr/lib/softhsm/libsofthsm2.so';
const binding = join(root, 'node_modules/pkcs11js');

export function skipReason(): string | false {
  if (!existsSync(softHsm)) return 'needs the package softhsm2';
  return !existsSync(join(binding, 'build')) && 'needs `node deploy/setup.mjs pkcs11`';
}

/** `reset` closes all sessions once. `slow` takes 10 ms, and `serial` makes one signature at a time. */
export type TokenFault =
  | 'removed'
  | 'reset'
  | 'hung'
  | 'crashing'
  | 'garbling'
  | 'one-session'
  | 'one-key'
  | 'writing-only'
  | 'vendor-error'
  | 'final-try'
  | 'slow'
  | 'serial';

/** Returns the path of the library. */
export function compileLibrary(folder: string): string {
  const library = join(folder, 'faulty-token.so');
  const flags = [
    '-std=c++20',
    '-shared',
    '-fPIC',
    `-DSOFTHSM_LIBRARY="${softHsm}"`,
    `-I${binding}/includes`,
  ];
  execFileSync('c++', [...flags, join(root, 'test/fabric/hsm/faulty-token.cc'), '-o', library]);
  return library;
}

/** In hex. */
export function skiOf(privateKey: string): string {
  const spki = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(spki.subarray(-65)).digest('hex');
}

export class SoftToken {
  readonly settings: TokenSettings;
  readonly #folder: string;

  constructor(folder: string, compiledLibrary: string) {
    const [library, label, pin] = [join(folder, 'library.so'), 'For Fabric', '98765432'];
    this.#folder = folder;
    this.settings = { library, label, pin, pinAttempt: 1, keyIds: new Map(), altId: '' };
    mkdirSync(join(folder, 'tokens'), { recursive: true });
    copyFileSync(compiledLibrary, library);
    writeFileSync(join(folder, 'softhsm2.conf'), `directories.tokendir = ${folder}/tokens\n`);
    this.#run('--init-token', '--free', '--label', label, '--so-pin', '1234');
  }

  #run(...args: string[]): void {
    const env = { ...process.env, SOFTHSM2_CONF: join(this.#folder, 'softhsm2.conf') };
    execFileSync('softhsm2-util', [...args, '--pin', this.settings.pin], { env, stdio: 'pipe' });
  }

  /** `id`: in hex. */
  importKey(privateKey: string, id = skiOf(privateKey)): void {
    const file = join(this.#folder, 'imported.pem');
    writeFileSync(file, createPrivateKey(privateKey).export({ type: 'pkcs8', format: 'pem' }));
    this.#run('--import', file, '--token', this.settings.label, '--label', 'key', '--id', id);
    rmSync(file);
  }

  inject(...faults: TokenFault[]): void {
    for (const fault of faults) writeFileSync(join(this.#folder, fault), '');
  }

  end(fault: TokenFault): void {
    rmSync(join(this.#folder, fault));
  }

  count(calls: 'signatures' | 'logins'): number {
    return statSync(join(this.#folder, calls), { throwIfNoEntry: false })?.size ?? 0;
  }

  /** The section for `General` in `orderer.yaml`. */
  get yaml(): string {
    const { library, label, pin } = this.settings;
    return `  BCCSP: { Default: PKCS11, PKCS11: { Library: ${library}, Label: ${label}, Pin: ${pin}, Hash: SHA2, Security: 256 } }\n`;
  }
}
