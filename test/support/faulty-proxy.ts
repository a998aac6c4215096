/** A TCP proxy that splits, breaks and stalls connections. */
import { connect, createServer, type Socket } from 'node:net';

export type ConnectionFaults = {
  /** Maximum size of a forwarded piece. */
  chunkBytesMax: number;
  /** Probability that the connection breaks after a piece. */
  breakProbability: number;
  /** Drops all data without closing the connection. */
  isBlackhole: boolean;
};

export type FaultyProxy = {
  readonly faults: ConnectionFaults;
  brokenConnections: number;
  close(): void;
};

const parseAddress = (address: string) => {
  const at = address.lastIndexOf(':');
  return { host: address.slice(0, at), port: Number(address.slice(at + 1)) };
};

export function startFaultyProxy(from: string, to: string, faults: ConnectionFaults): FaultyProxy {
  const open = new Set<Socket>();
  const proxy: FaultyProxy = { faults, brokenConnections: 0, close };
  const pipe = (source: Socket, destination: Socket): void => {
    const end = (): void => {
      for (const socket of [source, destination]) socket.destroy();
      open.delete(source);
    };
    open.add(source);
    source.setNoDelay();
    source.on('error', end);
    source.on('close', end);
    source.on('data', (bytes: Buffer) => {
      for (let at = 0; at < bytes.length && !faults.isBlackhole;) {
        const length = 1 + Math.floor(Math.random() * faults.chunkBytesMax);
        destination.write(bytes.subarray(at, at + length));
        at += length;
        if (Math.random() >= faults.breakProbability) continue;
        proxy.brokenConnections += 1;
        end();
        return;
      }
    });
  };
  const server = createServer((client) => {
    const server = connect(parseAddress(to));
    pipe(client, server);
    pipe(server, client);
  }).listen(parseAddress(from));
  function close(): void {
    server.close();
    for (const socket of open) socket.destroy();
  }
  return proxy;
}
