/** Requests to one orderer, each sent exactly once. */
import { Agent, request } from 'node:http';
import type { Network } from './network.ts';

export type Outgoing = {
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  readonly timeoutMs?: number;
  /** Gets the body of a successful response in parts, as they arrive. */
  readonly onData?: (bytes: Buffer) => void;
};

/** The status is `unsent` if there was no connection, and `lost` if the answer is missing or incomplete. */
export type Incoming = {
  readonly status: number | 'unsent' | 'lost';
  readonly body: Buffer;
  readonly hasNextPage: boolean;
};

const agent = new Agent({ keepAlive: true, timeout: 2_000 });

/** `path` follows the base URL of the channel. */
export function send(
  network: Network,
  { orderer, channel }: { readonly orderer: number; readonly channel: string },
  { path, headers, body, timeoutMs = 3_000, onData }: Outgoing,
): Promise<Incoming> {
  const options = {
    ...network.apiOf(orderer),
    agent,
    method: body === undefined ? 'GET' : 'POST',
    path: `/channels/${channel}${path}`,
    headers: { ...headers, authorization: `Bearer ${network.token}` },
  };
  return new Promise((resolve) => {
    const parts: Buffer[] = [];
    const finish = (status: Incoming['status'], hasNextPage = false): void => {
      clearTimeout(timer);
      resolve({ status, body: Buffer.concat(parts), hasNextPage });
    };
    const outgoing = request(options, (response) => {
      const { statusCode = 0, headers } = response;
      response.on('data', (bytes) =>
        onData && statusCode === 200 ? onData(bytes) : parts.push(bytes),
      );
      response.on('error', () => finish('lost'));
      response.on('end', () => finish(statusCode, /rel="next"/.test(String(headers['link']))));
    });
    const timer = setTimeout(() => outgoing.destroy(new Error('timeout')), timeoutMs);
    outgoing.on('error', ({ syscall }: NodeJS.ErrnoException) =>
      finish(syscall === 'connect' ? 'unsent' : 'lost'),
    );
    outgoing.end(body);
  });
}
