/** Requests with a token, a private CA or a client certificate, in Node. */
import { type Fetch, withToken } from './fetch.ts';
import { createKeyFetch, identityOfToken, type KeyCredentials } from './key-connection.ts';
import { createNodeFetch } from './node-fetch.ts';

/** Certificates and keys are in PEM format. */
export type Credentials = {
  /** One that begins with `vbk_` is not sent. It is proved as a key, which no orderer can use at another one. */
  readonly token?: string | undefined;
  /** The CAs of the orderers' certificates. Default: those that Node trusts. */
  readonly ca?: string | undefined;
  /** A client certificate, and its key. */
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
};

export type AnyCredentials = Credentials | KeyCredentials;

/** The options of `tls.connect`. */
export const tlsOptionsOf = ({ ca, certificate, key }: Credentials) => ({
  ...(ca !== undefined && { ca }),
  ...(certificate !== undefined && { cert: certificate }),
  ...(key !== undefined && { key }),
});

/** Of each result of `createFetch`. */
const credentialsByFetch = new WeakMap<Fetch, Credentials>();

/** Returns the option `fetch` of a `Client` with these credentials. */
export function createFetch(credentials: Credentials): Fetch {
  const identity = identityOfToken(credentials.token);
  const send = fetchWith(identity ? { identity, certified: { ca: credentials.ca } } : credentials);
  credentialsByFetch.set(send, credentials);
  return send;
}

/** Only a `fetch` that the application has written gets a key token as text, because that may have to pass a proxy. */
export function addToken(token: string, own: Fetch | undefined): Fetch {
  const credentials = own ? credentialsByFetch.get(own) : {};
  if (credentials === undefined) return withToken(token, own!);
  return createFetch({ ...credentials, token: credentials.token ?? token });
}

/** It sends a `token` as text, whatever its kind is. */
export function fetchWith(credentials: AnyCredentials): Fetch {
  if ('identity' in credentials) return createKeyFetch(credentials);
  const tls = tlsOptionsOf(credentials);
  return withToken(
    credentials.token,
    createNodeFetch(Object.keys(tls).length > 0 ? tls : undefined),
  );
}
