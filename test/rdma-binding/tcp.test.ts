/**
 * Attacks of a Byzantine peer over TCP. It has an authenticated connection and valid keys, and
 * sends frames that a correct implementation never would. No byte may change outside its rights,
 * and only its own connection may end.
 */

import { randomBytes } from 'node:crypto';
import t from 'tap';
import { accessViolationSuite } from '../conformance/access-violations.ts';
import { createRecordingDevice } from '../conformance/provider.ts';
import {
  encode,
  frameKinds,
  keyOf,
  lengthPrefixed,
  RawPeer,
  sealRecord,
} from '../support/raw-tcp-peer.ts';
import { streamKeys } from '../support/recording-device.ts';
import { createTcpFixture, regionBytes } from '../support/tcp-fixture.ts';
import { findFreePort, loopbackAddress } from '../support/test-addresses.ts';

const body = Buffer.alloc(64, 'evil');
const write = { kind: frameKinds.write, body };

accessViolationSuite('tcp', createTcpFixture, {
  'a wrong key': ({ raw, writable }) => raw.send({ ...write, key: keyOf(writable) ^ 1n }),
  "another peer's key": ({ raw }, { ours }) => raw.send({ ...write, key: keyOf(ours) }),
  'no key': ({ raw }) => raw.send(write),
  'a write past the end': ({ raw, writable }) =>
    raw.send({ ...write, key: keyOf(writable), offset: BigInt(regionBytes) }),
  'a write across the end': ({ raw, writable }) =>
    raw.send({ ...write, key: keyOf(writable), offset: BigInt(regionBytes - 63) }),
  'an offset that overflows': ({ raw, writable }) =>
    raw.send({ ...write, key: keyOf(writable), offset: -32n }),
  'an empty write': ({ raw, writable }) =>
    raw.send({ kind: frameKinds.write, key: keyOf(writable) }),
  'a write where it may read': ({ raw, readable }) => raw.send({ ...write, key: keyOf(readable) }),
  'marks where it may read': ({ raw, readable }) =>
    raw.send({ kind: frameKinds.marks, key: keyOf(readable), body: Buffer.alloc(56, 1) }),
  'too many marks': ({ raw, writable }) =>
    raw.send({ kind: frameKinds.marks, key: keyOf(writable), body: Buffer.alloc(64, 1) }),
  'a read where it may write': ({ raw, writable }) =>
    raw.send({ kind: frameKinds.read, key: keyOf(writable), amount: 8n }),
  'a read past the end': ({ raw, readable }) =>
    raw.send({
      kind: frameKinds.read,
      key: keyOf(readable),
      offset: 8n,
      amount: BigInt(regionBytes),
    }),
  'a read that overflows': ({ raw, readable }) =>
    raw.send({ kind: frameKinds.read, key: keyOf(readable), offset: 8n, amount: -8n }),
  'two reads at a time': ({ raw, readable }) => {
    const read = { kind: frameKinds.read, key: keyOf(readable), amount: BigInt(regionBytes) };
    raw.send(read, read);
  },
  'read data without a request': ({ raw }) => raw.send({ kind: frameKinds.data, body }),
  'an empty region': ({ raw }) => raw.send({ kind: frameKinds.grantWrite, key: 1n }),
  'a region above the size limit': ({ raw }) =>
    raw.send({ kind: frameKinds.grantWrite, key: 1n, amount: 1n << 40n }),
  'a fifth region': ({ raw }) => {
    for (let i = 0; i < 5; i += 1) raw.send({ kind: frameKinds.grantRead, key: 1n, amount: 64n });
  },
  'a frame of unknown kind': ({ raw }) => raw.send({ kind: 99, body }),
  'a message too long': ({ raw }) =>
    raw.send({ kind: frameKinds.message, body: Buffer.alloc(4097) }),
  'an empty message': ({ raw }) => raw.send({ kind: frameKinds.message }),
  'a frame longer than its record': ({ raw, writable }) =>
    raw.send({ ...write, key: keyOf(writable), length: 65 }),
  'half a header': ({ raw }) => raw.socket.write(raw.seal(encode(write).subarray(0, 20))),
  'an empty record': ({ raw }) => raw.socket.write(raw.seal(Buffer.alloc(0))),
  'a record too long by a byte': ({ raw, writable }) => {
    const long = { ...write, key: keyOf(writable), body: Buffer.alloc((16 << 10) - 31) };
    raw.send(long);
  },
  'a record of four gigabytes': ({ raw }) => raw.socket.write(lengthPrefixed(body, 0xffffffff)),
  'a record shorter than its seal': ({ raw }) => raw.socket.write(lengthPrefixed(Buffer.alloc(15))),
  'a record without a seal': ({ raw, writable }) =>
    raw.socket.write(lengthPrefixed(encode({ ...write, key: keyOf(writable) }))),
  'a write after the fence': ({ raw, owner, peer, writable }) => {
    owner.device.fence(peer);
    raw.send({ ...write, key: keyOf(writable) });
  },
  'marks after the fence, without a key': ({ raw, owner, peer }) => {
    owner.device.fence(peer);
    raw.send({ kind: frameKinds.marks, body: Buffer.alloc(56, 1) });
  },
});

t.test(
  'tcp: a record that was changed, repeated or reordered ends the connection (X5)',
  async (t) => {
    const { honest, hostile } = await createTcpFixture(t);
    const { recorder } = honest.owner;
    const expectTamperingRejected = async (
      tamper: (records: Buffer[]) => Buffer[],
      written: number,
    ) => {
      const { raw, peer, writable } = await hostile();
      const records = [1, 2, 3].map((fill) => {
        const offset = BigInt(fill * 64);
        return raw.seal(
          encode({
            kind: frameKinds.write,
            key: keyOf(writable),
            offset,
            body: Buffer.alloc(64, fill),
          }),
        );
      });
      const expected = Buffer.alloc(regionBytes);
      for (let fill = 1; fill <= written; fill += 1) expected.fill(fill, fill * 64, fill * 64 + 64);
      recorder.beforeDisconnect = () =>
        t.ok(expected.equals(recorder.device.inspect(peer, writable)));
      raw.socket.write(Buffer.concat(tamper(records)));
      t.equal(await recorder.waitForDisconnect(peer), 'packetRule');
    };
    // Starts after the length: a wrong length only delays or truncates the record.
    for (let at = 4; at < 4 + 32 + 64 + 16; at += 5) {
      await expectTamperingRejected(([first, second]) => {
        second![at]! ^= 1 << (at % 8);
        return [first!, second!];
      }, 1);
    }
    await expectTamperingRejected(([first, second, third]) => [first!, first!, second!, third!], 1);
    await expectTamperingRejected(([first, second, third]) => [first!, third!, second!], 1);
    await expectTamperingRejected(([first, , third]) => [first!, third!], 1);
    // A record encrypted with the owner's own key, sent back to it.
    const reflected = sealRecord(streamKeys.owner, 1, encode({ kind: frameKinds.message, body }));
    await expectTamperingRejected(([first]) => [first!, reflected], 1);
  },
);

t.test('tcp: before authentication, any frame but a message ends the connection', async (t) => {
  const owner = createRecordingDevice(t, 'tcp');
  const address = loopbackAddress();
  owner.device.listen(address);
  for (const [kind, length] of [
    [frameKinds.grantWrite, 0],
    [frameKinds.write, 64],
    [frameKinds.marks, 56],
    [frameKinds.read, 0],
    [frameKinds.message, 4097],
  ] as const) {
    const raw = new RawPeer(address);
    t.teardown(() => raw.socket.destroy());
    raw.send({ kind: frameKinds.message, body: Buffer.from('hello') });
    raw.send({ kind, key: 0n, amount: 64n, body: Buffer.alloc(length) });
    const count = owner.disconnects.length;
    await owner.until(() => owner.disconnects.length > count);
    t.equal(owner.disconnects.at(-1)!.reason, 'packetRule');
    t.equal(owner.messages.length, owner.disconnects.length);
  }
});

t.test(
  'tcp: a stream in pieces of 1 to 16 bytes has the same effect as whole records (X15)',
  async (t) => {
    const { hostile } = await createTcpFixture(t);
    const { raw, owner, peer, writable } = await hostile();
    const content = randomBytes(regionBytes);
    const records = Array.from({ length: 8 }, (_, i) => {
      const offset = i * 1024;
      const part = content.subarray(offset, offset + 1024);
      const frame = {
        kind: frameKinds.write,
        key: keyOf(writable),
        offset: BigInt(offset),
        body: part,
      };
      return raw.seal(encode(frame));
    });
    const stream = Buffer.concat([
      ...records,
      raw.seal(encode({ kind: frameKinds.message, body })),
    ]);
    for (let at = 0, size = 1; at < stream.length; at += size, size = 1 + (size % 16)) {
      raw.socket.write(stream.subarray(at, at + size));
      await new Promise(setImmediate);
    }
    await owner.until(() => owner.messages.some((message) => message.peer === peer));
    t.ok(content.equals(owner.device.inspect(peer, writable)));
    t.strictSame(owner.disconnects, []);
  },
);

t.test(
  'tcp: a host can be given by name, and an invalid address is rejected with the reason',
  async (t) => {
    const [owner, initiator] = [createRecordingDevice(t, 'tcp'), createRecordingDevice(t, 'tcp')];
    const port = await findFreePort();
    owner.device.listen(`localhost:${port}`);
    // The name is looked up in the background: repeated calls succeed.
    while (initiator.device.connect(`localhost:${port}`) === 0) await new Promise(setImmediate);
    await owner.until(() => owner.acceptedPeers.length === 1);
    for (const address of [
      '',
      'localhost',
      ':7000',
      'localhost:',
      '::1:7000',
      '[localhost]:7000',
    ]) {
      t.throws(() => initiator.device.listen(address), /expected host:port/, address);
      t.equal(initiator.device.connect(address), 0);
    }
    t.throws(() => initiator.device.listen('no..host:7000'), /no..host: /);
  },
);
