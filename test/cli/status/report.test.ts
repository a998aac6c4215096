/** What `status` makes of the answers of orderers. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { quoteLengthMax } from '../../../cli/status/diagnosis.ts';
import { reportOf } from '../../../cli/status/fabric-report.ts';
import { fetchNetworkStatus, type OrdererStatus } from '../../../cli/status/orderer-states.ts';
import { describeStatus } from '../../../cli/status/report.ts';
import { statusRows } from '../../../cli/status/table.ts';
import { defaultSettings } from '../../../ledger/config/settings.ts';
import { faultModelOf } from '../../../ledger/fault-model.ts';
import { describeCauses, type LimitCause } from '../../../orderer/host/rest/disk-limit-causes.ts';
import { loadConfig } from '../../../orderer/settings/config.ts';
import { findIgnoredSettings } from '../../../orderer/settings/ignored-settings.ts';
import { mockOrderers } from '../../client/mock-orderers.ts';
import { verbatim } from '../../networks/command-line.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { startTestApi } from '../../support/test-api.ts';
import { TwinChain } from '../../support/twin-chain.ts';

const earlier = {
  role: 'backup',
  view: '0',
  height: '1',
  lag: '0',
  transactionsPerSecond: 0,
  version: '1',
  protocol: 1,
  readiness: 'ready',
} as const;
const settings = { hardened: true, proofs: true, strictBlocks: true, fastPath: true };
const ready = { ...earlier, ...settings, warnings: [], clientsDigest: 'a'.repeat(64) } as const;
const { config } = new TwinChain();

/** The diagnosis for four orderers, of which the first ones have these states. `changes`: of the config. */
async function describe(first: readonly object[], changes: object = {}): Promise<string> {
  const states = [1, 2, 3, 4].map((id) => ({ id, ...(first[id - 1] ?? ready) }) as OrdererStatus);
  const answers = states.map(({ id, readiness }) => {
    const health = { status: readiness === 'ready' ? 'pass' : 'fail', checks: {} } as const;
    return [id, { url: 'http://localhost/channels/trade', health }] as const;
  });
  const changed = { ...config, settings: { ...config.settings, ...settings }, ...changes };
  const status = { states, answers: new Map(answers), config: changed, witnessCount: 2 };
  return (await describeStatus(status)).join('\n');
}

t.test('status: has no step if all is well, also during an upgrade', async (t) => {
  t.match(await describe([earlier]), /^The channel orders[^\n]*$/);
});

t.test('status: names an earlier version that a setting keeps out', async (t) => {
  for (const name of Object.keys(settings)) {
    const state = { ...ready, readiness: 'no quorum', [name]: undefined };
    t.match(await describe([state]), /Orderer 1 .*earlier version.*\nNext step: upgrade/, name);
  }
});

t.test('status: says how to switch on a setting that the config lacks', async (t) => {
  const lacking = (off: object) => describe([], { settings: { ...settings, ...off } });
  const command = 'verbatim network settings --channel trade hardened=true';
  t.match(await lacking({ hardened: false }), new RegExp(`setting hardened.*\n.*${command}`));
  t.match(
    await lacking({ hardened: false, strictBlocks: false }),
    /lacks the setting strictBlocks/,
  );
});

t.test('status: names scarce space, a near expiry and different clients', async (t) => {
  const disk = { freeBytes: '1000000000', totalBytes: '50000000000' };
  const certificateExpires = new Date(Date.now() + 86_400_000).toJSON();
  const states = [
    { ...ready, disk },
    { ...ready, disk, certificateExpires },
    { ...ready, clientsDigest: 'b'.repeat(64) },
  ];
  t.match((await describe(states)).split('\n'), [
    /Orderers 1 and 2 have little room .* 1\.0 GB/,
    /^Next step: enlarge the disk/,
    'Also found:',
    /Orderer 2 .* expires/,
    /different clients: list aaaaaaaa at 1, 2 and 4; list bbbbbbbb at 3/,
  ]);
  t.match(statusRows(states.map((state, row) => ({ id: row + 1, ...state }))), [
    { disk: '1.0 GB free', certificate: '-' },
    { certificate: certificateExpires.slice(0, 10) },
  ]);
});

t.test('status: names the counters that run as the user of their orderer', async (t) => {
  const states = [true, false].map((isSameUser) => ({ ...ready, counter: { isSameUser } }));
  const faultModel = faultModelOf('hybrid', 4);
  t.match(await describe(states, { faultModel }), /Orderer 1 .*not protect.*\n.*a user of its own/);
});

t.test('status: names the usual provider, and the peers that have another one', async (t) => {
  const states: OrdererStatus[] = [
    { id: 1, ...ready, providers: { 2: 'tcp', 3: 'verbs', 4: 'verbs' } },
    { id: 2, ...ready, providers: { 1: 'tcp' } },
    { id: 3, readiness: 'unreachable' },
  ];
  const column = statusRows(states).map((row) => 'provider' in row && row.provider);
  t.strictSame(column, ['verbs, tcp to 2', 'tcp', '-']);
});

t.test('status: fails, and says why, while no orderer is ready', async (t) => {
  const { url, port } = await startTestApi(t);
  port.failingChecks = [{ name: 'quorum', pass: false, observed: '2', hint: 'no connection to 3' }];
  const environment = { VERBATIM_API: url };
  t.match(await verbatim(['status'], environment), {
    code: 1,
    stdout: /no quorum\n.*\nOrdering has stopped.*\nNext step: /s,
  });
  const { code, stdout } = await verbatim(['status', '--json'], environment);
  t.match([code, JSON.parse(stdout)[0]], [1, { readiness: 'no quorum', why: /no connection/ }]);
});

t.test('status: an orderer that fails without a failed check is not ready', async (t) => {
  const { urls, lie } = await mockOrderers(t, Array(4).fill(new TwinChain()));
  lie(1, /readyz/, () => Response.json({ status: 'fail', checks: {} }));
  t.match((await describeStatus(await fetchNetworkStatus(urls)))[0], /3 of 4 .*Orderer 1/);
});

t.test("status: has a cause for each state of Fabric's orderers", async (t) => {
  const causeOf = (state: object) =>
    Object.keys(reportOf({ id: 1, state: 'not ready', why: '', ...state }).failures)[0];
  const states = [
    ...['ready', 'not joined', 'unreachable'].map((state) => ({ state })),
    { state: 'unreachable', expiry: 'it has expired' },
    { isOpening: true },
    { isOpening: false },
    { state: 'recovering', failures: { recovering: '' } },
  ];
  t.strictSame(states.map(causeOf), [
    undefined,
    ...['not joined', 'unreachable', 'expired', 'channel', 'consenter', 'recovering'],
  ]);
});

t.test('status: the warnings that it passes on have a remedy', async (t) => {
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
  const details = [
    ...ignored.map(({ name, why }) => `The setting ${name} ${why}.`),
    ...[...needs, ...others].map((cause) =>
      describeCauses([cause], { bytes: 1e9, channelCount: 1 }, 2e9),
    ),
  ];
  // A sentence or a clause that begins with an imperative.
  const remedy = /[.:] (add|check|correct|enlarge|keep|make|raise|remove|run|see|set|start|wait) /i;
  for (const detail of details) {
    t.match(detail, remedy);
    t.notMatch(detail, /\.\.|\.\)/);
    t.ok(detail.length <= quoteLengthMax, 'it is shown whole');
  }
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
      stderr: `${expiry}.\nNext step: replace its files`,
    });
    const networkStatus = () => verbatim(['network', 'status'], { VERBATIM_HOME: home });
    t.match(await networkStatus(), { code: 1, stdout: `${expiry}"\nNext step: replace its files` });
    server.close();
    t.match(await networkStatus(), { code: 1, stdout: 'Orderer 1 did not respond.' });
  },
);
