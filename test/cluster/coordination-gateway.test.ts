/** Gateways as operators run them: settings, users, probes and limits, with real clients. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import t from 'tap';
import { createAuthority, issueCertificate } from '../../cli/fabric/certificate.ts';
import { opcodes } from '../../coordination/wire/protocol.ts';
import { driverFile, startProgram } from '../coordination/clients/program.ts';
import { skipReason } from '../coordination/installed-zookeeper.ts';
import { type GatewayProcess, startNetwork } from '../coordination/processes.ts';
import { jute, RawClient, sendWord } from '../coordination/raw-client.ts';
import { connectClient } from '../coordination/service.ts';
import { until } from '../support/until.ts';

const jars = [
  ...['curator-client', 'curator-framework', 'curator-recipes', 'guava'],
  ...['slf4j-api', 'slf4j-nop', 'zookeeper', 'zookeeper-jute'],
].map((name) => `/usr/share/java/${name}.jar`);
const python = ['kazoo', 'puresasl'].map((name) => `/usr/lib/python3/dist-packages/${name}`);
const promtool = '/usr/bin/promtool';
const prlimit = '/usr/bin/prlimit';

const folder = t.testdir();
const jaasFile = join(folder, 'jaas.conf');
const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required';
const jaas = `Server { ${module} user_kafka="schön" user_solr="grün"; };
  Client { ${module} username="kafka" password="schön"; };
  Wrong { ${module} username="kafka" password="guess"; };`;
writeFileSync(jaasFile, jaas);

const network = await startNetwork(t, 'hybrid');
const variables = {
  VERBATIM_GATEWAY_SASL_USERS: jaasFile,
  VERBATIM_GATEWAY_OPERATIONS_LISTEN: '127.0.0.1:0',
  VERBATIM_GATEWAY_REQUIRE_SASL: 'false',
  VERBATIM_GATEWAY_TLS_CA: '',
};
const startGateway = (...args: readonly string[]) => network.startGateway(args, variables);
const [first, second] = await Promise.all([startGateway(), startGateway()]);

const operationsPort = (gateway: GatewayProcess): string =>
  /"operations port open","port":(\d+)/.exec(gateway.log())![1]!;
const get = (gateway: GatewayProcess, path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${operationsPort(gateway)}${path}`);
const metricsOf = async (gateway: GatewayProcess) => (await get(gateway, '/metrics')).text();

t.test(
  "gateway: Java's client authenticates, also after a move; a TreeCache gets a large tree",
  { skip: skipReason('/usr/bin/javac', ...jars) },
  async (t) => {
    const writer = await connectClient(t, [second], { sessionTimeoutMs: 40_000 });
    await writer.create('/large');
    const names = ['', ...Array.from({ length: 100 }, (_, i) => `/${i}`)];
    const create = (i: number) =>
      writer.transaction(names.map((name) => ({ create: `/large/${i}${name}` })));
    await Promise.all(Array.from({ length: 700 }, (_, i) => create(i)));
    const java = ['/usr/bin/java', '-XX:TieredStopAtLevel=1', '-XX:+PerfDisableSharedMem'];
    const options = [`-Djava.security.auth.login.config=${jaasFile}`, '-cp', jars.join(':')];
    const strict = await startGateway('--require-sasl');
    t.teardown(() => void strict.process.kill());
    const args = [driverFile('SaslAndCache.java'), first.address, strict.address];
    const driver = startProgram(t, [...java, ...options, ...args]);
    t.strictSame(await driver.readUntil(/^acl/), [
      'wrong password: SyncConnected AuthFailed',
      'acl: sasl:kafka',
    ]);
    t.match(first.log(), /"authentication failed","reason":"[^"]*password[^"]*","user":"kafka"/);
    await t.rejects(writer.get('/java'), { code: 'no-auth' });
    first.process.kill('SIGTERM');
    t.strictSame(await once(first.process, 'exit'), [0, null]);
    driver.send('stopped');
    t.strictSame(await driver.readUntil(/^cached/), ['moved: one', 'cached nodes: 70701']);
  },
);

t.test('gateway: kazoo authenticates', { skip: skipReason(...python) }, async (t) => {
  const driver = startProgram(t, ['/usr/bin/python3', driverFile('kazoo_sasl.py'), second.address]);
  t.strictSame(await driver.readUntil(/^wrong/), ['read: one', 'wrong password: AUTH_FAILED']);
});

t.test('gateway: Prometheus accepts its metrics', { skip: skipReason(promtool) }, async (t) => {
  const input = await metricsOf(second);
  t.match(input, /^verbatim_gateway_limit_reached_total\{limit="watch_bytes"\} 0$/m);
  t.match(spawnSync(promtool, ['check', 'metrics'], { input, encoding: 'utf8' }), {
    status: 0,
    stderr: /^$/,
  });
});

t.test('gateway: takes a large request once the limit is raised', async (t) => {
  const client = await connectClient(t, [second], { sessionTimeoutMs: 40_000 });
  const data = Buffer.alloc(3 << 20, 'x');
  const [refused, next] = [client.create('/big', data), client.create('/big')];
  await t.rejects(refused, /at most 1 MiB; `verbatim coordination limits/);
  await next;
  const sender = await RawClient.connect(second.port);
  sender.send(opcodes.setData, jute().text('/big').buffer(data).int(-1));
  await until(() => /limits --request-bytes`","limit":"request_bytes"/.test(second.log()));
  t.match(await network.run('coordination', 'limits', '--request-bytes', `${4 << 20}`), {
    code: 0,
  });
  await client.sync();
  await client.set('/big', data);
  t.ok(data.equals((await client.get('/big')).data));
  await t.rejects(client.set('/big', Buffer.alloc(5 << 20)), /at most 4 MiB/);
});

t.test('gateway: a damaged file of users is reported, and prevents a start', async (t) => {
  t.teardown(() => writeFileSync(jaasFile, jaas));
  writeFileSync(jaasFile, jaas.replace('user_solr=', 'user_solr'));
  await until(async () => /file_reload_failed\{.*\} 1/.test(await metricsOf(second)));
  t.match(await network.run('coordination', 'start', '--sasl-users', jaasFile), {
    code: 3,
    stderr: 'jaas.conf: line 1:',
  });
});

t.test('gateway: uses a renewed certificate', async (t) => {
  const subject = (commonName: string) => ({ commonName, organisation: 'example' });
  const authority = await createAuthority(subject('ca'));
  const file = join(folder, 'gateway.pem');
  const renew = async (name: string) => {
    const issued = await issueCertificate(authority, subject(name), {
      kind: 'tls',
      hosts: ['127.0.0.1'],
    });
    writeFileSync(file, issued.certificate + issued.privateKey);
  };
  await renew('old');
  const gateway = await startGateway('--tls-cert', file, '--tls-key', file);
  t.teardown(() => void gateway.process.kill());
  await renew('new');
  await until(() => gateway.log().includes('changed file in use'));
  const socket = connectTls({ host: '127.0.0.1', port: gateway.port, ca: authority.certificate });
  await once(socket, 'secureConnect');
  t.equal(socket.getPeerCertificate().subject.CN, 'new');
  socket.destroy();
  t.match(await metricsOf(gateway), /^verbatim_gateway_certificate_expiry_timestamp_seconds \d+$/m);
});

t.test(
  'gateway: idle connections leave file descriptors free',
  { skip: skipReason(prlimit) },
  async (t) => {
    const gateway = await network.startGateway([], variables, [prlimit, '--nofile=256:256']);
    t.teardown(() => void gateway.process.kill());
    const idle = Array.from({ length: 300 }, () => new RawClient(gateway.port));
    await until(() => idle.filter(({ socket }) => socket.closed).length >= 150);
    const client = await connectClient(t, [gateway]);
    t.equal((await client.create('/after')).path, '/after');
    t.match(await metricsOf(gateway), /limit_reached_total\{limit="connections"\} \d{3}/);
    await client.close();
    for (const { socket } of idle) socket.destroy();
  },
);

t.test('gateway: every probe shows that the orderers are down', async (t) => {
  const probe = (...args: readonly string[]) =>
    network.run('coordination', 'probe', '--operations-listen', operationsPort(second), ...args);
  await until(async () => (await get(second, '/readyz')).ok);
  t.match(await probe(), { code: 0 });
  await network.run('network', 'down');
  await until(async () => (await get(second, '/readyz')).status === 503);
  t.equal(await sendWord(second.port, 'isro'), 'null');
  t.match(await metricsOf(second), /^verbatim_gateway_serving 0$/m);
  t.match(await probe(), { code: 1, stderr: /not ordered/ });
  t.match(await probe('--live'), { code: 0 });
});
