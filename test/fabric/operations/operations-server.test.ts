import t, { type Test } from 'tap';
import { fabricMetrics } from '../../../fabric/operations/channel-metrics.ts';
import { LogLevels } from '../../../fabric/operations/log-levels.ts';
import { createFabricOperations, type RoutesOptions } from '../../../fabric/operations/routes.ts';
import type { Host } from '../../../orderer/host/host.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import { startServer } from '../../support/http-client.ts';
import { createHost, credentialsOf } from '../support/host.ts';
import { MemoryChannel, MemoryRegistrar } from '../support/memory-channels.ts';
import { serverTls } from '../support/server-tls.ts';

async function operations(t: Test, changes: Partial<RoutesOptions> = {}, host?: Host) {
  return createFabricOperations(host ?? (await createHost(t)), {
    log: () => {},
    levels: new LogLevels(),
    version: { version: '1.2.3', commit: 'abc' },
    hasMetrics: false,
    channels: () => [],
    standstillMs: 15_000,
    ...changes,
  });
}

const noQuorum = { name: 'quorum', pass: false, observed: '2', hint: 'no connection to 3' };
const stillFor = (standstillMs: number) => ({
  checks: [noQuorum],
  standstillMs,
});

function twoChannels(): [MemoryChannel, MemoryChannel] {
  const organisation = new TestOrganisation('Org1MSP');
  const create = (channel: string) =>
    new MemoryChannel({ config: memoryConfig([organisation], { channel }) });
  return [create('a'), create('b')];
}

t.test('operations: /healthz fails when a channel has stood still for a while', async (t) => {
  const [a, b] = twoChannels();
  const send = await startServer(t, await operations(t, { channels: () => [a, b] }));
  a.health = stillFor(14_000);
  const healthy = await send('GET', '/healthz', { headers: { 'x-request-id': 'probe-1' } });
  t.equal(healthy.status, 200);
  t.match(JSON.parse(healthy.text), { status: 'OK', time: /^\d{4}-.*Z$/ });
  t.equal(healthy.headers['x-request-id'], 'probe-1');
  a.health = stillFor(15_000);
  const unhealthy = await send('GET', '/healthz');
  t.equal(unhealthy.status, 503);
  const reason = 'channel a has stood still for 15 s: quorum: no connection to 3';
  t.match(JSON.parse(unhealthy.text), {
    status: 'Service Unavailable',
    failed_checks: [{ component: 'channels', reason }],
  });
  t.match(unhealthy.headers['x-request-id'], /^[\da-f-]{36}$/);
  t.equal((await send('POST', '/healthz')).status, 405);
  a.relation = 'follower';
  t.equal((await send('GET', '/healthz')).status, 200);
});

t.test('operations: the kubelet learns only of a long standstill of all channels', async (t) => {
  const [a, b] = twoChannels();
  const send = await startServer(t, await operations(t, { channels: () => [a, b] }));
  const probe = async () =>
    (await send('GET', '/healthz', { headers: { 'user-agent': 'kube-probe/1.34' } })).status;
  a.health = stillFor(3_600_000);
  t.equal(await probe(), 200);
  b.health = stillFor(600_000);
  t.equal(await probe(), 200);
  b.health = stillFor(900_000);
  t.equal(await probe(), 503);
});

t.test('operations: /readyz has the checks of each channel', async (t) => {
  const [a, b] = twoChannels();
  let channels: MemoryChannel[] | undefined;
  const send = await startServer(t, await operations(t, { channels: () => channels }));
  const statusWith = async (...next: MemoryChannel[]) => {
    channels = next;
    return (await send('GET', '/readyz')).status;
  };
  t.equal((await send('GET', '/readyz')).status, 503, 'while the orderer starts');
  t.equal(await statusWith(), 200);
  t.equal(await statusWith(a, b), 200);
  b.health = stillFor(0);
  t.equal(await statusWith(a, b), 503);
  t.strictSame(JSON.parse((await send('GET', '/readyz')).text), {
    ready: false,
    channels: [
      { name: 'a', relation: 'consenter', ready: true, height: 1, checks: [] },
      { name: 'b', relation: 'consenter', ready: false, height: 1, checks: [noQuorum] },
    ],
  });
  b.relation = 'follower';
  t.equal(await statusWith(a, b), 200);
  t.equal(await statusWith(b), 503);
});

t.test('operations: /version names version and commit', async (t) => {
  const send = await startServer(t, await operations(t));
  const { status, text, headers } = await send('GET', '/version');
  t.strictSame([status, JSON.parse(text)], [200, { CommitSHA: 'abc', Version: '1.2.3' }]);
  t.equal(headers['content-type'], 'application/json');
  const refused = await send('PUT', '/version');
  t.equal(refused.status, 400);
  t.strictSame(JSON.parse(refused.text), { Error: 'invalid request method: PUT' });
});

t.test('operations: /logspec reads and sets the levels', async (t) => {
  const levels = new LogLevels();
  const send = await startServer(t, await operations(t, { levels }));
  const put = (body: string) => send('PUT', '/logspec', { body });
  t.strictSame(JSON.parse((await send('GET', '/logspec')).text), { spec: 'info' });
  const set = await put('{"spec":"grpc=debug:info"}');
  t.strictSame([set.status, set.text], [204, '']);
  t.equal(levels.spec, 'grpc=debug:info');
  const invalid = await put('{"spec":"loud"}');
  t.equal(invalid.status, 400);
  t.strictSame(JSON.parse(invalid.text), {
    error: "invalid logging specification 'loud': bad segment 'loud'",
  });
  for (const body of ['', 'info', '{"spec":5}', 'x'.repeat(1_000_000)])
    t.match(await put(body), { status: 400, text: /^\{"error":"/ }, body.slice(0, 20));
  t.match(await put('x'.repeat(1_000_000)), { text: /request body too large/ });
  const deleted = await send('DELETE', '/logspec');
  t.strictSame(
    [deleted.status, deleted.text],
    [400, '{"error":"invalid request method: DELETE"}\n'],
  );
  t.equal(levels.spec, 'grpc=debug:info');
});

t.test('operations: /metrics has Fabric’s names for each channel, if metrics are on', async (t) => {
  const config = memoryConfig([new TestOrganisation('Org1MSP')]);
  const raft = memoryConfig([], {
    channel: 'raft',
    consensus: { ...config.consensus, type: 'etcdraft' },
  });
  const registrar = new MemoryRegistrar([
    new MemoryChannel({ config }),
    new MemoryChannel({ config: raft, relation: 'follower', status: 'onboarding' }),
  ]);
  const host = await createHost(t);
  host.metrics.add(() => fabricMetrics(registrar.channels));
  const send = await startServer(t, await operations(t, { hasMetrics: true }, host));
  const { status, headers, text } = await send('GET', '/metrics');
  t.equal(status, 200);
  t.equal(headers['content-type'], 'text/plain; version=0.0.4; charset=utf-8');
  t.strictSame(
    text.split('\n').filter((line) => !/^(#|process_|verbatim_|$)/.test(line)),
    [
      'consensus_BFT_cluster_size{channel="mychannel"} 0',
      'consensus_BFT_committed_block_number{channel="mychannel"} 0',
      'consensus_BFT_is_leader{channel="mychannel"} 1',
      'consensus_BFT_leader_id{channel="mychannel"} 1',
      'ledger_blockchain_height{channel="mychannel"} 1',
      'ledger_blockchain_height{channel="raft"} 1',
      'participation_consensus_relation{channel="mychannel"} 1',
      'participation_consensus_relation{channel="raft"} 2',
      'participation_status{channel="mychannel"} 1',
      'participation_status{channel="raft"} 2',
    ],
  );
  const without = await startServer(t, await operations(t));
  t.equal((await without('GET', '/metrics')).status, 404);
  t.match(await without('GET', '/'), { status: 404, text: '404 page not found\n' });
});

t.test('operations: with TLS, levels and metrics need a client certificate', async (t) => {
  const authority = new TestAuthority('tls');
  const client = authority.issue({ name: 'client' });
  const stranger = new TestAuthority('other').issue({ name: 'client' });
  const tls = serverTls(authority, { clientAuthRequired: false });
  const send = await startServer(
    t,
    await operations(t, { getTls: credentialsOf(tls), hasMetrics: true }),
  );
  const ca = authority.certificate;
  const known = { ca, cert: client.certificate, key: client.privateKeyPem };
  const unknown = { ca, cert: stranger.certificate, key: stranger.privateKeyPem };
  const statusOf = async (path: string, options: typeof known | { ca: string }) =>
    (await send('GET', path, { tls: options })).status;
  for (const path of ['/healthz', '/version']) t.equal(await statusOf(path, { ca }), 200, path);
  for (const path of ['/logspec', '/metrics']) {
    t.equal(await statusOf(path, { ca }), 401, path);
    t.equal(await statusOf(path, known), 200, path);
  }
  const refusal = { code: /^(ERR_SSL_|ECONNRESET|EPIPE)/ };
  await t.rejects(
    statusOf('/healthz', unknown),
    refusal,
    'a certificate of another authority is refused',
  );
  t.match(await send('GET', '/healthz'), { status: 400, text: /This port uses TLS/ });

  const strict = await startServer(
    t,
    await operations(t, { getTls: credentialsOf({ ...tls, clientAuthRequired: true }) }),
  );
  await t.rejects(strict('GET', '/healthz', { tls: { ca } }), refusal, 'no certificate');
  t.equal((await strict('GET', '/healthz', { tls: known })).status, 200);
  const closed = await startServer(
    t,
    await operations(t, { getTls: credentialsOf({ ...tls, clientRoots: [] }) }),
  );
  await t.rejects(closed('GET', '/healthz', { tls: known }), refusal, 'no authorities, no clients');
});
