/** The calls through a gateway, with the `CoordinationClient` of a build. Each event is a node, and all share a session. */
import type { CoordinationClient } from '../../../coordination/client/client.ts';
import type { Calls, GatewayPlace } from './calls.ts';
import { check, checkData, dataOf, type Event } from './events.ts';

type Exports = { readonly CoordinationClient: typeof CoordinationClient };

const decoder = new TextDecoder();
const pathOf = ({ key }: Event): string => `/${key}`;

export async function openGateway({ module, port }: GatewayPlace): Promise<Calls> {
  const library = (await import(module)) as Exports;
  const client = await library.CoordinationClient.connect({ gateways: [`127.0.0.1:${port}`] });
  return {
    async write(event) {
      const { path } = await client.create(pathOf(event), dataOf(event));
      check(path === pathOf(event), path);
    },
    async writeList(events) {
      const parts = events.map((event) => ({ create: pathOf(event), data: dataOf(event) }));
      const results = await client.transaction(parts);
      check(results.length === events.length, results);
      return [];
    },
    async lookUp(event) {
      const { data } = await client.get(pathOf(event));
      checkData(decoder.decode(data), event);
    },
    close: () => client.close(),
  };
}
