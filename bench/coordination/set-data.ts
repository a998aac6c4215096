/** The load of `verbatim bench --compare-zookeeper`: one setData in each request. */
import type { Load, Results } from '../harness/load.ts';
import { createRequestLoad, type Schedule } from '../harness/request-load.ts';
import { openClients } from './loads.ts';

/** Largest data of a setData: with its path, it is one frame of the size that ZooKeeper accepts. */
export const setDataBytesMax = 1_000_000;

export const setDataModule = import.meta.url;

/** The data of each setData is as large as an envelope. */
export async function openLoad(plan: Schedule, results: Results): Promise<Load> {
  const request = { operation: 'setData', dataBytes: plan.envelopeBytes } as const;
  const clients = await openClients(plan.ports, plan.connections, `load-${plan.index}`, request);
  return createRequestLoad(plan, results, {
    create: (index) => clients[index]!,
    async send({ connection, frame }) {
      const lastSentMs = performance.now();
      await connection.request(frame);
      return { rejected: 0, lastSentMs };
    },
  });
}
