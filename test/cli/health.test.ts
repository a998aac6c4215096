import t from 'tap';
import type { Check } from '../../api/port.ts';
import { fetchHealth, notReadyReasons } from '../../cli/network/health.ts';
import { fetchNetworkStatus } from '../../cli/status/orderer-states.ts';
import { describeStatus } from '../../cli/status/report.ts';
import { mockOrderers, urlOf } from '../client/mock-orderers.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain } from '../support/twin-chain.ts';

const fetchOrdererStates = async (urls: string[]) => (await fetchNetworkStatus(urls)).states;
const failingCheck = (name: string): Check => ({ name, pass: false, observed: 'bad' });

t.test('status: queries every orderer of the channel, even if only one URL is given', async (t) => {
  const { ports } = await mockOrderers(t, Array(3).fill(new TwinChain()));
  const urls = [1, 2, 3, 4].map(urlOf);
  for (const [index, port] of ports.entries()) {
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
  const failed = (name: string) => ({
    why: `agreement: bad, ${name}: bad`,
    failedChecks: ['agreement', name],
  });
  const withoutProviders = (found: readonly object[]) =>
    found.map((state) =>
      Object.fromEntries(Object.entries(state).filter(([name]) => name !== 'providers')),
    );
  const states = [
    { ...common, id: 1, role: 'primary', height: '9', lag: '0', readiness: 'ready' },
    {
      ...common,
      id: 2,
      role: 'backup',
      height: '8',
      lag: '0',
      readiness: 'catching up',
      ...failed('lag'),
    },
    {
      ...common,
      id: 3,
      role: 'backup',
      height: '7',
      lag: '1',
      readiness: 'recovering',
      ...failed('recovering'),
    },
    { id: 4, readiness: 'unreachable' },
  ];
  t.strictSame(withoutProviders(await fetchOrdererStates([urls[1]!])), states);
  t.strictSame(
    withoutProviders(await fetchOrdererStates(urls.toReversed())),
    states,
    'an unreachable orderer is listed by the others',
  );
  // An orderer of version 0.1 lists no versions.
  const old = ports[1]!;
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
    const status = await fetchNetworkStatus([url]);
    t.strictSame(
      status.states.map(({ readiness }) => readiness),
      ['ready', 'not asked', 'not asked', 'unreachable'],
    );
    const lines = await describeStatus(status);
    t.match(lines.join('\n'), /Orderer 4 did not respond.*Orderers 2 and 3 have no URL/s);
  },
);

t.test('readiness: the reasons of an orderer have no control characters', async (t) => {
  const { url, port } = await startTestApi(t);
  port.failingChecks = [{ name: 'lag', pass: false, observed: 'bad\x1b[2J' }];
  t.match(notReadyReasons(await fetchHealth(url)), 'lag: bad?[2J');
});

t.test(
  'status: one orderer decides neither the members, nor the lag, nor that the channel orders',
  async (t) => {
    const { ports, urls, lie } = await mockOrderers(t, Array(4).fill(new TwinChain()));
    lie(1, /cluster/, () =>
      Response.json({ self: 1, role: 'primary', members: [{ id: 1, height: '99' }, { id: 9 }] }),
    );
    for (const port of ports.slice(1)) port.failingChecks = [failingCheck('quorum')];
    const status = await fetchNetworkStatus(urls);
    t.match(
      status.states,
      [1, 2, 3, 4].map((id) => ({ id, lag: /^0$/ })),
    );
    t.match(await describeStatus(status), [/^Ordering has stopped/]);
    lie(1, /readyz/, () => Response.json({ status: 'fail', checks: null }));
    t.match(await fetchOrdererStates(urls), [
      { readiness: 'unreachable' },
      { readiness: 'no quorum' },
    ]);
  },
);

t.test('status: tells version 0.4, which calls itself 0.3.0, from version 0.3', async (t) => {
  const { ports } = await mockOrderers(t, Array(4).fill(new TwinChain()));
  const reported = [
    { version: '0.3.0', protocol: 8 },
    { version: '0.3.0', protocol: 10 },
    { version: '0.5.0', protocol: 10 },
    { version: '0.2.0', protocol: 3 },
  ];
  for (const [index, port] of ports.entries()) {
    const members = (await port.main.cluster()).members.map((member, peer) => ({
      ...member,
      ...reported[peer],
    }));
    port.main.clusterOverrides = { self: index + 1, members };
  }
  t.match(
    await fetchOrdererStates([1, 2, 3, 4].map(urlOf)),
    ['0.3.0', '0.4.0', '0.5.0', '0.2.0'].map((version) => ({ version })),
  );
});
