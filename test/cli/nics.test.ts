import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import {
  findNicAddress,
  findNicProblems,
  listNicPorts,
  type NicPort,
  pinnedPerPeerBytes,
} from '../../cli/machine/nics.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const report = {
  queuePairsMax: 1,
  memoryRegionsMax: 1,
  hasMemoryWindows: true,
  registrationCosts: [],
};
const unlimited = Number.POSITIVE_INFINITY;
const accessibleFile = '/dev/null';

const problemsOf = (ports: readonly NicPort[]): string[] =>
  findNicProblems(ports, report, unlimited, accessibleFile);

/** Lists an active port with these files, which are named from the folder of the port. */
async function listPort(
  t: Test,
  files: Readonly<Record<string, string>>,
  interfaces: Parameters<typeof listNicPorts>[1] = {},
): Promise<NicPort[]> {
  const folder = join(await makeTempFolder(t), 'infiniband');
  const defaults = {
    state: '4: ACTIVE',
    rate: '100 Gb/sec (4X EDR)',
    link_layer: 'Ethernet',
    '../../node_type': '1: CA',
  };
  for (const [name, text] of Object.entries({ ...defaults, ...files })) {
    const file = join(folder, 'card0/ports/1', name);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, `${text}\n`);
  }
  return listNicPorts(folder, interfaces);
}

const linkLocalGid = 'fe80:0000:0000:0000:0c42:a1ff:fe00:0001';
const ipv4Gid = '0000:0000:0000:0000:0000:ffff:0a09:0901';
const ipv6Gid = 'fd00:0009:0000:0000:0000:0000:0000:0001';
const gidTable = (...entries: readonly (readonly [gid: string, type: string])[]) =>
  Object.fromEntries(
    entries.flatMap(([gid, type], index) => [
      [`gids/${index}`, gid],
      [`gid_attrs/types/${index}`, type],
    ]),
  );

t.test('RDMA devices: lists ports with their RoCE v2 addresses', async (t) => {
  const ports = await listPort(
    t,
    gidTable(
      [linkLocalGid, 'RoCE v2'],
      [ipv6Gid, 'RoCE v2'],
      [ipv4Gid, 'IB/RoCE v1'],
      [ipv4Gid, 'RoCE v2'],
      ['0000:0000:0000:0000:0000:0000:0000:0000', ''],
    ),
  );
  t.strictSame(ports, [
    {
      card: 'card0',
      port: 1,
      state: 'active',
      rate: '100 Gb/sec (4X EDR)',
      kind: 'RoCE v2',
      addresses: ['10.9.9.1', 'fd00:9::1'],
    },
  ]);
  t.strictSame(problemsOf(ports), []);
});

t.test('RDMA devices: a port with only IPv6, or only RoCE v1, is accepted', async (t) => {
  const ipv6 = await listPort(t, gidTable([linkLocalGid, 'RoCE v2'], [ipv6Gid, 'RoCE v2']));
  t.strictSame([problemsOf(ipv6), findNicAddress(ipv6)], [[], '[fd00:9::1]']);
  const v1 = await listPort(t, gidTable([ipv4Gid, 'IB/RoCE v1']));
  t.match(v1, [{ kind: 'RoCE v1', addresses: ['10.9.9.1'] }]);
});

t.test('RDMA devices: an InfiniBand port has the addresses of its IPoIB interfaces', async (t) => {
  const files = {
    link_layer: 'InfiniBand',
    ...gidTable([linkLocalGid, 'IB/RoCE v1']),
    '../../device/net/ib0/dev_port': '0',
    '../../device/net/ib1/dev_port': '1',
    '../../../../net/bond0/address': '00:00:01:07:fe:80:00:00:00:00:00:00:0c:42:a1:ff:fe:00:00:01',
  };
  const ports = await listPort(t, files, {
    eth0: [{ address: '10.0.0.1' }],
    ib0: [{ address: 'fe80::e42:a1ff:fe00:1' }, { address: '10.9.0.1' }],
    ib1: [{ address: '10.9.1.1' }],
    bond0: [{ address: '10.9.2.1' }],
  });
  t.match(ports, [{ kind: 'InfiniBand' }]);
  t.strictSame([ports[0]!.addresses, problemsOf(ports)], [['10.9.0.1', '10.9.2.1'], []]);
  t.match(problemsOf(await listPort(t, files)), [/ib_ipoib/]);
  t.match(problemsOf(await listPort(t, { ...files, state: '2: INIT' })), [/subnet manager/]);
});

t.test('RDMA devices: iWARP and EFA are rejected by name', async (t) => {
  const cases = [
    [{ '../../node_type': '4: RNIC' }, /iWARP.*not supported/],
    [{ '../../node_type': '7: unspecified', '../../device/uevent': 'DRIVER=efa' }, /is an EFA/],
    [{ '../../node_type': '6: usNIC UDP' }, /neither InfiniBand nor RoCE/],
  ] as const;
  for (const [files, problem] of cases) {
    const ports = await listPort(t, { ...files, ...gidTable([ipv4Gid, 'RoCE v2']) });
    t.match(problemsOf(ports), [problem]);
    t.throws(() => findNicAddress(ports), /No usable RDMA device/);
  }
});

t.test('RDMA devices: reports each problem with its remedy', async (t) => {
  const [port] = (await listPort(t, gidTable([ipv4Gid, 'RoCE v2']))) as [NicPort];
  t.match(findNicProblems([{ ...port, state: 'down' }], report, unlimited, accessibleFile), [
    /bring its interface up/,
  ]);
  t.match(findNicProblems([{ ...port, addresses: [] }], report, unlimited, accessibleFile), [
    /no.*IPv4.*give/i,
  ]);
  t.match(findNicProblems([port], 'open card0: Permission denied', unlimited, accessibleFile), [
    /Permission denied/,
  ]);
  t.match(findNicProblems([port], report, unlimited, '/dev/no-such-file'), [/rdma_ucm/]);
  t.match(findNicProblems([port], report, 8 << 20, accessibleFile), [
    /Only 8 MiB.*takes 24 MiB.*LimitMEMLOCK/,
  ]);
  t.strictSame(findNicProblems([port], report, 3 * pinnedPerPeerBytes, accessibleFile), []);
});

t.test('RDMA devices: none without the system folder', async (t) => {
  t.strictSame(listNicPorts(join(await makeTempFolder(t), 'nothing')), []);
});
