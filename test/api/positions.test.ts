/** Positions with hashes, as a follower without the client library uses them. */
import t, { type Test } from 'tap';
import { formatPosition, parsePosition } from '../../api/formats/positions.ts';
import { Writer } from '../support/fake-port.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { createTestApi, startTestApi } from '../support/test-api.ts';

const idsOf = (body: string): string[] => body.match(/(?<=^id: ).*/gm) ?? [];
const streams = ['blocks', 'headers', 'transactions'].map((name) => `/v1/${name}/stream`);
const replaced = { status: 409, code: 'history-replaced', detail: /restored from a backup/ };

/** An orderer with the blocks 0 to 3, each of the last three with two transactions. */
async function startOrderer(t: Test) {
  const api = await startTestApi(t, {}, { heartbeatIntervalMs: 5 });
  const chain = new SignedChain(4);
  for (const _ of 'abc') chain.extend('x', 'y');
  serveBlocks(api.port.main, chain.blocks);
  const hashOf = async (number: number): Promise<string> =>
    (await api.app.inject(`/v1/blocks/${number}/header`)).json().hash;
  return { ...api, chain, hashes: await Promise.all([0, 1, 2, 3].map(hashOf)) };
}

/** A server that has cached nothing, as after a restore. */
function serve(t: Test, { blocks }: SignedChain) {
  const api = createTestApi(t);
  serveBlocks(api.port.main, blocks);
  return api;
}

t.test('positions: a text is accepted only in the form in which it is written', async (t) => {
  let seed = 1;
  const random = (count: number): number => {
    seed = (seed * 48_271) % 0x7fff_ffff;
    return seed % count;
  };
  const parts = ['0', '7', '12', ':', '@', '-1', 'a'.repeat(64), 'A'.repeat(64), ' ', '\n'];
  const texts = Array.from({ length: 20_000 }, () =>
    Array.from({ length: 1 + random(5) }, () => parts[random(parts.length)]).join(''),
  );
  const accepted = texts.filter((text) => parsePosition(text) !== undefined);
  const rewritten = accepted.map((text) => {
    const { block, index, known } = parsePosition(text)!;
    if (index === 0) return formatPosition(block - 1, known?.hash);
    return formatPosition(block, known?.hash, index - 1);
  });
  t.ok(accepted.some((text) => text.includes('@')));
  t.strictSame(rewritten, accepted);
});

t.test('streams: ids have hashes by default, and each of them resumes', async (t) => {
  const { app, hashes } = await startOrderer(t);
  for (const stream of streams) {
    const url = `${stream}?from=1&until=3`;
    const plain = idsOf((await app.inject(`${url}&positions=plain`)).body);
    const ids = idsOf((await app.inject(url)).body);
    t.strictSame(idsOf((await app.inject(`${url}&positions=hashed`)).body), ids);
    t.strictSame(idsOf((await app.inject(`${url}&after=0`)).body), ids, 'after a plain position');
    const withHash = (id: string): string => `${id}@${hashes[Number.parseInt(id, 10)]}`;
    t.strictSame(ids, ['0', ...plain].map(withHash), stream);
    for (const [index, id] of ids.slice(0, -1).entries()) {
      const byHeader = { url: `${url}&after=${ids[0]}`, headers: { 'last-event-id': id } };
      t.strictSame(idsOf((await app.inject(byHeader)).body), ids.slice(index));
      t.strictSame(idsOf((await app.inject(`${url}&after=${id}`)).body), ids.slice(index));
    }
    t.equal((await app.inject(`${url}&after=${ids.at(-1)}`)).statusCode, 204);
    t.match((await app.inject(`${url}&after=1@ab`)).json(), { errors: [{ pointer: 'after' }] });
  }
});

t.test('streams: a follower without a match gets positions with hashes, too', async (t) => {
  const { app, port } = createTestApi(t);
  for (const data of 'abc') port.main.extend(new Writer().envelope(data));
  const url = '/v1/transactions/stream?from=1&until=3&creator=Nobody&positions=hashed';
  t.equal(idsOf((await app.inject(url)).body).at(-1), `3@${port.main.chain().tip}`);
});

t.test('streams: a position in a replaced history is an error', async (t) => {
  const { chain, hashes } = await startOrderer(t);
  const requests = [
    ...[...streams, '/v1/blocks/stored/stream'].map((path) => `${path}?after=3@${hashes[3]}`),
    `/v1/blocks/stream?until=3&after=3@${hashes[3]}`,
    `/v1/transactions/stream?creator=Nobody&after=3:0@${hashes[3]}`,
    { url: '/v1/blocks/stream', headers: { 'last-event-id': `3@${hashes[3]}` } },
  ];
  const check = async ({ app }: ReturnType<typeof serve>, name: string): Promise<void> => {
    for (const request of requests) t.match((await app.inject(request)).json(), replaced, name);
  };
  chain.blocks.length = 2;
  await check(serve(t, chain), 'a shorter chain');
  for (const data of 'defg') chain.extend(data);
  await check(serve(t, chain), 'a chain that has grown with other blocks');
  await check(serve(t, new SignedChain(4)), 'a channel that was added again');
  const { app } = serve(t, chain);
  t.match((await app.inject(`/v1/blocks/stream?until=2&after=1@${hashes[1]}`)).body, 'id: 2@');
});

t.test('streams: the oldest block proves the position before it', async (t) => {
  const { chain, hashes } = await startOrderer(t);
  const { app, port } = serve(t, chain);
  port.main.oldest = 3;
  const after = (position: string) => app.inject(`${streams[2]}?until=3&after=${position}`);
  t.match((await after(`2@${hashes[2]}`)).body, `id: 3:0@${hashes[3]}`);
  t.match((await after(`2@${hashes[1]}`)).json(), replaced);
  for (const position of [`2:0@${hashes[2]}`, `1@${hashes[1]}`])
    t.match((await after(position)).json(), { status: 410, code: 'pruned' });
});

t.test('streams: an orderer that may only be behind waits, and then compares', async (t) => {
  const { chain, port, tcpPort, app } = await startOrderer(t);
  chain.extend('late');
  const { hash } = (await serve(t, chain).app.inject('/v1/blocks/4/header')).json();
  const late = chain.blocks.pop()!;
  port.main.hasNewestBlocks = false;
  const [same, other, beyond] = [`4@${hash}`, `4@${'0'.repeat(64)}`, `9@${hash}`].map((position) =>
    new RawHttpConnection(tcpPort).send(
      `GET /v1/blocks/stream?after=${position} HTTP/1.1\r\nHost: x\r\n\r\n`,
    ),
  );
  const stored = await app.inject(`/v1/blocks/stored/stream?after=4@${hash}`);
  t.match(stored.json(), { code: 'catching-up' });
  for (const each of [same, other, beyond]) await each!.waitFor(/: heartbeat/);
  chain.blocks.push(late);
  chain.extend('next');
  t.notMatch(await same!.waitFor(/id: 5@\w{64}\nevent: block/), 'history-replaced');
  same!.socket.destroy();
  t.notMatch(await other!.waitFor(/"reason":"history-replaced"/), 'event: block');
  port.main.hasNewestBlocks = true;
  t.notMatch(await beyond!.waitFor(/"reason":"history-replaced"/), 'event: block');
});
