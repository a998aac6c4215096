/**
 * Conformance tests for the device of every provider, with the emphasis on memory protection
 * against a Byzantine peer.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { messageBytesMax, type RegionToken } from '../../rdma-binding/interface.ts';
import {
  type ConnectionEnd,
  connectDevices,
  RecordingDevice,
  streamKeys,
  waitForDelivery,
} from '../support/recording-device.ts';

const regionBytes = 4096;

export function providerSuite(provider: string, makeAddress: () => string): void {
  /** Connects two devices; each opens a memory region to the other. */
  async function connect(
    t: Test,
    rights: 'write' | 'read' = 'write',
  ): Promise<{ owner: ConnectionEnd; initiator: ConnectionEnd; address: string }> {
    const address = makeAddress();
    const [owner, initiator] = [
      createRecordingDevice(t, provider),
      createRecordingDevice(t, provider),
    ];
    owner.device.listen(address);
    const ends = await connectDevices(owner, initiator, address, ({ device }, peer) =>
      device.grant(peer, regionBytes, rights),
    );
    return { ...ends, address };
  }

  t.test(
    `${provider} device: a write changes exactly the addressed bytes of the peer's region`,
    async (t) => {
      const { owner, initiator } = await connect(t);
      t.equal(write(initiator, initiator.theirs, 100, 'hello'), 'RDMA_OK');
      t.equal(write(initiator, initiator.theirs, regionBytes - 3, 'end'), 'RDMA_OK');
      await waitForDelivery(initiator, owner);
      const expected = Buffer.alloc(regionBytes);
      expected.write('hello', 100);
      expected.write('end', regionBytes - 3);
      t.ok(expected.equals(inspect(owner)));
      t.ok(
        Buffer.alloc(regionBytes).equals(inspect(initiator)),
        'the other direction is untouched',
      );
    },
  );

  t.test(
    `${provider} device: a published mark is visible only after the writes before it`,
    async (t) => {
      const { owner, initiator } = await connect(t);
      const { device } = initiator.recorder;
      write(initiator, initiator.theirs, 0, 'before');
      t.equal(device.publish(initiator.peer, initiator.theirs, 0, 1), 'RDMA_OK');
      t.equal(device.publish(initiator.peer, initiator.theirs, 0, 2), 'RDMA_OK');
      await waitForDelivery(initiator, owner);
      t.equal(owner.recorder.device.readMark(owner.peer, owner.ours, 0), 2);
      t.equal(inspect(owner).toString('latin1', 0, 6), 'before');
      t.equal(device.publish(initiator.peer, initiator.theirs, 7, 1), 'RDMA_BAD_ARGUMENT');
    },
  );

  t.test(
    `${provider} device: messages keep their boundaries, and too long ones are not sent`,
    async (t) => {
      const { owner, initiator } = await connect(t);
      const { device } = initiator.recorder;
      const [short, long] = [Buffer.from('x'), Buffer.alloc(messageBytesMax, 'y')];
      t.ok(device.send(initiator.peer, short));
      t.ok(device.send(initiator.peer, long));
      t.notOk(device.send(initiator.peer, Buffer.alloc(messageBytesMax + 1)));
      t.notOk(device.send(initiator.peer, Buffer.alloc(0)));
      await owner.recorder.until(() => owner.recorder.messages.length === 3);
      t.ok(owner.recorder.messages[1]!.bytes.equals(short));
      t.ok(owner.recorder.messages[2]!.bytes.equals(long));
    },
  );

  t.test(`${provider} device: a write with a wrong key is denied (X1)`, async (t) => {
    const { owner, initiator } = await connect(t);
    for (let distance = 1n; distance <= 1n << 16n; distance *= 2n) {
      for (const token of [
        withNearKey(initiator.theirs, distance),
        withNearKey(initiator.theirs, -distance),
      ]) {
        t.equal(write(initiator, token, 0, 'x'), 'RDMA_ACCESS_DENIED');
      }
    }
    t.equal(
      write(initiator, initiator.ours, 0, 'x'),
      'RDMA_ACCESS_DENIED',
      'the key of a local region',
    );
    await waitForDelivery(initiator, owner);
    t.ok(Buffer.alloc(regionBytes).equals(inspect(owner)));
  });

  t.test(
    `${provider} device: a write across the end of a region changes no byte (X1)`,
    async (t) => {
      const { owner, initiator } = await connect(t);
      for (const offset of [
        regionBytes - 4,
        regionBytes,
        regionBytes + 1,
        2 ** 32,
        Number.MAX_SAFE_INTEGER,
        -1,
        -5,
      ]) {
        t.equal(
          write(initiator, initiator.theirs, offset, 'hello'),
          'RDMA_ACCESS_DENIED',
          `${offset}`,
        );
      }
      const larger = Buffer.from(initiator.theirs);
      larger.writeBigUInt64LE(1n << 40n, 8);
      t.equal(
        write(initiator, larger, regionBytes, 'x'),
        'RDMA_ACCESS_DENIED',
        'a token with a forged size',
      );
      await waitForDelivery(initiator, owner);
      t.ok(Buffer.alloc(regionBytes).equals(inspect(owner)));
    },
  );

  t.test(
    `${provider} device: a readable region cannot be written, nor a writable one read (R67)`,
    async (t) => {
      const readable = await connect(t, 'read');
      const { initiator } = readable;
      const { completedReads } = initiator.recorder;
      t.equal(write(initiator, initiator.theirs, 0, 'hello'), 'RDMA_ACCESS_DENIED');
      const read = (): string =>
        initiator.recorder.device.read(initiator.peer, initiator.theirs, 0, 5);
      t.equal(read(), 'RDMA_OK');
      t.equal(read(), 'RDMA_NO_SLOT', 'one at a time');
      await initiator.recorder.until(() => completedReads.length > 0);
      t.strictSame(completedReads, [{ peer: initiator.peer, bytes: Buffer.alloc(5) }]);
      t.ok(Buffer.alloc(regionBytes).equals(inspect(readable.owner)));
      const { recorder: owner, peer, ours } = readable.owner;
      t.equal(owner.device.readMark(peer, ours, 0), 0, 'a readable region has no marks');

      const writable = (await connect(t)).initiator;
      const { device } = writable.recorder;
      t.equal(device.read(writable.peer, writable.theirs, 0, 5), 'RDMA_ACCESS_DENIED');
    },
  );

  t.test(
    `${provider} device: a read that begins in the turn of another device completes`,
    async (t) => {
      const { owner, initiator } = await connect(t, 'read');
      // One of the two has decided to sleep before the turn of the other.
      for (const [reader, other] of [
        [owner, initiator],
        [initiator, owner],
      ] as const) {
        await sleep(1);
        await waitForDelivery(reader, other);
        t.equal(reader.recorder.device.read(reader.peer, reader.theirs, 0, 5), 'RDMA_OK');
        await reader.recorder.until(() => reader.recorder.completedReads.length > 0);
      }
    },
  );

  t.test(`${provider} device: a key is not valid on another peer's connection (X2)`, async (t) => {
    const { owner, initiator, address } = await connect(t);
    const thief = createRecordingDevice(t, provider);
    const grant = ({ device }: RecordingDevice, peer: number): RegionToken =>
      device.grant(peer, regionBytes, 'write');
    const stolen = (await connectDevices(owner.recorder, thief, address, grant)).initiator;
    t.equal(write(stolen, initiator.theirs, 0, 'x'), 'RDMA_ACCESS_DENIED');
    await waitForDelivery(initiator, owner);
    t.ok(Buffer.alloc(regionBytes).equals(inspect(owner)));
  });

  t.test(
    `${provider} device: after a fence the peer cannot change any byte (R65 X3)`,
    async (t) => {
      const { owner, initiator } = await connect(t);
      write(initiator, initiator.theirs, 0, 'before');
      await waitForDelivery(initiator, owner);
      owner.recorder.device.fence(owner.peer);
      const after = inspect(owner);
      const checkUnchanged = (): void => {
        t.ok(after.equals(inspect(owner)));
        t.equal(owner.recorder.device.readMark(owner.peer, owner.ours, 0), 0);
      };
      owner.recorder.beforeDisconnect = checkUnchanged;
      for (let offset = 0; offset < regionBytes; offset += 64)
        write(initiator, initiator.theirs, offset, 'x');
      initiator.recorder.device.publish(initiator.peer, initiator.theirs, 0, 9);
      // The owner may have detected the violation and closed the connection.
      await waitForDelivery(initiator, owner);
      if (owner.recorder.disconnects.length === 0) checkUnchanged();
    },
  );

  t.test(
    `${provider} device: a peer may open memory right after the message that authenticates it`,
    async (t) => {
      const address = makeAddress();
      const [owner, initiator] = [
        createRecordingDevice(t, provider),
        createRecordingDevice(t, provider),
      ];
      owner.device.listen(address);
      const peerOfInitiator = initiator.device.connect(address);
      await owner.until(() => owner.acceptedPeers.length === 1);
      const peerOfOwner = owner.acceptedPeers[0]!;
      owner.device.send(peerOfOwner, Buffer.from('authenticated'));
      owner.device.protect(peerOfOwner, streamKeys.owner, streamKeys.initiator);
      owner.device.grant(peerOfOwner, regionBytes, 'write');
      await initiator.until(() => initiator.messages.length + initiator.disconnects.length > 0);
      initiator.device.protect(peerOfInitiator, streamKeys.initiator, streamKeys.owner);
      initiator.device.grant(peerOfInitiator, regionBytes, 'write');
      initiator.device.send(peerOfInitiator, Buffer.from('authenticated, too'));
      await owner.until(() => owner.messages.length + owner.disconnects.length > 0);
      t.strictSame([...owner.disconnects, ...initiator.disconnects], []);
    },
  );

  t.test(
    `${provider} device: a peer that opens memory before it is authenticated is disconnected`,
    async (t) => {
      const address = makeAddress();
      const [owner, unauthenticated] = [
        createRecordingDevice(t, provider),
        createRecordingDevice(t, provider),
      ];
      owner.device.listen(address);
      const peer = unauthenticated.device.connect(address);
      unauthenticated.device.grant(peer, regionBytes, 'write');
      await owner.until(() => owner.acceptedPeers.length === 1);
      t.equal(await owner.waitForDisconnect(owner.acceptedPeers[0]!), 'packetRule');
      t.equal(await unauthenticated.waitForDisconnect(peer), 'hangUp');
    },
  );

  t.test(
    `${provider} device: a peer gets at most 4 regions, each with an unpredictable key (X21)`,
    async (t) => {
      const { owner, initiator, address } = await connect(t);
      const { device } = owner.recorder;
      const tooLarge = (16 << 20) + 1;
      t.throws(() => device.grant(owner.peer, tooLarge, 'read'), { code: 'RDMA_BAD_ARGUMENT' });
      const more = [1, 2, 3].map(() => device.grant(owner.peer, regionBytes, 'write'));
      t.throws(() => device.grant(owner.peer, regionBytes, 'write'), { code: 'RDMA_BAD_ARGUMENT' });
      t.throws(() => device.grant(initiator.peer + 99, regionBytes, 'write'), {
        code: 'RDMA_PEER_GONE',
      });
      const grants = [owner.ours, ...more].map((token) => Buffer.from(token));
      for (const grant of grants)
        t.equal(grant.readBigUInt64LE(16), 1n, 'a token contains nothing else');
      const keys = grants.map((token) => token.readBigUInt64LE());
      for (let i = 0; i < 28; i += 1) {
        const { owner: end } = await connectDevices(
          owner.recorder,
          initiator.recorder,
          address,
          (s, peer) => s.device.grant(peer, regionBytes, 'write'),
        );
        keys.push(Buffer.from(end.ours).readBigUInt64LE());
      }
      const steps = keys.slice(1).map((key, i) => key - keys[i]!);
      t.equal(new Set(keys).size, keys.length);
      t.equal(new Set(steps).size, steps.length);
    },
  );

  t.test(
    `${provider} device: an address in use is rejected; connecting to an unused one fails`,
    async (t) => {
      const address = makeAddress();
      const [first, second] = [
        createRecordingDevice(t, provider),
        createRecordingDevice(t, provider),
      ];
      const unreachable = second.device.connect(address);
      if (unreachable !== 0) t.equal(await second.waitForDisconnect(unreachable), 'hangUp');
      first.device.listen(address);
      t.throws(() => second.device.listen(address), { code: 'RDMA_IN_USE', message: address });
    },
  );
}

export function createRecordingDevice(t: Test, provider: string): RecordingDevice {
  const recorder = new RecordingDevice(provider);
  t.teardown(() => recorder.device.close());
  return recorder;
}

function write(end: ConnectionEnd, token: RegionToken, offset: number, text: string): string {
  return end.recorder.device.write(end.peer, token, offset, Buffer.from(text));
}

function inspect(end: ConnectionEnd): Buffer {
  return Buffer.from(end.recorder.device.inspect(end.peer, end.ours));
}

/** The token with its key changed by `distance`. */
function withNearKey(token: RegionToken, distance: bigint): RegionToken {
  const other = Buffer.from(token);
  other.writeBigUInt64LE(BigInt.asUintN(64, other.readBigUInt64LE() + distance));
  return other;
}
