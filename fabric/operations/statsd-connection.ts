/**
 * Sends lines to a statsd server. Each call has a socket of its own, so that it reaches a server that
 * was restarted or has another address.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Address } from '../settings/settings-file.ts';

/** Fits a frame of Ethernet. */
const datagramBytesMax = 1_432;

type SendOptions = {
  /** How long a refusal of the server is awaited. */
  readonly refusalMs: number;
  readonly signal: AbortSignal;
};

/** Resolves when the lines are on their way and were not refused. Rejects with the cause. */
type SendLines = (
  address: Address,
  lines: readonly string[],
  options: SendOptions,
) => Promise<void>;

export const sendByTcp: SendLines = async (address, lines, options) => {
  const socket = connect({ ...address, signal: options.signal });
  try {
    const closed = once(socket, 'close');
    const sent = once(socket, 'finish').then(() => waitForRefusal(options));
    socket.resume(); // notices that the server closes the connection
    socket.end(lines.map((line) => `${line}\n`).join(''));
    await Promise.race([closed, sent]);
  } finally {
    // The system still delivers what a slow server has not read.
    socket.on('error', () => {}).destroy();
  }
};

export const sendByUdp: SendLines = async ({ host, port }, lines, options) => {
  const { signal } = options;
  const { address, family } = await lookup(host);
  signal.throwIfAborted();
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  // Refusals arrive at connected sockets only.
  const failed = new Promise<never>((_, reject) => {
    socket.on('error', reject);
    signal.addEventListener('abort', () => reject(signal.reason));
  });
  const send = async (): Promise<void> => {
    socket.connect(port, address);
    await once(socket, 'connect');
    const sendDatagram = promisify<string, number>(socket.send).bind(socket);
    for (const datagram of packDatagrams(lines)) await sendDatagram(datagram);
    await waitForRefusal(options);
  };
  try {
    await Promise.race([failed, send()]);
  } finally {
    socket.close();
  }
};

async function waitForRefusal({ refusalMs, signal }: SendOptions): Promise<void> {
  await setTimeout(refusalMs, undefined, { signal });
  await setImmediate(); // a busy process has not read yet what arrived in that time
}

function packDatagrams(lines: readonly string[]): readonly string[] {
  const datagrams: string[] = [];
  let datagram = '';
  for (const line of lines) {
    if (datagram !== '' && Buffer.byteLength(datagram + line) >= datagramBytesMax) {
      datagrams.push(datagram);
      datagram = '';
    }
    datagram += `${line}\n`;
  }
  return datagram === '' ? datagrams : [...datagrams, datagram];
}
