/** Tests the API of an orderer with several channels. */
import t from 'tap';
import { AccessControl } from '../../api/access/access-control.ts';
import { hashToken } from '../../api/access/client-list.ts';
import { ChannelStoppedError } from '../../api/port.ts';
import { schemas } from '../../api/rest/schemas.ts';
import { buildServer } from '../../api/rest/server.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { isValid } from '../support/json-schema.ts';
import { RawHttpConnection } from '../support/raw-http-connection.ts';
import { SeveralChannels } from '../support/several-channels.ts';
import { createTestApi } from '../support/test-api.ts';
import { until } from '../support/until.ts';
import { bearer, policyOf, testClients } from './guarded-api.ts';

type Test = { teardown(callback: () => unknown): void };

function createApi(t: Test, defaultChannel: string | undefined, access = new AccessControl()) {
  const port = new SeveralChannels(['main', 'shop'], defaultChannel);
  const errors: object[] = [];
  const app = buildServer(port, {
    crypto: nodeCrypto,
    access,
    logger: { error: (fields) => errors.push(fields) },
  });
  t.teardown(() => app.close());
  return { port, app, errors };
}

t.test('base URL: serves the whole interface for its channel, with links below it', async (t) => {
  const { app } = createApi(t, 'main');
  const get = async (url: string) =>
    (await app.inject({ url, headers: { 'x-forwarded-prefix': '/p' } })).json();
  t.match(await get('/channels/shop'), {
    channel: 'shop',
    links: { chain: '/p/channels/shop/v1/chain' },
  });
  t.equal((await get('/channels/shop/v1/chain')).channel, 'shop');
  t.equal((await get('/v1/channels/shop/chain')).channel, 'shop');
  t.equal((await get('/v1/chain')).channel, 'main');
  t.equal(
    (await get('/channels/shop/v1/blocks/7')).type,
    '/p/channels/shop/problems/no-such-block',
  );
  t.equal((await get('/channels/shop/v1/channels')).channels[0].url, '/p/channels/main');
  for (const path of ['', '/readyz', '/v1/chain'])
    t.equal((await get(`/channels/other${path}`)).code, 'no-such-channel', path);
});

t.test('base URL: without a default channel, other URLs name the base URLs', async (t) => {
  const { app } = createApi(t, undefined);
  for (const url of ['/', '/readyz', '/v1/chain'])
    t.match((await app.inject(url)).json(), {
      status: 404,
      detail: '/channels/main, /channels/shop',
    });
  for (const url of ['/livez', '/docs', '/v1/channels'])
    t.equal((await app.inject(url)).statusCode, 200, url);
});

t.test('stopped channel: ends its streams and responds with 503; the others go on', async (t) => {
  const { app, port, errors } = createApi(t, 'main');
  const shop = port.channel('shop')!;
  shop.cluster = () => Promise.reject(new ChannelStoppedError());
  t.equal((await app.inject('/channels/shop/v1/cluster')).json().code, 'shutting-down');
  const stream = app.inject('/channels/shop/v1/blocks/stream?from=1').then(({ body }) => body);
  await until(() => shop.heightCallbacks.size === 1);
  shop.stopping.abort();
  t.match(await stream, '{"from":"1","reason":"restart"}');
  t.match((await app.inject('/channels/shop/v1/chain')).json(), {
    status: 503,
    detail: 'not running',
  });
  t.equal((await app.inject('/channels/shop/readyz')).statusCode, 503);
  t.equal((await app.inject('/v1/chain')).statusCode, 200);
  const list = (await app.inject('/v1/channels')).json();
  t.match(list.channels, [
    { default: true, ready: true },
    { ready: false, notReady: ['channel: failed'] },
  ]);
  t.ok(isValid(schemas, schemas.Channels, list));
  const { genesis } = port.open('shop').chain();
  t.equal((await app.inject('/channels/shop/v1/blocks/0')).json().hash, genesis);
  t.strictSame(errors, []);
});

t.test('simple submissions: reach the channel that has the name now', async (t) => {
  const { app, port } = createApi(t, 'main');
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  app.server.on('request', () => t.fail('the request has reached fastify'));
  const connection = new RawHttpConnection(Number(new URL(url).port));
  t.teardown(() => connection.socket.destroy());
  const request =
    'POST /channels/shop/v1/transactions HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\nContent-Length: 1\r\n\r\na';
  connection.send(request);
  await connection.waitFor(/location: \/channels\/shop\/v1\/transactions\//);
  await port.participation?.remove('shop');
  connection.send(request);
  await connection.waitFor(/no-such-channel/);
  const shop = port.open('shop');
  connection.send(request);
  await until(() => shop.height === 2);
  t.equal(port.channel('main')?.height, 1);
});

t.test('channels: only administrators join and remove them', async (t) => {
  const admin = { roles: ['administrator' as const], tokenSha256: hashToken('admin') };
  const policy = policyOf({ ...testClients, admin });
  const { app, port } = createApi(t, 'main', new AccessControl(() => policy));
  const type = { 'content-type': 'application/octet-stream' };
  const join = (payload: string, token = 'admin') =>
    app.inject({
      method: 'POST',
      url: '/v1/channels',
      headers: { ...type, ...bearer(token) },
      payload,
    });
  const remove = (name: string, token = 'admin') =>
    app.inject({ method: 'DELETE', url: `/v1/channels/${name}`, headers: bearer(token) });
  for (const token of ['reader', 'writer', 'operator']) {
    t.equal((await join('new', token)).json().code, 'not-an-administrator');
    t.equal((await remove('shop', token)).json().code, 'not-an-administrator');
  }
  t.notMatch((await app.inject('/channels/other/readyz')).body, 'shop', 'only readers learn names');
  t.match(await join('new'), { statusCode: 201, headers: { location: '/channels/new' } });
  t.equal((await join('new')).statusCode, 200);
  t.match((await join('taken')).json(), { code: 'channel-conflict', detail: 'another block 0' });
  t.equal((await remove('shop')).statusCode, 204);
  t.equal((await remove('shop')).json().code, 'no-such-channel');
  t.strictSame([...port.joined.keys()], ['main', 'new']);
  port.participation = undefined;
  t.match((await remove('new')).json(), { status: 404, detail: 'osnadmin' });
});

t.test(
  'channels: a failed check with an empty hint is listed with its observed value',
  async (t) => {
    const { app, port } = createTestApi(t);
    port.failingChecks = [{ name: 'lag', pass: false, observed: 'catching up', hint: '' }];
    const { channels } = (await app.inject('/v1/channels')).json();
    t.strictSame(channels[0].notReady, ['lag: catching up']);
  },
);
