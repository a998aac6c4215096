/**
 * Both sides of the SASL mechanism DIGEST-MD5 (RFC 2831), as ZooKeeper uses it: it proves
 * a password, and does not protect the connection. Texts of a token have one character for each byte.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

type DigestService = { readonly realm: string; readonly uri: string };

/** Every ZooKeeper has these names, whatever its host. */
export const zookeeperService: DigestService = {
  realm: 'zk-sasl-md5',
  uri: 'zookeeper/zk-sasl-md5',
};

const firstNonceCount = '00000001';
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

const toUtf8Blob = (text: string): string => Buffer.from(text).toString('latin1');

/** The RFC hashes a text in ISO 8859-1 if that is possible. Java does so; Python's library does not. */
const toLatin1IfPossible = (text: string): string =>
  /[\u0100-\uffff]/.test(text) ? toUtf8Blob(text) : text;

const md5 = (blob: string, encoding: 'hex' | 'binary' = 'hex'): string =>
  createHash('md5').update(blob, 'latin1').digest(encoding);

type DigestExchange = DigestService & {
  readonly user: string;
  readonly password: string;
  readonly nonce: string;
  readonly cnonce: string;
  readonly authzid?: string | undefined;
};

/** The values with which the client, and then the server, show that they know the password. */
function computeProofs(exchange: DigestExchange): { client: string; server: string } {
  const { user, realm, password, nonce, cnonce, authzid, uri } = exchange;
  const secret = md5(`${user}:${realm}:${password}`, 'binary');
  const key = md5(`${secret}:${nonce}:${cnonce}${authzid === undefined ? '' : `:${authzid}`}`);
  const sign = (method: string): string =>
    md5(`${key}:${nonce}:${firstNonceCount}:${cnonce}:auth:${md5(`${method}:${uri}`)}`);
  return { client: sign('AUTHENTICATE'), server: sign('') };
}

type DigestVerdict =
  | { readonly kind: 'proven'; readonly user: string; readonly token: Buffer }
  | { readonly kind: 'failed'; readonly reason: string; readonly user?: string };

export const encodeChallenge = (nonce: string): Buffer =>
  Buffer.from(
    `realm="${zookeeperService.realm}",nonce="${nonce}",qop="auth",charset=utf-8,algorithm=md5-sess`,
  );

/** The server's side. Checks the client's answer to the challenge with this nonce. */
export function verifyResponse(
  token: Buffer,
  nonce: string,
  passwordOf: (user: string) => string | undefined,
  service: DigestService = zookeeperService,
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
  // Otherwise a server of another service could pass our challenge on to a user with the same password.
  if (uri.toLowerCase() !== service.uri || get('realm') !== service.realm)
    return fail(`the response is not for ${service.uri} in the realm ${service.realm}`);
  if ((get('qop') || 'auth') !== 'auth')
    return fail('the client asks for a security layer of SASL, and only TLS is offered');
  const actAs = directives?.get('authzid');
  if (actAs && actAs !== toUtf8Blob(user)) return fail('the client asks to act as another user');
  const password = passwordOf(user);
  // An unknown user takes the same steps, so that the time does not show which users exist.
  for (const encode of [toLatin1IfPossible, toUtf8Blob]) {
    const proofs = computeProofs({
      user: encode(user),
      password: encode(password ?? ''),
      realm: service.realm,
      uri,
      nonce,
      cnonce,
      authzid: actAs,
    });
    const isEqual = timingSafeEqual(Buffer.from(proofs.client), Buffer.from(response));
    if (isEqual && password !== undefined)
      return { kind: 'proven', user, token: Buffer.from(`rspauth=${proofs.server}`) };
  }
  return fail(password === undefined ? 'the user is unknown' : 'the password is wrong');
}

/** Yields each token that is to be sent, and takes the reply. Returns why the gateway's tokens are wrong. */
export type SaslLogin = Generator<Buffer, string | undefined, Buffer>;

const quote = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** The client's side. It precedes all other requests of a connection. */
export function* logIn({ user, password }: Pick<DigestExchange, 'user' | 'password'>): SaslLogin {
  const nonce = parseDirectives(yield Buffer.alloc(0))?.get('nonce');
  if (nonce === undefined) return 'the challenge is not one of DIGEST-MD5';
  const cnonce = createNonce();
  const proofs = computeProofs({
    ...zookeeperService,
    user: toLatin1IfPossible(user),
    password: toLatin1IfPossible(password),
    nonce,
    cnonce,
  });
  const response = [
    `charset=utf-8,username=${quote(toUtf8Blob(user))},realm=${quote(zookeeperService.realm)}`,
    `nonce=${quote(nonce)},nc=${firstNonceCount},cnonce=${quote(cnonce)}`,
    `digest-uri=${quote(zookeeperService.uri)},response=${proofs.client},qop=auth`,
  ];
  const proof = parseDirectives(yield Buffer.from(response.join(), 'latin1'))?.get('rspauth');
  return proof === proofs.server ? undefined : 'the gateway does not know the password of SASL';
}
