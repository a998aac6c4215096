/**
 * What both sides of the SASL mechanism DIGEST-MD5 (RFC 2831) compute, as ZooKeeper uses it: it proves
 * a password, and does not protect the connection. Texts of a token have one character for each byte.
 */
import { createHash, randomBytes } from 'node:crypto';

export type DigestService = { readonly realm: string; readonly uri: string };

/** Every ZooKeeper has these names, whatever its host. */
export const zookeeperService: DigestService = {
  realm: 'zk-sasl-md5',
  uri: 'zookeeper/zk-sasl-md5',
};

export const firstNonceCount = '00000001';
/** RFC 2831 §2.1.2. */
const tokenBytesMax = 4_096;

export const createNonce = (): string => randomBytes(30).toString('base64');

/** Both patterns are sticky: they match only at their `lastIndex`, and then move it behind the match. */
const separator = /[\s,]*/y;
const directive = /([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))/sy;

/** The values by name; undefined if the token is malformed. */
export function parseDirectives(token: Buffer): Map<string, string> | undefined {
  if (token.length > tokenBytesMax) return undefined;
  const text = token.toString('latin1');
  const directives = new Map<string, string>();
  for (let at = 0; ; at = directive.lastIndex) {
    separator.lastIndex = at;
    directive.lastIndex = at + separator.exec(text)![0].length;
    if (directive.lastIndex === text.length) return directives;
    const [, name, quoted, plain] = directive.exec(text) ?? [];
    if (name === undefined || directives.has(name.toLowerCase())) return undefined;
    directives.set(name.toLowerCase(), plain ?? quoted!.replace(/\\(.)/gs, '$1'));
  }
}

export const toUtf8Blob = (text: string): string => Buffer.from(text).toString('latin1');

/** The RFC hashes a text in ISO 8859-1 if that is possible. Java does so; Python's library does not. */
export const toLatin1IfPossible = (text: string): string =>
  /[\u0100-\uffff]/.test(text) ? toUtf8Blob(text) : text;

const md5 = (blob: string, encoding: 'hex' | 'binary' = 'hex'): string =>
  createHash('md5').update(blob, 'latin1').digest(encoding);

export type DigestExchange = DigestService & {
  readonly user: string;
  readonly password: string;
  readonly nonce: string;
  readonly cnonce: string;
  readonly authzid?: string | undefined;
};

/** The values with which the client, and then the server, show that they know the password. */
export function computeProofs(exchange: DigestExchange): { client: string; server: string } {
  const { user, realm, password, nonce, cnonce, authzid, uri } = exchange;
  const secret = md5(`${user}:${realm}:${password}`, 'binary');
  const key = md5(`${secret}:${nonce}:${cnonce}${authzid === undefined ? '' : `:${authzid}`}`);
  const sign = (method: string): string =>
    md5(`${key}:${nonce}:${firstNonceCount}:${cnonce}:auth:${md5(`${method}:${uri}`)}`);
  return { client: sign('AUTHENTICATE'), server: sign('') };
}
