import t from 'tap';
import { ChannelStoppedError } from '../../api/port.ts';
import { isSafeToRetry, ProblemError } from '../../client/transport/request.ts';
import { Writer } from '../support/fake-port.ts';
import { createTestApi } from '../support/test-api.ts';

const unknownId = '0'.repeat(64);

t.test('reads: an orderer that may lack certified blocks denies none', async (t) => {
  const { app, port } = createTestApi(t);
  const paths = [
    '/v1/blocks/1',
    '/v1/blocks/1/header',
    '/v1/blocks/stored?from=1',
    `/v1/transactions/${unknownId}`,
    `/v1/transactions/${unknownId}/receipt`,
  ];
  const statuses = async () =>
    (await Promise.all(paths.map((path) => app.inject(path)))).map(({ statusCode }) => statusCode);
  t.strictSame(await statuses(), [404, 404, 404, 404, 404]);
  port.main.hasNewestBlocks = false;
  t.strictSame(await statuses(), [503, 503, 503, 503, 503]);
  t.equal((await app.inject('/v1/blocks/0')).statusCode, 200, 'it serves the blocks that it has');

  t.capture(port.main, 'watchNewestBlocks', () => {
    setImmediate(() => port.main.extend(new Writer().envelope('late')));
    return () => port.main.height > 1;
  });
  t.match((await app.inject('/v1/blocks/1')).json(), { number: '1' }, 'it waits for the block');
});

t.test('reads: a wait for a height ends with 404 only if no such block is certified', async (t) => {
  const { app, port } = createTestApi(t);
  const path = '/v1/chain?minHeight=2&timeout=0';
  t.match((await app.inject(path)).json(), { code: 'no-such-block' });
  port.main.hasNewestBlocks = false;
  t.match((await app.inject(path)).json(), { code: 'catching-up' });
});

t.test('reads: a list ends only if the orderer has all certified blocks', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(new Writer().envelope('first'));
  const paths = ['/v1/transactions?from=1', '/v1/blocks?from=1'];
  for (const path of paths) t.equal((await app.inject(path)).headers['link'], undefined);
  port.main.hasNewestBlocks = false;
  const checkPages = async (path: string): Promise<void> => {
    const page = await app.inject(path);
    t.equal(page.json().length, 1, 'it serves what it has');
    const [, next = ''] = /<(.*)>; rel="next"/.exec(String(page.headers['link'])) ?? [];
    t.match((await app.inject(next)).json(), { code: 'catching-up' });
  };
  await Promise.all(paths.map(checkPages));
});

t.test('reads: `latest` is not older than a block that was reported as certified', async (t) => {
  const { app, port } = createTestApi(t);
  Object.assign(port.main, { certifiedHeight: 2 });
  t.match((await app.inject('/v1/blocks/latest?timeout=0')).json(), { code: 'catching-up' });
});

t.test('reads: an orderer that has pruned names the blocks for which its 404 holds', async (t) => {
  const { app, port } = createTestApi(t);
  port.main.extend(new Writer().envelope('first'));
  port.main.oldest = 1;
  t.match((await app.inject(`/v1/transactions/${unknownId}`)).json(), { status: 404, oldest: '1' });
});

const postData = (headers: object = {}) =>
  ({
    method: 'POST',
    url: '/v1/transactions?timeout=0',
    headers: { 'content-type': 'text/plain', ...headers },
    payload: 'data',
  }) as const;
const unknownOutcome = { status: 503, code: 'catching-up', outcome: 'unknown' };

t.test('submit: a channel that stops leaves the outcome unknown', async (t) => {
  const { app, port } = createTestApi(t);
  t.capture(port.main, 'submit', () => Promise.reject(new ChannelStoppedError('removed')));
  const problem = (await app.inject(postData())).json();
  t.match(problem, unknownOutcome);
  t.notOk(isSafeToRetry(new ProblemError(problem)), 'a client sends the data to no other orderer');
});

t.test('submit: a key whose block cannot be read leaves the outcome unknown', async (t) => {
  const { app, port } = createTestApi(t);
  const request = postData({ 'idempotency-key': 'key' });
  await app.inject(request);
  port.main.seal();
  port.main.blockOverrides.set(1, { kind: 'damaged', why: 'its checksum is wrong' });
  t.match((await app.inject(request)).json(), unknownOutcome);
});
