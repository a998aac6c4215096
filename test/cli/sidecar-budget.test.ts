/** What the sidecar holds while its orderers answer nothing. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { costs } from '../../cli/sidecar/budget.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { until } from '../support/until.ts';
import { startTestSidecar } from './test-sidecar.ts';

const budgetBytes = 64 << 20;

async function start(t: Test) {
  const frozen = createServer((request) => request.resume()).listen(0, '127.0.0.1');
  await once(frozen, 'listening');
  t.teardown(() => frozen.close().closeAllConnections());
  const orderers = [`http://127.0.0.1:${(frozen.address() as AddressInfo).port}`];
  const sidecar = await startTestSidecar(t, orderers, new SignedChain(4).blocks[0]!, {
    budgetBytes,
  });
  const left = new AbortController();
  const send = (path: string, init: RequestInit = {}) =>
    fetch(`${sidecar.url}/v1/${path}`, { ...init, signal: left.signal });
  const post = (body: string | Uint8Array<ArrayBuffer>, headers: object = {}) =>
    send('transactions', {
      method: 'POST',
      body,
      headers: { 'content-type': 'text/plain', ...headers },
    });
  const untilHeld = (isReached: (bytes: number) => boolean) =>
    until(async () => isReached((await sidecar.readMetric('held_bytes'))[0]!));
  return { ...sidecar, left, send, post, untilHeld };
}

const ignore = (response: Promise<Response>): void => void response.catch(() => {});

async function refusalOf(sent: Promise<Response>) {
  const response = await sent;
  return [
    response.status,
    response.headers.get('retry-after'),
    JSON.parse(await response.text()).code,
  ];
}

const full = [503, '1', 'sidecar-full'];

t.test('sidecar budget: a full one refuses every form of a large request', async (t) => {
  const { tcpPort, left, send, post, untilHeld, logged, readMetric } = await start(t);
  const large = 'x'.repeat(Math.floor((25 << 20) / costs.bodyFactor));
  for (const _ of 'ab') ignore(post(large));
  await untilHeld((bytes) => bytes > 50 << 20);

  const head = 'POST /v1/transactions HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\n';
  const announced = new RawHttpConnection(tcpPort).send(
    `${head}Expect: 100-continue\r\nContent-Length: ${large.length}\r\n\r\n`,
  );
  t.ok((await announced.waitFor(/sidecar-full/)).startsWith('HTTP/1.1 503'), 'before its body');
  const unfinished = new RawHttpConnection(tcpPort).send(
    `${head}Transfer-Encoding: chunked\r\n\r\n${large.length.toString(16)}\r\n${large}`,
  );
  t.ok((await unfinished.waitFor(/sidecar-full/)).startsWith('HTTP/1.1 503'), 'without a length');
  for (const { socket } of [announced, unfinished]) socket.destroy();
  t.strictSame(await refusalOf(post(gzipSync(large), { 'content-encoding': 'gzip' })), full);
  const lines = post('1\n'.repeat(10_000), { 'content-type': 'application/x-ndjson' });
  t.strictSame(await refusalOf(lines), full, 'few bytes with many items');
  t.strictSame(await refusalOf(send('blocks')), full);
  t.equal(logged.filter(({ code }) => code === 'sidecar-full').length, 1);

  const [before = 0] = await readMetric('held_bytes');
  ignore(post('small'));
  await untilHeld((bytes) => bytes > before);
  left.abort();
  await untilHeld((bytes) => bytes === 0);
  const countOf = (status: number) =>
    readMetric(`request_duration_seconds_count{operation="submitTransactions",status="${status}"}`);
  t.strictSame([await countOf(200), await countOf(499), await countOf(503)], [[], [3], [4]]);
});

t.test('sidecar budget: reads wait for a turn, and end when their clients leave', async (t) => {
  const { left, send, untilHeld, readMetric } = await start(t);
  for (let count = 0; count < 20; count++)
    for (const path of ['blocks', `transactions/${'0'.repeat(64)}`]) ignore(send(path));
  const expected = costs.pageBytes + budgetBytes / 4 + 40 * costs.requestBytes;
  await untilHeld((bytes) => bytes >= expected);
  t.strictSame(await readMetric('held_bytes'), [expected]);
  left.abort();
  await untilHeld((bytes) => bytes === 0);
});
