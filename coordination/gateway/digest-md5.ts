/**
 * The server's side of the SASL mechanism DIGEST-MD5 (RFC 2831), as ZooKeeper uses it: it proves a
 * password, and does not protect the connection.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

export type DigestVerdict =
  | { readonly kind: 'proven'; readonly user: string; readonly token: Buffer }
  | { readonly kind: 'failed'; readonly reason: string; readonly user?: string };

/** ZooKeeper's clients use this name for the server, too. */
const realm = 'zk-sasl-md5';
/** RFC 2831 §2.1.2. */
const responseBytesMax = 4_096;
const firstNonceCount = '00000001';

export const createNonce = (): string => randomBytes(30).toString('base64');

export const encodeChallenge = (nonce: string): Buffer =>
  Buffer.from(`realm="${realm}",nonce="${nonce}",qop="auth",charset=utf-8,algorithm=md5-sess`);

const separator = /[\s,]*/y;
const directive = /([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))/sy;

/** The values by name, with one character for each byte; undefined if the token is malformed. */
export function parseDirectives(token: Buffer): Map<string, string> | undefined {
  if (token.length > responseBytesMax) return undefined;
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

const md5 = (blob: string, encoding: 'hex' | 'binary' = 'hex'): string =>
  createHash('md5').update(blob, 'latin1').digest(encoding);

const toUtf8Blob = (text: string): string => Buffer.from(text).toString('latin1');
/** The RFC hashes a text in ISO 8859-1 if that is possible. Java does so; Python's library does not. */
const toLatin1IfPossible = (text: string): string =>
  /[\u0100-\uffff]/.test(text) ? toUtf8Blob(text) : text;

/** Checks the client's answer to the challenge with this nonce. */
export function verifyResponse(
  token: Buffer,
  nonce: string,
  passwordOf: (user: string) => string | undefined,
): DigestVerdict {
  const directives = parseDirectives(token);
  const get = (name: string): string => directives?.get(name) ?? '';
  const [name, cnonce, uri, response] = [
    get('username'),
    get('cnonce'),
    get('digest-uri'),
    get('response'),
  ];
  if (!name || !cnonce || !uri || !/^[\da-f]{32}$/.test(response))
    return { kind: 'failed', reason: 'the response is not one of DIGEST-MD5' };
  const isUtf8 = get('charset').toLowerCase() === 'utf-8';
  const user = isUtf8 ? Buffer.from(name, 'latin1').toString() : name;
  const fail = (reason: string): DigestVerdict => ({ kind: 'failed', reason, user });
  if (get('nonce') !== nonce || get('nc') !== firstNonceCount)
    return fail('the response belongs to another challenge');
  if ((get('qop') || 'auth') !== 'auth')
    return fail('the client asks for a security layer of SASL, and only TLS is offered');
  const actAs = directives?.get('authzid');
  if (actAs && actAs !== toUtf8Blob(user)) return fail('the client asks to act as another user');
  const password = passwordOf(user);
  // An unknown user takes the same steps, so that the time does not show which users exist.
  for (const encode of [toLatin1IfPossible, toUtf8Blob]) {
    const secret = md5(`${encode(user)}:${get('realm')}:${encode(password ?? '')}`, 'binary');
    const key = md5(`${secret}:${nonce}:${cnonce}${actAs === undefined ? '' : `:${actAs}`}`);
    const sign = (method: string): string =>
      md5(`${key}:${nonce}:${firstNonceCount}:${cnonce}:auth:${md5(`${method}:${uri}`)}`);
    const isEqual = timingSafeEqual(Buffer.from(sign('AUTHENTICATE')), Buffer.from(response));
    if (isEqual && password !== undefined)
      return { kind: 'proven', user, token: Buffer.from(`rspauth=${sign('')}`) };
  }
  return fail(password === undefined ? 'the user is unknown' : 'the password is wrong');
}
