/**
 * Tests the NIC itself (nic-conformance.cc), and how the provider handles an accepted peer that
 * uses its NIC directly (byzantine-peer.cc).
 */

import { strict as assert } from 'node:assert';
import { spawn, spawnSync } from 'node:child_process';
import { join as joinPath } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { readPortCounters } from '../../rdma-binding/nic.ts';
import {
  accessViolationSuite,
  type ViolatingPeer,
  type ViolationScene,
} from '../conformance/access-violations.ts';
import { createRecordingDevice } from '../conformance/provider.ts';
import { verbatim } from '../networks/command-line.ts';
import {
  type ConnectionEnd,
  connectDevices,
  type RecordingDevice,
} from '../support/recording-device.ts';
import { root } from '../support/sources.ts';
import { nicAddress } from '../support/test-addresses.ts';
import { linkFailureSuite } from './link-failure.ts';

const programs = joinPath(root, 'test/vm/build');

t.test('nic: enforces every rule that the verbs provider relies on', async (t) => {
  const { status, stdout } = spawnSync(joinPath(programs, 'nic-conformance'), { encoding: 'utf8' });
  const rules = stdout.split('\n').filter((line) => /^(held|gap|BROKEN)/.test(line));
  for (const rule of rules) t.notMatch(rule, /^BROKEN/, rule);
  t.ok(rules.length >= 33, `${rules.length} rules`);
  t.equal(status, 0, stdout);
});

t.test('nic: has the counters that alarms depend on (X24)', async (t) => {
  const ports = await readPortCounters(['rcvd_pkts', 'duplicate_request']);
  t.match([...ports.values()], [{ rcvd_pkts: Number, duplicate_request: Number }]);
});

const bytes = 4096;

type ByzantinePeer = ViolatingPeer & {
  readonly owner: RecordingDevice;
  /** The rkey of the writable region. */
  readonly rkey: string;
  /** Runs an attack of byzantine-peer.cc. Resolves to the status that its NIC reported. */
  attempt(attack: string): Promise<string>;
};

/** A device with granted memory, an honest peer, and as many Byzantine peers as a test needs. */
async function createScene(t: Test): Promise<ViolationScene<ByzantinePeer>> {
  const address = nicAddress();
  const [owner, initiator] = [createRecordingDevice(t, 'verbs'), createRecordingDevice(t, 'verbs')];
  owner.device.listen(address);
  const honest = await connectDevices(owner, initiator, address, ({ device }, peer) =>
    device.grant(peer, bytes, 'write'),
  );
  const connectByzantinePeer = async (stolenKey: string): Promise<ByzantinePeer> => {
    const program = spawn(joinPath(programs, 'byzantine-peer'), [...address.split(':'), stolenKey]);
    t.teardown(() => program.kill('SIGKILL'));
    const lines = createInterface(program.stdout)[Symbol.asyncIterator]();
    const readReply = async (): Promise<string> => String((await lines.next()).value);
    const before = owner.acceptedPeers.length;
    await owner.until(() => owner.acceptedPeers.length > before);
    const peer = owner.acceptedPeers.at(-1)!;
    const writable = owner.device.grant(peer, bytes, 'write');
    const readable = owner.device.grant(peer, bytes, 'read');
    const rkey = await readReply();
    const attempt = (attack: string): Promise<string> => {
      program.stdin.write(`${attack}\n`);
      return readReply();
    };
    return { owner, peer, writable, readable, rkey, attempt };
  };
  const victim = await connectByzantinePeer('0');
  const victims = [honest.owner, { peer: victim.peer, ours: victim.writable }];
  return { honest, victims, hostile: () => connectByzantinePeer(victim.rkey) };
}

t.test('verbs: a peer can write and read the regions that were granted to it', async (t) => {
  const { hostile } = await createScene(t);
  const byzantine = await hostile();
  t.equal(await byzantine.attempt('a write where it may write'), 'success');
  t.equal(byzantine.owner.device.inspect(byzantine.peer, byzantine.writable)[0], 0xee);
  t.equal(await (await hostile()).attempt('a read where it may read'), 'success, and it read');
});

/** The owner's NIC rejects the access and reports an error to the peer. */
async function expectNicRefusal(
  { attempt }: ByzantinePeer,
  _: ConnectionEnd,
  attack: string,
): Promise<void> {
  assert.match(await attempt(attack), /^remote [a-z ]+ error$/, attack);
}
/** The NIC accepts the access; the provider rejects it. */
async function expectNicAcceptance(
  { attempt }: ByzantinePeer,
  _: ConnectionEnd,
  attack: string,
): Promise<void> {
  assert.equal(await attempt(attack), 'success', attack);
}
function afterFence(expectation: typeof expectNicRefusal): typeof expectNicRefusal {
  return (byzantine, honest, attack) => {
    byzantine.owner.device.fence(byzantine.peer);
    return expectation(byzantine, honest, attack);
  };
}

accessViolationSuite('verbs', createScene, {
  'a wrong key': expectNicRefusal,
  "another peer's key": expectNicRefusal,
  'a write past the end': expectNicRefusal,
  'a write across the end': expectNicRefusal,
  'an offset that overflows': expectNicRefusal,
  'a write where it may read': expectNicRefusal,
  'a read where it may write': expectNicRefusal,
  'a read past the end': expectNicRefusal,
  'a read that overflows': expectNicRefusal,
  'a write after the fence': afterFence(expectNicRefusal),
  'a message too long': expectNicRefusal,
  'an empty message': expectNicAcceptance,
  'marks where it may read': expectNicAcceptance,
  'marks of no region': expectNicAcceptance,
  'marks after the fence, without a key': afterFence(expectNicAcceptance),
  'too many marks': expectNicAcceptance,
  'an empty region': expectNicAcceptance,
  'a region above the size limit': expectNicAcceptance,
  'a fifth region': expectNicAcceptance,
  'a frame of unknown kind': expectNicAcceptance,
  'half a frame': expectNicAcceptance,
  'a write with immediate data': expectNicAcceptance,
  'credit for slots that do not exist': expectNicAcceptance,
});

t.test('verbs: aborted connection attempts do not block later ones', async (t) => {
  const address = nicAddress();
  const [owner, initiator] = [createRecordingDevice(t, 'verbs'), createRecordingDevice(t, 'verbs')];
  owner.device.listen(address);
  const { status } = spawnSync(joinPath(programs, 'aborted-connect'), [
    ...address.split(':'),
    '20',
  ]);
  t.equal(status, 0);
  // An aborted connection may have been accepted before its end was detected, so the peer is
  // identified by its message.
  initiator.device.send(initiator.device.connect(address), Buffer.from('here'));
  await owner.until(() => owner.messages.length > 0);
  t.match(owner.messages, [{ bytes: Buffer.from('here') }]);
});

t.test('rdma check: lists the NIC of this machine and reports it ready (X22)', async (t) => {
  const devices = await verbatim(['rdma', 'devices'], {});
  t.match(devices, { code: 0, stdout: /^rxe0 +1 +active .*10\.9\.9\.1$/m });
  const check = await verbatim(['rdma', 'check'], {});
  t.match(check, {
    code: 0,
    stdout:
      /queue pairs.*10240 KiB \d+ µs.*10\.9\.9\.1: sent 102 messages, wrote 2 MiB and read 2 MiB.* ready$/ms,
  });
  t.notMatch(check.stdout, /not ready/);
});

linkFailureSuite(); // last: it leaves an unusable NIC behind
