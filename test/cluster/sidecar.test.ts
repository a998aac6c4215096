/** The examples of `docs/applications.md`, the package of the client and the sidecar, with real orderers. */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { buildSync } from 'esbuild';
import t from 'tap';
import type { ItemJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import { apiUrl, genesisFile, keyFile, ordererHome } from '../../cli/network/home.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { createTabOpener } from '../dashboard/browser.ts';
import { verbatim } from '../networks/command-line.ts';
import { kill, startNetwork } from '../networks/network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { runUntil, startSidecar } from '../networks/sidecar.ts';
import { readProjectFile, skipReason } from '../support/programs.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';

// The site of the page that a test opens.
process.env['VERBATIM_API_HOSTS'] = '127.0.0.1';
const network = await startNetwork(t);
const environment = { VERBATIM_HOME: network.home };
const [folder, port] = [await makeTempFolder(t), await reserveBasePort(t)];
const sidecar = await startSidecar(t, environment, port);
const orderer = apiUrl(network, 4);

/** The block of this language, with the ports of this test. */
function exampleIn(language: string): string {
  const [, code] = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'ms').exec(
    readProjectFile('docs/applications.md'),
  )!;
  const ports = network.orderers.map((id) => new URL(apiUrl(network, id)).port);
  return code!.replace('8001, 8002, 8003, 8004', ports.join()).replace(':8000', `:${port}`);
}

const post = (body: string, headers: object, query = '') =>
  fetch(`${sidecar}/v1/transactions${query}`, {
    method: 'POST',
    body,
    headers: { 'content-type': 'text/plain', ...headers },
  });
const jsonOf = async (response: Promise<Response>) => JSON.parse(await (await response).text());
const listData = async (): Promise<string[]> =>
  (await jsonOf(fetch(`${sidecar}/v1/transactions?type=MESSAGE&decode=text&limit=1000`))).map(
    ({ data }: { data: string }) => data,
  );

t.test('applications: the client installs in an empty project, and runs its example', async (t) => {
  const [packed, project] = [join(folder, 'packed'), join(folder, 'project')];
  for (const each of [packed, project]) mkdirSync(each);
  const run = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: project, encoding: 'utf8' });
  run(process.execPath, join(root, '.ci/client-package.mjs'), packed);
  writeFileSync(join(project, 'package.json'), '{"type":"module"}');
  run(
    'npm',
    'install',
    '--offline',
    '--silent',
    ...readdirSync(packed).map((name) => join(packed, name)),
  );
  const kilobytes = Number.parseInt(run('du', '-sk', 'node_modules'), 10);
  t.ok(kilobytes < 4_800, `${kilobytes} KiB are installed`);
  t.notMatch(readFileSync(join(project, 'package-lock.json'), 'utf8'), 'hasInstallScript');
  t.equal(run('find', '.', '-name', '*.node'), '');

  symlinkSync(network.home, join(project, '.verbatim'));
  writeFileSync(join(project, 'app.ts'), exampleIn('ts'));
  const flags =
    '--strict --exactOptionalPropertyTypes --module nodenext --target es2022 --types node --typeRoots';
  run(
    process.execPath,
    join(root, 'node_modules/typescript/bin/tsc'),
    ...flags.split(' '),
    join(root, 'node_modules/@types'),
    'app.ts',
  );
  t.ok(
    await runUntil(t, [process.execPath, 'app.js'], /^(\d+)\n\1\S*@\w{64} paid$/m, {
      cwd: project,
    }),
  );
  t.equal(
    run(
      process.execPath,
      '--input-type=commonjs',
      '-p',
      "typeof require('@verbatim-bft/client').readPass",
    ),
    'function\n',
  );

  await t.test(
    'it writes and looks up in a browser',
    { skip: skipReason('chromium') },
    async (t) => {
      const contents = `
      import * as verbatim from '@verbatim-bft/client';
      const genesis = Uint8Array.of(${readFileSync(genesisFile(network.home)).join()});
      const trust = { crypto: verbatim.defaultCrypto, genesis };
      const orderers = ${JSON.stringify(network.orderers.map((id) => apiUrl(network, id)))};
      const client = new verbatim.Client({ orderers, trust });
      const importKey = (format, bytes, use) => crypto.subtle.importKey(format, Uint8Array.from(bytes), 'Ed25519', true, [use]);
      globalThis.lookUp = async (pkcs8, spki) => {
        const privateKey = await importKey('pkcs8', pkcs8, 'sign');
        const publicKey = await importKey('spki', spki, 'verify');
        const signer = await verbatim.signerFromKeyPair({ privateKey, publicKey });
        const order = { signer, idempotencyKey: 'from-a-page' };
        await client.submitAndProve({ ...order, data: 'paid' });
        return client.findByKey(order);
      };`;
      // The bundler fails if the package needs Node in a browser.
      const [script] = buildSync({
        stdin: { contents, resolveDir: project },
        bundle: true,
        platform: 'browser',
        write: false,
      }).outputFiles;
      const site = createServer((_, response) => response.end('The page of an application'));
      t.teardown(() => site.close().closeAllConnections());
      await once(site.listen(0, '127.0.0.1'), 'listening');
      const { page, errors } = await createTabOpener(t)(t);
      await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
      await page.evaluate(script!.text);
      const key = createPrivateKey(readFileSync(keyFile(network.home, 'client')));
      const pkcs8 = key.export({ type: 'pkcs8', format: 'der' });
      const spki = createPublicKey(key).export({ type: 'spki', format: 'der' });
      const found = await page.evaluate(`lookUp([${pkcs8.join()}], [${spki.join()}])`);
      t.match(found, { block: 2, index: 0 });
      t.strictSame(errors, []);
    },
  );
});

for (const [language, program] of [
  ['python', 'python3'],
  ['go', 'go'],
] as const)
  t.test(
    `applications: the example in ${language} writes, looks up and follows`,
    { skip: skipReason(program) },
    async (t) => {
      const [file, built] = [join(folder, `app.${language}`), join(folder, 'app')];
      writeFileSync(file, exampleIn(language));
      const env = { ...process.env, GOCACHE: join(folder, 'cache'), CGO_ENABLED: '0' };
      if (language === 'go') execFileSync('go', ['build', '-o', built, file], { env });
      const command = language === 'go' ? [built] : [program, file];
      t.ok(
        await runUntil(
          t,
          command,
          /number\W+(\d+).*^id: \1\S*@\w{64}\nevent: transaction\ndata: [^\n]*"paid"/ms,
        ),
      );
    },
  );

t.test('sidecar: a list keeps its order, and its repeat is not doubled', async (t) => {
  const lines = { 'content-type': 'application/x-ndjson', 'idempotency-key': 'lines' };
  const body = '{"n":12345678901234567890}\n\n2\n3\n';
  const first: ItemJson[] = await jsonOf(post(body, lines));
  t.match(
    first,
    [1, 3, 4].map((line, index) => ({ index, line, status: 200, block: { index } })),
  );
  t.strictSame(
    await jsonOf(post(body, lines)),
    first.map((item) => ({ ...item, duplicate: true })),
  );
  const items = { 'content-type': 'application/json', 'idempotency-key': 'items' };
  t.equal((await post('[{"data":"YQ=="},{"data":""},{"data":"Yg=="}]', items)).status, 200);
  t.match(await jsonOf(fetch(`${sidecar}/v1/transactions/by-key?key=items&index=2&decode=text`)), {
    data: 'b',
  });
  t.match(await jsonOf(post('other', { 'idempotency-key': 'order-17' })), {
    status: 409,
    code: 'idempotency-conflict',
  });
  t.match(await jsonOf(post('x'.repeat(3 << 20), {})), { status: 413 });
});

t.test('sidecar: gives the answers of an orderer', async (t) => {
  const { id, block } = await jsonOf(fetch(`${sidecar}/v1/transactions/by-key?key=lines`));
  const until = `until=${block.number}`;
  const paths = [
    ...['', '?decode=json', '/receipt'].map((rest) => `transactions/${id}${rest}`),
    `transactions/${'0'.repeat(64)}`,
    ...[
      'limit=2&decode=json',
      'order=desc&limit=2',
      'creator=ClientMSP&limit=3',
      'from=2020-01-01T00:00:00Z',
      'limit=0',
    ].map((query) => `transactions?${query}`),
    ...[
      '0',
      'latest/header',
      `${block.hash}?transactions=full`,
      `${block.number}/transactions?limit=2`,
      '999',
      '2020-02-30T00:00:00Z',
    ].map((name) => `blocks/${name}`),
    'blocks?limit=2&transactions=none',
    'log/policy',
    ...['blocks', 'headers', 'transactions'].map((name) => `${name}/stream?from=0&${until}`),
    ...[`${block.number}:0@${block.hash}`, `1@${'0'.repeat(64)}`, '999', 'x'].map(
      (after) => `transactions/stream?after=${after}&${until}`,
    ),
    `transactions/stream?from=1&${until}&positions=plain`,
    `transactions/stream?from=${block.number}&index=1&${until}`,
    `blocks/stream?from=latest&${until}&transactions=full`,
    'blocks/stream?from=3&until=2',
    'blocks/stream?from=999&until=2',
    `headers/stream?after=1&${until}`,
    `headers/stream?from=2020-02-30T00:00:00Z&${until}`,
    'channels/main/blocks/1',
    'channels/other/blocks/1',
  ];
  /** All pages. Each orderer has its own set of signatures. The texts of problems differ. */
  async function read(base: string, path: string): Promise<string> {
    const response = await fetch(base + path);
    const text = await response.text();
    if (!response.ok) return `${response.status} ${JSON.parse(text).code}`;
    const [, next] = /<(.*)>; rel="next"/.exec(response.headers.get('link') ?? '') ?? [];
    const rest = next === undefined ? '' : await read(base, next);
    return (
      text.replace(/"signatures":\[.*?\]|"(configBlock|bytes|consenter)":[^,}]*/g, '') + rest
    ).replace(/\[\]$/, '');
  }
  for (const path of paths)
    t.equal(await read(sidecar, `/v1/${path}`), await read(orderer, `/v1/${path}`), path);
  const proof = await read(sidecar, `/v1/transactions/${id}/proof`);
  t.match(verifyProof(nodeCrypto, proof, await read(orderer, '/v1/log/policy')), { ok: true, id });
});

t.test(
  'sidecar: refuses what it cannot verify, other sites, and requests without its token',
  async (t) => {
    for (const path of ['chain', 'cluster', 'evidence', 'channels', 'log/tile/0/000'])
      t.match(await jsonOf(fetch(`${sidecar}/v1/${path}`)), { status: 501, code: 'unverifiable' });
    t.match(await jsonOf(post('x', { origin: 'https://other.example' })), { code: 'foreign-site' });
    t.match(await verbatim(['sidecar', '--listen', `0.0.0.0:${port + 1}`], environment), {
      code: 2,
      stderr: '--token-file',
    });
    t.match(await verbatim(['sidecar', '--listen', `${port}`], environment), {
      code: 3,
      stderr: 'is in use',
    });
    writeFileSync(join(folder, 'token'), 'secret\n');
    const guarded = await startSidecar(
      t,
      environment,
      port + 1,
      '--token-file',
      join(folder, 'token'),
    );
    for (const [path, method] of [
      ['/v1/blocks/0', 'GET'],
      ['/metrics', 'GET'],
      ['/v1/transactions', 'POST'],
    ] as const) {
      const statusOf = async (token: string) => {
        const headers = {
          'content-type': 'text/plain',
          ...(token && { authorization: `Bearer ${token}` }),
        };
        return (
          await fetch(guarded + path, {
            method,
            headers,
            ...(method === 'POST' && { body: 'guarded' }),
          })
        ).status;
      };
      t.same(
        [await statusOf(''), await statusOf('other'), await statusOf('secret')],
        [401, 401, 200],
        path,
      );
    }
    t.match(
      await (await fetch(`${sidecar}/metrics`)).text(),
      /_count.operation="submitTransactions",status="200"} [1-9]/,
    );
    t.notMatch(await (await fetch(`${sidecar}/openapi.json`)).text(), '"getCluster"');
  },
);

t.test('sidecar: the first orderer drops writes, names false places, and denies all', async (t) => {
  const liar = createServer(async (request, response) => {
    const [url, body] = [request.url!, await buffer(request)];
    const send = (status: number, json: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(json));
    const block = { number: '1', index: 0 };
    if (body.length > 0)
      return send(200, {
        id: toHex(computeEnvelopeId(nodeCrypto.sha256, body)),
        status: 'certified',
        block,
      });
    if (url.includes('transactions?')) return send(200, []);
    if (url.includes('transactions/'))
      return send(404, { status: 404, code: 'no-such-transaction', detail: '' });
    const truth = await fetch(apiUrl(network, 1) + url.replace('latest', '1'), {
      headers: { accept: `${request.headers.accept}` },
    });
    response.writeHead(truth.status, { 'content-type': `${truth.headers.get('content-type')}` });
    return response.end(Buffer.from(await truth.arrayBuffer()));
  }).listen(port + 2, '127.0.0.1');
  t.teardown(() => liar.close().closeAllConnections());
  const urls = [`127.0.0.1:${port + 2}`, ...[2, 3, 4].map((id) => apiUrl(network, id))];
  const base = `${await startSidecar(t, { ...environment, VERBATIM_API: urls.join() }, port + 3)}/v1/transactions`;
  const write = {
    method: 'POST',
    body: 'true',
    headers: { 'content-type': 'text/plain', 'idempotency-key': 'liar' },
  };
  const { id, block } = await jsonOf(fetch(base, write));
  t.match(await jsonOf(fetch(`${orderer}/v1/transactions/${id}`)), { block });
  t.match(await jsonOf(fetch(base, write)), { id, block, duplicate: true });
  t.match(await jsonOf(fetch(`${base}/by-key?key=liar&decode=text`)), { id, data: 'true' });
  t.match(await jsonOf(fetch(`${base}?creator=ClientMSP&order=desc&limit=1`)), [{ id }]);
});

t.test('sidecar: repeated keys are ordered once while an orderer is killed', async (t) => {
  const keys = Array.from({ length: 20 }, (_, index) => `kill-${index}`);
  const writes = [...keys, ...keys].map((key) => post(key, { 'idempotency-key': key }));
  await Promise.race(writes);
  await kill(ordererHome(network.home, 1));
  writes.push(...keys.map((key) => post(key, { 'idempotency-key': key })));
  t.same(new Set((await Promise.all(writes)).map(({ status }) => status)), new Set([200]));
  t.same((await listData()).filter((data) => keys.includes(data)).sort(), keys.sort());
  t.equal((await fetch(`${sidecar}/readyz`)).status, 200);
});

t.test('applications: syslog-ng ships a log', { skip: skipReason('syslog-ng') }, async (t) => {
  const [log, settings] = [join(folder, 'app.log'), join(folder, 'syslog-ng.conf')];
  const source = `source { file("${log}" flags(no-parse)); };`;
  writeFileSync(
    settings,
    `@version: 3.38\n${exampleIn('syslog-ng')}log { ${source} destination(verbatim); flags(flow-control); };\n`,
  );
  const lines = ['log: Müller has logged in', 'log: "quoted" \\ %s', 'log: the end'];
  writeFileSync(log, `${lines[0]}\n`);
  const files = ['persist-file', 'pidfile', 'control'].map(
    (name) => `--${name}=${join(folder, name)}`,
  );
  await runUntil(
    t,
    ['syslog-ng', '--foreground', '--stderr', '--no-caps', `--cfgfile=${settings}`, ...files],
    /starting up/,
  );
  appendFileSync(log, `${lines.slice(1).join('\n')}\n`);
  const listMessages = async (): Promise<string[]> =>
    (await listData()).flatMap((data) => (data.includes('"log: ') ? JSON.parse(data).message : []));
  await until(async () => (await listMessages()).includes(lines.at(-1)!));
  t.strictSame(await listMessages(), lines);
});

t.test('sidecar: without a quorum, it is not ready, and denies nothing', async (t) => {
  await kill(ordererHome(network.home, 2), ordererHome(network.home, 3));
  const [ready, absent, write] = await Promise.all([
    fetch(`${sidecar}/readyz`),
    jsonOf(fetch(`${sidecar}/v1/transactions/by-key?key=never`)),
    jsonOf(post('late', {}, '?timeout=1')),
  ]);
  t.equal(ready.status, 503);
  t.match(absent, { status: 503, code: 'unconfirmed' });
  t.match(write, { status: 503, outcome: 'unknown', id: /^\w{64}$/ });
});
