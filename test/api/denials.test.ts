import t from 'tap';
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
