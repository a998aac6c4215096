import t from 'tap';
import type { FabricNetwork } from '../../../cli/fabric/home.ts';
import {
  firstPeerPortOf,
  parseOrganisations,
  requireSameNetwork,
} from '../../../cli/fabric/options.ts';
import { parseAddress, requireHosts } from '../../../cli/machine/addresses.ts';
import { requireChannelName } from '../../../cli/network/channels.ts';

t.test('fabric network options: an organisation is new, or has an MSP folder', async (t) => {
  t.strictSame(parseOrganisations(['Org1', 'trade-msp', 'BankMSP=/etc/bank/msp']), [
    { name: 'Org1', mspId: 'Org1MSP', domain: 'org1.example.com', peerPort: 7051 },
    { name: 'trade-msp', mspId: 'trade-mspMSP', domain: 'trade-msp.example.com', peerPort: 9051 },
    { mspId: 'BankMSP', mspFolder: '/etc/bank/msp' },
  ]);
  t.match(parseOrganisations(['Org1MSP']), [{ name: 'Org1', mspId: 'Org1MSP' }]);
  for (const invalid of ['', '-', 'a b', 'a/b', '../x', 'ä', 'x'.repeat(43), 'BankMSP=', '=/msp']) {
    t.throws(() => parseOrganisations([invalid]), { message: /--org/, exitCode: 2 }, invalid);
  }
  for (const twice of [
    ['Org1', 'org1'],
    ['Org1', 'Org1MSP=/msp'],
  ]) {
    t.throws(() => parseOrganisations(twice), { message: /named twice/ });
  }
  const many = Array.from({ length: 30 }, (_, index) => `Org${index}`);
  t.throws(() => parseOrganisations(many), { message: /up to 29/ });
});

t.test('fabric network options: the ports of the peers can be chosen', async (t) => {
  const organisations = parseOrganisations(['BankMSP=/msp', 'Org1', 'Org2'], 20_000);
  t.match(organisations, [{}, { peerPort: 22_000 }, { peerPort: 24_000 }]);
  t.equal(firstPeerPortOf({ organisations }), 20_000);
  t.throws(() => parseOrganisations(['Org1', 'Org2'], 64_000), { message: /--peer-port 64000/ });
});

t.test("fabric network options: names follow Fabric's rules", async (t) => {
  for (const name of ['mychannel', 'a', 'a.b-c9']) t.doesNotThrow(() => requireChannelName(name));
  for (const name of ['', 'My', '9a', 'a b', 'a/b', 'a'.repeat(250)]) {
    t.throws(() => requireChannelName(name), { message: /--channel/, exitCode: 2 }, name);
  }
});

t.test('fabric network options: hosts are names or IP addresses', async (t) => {
  t.doesNotThrow(() => requireHosts(['10.0.0.1', 'fd00::2', 'c', 'd.example.com']));
  for (const invalid of ['', 'a:7050', 'http://a', 'a/b', 'a b', '[::1]']) {
    t.throws(() => requireHosts(['a', 'b', 'c', invalid]), { message: /is not the name/ });
  }
  t.doesNotThrow(() => requireHosts(['a', 'b', 'c']));
  t.throws(() => requireHosts(Array.from({ length: 65 }, (_, i) => `host${i}`)), {
    message: /up to 64/,
  });
  t.throws(() => requireHosts(['a', 'b', 'c', 'a']), { message: /different/ });
});

t.test('fabric network options: an address has a port', async (t) => {
  t.strictSame(parseAddress('a.test:7050'), { host: 'a.test', port: 7050 });
  t.strictSame(parseAddress('10.0.0.5:1'), { host: '10.0.0.5', port: 1 });
  t.strictSame(parseAddress('[fd00::5]:7050'), { host: 'fd00::5', port: 7050 });
  for (const text of ['x', 'x:', ':1', 'x:0', 'x:65536', 'fd00::5:7050', '[x]:1', 'a b:1']) {
    t.throws(() => parseAddress(text), { kind: 'usage', message: /host:port/ }, text);
  }
});

t.test('fabric network options: a second call continues with the same network only', async (t) => {
  const network: FabricNetwork = {
    home: '/home',
    channel: 'mychannel',
    basePort: 6050,
    orderers: [1, 2, 3, 4],
    peers: '3',
    organisations: parseOrganisations(['Org1']),
  };
  t.doesNotThrow(() => requireSameNetwork(network, {}));
  const same = { channel: 'mychannel', organisations: parseOrganisations(['Org1']) };
  t.doesNotThrow(() => requireSameNetwork(network, same));
  const changes = [
    [{ channel: 'other' }, /another --channel/],
    [{ organisations: parseOrganisations(['Org1', 'Org2']) }, /another --org/],
    [{ hosts: ['a', 'b', 'c', 'd'] }, /another --hosts/],
    [{ peerPort: 8051 }, /another --peer-port. Start it without/],
    [{ basePort: 7000 }, /another VERBATIM_BASE_PORT/],
  ] as const;
  for (const [change, message] of changes) {
    t.throws(() => requireSameNetwork(network, change), { message, exitCode: 3 });
  }
});
