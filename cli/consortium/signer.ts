/** Signs with the key of a member, which is in a file, or behind a command such as that of a hardware module. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../base/failure.ts';
import { fromBase64, fromHex } from '../../base/text.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { parseSignature, toLowSignature } from '../../ledger/crypto/strict-ecdsa.ts';
import { canonicalPem } from '../../ledger/public-key.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readPublicKeyFile } from '../network/card-file.ts';
import { keyFile, networkHome } from '../network/home.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { type CommandTexts, defineCommand } from '../terminal/output.ts';

export type MemberSigner = {
  readonly publicKeyPem: string;
  sign(bytes: Uint8Array): Promise<Uint8Array>;
};

export type SignerFlags = {
  readonly key?: string | undefined;
  readonly signer?: string | undefined;
};

export function signingCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .option(
      '--key <file>',
      "the member's private key (default: member.pem), or with --signer its public key (default: member.pub)",
    )
    .option(
      '--signer <command>',
      'a shell command that signs its standard input, and prints the signature: binary, hex or base64',
    );
}

export const openSigner = (flags: SignerFlags): MemberSigner => openSigners(flags)[0]!;

/** At least one. Without flags, an owner who becomes a member has two: the member's and the administrator's. */
export function openSigners({ key, signer }: SignerFlags): MemberSigner[] {
  const home = networkHome();
  const find = (name: string) => [name, join(home, name)].find(existsSync) ?? name;
  if (signer !== undefined) return [commandSigner(signer, key ?? find('member.pub'))];
  const files =
    key === undefined ? [find('member.pem'), keyFile(home, 'admin')].filter(existsSync) : [key];
  if (files.length > 0) return files.map(fileSigner);
  throw new Failure(
    'configuration',
    `There is no member.pem in this folder or in ${home}. Name the member's key with --key, or use --signer.`,
  );
}

function fileSigner(file: string): MemberSigner {
  const signer = loadIdentity(file, "name the member's private key with --key");
  return {
    publicKeyPem: canonicalPem(signer.publicKeyPem),
    sign: async (bytes) => signer.sign(bytes),
  };
}

function commandSigner(command: string, publicKeyFile: string): MemberSigner {
  const publicKeyPem = readPublicKeyFile(publicKeyFile);
  const key = nodeCrypto.publicKey(publicKeyPem)!;
  return {
    publicKeyPem,
    async sign(bytes) {
      const output = runSigner(command, bytes);
      const text = output.toString('latin1').replace(/\s/g, '');
      const signature = [output, fromHex(text.toLowerCase()), fromBase64(text)]
        .flatMap((form) => (form && key.algorithm === 'p256' ? toStrictForms(form) : (form ?? [])))
        .find((form) => key.verify(bytes, form));
      if (signature !== undefined) return signature;
      const scheme = key.algorithm === 'p256' ? 'ECDSA and SHA-256' : 'Ed25519';
      throw new Failure(
        'unverified',
        `The ${output.length} bytes that the signer printed are no signature by the key in ${publicKeyFile}. It must sign its standard input with ${scheme}, and print nothing else.`,
      );
    },
  };
}

/** PKCS #11 returns r ‖ s, and OpenSSL returns DER. Both may have a high s, which orderers refuse. */
const toStrictForms = (signature: Uint8Array): Uint8Array[] =>
  [signature, parseSignature('p256', signature)].flatMap((compact) =>
    compact?.length === 64 ? toLowSignature('p256', compact) : [],
  );

const outputBytesMax = 4096;

/** It has no time limit, because the command may wait for a person. */
function runSigner(command: string, input: Uint8Array): Buffer {
  const { status, signal, stdout, error } = spawnSync('/bin/sh', ['-c', command], {
    input,
    stdio: ['pipe', 'pipe', 'inherit'],
    maxBuffer: outputBytesMax,
  });
  if (errorCode(error) === 'ENOBUFS')
    throw new Failure('failed', `The signer failed: it printed more than ${outputBytesMax} bytes.`);
  if (status === 0) return stdout;
  const end = status === null ? (signal ?? errorCode(error)) : `the exit code ${status}`;
  throw new Failure('failed', `The signer failed: it ended with ${end}.`);
}
