/** Sends requests to HTTP and HTTPS servers of `fabric/`. */
import { type IncomingHttpHeaders, type RequestOptions, request, type Server } from 'node:http';
import { request as requestTls } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { SecureContextOptions } from 'node:tls';
import type { Test } from 'tap';
import { closeHttpServer } from '../../orderer/host/operations/management-server.ts';

export type HttpResponse = {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly text: string;
};

export type HttpClient = (
  method: string,
  path: string,
  options?: {
    readonly headers?: Readonly<Record<string, string>>;
    readonly body?: string | Buffer;
    /** For HTTPS. */
    readonly tls?: SecureContextOptions;
  },
) => Promise<HttpResponse>;

/** Listens on a free port until the test ends. Returns the port. */
export async function listen(t: Test, server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => closeHttpServer(server));
  return (server.address() as AddressInfo).port;
}

export async function startServer(t: Test, server: Server): Promise<HttpClient> {
  return createHttpClient(await listen(t, server));
}

export function createHttpClient(port: number): HttpClient {
  return (method, path, { headers = {}, body = '', tls } = {}) =>
    new Promise((resolve, reject) => {
      const options: RequestOptions = {
        host: '127.0.0.1',
        port,
        method,
        path,
        headers,
        agent: false,
      };
      const sent = tls === undefined ? request(options) : requestTls({ ...options, ...tls });
      sent.on('error', reject);
      sent.on('response', (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () => {
          const bytes = Buffer.concat(chunks);
          const { statusCode: status = 0, headers } = response;
          resolve({ status, headers, body: bytes, text: bytes.toString('utf8') });
        });
      });
      sent.end(body);
    });
}
