/** Rules of real NICs and networks that soft-RoCE does not enforce by itself. */
import { constants } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { listNicPorts } from '../../cli/machine/nics.ts';
import type { NicSettings } from '../../rdma-binding/interface.ts';
import { checkTransfers } from '../../rdma-binding/transfer-check.ts';
import { connectDevices, RecordingDevice } from '../support/recording-device.ts';
import { root } from '../support/sources.ts';
import { nicAddress } from '../support/test-addresses.ts';
import { runShell } from './soft-roce.ts';

/** `request-observer.cc`. It must be loaded before libibverbs. */
const addon = { exports: {} as { observe(): string; poseAsIwarp(): void } };
const { RTLD_NOW, RTLD_GLOBAL } = constants.dlopen;
process.dlopen(addon, join(root, 'test/vm/build/request-observer.node'), RTLD_NOW | RTLD_GLOBAL);
const observe = () => JSON.parse(addon.exports.observe());
const stepTimeoutMs = 200_000;

t.test('verbs: each receive and read is posted with an address of this process', async (t) => {
  t.match(await checkTransfers('verbs', nicAddress(), stepTimeoutMs), { kind: 'passed' });
  const { receives, reads, invalidAddresses } = observe();
  t.ok(receives > 100, `${receives} receives`);
  t.equal(reads, 16);
  t.equal(invalidAddresses, 0);
});

t.test('verbs: both ends of a connection have the ACK timeout and traffic class', async (t) => {
  const cases: [Partial<NicSettings>, object][] = [
    [{}, { timeout: 14, trafficClass: 0 }],
    [
      { ackTimeoutMs: 500, trafficClass: 106 },
      { timeout: 17, trafficClass: 106 },
    ],
  ];
  for (const [settings, expected] of cases) {
    const [owner, initiator] = [1, 2].map(() => new RecordingDevice('verbs', settings));
    const address = nicAddress();
    owner!.device.listen(address);
    await connectDevices(owner!, initiator!, address, ({ device }, peer) =>
      device.grant(peer, 4096, 'write'),
    );
    t.strictSame(observe().queuePairs, [expected, expected]);
    for (const end of [owner, initiator]) end!.device.close();
  }
});

t.test('verbs: RoCE over IPv6 is listed, and moves data', async (t) => {
  const address = 'fd00:9::1';
  t.teardown(() => runShell(`ip address delete ${address}/64 dev veth0`));
  runShell(`
    ip address add ${address}/64 dev veth0 nodad
    until grep -qs '^fd00:' /sys/class/infiniband/rxe0/ports/1/gids/*; do sleep 0.1; done`);
  t.match(
    listNicPorts().find(({ card }) => card === 'rxe0'),
    { kind: 'RoCE v2', addresses: ['10.9.9.1', address] },
  );
  const result = await checkTransfers('verbs', `[${address}]:9000`, stepTimeoutMs);
  t.match(result, { kind: 'passed' }, JSON.stringify(result));
});

t.test('verbs: an iWARP device is rejected by its name', async (t) => {
  addon.exports.poseAsIwarp();
  // Other test files add devices with other names.
  t.throws(() => new RecordingDevice('verbs'), /: \w+ is an iWARP device/);
});
