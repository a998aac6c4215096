/** The calls through `node:http` with keep-alive: at the sidecar, and the same requests at one orderer, unverified. */
import { Agent, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ItemJson } from '../../../api/formats/json-types.ts';
import { type Calls, type HttpPlace, tailBlocks } from './calls.ts';
import { check, checkData, checkProof, dataOf, type Range, Tally } from './events.ts';

/** Below the time after which the servers close an idle connection. */
const idleMsMax = 30_000;
const repeatPauseMs = 10;
const pageLength = 1000;
const path = '/v1/transactions';

type Post = { readonly headers: OutgoingHttpHeaders; readonly body: string };

const postOf = (type: string, key: string, body: string): Post => ({
  headers: { 'content-type': type, 'idempotency-key': key },
  body,
});

const filterOf = ({ from }: Range): string => `from=${from ?? 'oldest'}&type=MESSAGE&decode=text`;

const readText = (response: IncomingMessage): Promise<string> =>
  new Promise((resolve, reject) => {
    let text = '';
    response.on('data', (chunk) => {
      text += chunk;
    });
    response.on('end', () => resolve(text)).on('error', reject);
  });

export function openHttp(place: HttpPlace): Calls {
  const { hostname, port } = new URL(place.url);
  const agent = new Agent({ keepAlive: true, timeout: idleMsMax });
  const isOrderer = place.kind === 'orderer';
  const writePath = isOrderer ? `${path}?wait=certified` : path;
  const writer = isOrderer ? `&identity=${encodeURIComponent(place.identity)}` : '';

  /** Resolves to a response with 200. It repeats the request after 202 and 503, as the manual says. */
  async function send(path: string, post?: Post): Promise<IncomingMessage> {
    const options = { hostname, port, path, agent, method: post && 'POST', headers: post?.headers };
    for (; ; await sleep(repeatPauseMs)) {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(options, resolve).on('error', reject).end(post?.body);
      });
      const status = response.setEncoding('utf8').statusCode;
      if (status === 200) return response;
      check(status === 202 || status === 503, `${status} ${await readText(response)}`);
    }
  }
  const fetchJson = async (path: string, post?: Post) =>
    JSON.parse(await readText(await send(path, post)));

  return {
    async write(event) {
      const answer = await fetchJson(writePath, postOf('text/plain', event.key, dataOf(event)));
      check(answer.status === 'certified', answer);
    },
    async writeList(events) {
      const post = postOf('application/x-ndjson', events[0]!.key, events.map(dataOf).join('\n'));
      for (; ; await sleep(repeatPauseMs)) {
        const items: ItemJson[] = await fetchJson(writePath, post);
        if (items.some(({ status }) => status === 503)) continue;
        check(items.length === events.length && items.every(({ status }) => status === 200), items);
        return [];
      }
    },
    async lookUp(event) {
      const { data } = await fetchJson(`${path}/by-key?key=${event.key}&decode=text${writer}`);
      checkData(data, event);
    },
    prove: async (event) =>
      checkProof(await readText(await send(`${path}/${event.id}/proof`)), event),
    async follow(range) {
      const tally = new Tally(range);
      let rest = '';
      for await (const chunk of await send(`${path}/stream?${filterOf(range)}&positions=hashed`)) {
        const messages = (rest + chunk).split('\n\n');
        rest = messages.pop()!;
        for (const message of messages) {
          const [, json] = /^event: transaction\ndata: (.*)/m.exec(message) ?? [];
          if (json !== undefined) tally.add(JSON.parse(json).data);
        }
        if (tally.isComplete) break;
      }
      tally.checkComplete();
    },
    async readPages(range) {
      const tally = new Tally(range);
      let next: string | undefined = `${path}?${filterOf(range)}&limit=${pageLength}`;
      while (next !== undefined) {
        const response = await send(next);
        for (const { data } of JSON.parse(await readText(response))) tally.add(data);
        next = /<(.*)>/.exec(`${response.headers['link']}`)?.[1];
      }
      tally.checkComplete();
    },
    async status() {
      const cluster = await fetchJson('/v1/cluster');
      check(cluster.provider !== undefined, cluster);
    },
    async tail() {
      const blocks = await fetchJson(`/v1/blocks?order=desc&limit=${tailBlocks}&transactions=none`);
      check(blocks.length > 0, blocks);
    },
  };
}
