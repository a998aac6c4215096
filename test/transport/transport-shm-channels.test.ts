/** The derived addresses of channels, and the fallback of Fabric's orderers. */
import { chmodSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import {
  channelNicAddresses,
  channelSocket,
  claimSocketFolder,
  isInOwnSubnet,
} from '../../orderer/transport/channel-addresses.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { channelsSuite, createOrderers, expectExchange } from '../conformance/channels.ts';
import { linkSizesSuite } from '../conformance/link-sizes.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { createTransportGroup } from '../support/transport-group.ts';

channelsSuite('shm');
linkSizesSuite('shm');

t.test('channel addresses: are the same in every version', async (t) => {
  t.equal(channelSocket('/run/v', 'mychannel', 'orderer1:7050'), '/run/v/d15ed04a3983237a');
  t.strictSame(channelNicAddresses('fd00::1', 'mychannel', 'orderer1:7050'), [
    '[fd00::1]:57041',
    '[fd00::1]:51920',
    '[fd00::1]:49977',
    '[fd00::1]:64035',
  ]);
});

t.test('channel addresses: a peer may name only an address in the subnet of the NIC', async (t) => {
  const common = { netmask: '', mac: '', internal: false };
  const interfaces = {
    eth0: [{ ...common, family: 'IPv4' as const, address: '192.0.2.5', cidr: '192.0.2.5/24' }],
    ib0: [
      { ...common, family: 'IPv4' as const, address: '10.9.0.1', cidr: '10.9.0.1/24' },
      { ...common, family: 'IPv6' as const, address: 'fd00::1', cidr: 'fd00::1/64', scopeid: 0 },
    ],
  };
  t.ok(isInOwnSubnet('10.9.0.200', '10.9.0.1', interfaces));
  t.ok(isInOwnSubnet('fd00::2', 'fd00:0::01', interfaces));
  for (const told of ['10.9.1.2', '192.0.2.6', '127.0.0.1', '0.0.0.0', 'fd00::2', 'a.test', ''])
    t.notOk(isInOwnSubnet(told, '10.9.0.1', interfaces), told);
  t.notOk(isInOwnSubnet('10.9.0.2', '10.9.0.3', interfaces), 'no interface has the own address');
});

t.test('channel addresses: a socket folder that others can change is not used', async (t) => {
  const parent = await makeTempFolder(t);
  const [folder, link] = [join(parent, 'sockets'), join(parent, 'link')];
  claimSocketFolder(folder);
  t.equal(statSync(folder).mode & 0o777, 0o700);
  symlinkSync(folder, link);
  t.throws(() => claimSocketFolder(link), /other users can change/);
  chmodSync(folder, 0o777);
  t.throws(() => claimSocketFolder(folder), /other users can change/);
});

t.test('transport: a peer whose address is in use is reached at an alternative', async (t) => {
  const [group, squatter] = [createTransportGroup('shm', 2, 4), createTransportGroup('shm', 1, 4)];
  const taken = squatter.options[0]!.peers[0]!.address;
  const [first, second] = group.options[0]!.peers;
  const peers = [first!, { ...second!, address: taken, alternatives: [taken, second!.address] }];
  const all = [squatter.options[0]!, ...group.options.map((each) => ({ ...each, peers }))];
  const started = [];
  for (const transport of all.map(rdmaTransport)) {
    t.teardown(() => transport.close());
    const recorder = new RecordingReceiver(transport);
    await transport.start(recorder);
    started.push({ transport, recorder, lines: [] });
  }
  for (const { close } of [group, squatter]) t.teardown(close);
  await expectExchange(t, started.slice(1), 'shm');
});

t.test("Fabric's transport: uses TCP while a peer has another socket folder", async (t) => {
  const orderers = createOrderers(t);
  await orderers.listenAsFabric();
  const [here, elsewhere] = [await makeTempFolder(t), await makeTempFolder(t)];
  const epoch = orderers.createEpoch('mychannel');
  const pair = await Promise.all(
    [here, elsewhere].map((socketFolder, self) =>
      orderers.open(self, epoch, { provider: 'shm', socketFolder }),
    ),
  );
  await expectExchange(t, pair, 'tcp');
  rmSync(elsewhere, { recursive: true });
  symlinkSync(here, elsewhere);
  await expectExchange(t, pair, 'shm');
});

t.test(
  "Fabric's transport: tells over TCP that it uses verbs, and works without a NIC",
  async (t) => {
    const orderers = createOrderers(t);
    await orderers.listenAsFabric();
    const epoch = orderers.createEpoch('mychannel');
    const withNic = await orderers.open(0, epoch, { provider: 'verbs', nicAddress: '127.0.0.9' });
    const without = await orderers.open(1, epoch, { provider: 'tcp' });
    await expectExchange(t, [withNic, without], 'tcp');
    t.match(withNic.lines[0], {
      level: 'error',
      message: 'RDMA provider not available, using TCP',
    });
    t.equal(without.transport.peerInfo(0).nicAddress, '127.0.0.9');
    t.equal(withNic.transport.peerInfo(1).nicAddress, undefined);
  },
);
