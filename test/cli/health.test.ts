import t from 'tap';
import type { Check } from '../../api/port.ts';
import { statusNotes } from '../../cli/client/status-report.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { fetchHealth, fetchOrdererStates, notReadyReasons } from '../../cli/network/health.ts';
import { startTestApi } from '../support/test-api.ts';

const failingCheck = (name: string): Check => ({ name, pass: false, observed: 'bad' });

t.test('status: queries every orderer of the channel, even if only one URL is given', async (t) => {
  const orderers = await Promise.all([1, 2, 3].map(() => startTestApi(t)));
  const urls = [...orderers.map(({ url }) => url), `http://127.0.0.1:${await findFreeBasePort(1)}`];
  for (const [index, { port }] of orderers.entries()) {
    const { members } = await port.main.cluster();
    port.main.clusterOverrides = {
      self: index + 1,
      role: index === 0 ? 'primary' : 'backup',
      members: members.map((member, peer) => ({
        ...member,
        endpoint: urls[peer]!,
        height: String(9 - index),
      })),
    };
    if (index > 0)
      port.failingChecks = [
        failingCheck('agreement'),
        failingCheck(index === 1 ? 'lag' : 'recovering'),
      ];
  }
  const common = { view: '0', transactionsPerSecond: 0.5, version: '0.0.0-test', protocol: 1 };
  const withoutProviders = (found: object[]) =>
    found.map((state) =>
      Object.fromEntries(Object.entries(state).filter(([name]) => name !== 'providers')),
    );
  const states = [
    { ...common, id: 1, role: 'primary', height: '9', lag: '0', readiness: 'ready' },
    { ...common, id: 2, role: 'backup', height: '8', lag: '1', readiness: 'catching up' },
    { ...common, id: 3, role: 'backup', height: '7', lag: '2', readiness: 'recovering' },
    { id: 4, readiness: 'unreachable' },
  ];
  t.strictSame(withoutProviders(await fetchOrdererStates([urls[1]!])), states);
  t.strictSame(
    withoutProviders(await fetchOrdererStates(urls.toReversed())),
    states,
    'an unreachable orderer is listed by the others',
  );
  // An orderer of version 0.1 lists no versions.
  const [, { port: old }] = orderers as [unknown, (typeof orderers)[0]];
  const members = (await old.main.cluster()).members.map(
    ({ version, protocol, ...others }) => others,
  );
  Object.assign(old.main, { clusterOverrides: { ...old.main.clusterOverrides, members } });
  old.version = '0.1.0';
  const versions = (await fetchOrdererStates(urls)).map((s) => 'version' in s && s.version);
  t.strictSame(versions, ['0.0.0-test', '0.1.0', '0.0.0-test', false]);
  await t.rejects(fetchOrdererStates([urls[3]!]), {
    errors: [{ cause: { code: 'ECONNREFUSED' } }],
  });
});

t.test(
  'status: an orderer without a known address is unreachable only if no other reaches it',
  async (t) => {
    const { url, port } = await startTestApi(t);
    const { members } = await port.main.cluster();
    port.main.clusterOverrides = {
      self: 1,
      members: members.map((member) => ({ ...member, endpoint: '', connected: member.id !== 4 })),
    };
    const states = await fetchOrdererStates([url]);
    t.strictSame(
      states.map(({ readiness }) => readiness),
      ['ready', 'not asked', 'not asked', 'unreachable'],
    );
    t.match(statusNotes(states, Date.now()), [/^The orderers 2, 3 were not asked.* VERBATIM_API/]);
  },
);

t.test('readiness: the reasons of an orderer have no control characters', async (t) => {
  const { url, port } = await startTestApi(t);
  port.failingChecks = [{ name: 'lag', pass: false, observed: 'bad\x1b[2J' }];
  t.match(notReadyReasons(await fetchHealth(url)), 'lag: bad?[2J');
});
