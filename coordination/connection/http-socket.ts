/** The connections of `node-connection.ts`, which speak HTTP/1.1 without Node's client. */
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { type AnyCredentials, tlsOptionsOf } from '../../client/transport/credentials.ts';
import { connectByKey } from '../../client/transport/key-connection.ts';

/**
 * Connects to the server of a URL. All bytes arrive in `buffer`, so that a read allocates nothing and
 * passes no stream. `onBytes` must copy what it keeps.
 */
export function openHttpSocket(
  { protocol, hostname, port }: URL,
  credentials: AnyCredentials,
  buffer: Buffer,
  onBytes: (bytes: Buffer) => void,
): Socket {
  const callback = (length: number): boolean => {
    onBytes(buffer.subarray(0, length));
    return true;
  };
  const options = { host: hostname.replace(/^\[|\]$/g, ''), onread: { buffer, callback } };
  if ('identity' in credentials)
    return connectByKey({ protocol, hostname, port }, credentials, options);
  const socket =
    protocol === 'https:'
      ? connectTls({
          ...options,
          ...tlsOptionsOf(credentials),
          port: Number(port || 443),
          ...(!isIP(options.host) && { servername: options.host }),
        })
      : connect({ ...options, port: Number(port || 80) });
  return socket.setNoDelay(true);
}

/** The request line, and the headers that all requests have. */
export function beginRequest(method: string, url: URL, credentials: AnyCredentials): string {
  const token = 'identity' in credentials ? undefined : credentials.token;
  const authorization = token === undefined ? '' : `authorization: Bearer ${token}\r\n`;
  return `${method} ${url.pathname}${url.search} HTTP/1.1\r\nhost: ${url.host}\r\n${authorization}`;
}
