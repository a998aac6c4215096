/** Reads certificates, keys and tokens. An error names the file and what is wrong with it. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { FileError } from './stored-file.ts';
import { readPemFile, readTextFile } from './text-file.ts';

export type KeyPair = {
  /** In PEM format, followed by the certificates of intermediate CAs. */
  readonly certificate: string;
  readonly key: string;
  /** Of the first certificate. */
  readonly parsed: X509Certificate;
};

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g;

/** The certificates in PEM format, without any other text. Node would ignore invalid ones. */
export function readCertificates(file: string): string {
  const blocks = readPemFile(file).match(certificatePattern);
  if (blocks === null) {
    throw new FileError(
      `${file} has no certificate in PEM format; \`openssl x509 -inform der\` converts one from DER`,
    );
  }
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    throw new FileError(`${file} has a damaged or incomplete certificate`);
  }
}

/** Both may be in one file. */
export function readKeyPair(certificateFile: string, keyFile: string): KeyPair {
  const certificate = readCertificates(certificateFile);
  const privateKey = readPrivateKey(keyFile);
  const parsed = new X509Certificate(certificate);
  if (!parsed.checkPrivateKey(privateKey)) {
    throw new FileError(
      `the key in ${keyFile} does not belong to the first certificate in ${certificateFile}`,
    );
  }
  const key = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  try {
    createSecureContext({ cert: certificate, key });
  } catch (error) {
    throw new FileError(`${certificateFile} cannot be used for TLS: ${(error as Error).message}`);
  }
  return { certificate, key, parsed };
}

function readPrivateKey(file: string): KeyObject {
  const pem = readPemFile(file);
  if (/ENCRYPTED/.test(pem)) {
    throw new FileError(`${file} has a passphrase; \`openssl pkey\` writes the key without it`);
  }
  try {
    return createPrivateKey(pem);
  } catch {
    throw new FileError(`${file} has no private key in PEM format`);
  }
}

/** The characters of a bearer token (RFC 6750 §2.1). */
export const isToken = (text: string): boolean => /^[\w.~+/-]{1,1024}=*$/.test(text);

/** The longest token in UTF-16, and room for blank lines. */
const tokenFileBytesMax = 8 << 10;

export function readToken(file: string): string {
  const token = readTextFile(file, '', tokenFileBytesMax).trim();
  if (isToken(token)) return token;
  throw new FileError(`${file} must contain a token and nothing else`);
}
