/** What the streams of the sidecar share, and what they must not share. */
import t, { type Test } from 'tap';
import type { FeedBlock } from '../../cli/sidecar/feed.ts';
import { type Follow, SharedBlocks } from '../../cli/sidecar/shared-blocks.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { serveBlocks } from '../support/served-blocks.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';
import { startTestSidecar } from './test-sidecar.ts';

const dataOf = (text: string): string[] => text.match(/(?<="data":")\w/g) ?? [];

async function start(t: Test, blocks: readonly (readonly string[])[]) {
  const chain = new SignedChain(4);
  for (const data of blocks) chain.extend(...data);
  const orderer = await startTestApi(t, {}, { heartbeatIntervalMs: 20, blockCacheBytesMax: 0 });
  serveBlocks(orderer.port.main, chain.blocks);
  const sidecar = await startTestSidecar(t, [orderer.url], chain.blocks[0]!, { sign: undefined });
  const path = '/v1/transactions/stream?type=MESSAGE&decode=text';
  const open = (query: string): RawHttpConnection => {
    const connection = new RawHttpConnection(sidecar.tcpPort);
    t.teardown(() => connection.socket.destroy());
    return connection.send(`GET ${path}&${query} HTTP/1.0\r\n\r\n`);
  };
  const read = async (query: string) => (await fetch(`${sidecar.url}${path}&${query}`)).text();
  return { chain, upstreams: orderer.app.api.streams, ...sidecar, open, read };
}

t.test('sidecar streams: many share one feed, which ends with the last of them', async (t) => {
  const { chain, upstreams, open, app, readMetric } = await start(t, [['a'], ['b', 'c']]);
  const streams = Array.from({ length: 50 }, (_, row) => open(`from=${1 + (row % 2)}`));
  await Promise.all(streams.map((each) => each.waitFor(/"data":"c"/)));
  chain.extend('d');
  const texts = await Promise.all(streams.map((each) => each.waitFor(/"data":"d"/)));
  t.strictSame(new Set(texts.map((text) => dataOf(text).join(''))), new Set(['abcd', 'bcd']));
  await until(() => upstreams.size === 1);
  for (const { socket } of streams) socket.destroy();
  await until(() => upstreams.size + app.api.streams.size === 0);
  t.strictSame(await readMetric('held_bytes'), [0]);
});

t.test('sidecar streams: those that read nothing hold one chunk, and delay nobody', async (t) => {
  const letters = [...'abcdefghijklmnopqrst'];
  const { app, open, read } = await start(
    t,
    letters.map((letter) => [letter.repeat(900_000)]),
  );
  for (let count = 0; count < 30; count++) open('from=1').socket.pause();
  await until(() => app.api.streams.size === 30 && app.api.responseBuffers.bytes > 0);
  t.strictSame(dataOf(await read('from=1&until=20')), letters);
  t.equal(app.api.streams.size, 30);
  t.ok(app.api.responseBuffers.bytes < 10 * 900_000, 'a shared chunk counts once');
});

t.test('sidecar streams: one waits for a block or a time that is yet to come', async (t) => {
  const { chain, open } = await start(t, [['a']]);
  const [byNumber, byTime] = [open('from=3&until=3'), open('from=2999-01-01T00:00:00Z&until=3')];
  await Promise.all([byNumber, byTime].map((each) => each.waitFor(/retry/)));
  for (const data of 'bc') chain.extend(data);
  t.strictSame(dataOf(await byNumber.waitFor(/event: end/)), ['c']);
  t.strictSame(dataOf(await byTime.waitFor(/event: end/)), []);
});

t.test('sidecar streams: no shared block outlives a restore', async (t) => {
  const { chain, open, read } = await start(t, [['a'], ['b'], ['c']]);
  const earlier = open('from=1');
  const [position] = /(?<=id: )3@\w{64}/.exec(await earlier.waitFor(/id: 3@\w{64}/))!;
  chain.blocks.length = 2;
  for (const data of 'xy') chain.extend(data);
  t.strictSame(dataOf(await read('from=1&until=3')), [...'axy']);
  t.equal(JSON.parse(await read(`after=${position}`)).code, 'history-replaced');
  t.strictSame(dataOf(await earlier.waitFor(/"reason":"history-replaced"/)), [...'abc']);
});

t.test('sidecar streams: a stream is told where to resume when the sidecar stops', async (t) => {
  const { app, open } = await start(t, [['a']]);
  const stream = open('from=1');
  await stream.waitFor(/"data":"a"/);
  await app.close();
  t.ok(await stream.waitFor(/event: resume\ndata: {"from":"2","reason":"restart"}/));
});

t.test('shared blocks: streams at many positions take turns with few feeds', async (t) => {
  const signals: AbortSignal[] = [];
  let openMax = 0;
  const follow: Follow = async function* (link, _until, signal) {
    signals.push(signal);
    openMax = Math.max(openMax, signals.filter(({ aborted }) => !aborted).length);
    for (let { number } = link; ; number++) {
      await new Promise(setImmediate);
      const header = { number: `${number}`, hash: `${number}`, previousHash: `${number - 1}` };
      yield { header, size: 1 << 20, envelopes: [] } as unknown as FeedBlock;
    }
  };
  const shared = new SharedBlocks(follow, 48 << 20);
  const never = new AbortController().signal;
  const readTen = async (first: number): Promise<number[]> => {
    const numbers: number[] = [];
    for (let number = first; number < first + 10; number++) {
      const link = { number, previousHash: `${number - 1}` };
      const found =
        shared.find(link.previousHash) ?? (await shared.wait(link, Infinity, 60_000, never));
      numbers.push(Number(found!.block.header.number));
    }
    return numbers;
  };
  const firsts = Array.from({ length: 9 }, (_, row) => 100 * row + 1);
  t.strictSame(
    await Promise.all(firsts.map(readTen)),
    firsts.map((first) => Array.from({ length: 10 }, (_, row) => first + row)),
  );
  t.equal(openMax, 3);
  shared.clear();
  t.ok(signals.every(({ aborted }) => aborted));
});
