/** Whatever failure `verbatim status` shows, it also says what to do. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { warning } from '../../api/formats/json-types.ts';
import { remediesByCheck } from '../../cli/client/status-remedies.ts';
import { statusNotes } from '../../cli/client/status-report.ts';
import type { FabricState } from '../../cli/fabric/orderers.ts';
import { describeFailures } from '../../cli/fabric/status-notes.ts';
import type { NetworkStatus, OrdererStatus } from '../../cli/status/orderer-states.ts';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { describeCauses, type LimitCause } from '../../orderer/host/rest/disk-limit-causes.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import { findIgnoredSettings } from '../../orderer/settings/ignored-settings.ts';
import { verbatim } from '../networks/command-line.ts';
import { TestAuthority } from '../support/fabric/certificates.ts';
import { root, sources } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TwinChain } from '../support/twin-chain.ts';

const { config: twin } = new TwinChain();
const off = { hardened: false, proofs: false, strictBlocks: false, fastPath: false };
const config = { ...twin, settings: { ...twin.settings, ...off } };
const ready = {
  ...{ role: 'backup', view: '0', height: '1', lag: '0', transactionsPerSecond: 0 },
  ...{ version: '1', protocol: 1, readiness: 'ready', warnings: [] },
} as const;

/** The notes for four orderers, of which the last ones have these states. */
function notesFor(changes: readonly object[], more: Partial<NetworkStatus> = {}): string[] {
  const states = [1, 2, 3, 4].map(
    (id) => ({ id, ...(changes.at(id - 5) ?? ready) }) as OrdererStatus,
  );
  return statusNotes({ states, config, witnessCount: 2, ...more }, Date.parse('2030-01-01'));
}

/** A sentence or a clause that begins with an imperative, and a whole sentence at the end. */
const verbs =
  'add|bring|check|choose|copy|correct|enlarge|find|finish|keep|make|raise|remove|replace|run|see|set|start|upgrade|wait';
const remedy = new RegExp(`[.:] (${verbs}) .*[^.]\\.$`, 'i');
const unreachable = { readiness: 'unreachable' };

t.test('status: has a remedy for each readiness check in the source', async (t) => {
  const checks = sources(['orderer', 'fabric']).flatMap(({ text }) =>
    [...text.matchAll(/name: '([a-z]+)',\s+pass\b/g)].map(([, name]) => name!),
  );
  t.ok(new Set(checks).size >= 15);
  for (const name of new Set(checks)) {
    const state = { ...ready, readiness: 'not ready', why: name, failedChecks: [name] };
    const [note] = notesFor([state]);
    t.match(note, remedy, name);
    t.ok(note!.endsWith(remediesByCheck()[name]!), name);
  }
});

t.test('status: has a remedy for each failure that it finds itself', async (t) => {
  const failures: Parameters<typeof notesFor>[] = [
    [[unreachable]],
    [[unreachable, unreachable, unreachable]],
    [[{ ...unreachable, why: 'a certificate expired' }]],
    [[{ readiness: 'not asked' }]],
    [[{ ...ready, readiness: 'not ready', why: 'x', failedChecks: ['constructor'] }]],
    [[{ ...ready, certificateExpires: '2030-01-20T00:00:00Z' }]],
    [[{ ...ready, certificateExpires: '2029-01-20T00:00:00Z' }]],
    [[{ ...ready, disk: { freeBytes: '1', totalBytes: '100' } }]],
    [[{ ...ready, clientsDigest: 'b'.repeat(64) }]],
    [[], { doubt: 'too few answer.' }],
    [[], { config: { ...config, settings: { ...config.settings, fastPath: true } } }],
  ];
  for (const failure of failures) {
    const notes = notesFor(...failure);
    t.ok(notes.length > 0, JSON.stringify(failure[0]));
    for (const note of notes) t.match(note, remedy);
  }
});

t.test("status: Fabric's has a remedy for each state of an orderer", async (t) => {
  const failures: Record<Exclude<FabricState['state'], 'ready' | 'stopped'>, object[]> = {
    'not joined': [{}],
    'not ready': [{ isOpening: true }, { isOpening: false }, { failedChecks: ['quorum'] }],
    recovering: [{ failedChecks: ['recovering'] }],
    unreachable: [{}],
  };
  for (const [state, variants] of Object.entries(failures))
    for (const variant of variants) {
      const report = { id: 3, state: state as FabricState['state'], why: '', ...variant };
      t.match(describeFailures([report], 1), { length: 1, 0: remedy }, state);
    }
  t.strictSame(describeFailures([{ id: 3, state: 'ready', why: '' }], 1), []);
});

t.test('status: has a remedy for each warning of an orderer', async (t) => {
  const use = { total: 0, ledger: 0, blocks: 0, journal: 0, aside: 0 };
  const channel = { name: 'main', folder: '.', use };
  const hardened = { ...defaultSettings, hardened: true };
  const small = { ...hardened, window: 8, checkpointInterval: 2 };
  const needs = [defaultSettings, hardened, small].flatMap((settings) =>
    [true, false].map((isForGateways) => {
      const need = { blocks: 1, transactions: 1, ordererCount: 4, settings, isForGateways };
      return { kind: 'blocks-needed', channel, need: { kind: 'needed', ...need } } as const;
    }),
  );
  const causes: Record<Exclude<LimitCause['kind'], 'blocks-needed'>, object> = {
    'settings-unfit': { name: 'main', sizing: { settings: hardened, ordererCount: 4 } },
    'pruning-behind': {},
    'small-disk': { freeBytes: 1 },
    'not-measured': { why: 'EIO' },
    'pruning-forbidden': { channel },
    'damaged-block': { channel },
    'channel-stopped': { channel },
    'pruning-failed': { channel, why: 'The Merkle tree is not complete.' },
  };
  const others = Object.entries(causes).map(([kind, more]) => ({ kind, ...more }) as LimitCause);
  const transport = { addresses: { 1: 'socket' }, listen: 'localhost:1' };
  const file = JSON.stringify({ id: 1, transport, ledger: { keepDays: 1, keepGigabytes: 1 } });
  const ignored = findIgnoredSettings(loadConfig({ home: '.', file, environment: {}, flags: {} }), {
    isPruningAllowed: false,
    hasCertificateClients: true,
  });
  const details: Record<string, string[]> = {
    'file-rejected': ['It is rejected.'],
    'certificate-invalid': ['It is invalid.'],
    'setting-ignored': ignored.map(({ name, why }) => `The setting ${name} ${why}.`),
    'disk-limit': [...needs, ...others].map((cause) =>
      describeCauses([cause], { bytes: 1e9, channelCount: 1 }, 2e9),
    ),
    // `orderer/certificate-expiry.test.ts` and `orderer/channel-memory.test.ts` have their texts.
    'certificate-expiry': [],
    'memory-limit': [],
  };
  const codes = (warning as unknown as { properties: { code: { enum: string[] } } }).properties.code
    .enum;
  t.strictSame(Object.keys(details).sort(), codes.toSorted());
  for (const [code, texts] of Object.entries(details))
    for (const detail of texts) {
      const [note] = notesFor([{ ...ready, warnings: [{ code, subject: '', detail }] }]);
      t.match(note!.replace(/^Orderer 4: /, ''), remedy);
      t.notMatch(note, /\.\.|\.\)/);
    }
});

t.test('status: names the command for lost machines, by the kind of network', async (t) => {
  const two = [unreachable, unreachable];
  t.match(notesFor([unreachable]), [/`verbatim network replace 4`/]);
  t.match(notesFor(two), [/3, 4 do not respond.*`verbatim network restart --replace 3 4`/]);
  const [fabric, consortium] = [{ kind: 'fabric' }, { consortium: {} }].map((change) => ({
    config: { ...config, ...change } as typeof config,
  }));
  t.match(notesFor(two, fabric), [/`verbatim fabric network restart --without 3 4`/]);
  t.match(notesFor(two, consortium), [/`verbatim consortium propose restart <cards...>`/]);
});

t.test('status: each section of the manual that a remedy names exists', async (t) => {
  const files = /status-re|certificate-expiry|disk-limit|full-disk/;
  const texts = sources(['cli', 'orderer']).filter(({ path }) => files.test(path));
  for (const { text } of texts)
    for (const [, page, heading] of text.matchAll(/(docs\/[a-z-]+\.md), "([^"]+)"/g))
      t.ok(readFileSync(join(root, page!), 'utf8').includes(`# ${heading}\n`), heading!);
});

t.test(
  'status: names the orderer, the date and the remedy of an expired certificate',
  async (t) => {
    const [authority, home] = [new TestAuthority('test CA'), await makeTempFolder(t)];
    const notAfterMs = 1_000 * Math.floor(Date.now() / 1_000) - 60_000;
    const issued = authority.issue({ name: 'orderer', hosts: ['localhost'], notAfterMs });
    const server = createServer({ cert: issued.certificate, key: issued.privateKeyPem });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => server.close());
    const { port } = server.address() as AddressInfo;
    const tls = { host: 'localhost', settings: { certificateFile: 'tls.crt', keyFile: 'tls.key' } };
    const network = { channel: 'main', orderers: [1], basePort: port, tls };
    writeFileSync(join(home, 'network.json'), JSON.stringify(network));
    writeFileSync(join(home, 'ca.pem'), authority.certificate);
    const expiry = `https://localhost:${port} expired at ${new Date(notAfterMs).toJSON()}`;
    t.match(await verbatim(['status'], { VERBATIM_HOME: home }), {
      code: 4,
      stderr: new RegExp(`Orderer 1 cannot be asked: .*${expiry}.\\nReplace its files`),
    });
    const networkStatus = () => verbatim(['network', 'status'], { VERBATIM_HOME: home });
    t.match(await networkStatus(), { code: 1, stdout: `${expiry}.\nReplace its files` });
    server.close();
    t.match(await networkStatus(), { code: 1, stdout: 'with `verbatim network up`' });
  },
);
