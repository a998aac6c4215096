import t from 'tap';
import { faultModelNotes, statusNotes, statusRows } from '../../cli/client/status-report.ts';
import { missingSettingNotes, restRemedy } from '../../cli/network/recommended-settings.ts';
import type { OrdererStatus } from '../../cli/status/orderer-states.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { verbatim } from '../networks/command-line.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain } from '../support/twin-chain.ts';

const nowMs = Date.parse('2030-01-01T00:00:00Z');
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
const ready = { ...earlier, warnings: [], clientsDigest: 'a'.repeat(64) };
const { config } = new TwinChain();
const statusOf = (states: OrdererStatus[], settings = {}) => ({
  states,
  witnessCount: 2,
  config: { ...config, settings: { ...config.settings, ...settings } },
});

t.test('status: says nothing more if all is well, also during an upgrade', async (t) => {
  const states: OrdererStatus[] = [
    { id: 1, ...ready },
    { id: 2, ...earlier },
  ];
  t.strictSame(statusNotes(statusOf(states), nowMs), []);
});

t.test('status: names an earlier version that the fast path keeps out', async (t) => {
  const notes = (fastPath: boolean) =>
    statusNotes(
      statusOf(
        [
          { id: 1, ...ready, fastPath },
          { id: 2, ...earlier },
        ],
        { fastPath },
      ),
      nowMs,
    );
  t.strictSame(notes(false), []);
  t.match(notes(true), [/^Orderer 2 .*earlier version, .* fastPath/]);
});

t.test('status: names an earlier version that strict blocks keep out', async (t) => {
  const states: OrdererStatus[] = [
    { id: 1, ...ready, fastPath: true, strictBlocks: true },
    { id: 2, ...ready, fastPath: true },
  ];
  t.match(statusNotes(statusOf(states, { strictBlocks: true }), nowMs), [
    /^Orderer 2 .*earlier version, .* strictBlocks/,
  ]);
});

t.test('status: says how to switch on a setting that the newest config lacks', async (t) => {
  const notes = (...states: OrdererStatus[]) => missingSettingNotes(states, restRemedy('trade'));
  const strict = { id: 1, ...ready, height: '2', strictBlocks: true, hardened: true };
  const advice = /lacks the setting strictBlocks.*settings --channel trade hardened=true/;
  t.match(notes({ ...strict, hardened: false }), [/lacks the setting hardened.*hardened=true/]);
  t.match(notes({ ...strict, strictBlocks: false, hardened: false }), [advice]);
  t.match(notes({ id: 1, ...earlier }), [advice], 'an earlier version');
  t.match(
    notes(strict, { ...strict, strictBlocks: false, hardened: false }),
    [advice],
    'one that disagrees',
  );
  t.strictSame(notes(strict, { id: 2, ...ready, strictBlocks: false }), [], 'one that lags');
  t.strictSame(notes({ id: 1, readiness: 'unreachable' }), []);
});

t.test('status: names warnings, scarce space, a near expiry and different clients', async (t) => {
  const warning = { code: 'file-rejected', subject: 'f', detail: 'It is\u001b[2J bad.' } as const;
  const disk = { freeBytes: '1000000000', totalBytes: '50000000000' };
  const states: OrdererStatus[] = [
    { id: 1, ...ready, warnings: [warning], disk },
    { id: 2, ...ready, certificateExpires: '2030-01-06T00:00:00.000Z' },
    { id: 3, ...ready, clientsDigest: 'b'.repeat(64) },
  ];
  t.match(statusNotes(statusOf(states), nowMs), [
    /^Orderer 1: It is\\x1b\[2J bad\. Correct the file/,
    /^Orderer 1: Its disk has 1\.0 GB free, of 50\.0 GB/,
    /^Orderer 2: .* expires at 2030-01-06/,
    /different clients \(list aaaaaaaa at 1, 2; list bbbbbbbb at 3\)/,
  ]);
  t.match(statusRows(states), [
    { disk: '1.0 GB free', certificate: '-' },
    { certificate: '2030-01-06' },
  ]);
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
    stdout:
      /no quorum\n(.*\n)*\nOrdering has stopped.*\n(.*\n)*Orderer 1 is not ready: .*no connection to 3.* Bring back/,
  });
  const { code, stdout } = await verbatim(['status', '--json'], environment);
  t.match([code, JSON.parse(stdout)[0]], [1, { readiness: 'no quorum', why: /no connection/ }]);
});

t.test('status: names the fault model of the config, and the users of the counters', async (t) => {
  t.match(faultModelNotes(statusOf([])), [/^Fault model: byzantine\..* 1 of 4 /]);
  const faultModel = { ...faultModelOf('hybrid', 3), tolerance: '' };
  const notes = faultModelNotes({
    witnessCount: 2,
    config: { ...config, faultModel },
    states: [
      { id: 1, ...earlier, lag: '2' },
      { id: 2, ...ready, counter: { isReachable: true, isSameUser: true } },
      { id: 3, ...ready, counter: { isReachable: true, isSameUser: false } },
    ],
  });
  t.match(notes, [
    /^Fault model: hybrid\. .* not against root/,
    /not protect .*: 2\. .*a user/,
    /another user .*: 3\.$/,
    /not known: 1\.$/,
  ]);
});
