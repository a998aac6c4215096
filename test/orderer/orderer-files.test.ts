/** Changes the files of a running orderer, and reads what it reports. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { locateJsonFault } from '../../base/json-fault.ts';
import { liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { localMetrics } from '../../orderer/host/operations/host-metrics.ts';
import { openOrdererFiles } from '../../orderer/host/rest/orderer.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { intermediate, pemOf, root, server, serverKey } from '../runtime/certificate-chains.ts';
import { extension, extensions } from '../support/fabric/certificate-writer.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const chain = pemOf(server(), intermediate);
const localhost = extensions.alternativeNames([2, 'localhost']);
/** Netscape's extension, which OpenSSL still obeys. */
const onlyClient = extension('2.16.840.1.113730.1.1', Uint8Array.of(3, 2, 7, 0x80));
const billing = { roles: ['writer'], tokenSha256: 'a'.repeat(64) };
const audit = { roles: ['reader', 'operator'], tokenSha256: 'b'.repeat(64) };
const settings = {
  id: 1,
  api: {
    access: 'clients',
    clientsFile: 'clients.json',
    tokenFile: 'token',
    endpoints: { 1: 'https://localhost:1' },
  },
  tls: { certificateFile: 'tls.crt', keyFile: 'tls.key', caFile: 'ca.pem' },
  transport: { addresses: { 1: 'socket' } },
};

async function open(t: Test, others: Readonly<Record<string, unknown>> = {}) {
  const home = await makeTempFolder(t);
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const save = (name: string, content: unknown): void => {
    writeFileSync(
      join(home, name),
      typeof content === 'string' ? content : JSON.stringify(content),
    );
    nowMs += 100 * liveFilesAgeMaxMs;
  };
  const first = {
    'orderer.json': settings,
    'clients.json': { billing, audit },
    'tls.crt': chain,
    'tls.key': serverKey,
    'ca.pem': root.pem,
    ...others,
  };
  for (const [name, content] of Object.entries(first)) save(name, content);
  const load = () =>
    loadConfig({
      home,
      file: readFileSync(join(home, 'orderer.json'), 'utf8'),
      environment: {},
      flags: {},
    });
  const lines: LogEntry[] = [];
  const channel = { isPruningAllowed: false };
  const files = openOrdererFiles(
    load(),
    load,
    () => channel.isPruningAllowed,
    (entry) => lines.push(entry),
  );
  const status = () => files.host.status();
  const failedFiles = () =>
    localMetrics(status())
      .find(({ name }) => name === 'verbatim_file_reload_failed')!
      .values.flatMap(({ labels, value }) =>
        value === 1 ? [String(labels?.['file']).slice(home.length + 1)] : [],
      );
  return { files, channel, save, status, failedFiles, lines };
}

t.test(
  'orderer files: a certificate that clients would reject leaves the previous one',
  async (t) => {
    const { files, save, status, failedFiles, lines } = await open(t);
    t.strictSame([status().warnings, failedFiles()], [[], []]);
    t.equal(status().certificateExpiresAtMs, Date.parse('2044-01-01T00:00:00Z'));
    for (const [changed, why] of [
      [pemOf(server({ notAfter: '250201000000Z' }), intermediate), /tls\.crt: .* expired/],
      [pemOf(server({ host: 'other.test' }), intermediate), /and not for localhost/],
      [pemOf(server()), /append .*intermediate CAs/],
      [
        pemOf(server({ extensions: [localhost, onlyClient] }), intermediate),
        /handshake with it fails/,
      ],
    ] as const) {
      save('tls.crt', changed);
      t.equal(files.getTls?.().certificate, chain);
      t.match(status().warnings, [{ code: 'file-rejected', detail: why }]);
      t.match(lines.at(-1), { level: 'error', message: /certificate not read again/, why });
      t.strictSame(failedFiles(), ['tls.crt']);
    }
    const renewed = pemOf(server(), intermediate);
    save('tls.crt', renewed);
    t.strictSame(
      [files.getTls?.().certificate, status().warnings, failedFiles()],
      [renewed, [], []],
    );
  },
);

t.test('orderer files: a bad certificate at the start is used, and reported', async (t) => {
  const { save, status, lines } = await open(t, { 'tls.crt': pemOf(server()) });
  t.match(status().warnings, [{ code: 'certificate-invalid', detail: /intermediate/ }]);
  t.match(lines, [{ level: 'error', message: 'clients may reject the certificate' }]);
  save('tls.crt', chain);
  t.strictSame(status().warnings, []);
});

t.test('orderer files: each rejected file is reported until it is corrected', async (t) => {
  const { save, status, failedFiles } = await open(t);
  const { clientsDigest } = status();
  for (const [name, wrong, why, right] of [
    [
      'clients.json',
      `{\n"audit": ${JSON.stringify(audit)},\n}`,
      /JSON at line 3, column 1\.$/,
      { billing, audit },
    ],
    ['orderer.json', '{\n  "id": one', /JSON at line 2, column 9/, settings],
    ['orderer.json', { ...settings, tikMs: 1 }, /did you mean "tickMs"\?$/, settings],
    ['token', 'two words', /nothing else/, 'vbt_a'],
  ] as const) {
    save(name, wrong);
    t.match(status(), { clientsDigest, warnings: [{ code: 'file-rejected', detail: why }] });
    t.strictSame(failedFiles(), [name]);
    save(name, right);
    t.strictSame([status().warnings, failedFiles()], [[], []]);
  }
});

t.test('orderer files: the digest depends on the clients, and not on their order', async (t) => {
  const { save, status } = await open(t);
  const { clientsDigest } = status();
  save('clients.json', { audit: { ...audit, roles: ['operator', 'reader'] }, billing });
  t.equal(status().clientsDigest, clientsDigest);
  save('clients.json', { audit });
  t.not(status().clientsDigest, clientsDigest);
});

t.test('orderer files: settings without effect are reported, and logged once', async (t) => {
  const pruning = { ...settings, ledger: { keepGigabytes: 5 } };
  const { channel, save, status, lines } = await open(t, { 'orderer.json': pruning });
  const subjects = () => status().warnings.map(({ subject }) => subject);
  t.match(status().warnings, [
    { code: 'setting-ignored', detail: /keepGigabytes.*network limit 5/ },
  ]);
  t.strictSame(subjects(), ['ledger.keepGigabytes']);
  t.equal(lines.filter(({ message }) => message === 'setting without effect').length, 1);
  channel.isPruningAllowed = true;
  t.strictSame(status().warnings, []);
  channel.isPruningAllowed = false;
  const api = { ...settings.api, requestsPerSecond: 9, hosts: ['app.test'] };
  save('orderer.json', { ...pruning, api, logLevel: 'debug' });
  save('clients.json', { audit: { roles: ['reader'], commonName: 'audit' } });
  t.strictSame(subjects(), ['ledger.keepGigabytes', 'tls.clientCaFile', 'api.hosts', 'logLevel']);
});

t.test('JSON fault: a character that can be nowhere is located wherever it is put', async (t) => {
  const json = JSON.stringify({ a: [1.5e3, -2, true, null, {}], 'at position 9': 'b\\\u0007"' });
  for (let at = 0; at <= json.length; at++)
    t.equal(
      locateJsonFault(`\n${json.slice(0, at)}\u0001${json.slice(at)}`),
      `line 2, column ${at + 1}`,
    );
  t.equal(locateJsonFault('{\n"a": 1'), 'line 2, column 7');
});
