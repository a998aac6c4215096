/** The load of `verbatim bench --compare-zookeeper`: one setData in each request. */
import type { Load, Results } from '../harness/load.ts';
import { createRequestLoad, type Schedule } from '../harness/request-load.ts';
import { openClients } from './loads.ts';

export const setDataModule = import.meta.url;

/**
 * The data of each setData is as large as an envelope. Requests go to the servers in turn, as those
 * of other services do. A server without an idle session is skipped, because opening one is a write.
 */
export async function openLoad(plan: Schedule, results: Results): Promise<Load> {
  const request = { operation: 'setData', dataBytes: plan.envelopeBytes } as const;
  const perServer = Math.ceil(plan.connections / plan.ports.length);
  const idleByServer = await Promise.all(
    plan.ports.map((port) => openClients([port], perServer, `load-${plan.index}`, request)),
  );
  let turn = 0;
  return createRequestLoad(plan, results, {
    create: () => undefined,
    async send() {
      while (idleByServer[turn % idleByServer.length]!.length === 0) turn++;
      const idle = idleByServer[turn++ % idleByServer.length]!;
      const client = idle.pop()!;
      const lastSentMs = performance.now();
      await client.connection.request(client.frame);
      idle.push(client);
      return { rejected: 0, lastSentMs };
    },
  });
}
