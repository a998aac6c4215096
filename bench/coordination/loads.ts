/**
 * Closed loops: each client has a session and a node, and sends a request for each reply. There is
 * no promise or other object for a request.
 */

import { randomBytes } from 'node:crypto';
import { createFlags } from '../../coordination/wire/protocol.ts';
import type { Load, LoadPlans, Results } from '../harness/load.ts';
import { createData, encodeCreate, encodeGetData, encodeSetData } from './frames.ts';
import { SessionConnection } from './session-connection.ts';

/** In the order in which they run. `outstanding`: requests in flight of each client. */
export const loads = {
  readsPipelined: { operation: 'getData', clients: 8, outstanding: 32 },
  reads: { operation: 'getData', clients: 64, outstanding: 1 },
  writesPipelined: { operation: 'setData', clients: 8, outstanding: 500 },
  writes: { operation: 'setData', clients: 64, outstanding: 1 },
} as const;
export type LoadName = keyof typeof loads;
export const loadNames = Object.keys(loads) as LoadName[];

type Plan = { readonly ports: readonly number[]; readonly dataBytes: number };

export const planLoads = (ports: readonly number[], dataBytes: number): LoadPlans => ({
  module: import.meta.url,
  plans: [{ ports, dataBytes } satisfies Plan],
});

/** Sessions last from `start` to `stop`, so that a service at rest has none. */
export function openLoad({ ports, dataBytes }: Plan, results: Results): Load {
  const state = { results, isStopping: false };
  let clients: Client[] = [];
  let drained: Promise<unknown>;
  return {
    async start({ name }: { readonly name: LoadName }) {
      const { operation, clients: count, outstanding } = loads[name];
      clients = await openClients(ports, count, name, { operation, dataBytes });
      state.isStopping = false;
      drained = Promise.all(clients.map((client) => sendRequests(client, outstanding, state)));
    },
    async stop() {
      state.isStopping = true;
      await drained;
      await Promise.all(clients.map(({ connection }) => connection.close()));
    },
  };
}

type Request = { readonly operation: 'getData' | 'setData'; readonly dataBytes: number };
type Client = { readonly connection: SessionConnection; readonly frame: Buffer };

/** Opens sessions at the servers in turn. Each gets a new node, and a request for that node. */
export function openClients(
  ports: readonly number[],
  length: number,
  name: string,
  { operation, dataBytes }: Request,
): Promise<Client[]> {
  const data = createData(dataBytes);
  // A service may get the same load several times.
  const prefix = `/${name}-${randomBytes(3).toString('hex')}`;
  return Promise.all(
    Array.from({ length }, async (_, index) => {
      const connection = await SessionConnection.open(ports[index % ports.length]!);
      const path = `${prefix}-${index}`;
      await connection.request(encodeCreate(path, createFlags.persistent, data));
      const frame = operation === 'getData' ? encodeGetData(path) : encodeSetData(path, data);
      return { connection, frame };
    }),
  );
}

/**
 * Resolves when the load has stopped and all replies have arrived. The requests in flight form a
 * ring: replies come in order, and each frees the bytes of its request for the next one.
 */
function sendRequests(
  { connection, frame }: Client,
  outstanding: number,
  state: { readonly results: Results; readonly isStopping: boolean },
): Promise<void> {
  const ring = Buffer.alloc(outstanding * frame.length, frame);
  const sentMs = new Float64Array(outstanding);
  let oldest = 0;
  let unanswered = outstanding;
  const send = (first: number, end: number, nowMs: number): void => {
    for (let slot = first; slot < end; slot++) {
      connection.numberRequest(ring, slot * frame.length);
      sentMs[slot] = nowMs;
    }
    const isWhole = end - first === outstanding;
    connection.write(isWhole ? ring : ring.subarray(first * frame.length, end * frame.length));
  };
  return new Promise((resolve, reject) => {
    connection.onFailure = reject;
    connection.onReplies = (count) => {
      if (state.isStopping) {
        unanswered -= count;
        if (unanswered === 0) resolve();
        return;
      }
      const nowMs = performance.now();
      const end = oldest + count;
      state.results.transactions += count;
      for (let slot = oldest; slot < end; slot++)
        state.results.latencies.record(nowMs - sentMs[slot % outstanding]!);
      send(oldest, Math.min(end, outstanding), nowMs);
      if (end > outstanding) send(0, end - outstanding, nowMs);
      oldest = end % outstanding;
    };
    send(0, outstanding, performance.now());
  });
}
