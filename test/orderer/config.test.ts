import t, { type Test } from 'tap';
import { findLocalOrderers, loadConfig } from '../../orderer/settings/config.ts';
import { type ConfigSources, SettingsError } from '../../orderer/settings/settings-reader.ts';

const minimal = { id: 2, transport: { addresses: { 1: '/run/v/1', 2: '/run/v/2' } } };
const load = (file: object, overrides: Partial<ConfigSources> = {}) =>
  loadConfig({
    home: '/home/o2',
    file: JSON.stringify(file),
    environment: {},
    flags: {},
    ...overrides,
  });
const expectRejected = (
  t: Test,
  pattern: RegExp,
  file: object,
  overrides?: Partial<ConfigSources>,
) => {
  t.throws(() => load(file, overrides), { name: SettingsError.name, message: pattern });
};

t.test('settings: only id and addresses are required', async (t) => {
  const config = load(minimal);
  t.equal(config.id, 2);
  t.equal(config.genesis, '/home/genesis.block');
  t.equal(config.key, '/home/o2/key.pem');
  t.equal(config.durability, 'sync');
  t.strictSame(config.api.listen, { host: '127.0.0.1', port: 8001 });
  t.strictSame(config.transport.addresses, { 1: '/run/v/1', 2: '/run/v/2' });
  t.ok(Object.isFrozen(config) && Object.isFrozen(config.api) && Object.isFrozen(config.transport));
});

t.test('settings: flags override the environment, which overrides the file', async (t) => {
  const file = { ...minimal, tickMs: 20, paceMs: 20, api: { listen: '[::1]:1' } };
  const environment = {
    VERBATIM_TICK_MS: '30',
    VERBATIM_API_LISTEN: '0.0.0.0:2',
    VERBATIM_TRANSPORT_POLL_US: '500',
  };
  const flags = { 'api.listen': 'localhost:3' };
  const config = load(file, { environment, flags });
  t.equal(config.paceMs, 20);
  t.equal(config.tickMs, 30);
  t.strictSame([load(file).transport.pollUs, config.transport.pollUs], [undefined, 500]);
  t.strictSame(config.api.listen, { host: 'localhost', port: 3 });
  t.strictSame(load(file).api.listen, { host: '::1', port: 1 });
});

t.test('settings: addresses can be given as a string', async (t) => {
  const config = load({ id: 1 }, { flags: { 'transport.addresses': '1=/a=b,2=/c' } });
  t.strictSame(config.transport.addresses, { 1: '/a=b', 2: '/c' });
});

t.test('settings: orderers on shm or on loopback share this machine', async (t) => {
  t.strictSame(findLocalOrderers(load(minimal), [1, 2]), [1, 2]);
  const addresses = { 1: '127.0.0.1:1', 2: '[::1]:2', 3: '192.0.2.3:1', 4: 'four.invalid:1' };
  t.strictSame(
    findLocalOrderers(load({ id: 2, transport: { provider: 'tcp', addresses } }), [1, 2, 3, 4]),
    [1, 2],
  );
});

t.test('settings: an address for a later orderer is no orderer on this machine', async (t) => {
  const config = load({ id: 2 }, { flags: { 'transport.addresses': '1=/a,2=/b,3=/c,4=/d' } });
  t.strictSame(findLocalOrderers(config, [2, 4]), [2, 4]);
  t.strictSame(findLocalOrderers(config, [1, 4]), [1, 2, 4], 'an observer counts itself');
});

t.test('settings: the URL of an orderer may lack http://', async (t) => {
  const endpoints = { 1: '10.0.0.1:8001', 2: 'https://ledger.example.com' };
  const { api } = load({ ...minimal, api: { endpoints } });
  t.strictSame(api.endpoints, { ...endpoints, 1: 'http://10.0.0.1:8001' });
});

t.test('settings: an unknown name is rejected, with the most similar name', async (t) => {
  expectRejected(t, /unknown setting "tickMS"; did you mean "tickMs"/, { ...minimal, tickMS: 5 });
  expectRejected(t, /did you mean "api.listen"/, { ...minimal, api: { lisen: 'localhost:1' } });
  expectRejected(t, /did you mean "durability"/, minimal, { flags: { durabilty: 'sync' } });
  t.equal(load(minimal, { environment: { VERBATIM_SERVICE_HOST: '10.0.0.1' } }).id, 2);
});

t.test('settings: an invalid value is rejected, with its source', async (t) => {
  expectRejected(t, /^tickMs in orderer.json .*whole number/, { ...minimal, tickMs: 0.5 });
  expectRejected(t, /^VERBATIM_TICK_MS .* 1 to 1000.*"1e2"/, minimal, {
    environment: { VERBATIM_TICK_MS: '1e2' },
  });
  expectRejected(t, /^--durability .*sync or memory/, minimal, {
    flags: { durability: 'disk' },
  });
  expectRejected(t, /must be host:port/, { ...minimal, api: { listen: '::1:80' } });
  expectRejected(t, /true or false/, { ...minimal, api: { signForClients: 1 } });
  expectRejected(t, /each consenter id/, { id: 1, transport: { addresses: ['/a'] } });
  expectRejected(t, /id is missing/, {});
  t.throws(
    () => loadConfig({ home: '/', file: '{', environment: {}, flags: {} }),
    /is not valid JSON/,
  );
});

t.test('settings: contradicting values are rejected', async (t) => {
  expectRejected(t, /no address .*, 3/, { ...minimal, id: 3 });
  expectRejected(t, /three times tickMs/, { ...minimal, tickMs: 100 });
  expectRejected(t, /twice paceMs and sealMs/, { ...minimal, paceMs: 80 });
  expectRejected(t, /keepDays .* a number from 0/, {
    ...minimal,
    ledger: { keepDays: -1 },
  });
  t.equal(load({ ...minimal, ledger: { keepGigabytes: '0.5' } }).ledger.keepGigabytes, 0.5);
  const tcp = (address: string) => ({ provider: 'tcp', addresses: { 1: 'a:1', 2: address } });
  t.equal(load({ id: 1, transport: tcp('[::1]:7000') }).transport.addresses[2], '[::1]:7000');
  for (const address of ['/run/v/2', 'b', 'b:0', 'b:70000', '::1:7000']) {
    expectRejected(t, /transport.addresses.2 must/, { id: 1, transport: tcp(address) });
  }
  const listen = (address: string) => ({ id: 1, transport: { ...tcp('a:1'), listen: address } });
  t.equal(load(listen('0.0.0.0:7000')).transport.listen, '0.0.0.0:7000');
  t.equal(load({ id: 1, transport: tcp('a:1') }).transport.listen, undefined);
  expectRejected(t, /transport.listen in orderer.json must/, listen('7000'));
  expectRejected(t, /107 bytes/, { id: 1, transport: { addresses: { 1: `/${'é'.repeat(54)}` } } });
});

t.test(
  'settings: listening beyond loopback needs access control, or the word anyone',
  async (t) => {
    for (const listen of [
      '0.0.0.0:1',
      '[::]:1',
      '192.0.2.1:1',
      'orderer1:1',
      '127.example.com:1',
    ]) {
      expectRejected(t, /^api.listen is beyond loopback/, { ...minimal, api: { listen } });
      expectRejected(t, /^operations.listen is beyond loopback/, {
        ...minimal,
        operations: { listen },
      });
      for (const access of ['clients', 'anyone'])
        t.equal(load({ ...minimal, api: { listen, access } }).api.access, access);
      t.equal(
        load({ ...minimal, api: { listen } }, { isEarlierFolder: true }).api.access,
        'anyone',
      );
    }
    for (const listen of ['127.0.0.2:1', '[::1]:1', 'localhost:1'])
      t.equal(load({ ...minimal, api: { listen } }).api.access, 'owner');
  },
);

t.test('settings: TLS is complete, and client certificates have an effect', async (t) => {
  const tls = { certificateFile: 'a.crt', keyFile: 'a.key' };
  const { api } = load({ ...minimal, tls, api: { endpoints: { 1: 'a:1', 2: 'http://b:1' } } });
  t.strictSame(api.endpoints, { 1: 'https://a:1', 2: 'http://b:1' });
  expectRejected(t, /must be set together/, { ...minimal, tls: { keyFile: 'a.key' } });
  expectRejected(t, /needs tls.certificateFile/, { ...minimal, tls: { clientCaFile: 'ca' } });
  expectRejected(t, /no effect unless/, { ...minimal, tls: { ...tls, clientCaFile: 'ca' } });
  for (const range of ['proxy', '10.0.0.0/33', '10.0.0.0/', 'fe80::1%eth0'])
    expectRejected(t, /IP addresses or ranges/, { ...minimal, api: { trustedProxies: [range] } });
});
