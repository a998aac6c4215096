/** Requests with a token, a private CA or a client certificate, in Node. */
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

/**
 * The first copy of undici in a process installs its dispatcher for all others, and Node's `fetch` can
 * fail with that of another version. Node loads its own copy when one of the classes of `fetch` is read.
 */
function importUndici() {
  void [globalThis.Headers, globalThis.FormData, globalThis.Response];
  return import('undici');
}

/** Returns `fetch` with these credentials, for the option `fetch` of a `Client`. */
export function createFetch(credentials: Credentials): Fetch {
  const connect = tlsOptionsOf(credentials);
  if (Object.keys(connect).length === 0) return withToken(credentials.token);
  // Loaded only here: it takes a tenth of a second.
  let loading: Promise<Fetch> | undefined;
  const load = async (): Promise<Fetch> => {
    const { Agent, fetch } = await importUndici();
    const dispatcher = new Agent({ connect });
    // A faulty orderer could redirect a request to another route of a correct one, which would get the certificate.
    const redirect = credentials.certificate === undefined ? 'follow' : 'manual';
    return (url, init) =>
      fetch(url, { ...init, dispatcher, redirect }) as unknown as Promise<Response>;
  };
  return withToken(credentials.token, async (url, init) => {
    loading ??= load();
    return (await loading)(url, init);
  });
}
