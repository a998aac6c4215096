/** Requests with a token, a private CA or a client certificate, in Node. */
import { createAgentFetch } from './node-fetch.ts';
import { type Fetch, withToken } from './request.ts';

/** Certificates and keys are in PEM format. */
export type Credentials = {
  readonly token?: string | undefined;
  /** The CAs of the orderers' certificates. Default: those that Node trusts. */
  readonly ca?: string | undefined;
  /** A client certificate, and its key. */
  readonly certificate?: string | undefined;
  readonly key?: string | undefined;
};

/** The options of `tls.connect`. */
export const tlsOptionsOf = ({ ca, certificate, key }: Credentials) => ({
  ...(ca !== undefined && { ca }),
  ...(certificate !== undefined && { cert: certificate }),
  ...(key !== undefined && { key }),
});

/** Returns `fetch` with these credentials, for the option `fetch` of a `Client`. */
export function createFetch(credentials: Credentials): Fetch {
  const connect = tlsOptionsOf(credentials);
  if (Object.keys(connect).length === 0) return withToken(credentials.token);
  // A faulty orderer could redirect a request to another route of a correct one, which would get the certificate.
  const redirect = credentials.certificate === undefined ? 'follow' : 'manual';
  return withToken(credentials.token, createAgentFetch(redirect, connect));
}
