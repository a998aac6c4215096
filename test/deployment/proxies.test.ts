/** Runs nginx and haproxy with the files of `deploy/proxies/` in front of four orderers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { clientsFile } from '../../cli/network/home.ts';
import { readProjectFile, skipReason, toolEnvironment } from '../support/programs.ts';
import { until } from '../support/until.ts';
import {
  apiPort,
  createOrderers,
  hostOf,
  ids,
  publicName,
  type Request,
  type TestOrderers,
} from './orderers.ts';

type Proxy = {
  readonly name: string;
  readonly host: string;
  /** Without a token, if `headers.authorization` is empty. */
  send(path: string, options?: Request): ReturnType<TestOrderers['send']>;
};

const proxyPort = 18_443;
const submitPath = '/v1/transactions?wait=certified';

/** Only addresses and paths are changed. */
function adapt(file: string, folder: string, host: string): string {
  return readProjectFile(`deploy/proxies/${file}`)
    .replace(/10\.0\.0\.(\d):8001/g, (_, id) => `${hostOf(Number(id))}:${apiPort}`)
    .replace(/(listen |bind :)443/, (word) => `${word.split(' ')[0]} ${host}:${proxyPort}`)
    .replaceAll('/etc/verbatim/proxy.', `${folder}/server.`)
    .replaceAll('/etc/verbatim/', `${folder}/`);
}

function startProxies(t: Test, { folder, send }: TestOrderers): Proxy[] {
  const write = (name: string, content: string): string => {
    writeFileSync(join(folder, name), content);
    return join(folder, name);
  };
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  write('server.pem', read('server.crt') + read('server.key'));
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const nginx = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off;
      ${temporary.map((name) => `${name}_temp_path ${name};`).join(' ')}
      ${adapt('nginx.conf', folder, hostOf(11))}
    }`;
  const haproxy = `global\n maxconn 200\n${adapt('haproxy.cfg', folder, hostOf(12))}`;
  const commands = [
    ['nginx', '-e', 'stderr', '-p', folder, '-c', write('nginx.conf', nginx)],
    ['haproxy', '-f', write('haproxy.cfg', haproxy)],
  ];
  return commands.map(([name = '', ...args], index) => {
    const child = spawn(name, args, { env: toolEnvironment });
    let errors = '';
    child.stderr.on('data', (data) => (errors += data));
    child.on('exit', () => child.killed || t.fail(`${name} exited: ${errors}`));
    t.teardown(() => child.kill('SIGKILL'));
    const host = hostOf(11 + index);
    const proxied: Proxy['send'] = (path, options) =>
      send({ host, port: proxyPort, path, ...options });
    return { name, host, send: proxied };
  });
}

/** The orderer that responds. */
async function findOrderer({ send }: Proxy, options: Request = {}): Promise<number | undefined> {
  const { status, body } = await send('/v1/cluster', options);
  return status === 200 ? JSON.parse(body).self : undefined;
}

const withKey = (key: number): Request => ({ headers: { 'idempotency-key': `order-${key}` } });
const keys = Array.from({ length: 48 }, (_, index) => index);
const findRoutes = (proxy: Proxy) =>
  Promise.all(keys.map((key) => findOrderer(proxy, withKey(key))));
const submission = (body: string): Request => ({ body, headers: { 'content-type': 'text/plain' } });

t.test('proxies: nginx and haproxy', { skip: skipReason('nginx', 'haproxy') }, async (t) => {
  const orderers = await createOrderers(t, {
    VERBATIM_DRAIN_SECONDS: '4',
    VERBATIM_API_TRUSTED_PROXIES: '127.0.0.1',
  });
  // Clients without a token have a limit, whose problem names their address.
  const clients = JSON.parse(readFileSync(clientsFile(orderers.home), 'utf8'));
  clients.anyone = { roles: ['reader'], requestsPerSecond: 1 };
  writeFileSync(clientsFile(orderers.home), JSON.stringify(clients));
  ids.forEach(orderers.start);
  await orderers.untilReady();
  const proxies = startProxies(t, orderers);
  const eventStream = { headers: { accept: 'text/event-stream' } };

  for (const proxy of proxies) {
    const { name, host, send } = proxy;
    await until(async () => (await findOrderer(proxy)) !== undefined);

    await t.test(`${name}: passes tokens on, and names the address of the client`, async (t) => {
      t.match(await send(submitPath, submission(name)), { status: 200 });
      t.match(await send('/v1/chain', { headers: { authorization: 'Bearer x' } }), { status: 401 });
      const headers = { authorization: '', 'x-forwarded-for': '192.0.2.1' };
      let response = await send('/v1/chain', { headers, localAddress: hostOf(20) });
      while (response.status === 200)
        response = await send('/v1/chain', { headers, localAddress: hostOf(20) });
      t.match(response, { status: 429, body: `Address ${hostOf(20)} ` });
    });

    await t.test(`${name}: passes on each event at once, and large requests`, async (t) => {
      const path = '/v1/blocks/stream';
      const stream = await orderers.open({ host, port: proxyPort, path, ...eventStream });
      let events = '';
      stream.on('data', (data) => (events += data));
      const { body } = await send(submitPath, submission(`streamed by ${name}`));
      await until(() => events.includes(`id: ${JSON.parse(body).block.number}`));
      stream.destroy();
      const large = await send(submitPath, submission('x'.repeat(1_100_000)));
      t.match(large.headers, { 'x-request-id': /./ }, 'the response is that of an orderer');
    });

    await t.test(`${name}: serves browsers under its own name, with HTTP/2`, async (t) => {
      const ca = readFileSync(join(orderers.folder, 'ca.pem'));
      const session = connect(`https://${host}:${proxyPort}`, { ca, servername: publicName });
      t.teardown(() => session.destroy());
      const browser = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en', accept: 'text/html' };
      const page = session.request({
        ':authority': publicName,
        'sec-fetch-site': 'none',
        ...browser,
      });
      t.match((await once(page, 'response'))[0], { ':status': 200, 'content-type': /text\/html/ });
      const site = {
        host: publicName,
        origin: `https://${publicName}`,
        'content-type': 'text/plain',
      };
      const headers = { ...site, 'user-agent': 'Mozilla/5.0', 'sec-fetch-site': 'same-origin' };
      t.match(await send(submitPath, { body: 'page', headers }), { status: 200 });
    });

    await t.test(`${name}: sends an idempotency key to the same orderer`, async (t) => {
      const routes = await findRoutes(proxy);
      t.ok(new Set(routes).size > 1, 'keys are spread');
      t.strictSame(await findRoutes(proxy), routes);
    });
  }

  await t.test('both: requests go on while an orderer stops, and only its keys move', async (t) => {
    const before = await Promise.all(proxies.map(findRoutes));
    let isStopped = false;
    void orderers.stop(2, 'SIGTERM').then(() => (isStopped = true));
    const load = async (proxy: Proxy): Promise<void> => {
      const failures: unknown[] = [];
      for (let key = 0; !isStopped; key++) {
        const headers = { ...withKey(key).headers, 'content-type': 'text/plain' };
        const response = await proxy.send(submitPath, { body: `${key}`, headers });
        if (response.status !== 200) failures.push(response);
      }
      // nginx does not read /readyz, so the request that meets the closing port may fail.
      t.strictSame(failures.slice(proxy.name === 'nginx' ? 1 : 0), [], proxy.name);
    };
    await Promise.all(proxies.map(load));
    for (const [index, proxy] of proxies.entries()) {
      const after = await findRoutes(proxy);
      const moved = before[index]!.filter((id, key) => after[key] !== id);
      t.ok(after.every((id) => id !== undefined && id !== 2));
      t.ok(
        moved.every((id) => id === 2),
        proxy.name,
      );
    }
  });

  await t.test('both: an EventSource is told to try again while no orderer runs', async (t) => {
    await Promise.all(ids.map((id) => orderers.stop(id, 'SIGKILL')));
    for (const { send } of proxies) {
      await until(async () => (await send('/v1/blocks/stream', eventStream)).status === 200);
      t.match(await send('/v1/blocks/stream', eventStream), { body: 'retry: 15000\n\n' });
    }
  });
});
