/**
 * Conformance tests for the link between two devices (vote board and rings) with a Byzantine peer:
 * it has a valid connection and valid keys, and writes arbitrary bytes. The link must report only
 * authentic data of this connection, each at its own place, or close this one connection.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { recordBytesMax, rings } from '../../rdma-binding/interface.ts';
import {
  announcement,
  announcementOffset,
  type ForgedRecord,
  forgeRecord,
  forgeRegister,
  marks,
  registerOffset,
  ringBytes,
  ringOffset,
  tokenFor,
} from '../support/forged-records.ts';
import type { RacingWriterOptions } from '../support/racing-writer.ts';
import {
  type ConnectionEnd,
  connectDevices,
  type RecordingDevice,
  streamKeys,
  waitForDelivery,
} from '../support/recording-device.ts';
import { createRecordingDevice } from './provider.ts';

const registerCount = 64;

/** The Byzantine end of a connection, with its MAC keys. */
type HostilePeer = ConnectionEnd & {
  readonly sendingKeys: Buffer;
  readonly receivingKeys: Buffer;
  /** Number of changed registers that it announced. */
  announcedCount: number;
};

export function linkSuite(provider: string, makeAddress: () => string): void {
  async function connect(
    t: Test,
    listener = createRecordingDevice(t, provider),
  ): Promise<{ owner: ConnectionEnd; hostile: HostilePeer; reconnect: Reconnect }> {
    const address = makeAddress();
    const caller = createRecordingDevice(t, provider);
    listener.device.listen(address);
    const reconnect: Reconnect = async () => {
      const open = (s: RecordingDevice, peer: number): Uint8Array =>
        s.device.grantLinkRegions(peer, registerCount);
      const { owner, initiator } = await connectDevices(listener, caller, address, open);
      const [sendingKeys, receivingKeys] = [randomBytes(128), randomBytes(128)];
      const { device } = listener;
      t.ok(
        device.link(
          owner.peer,
          registerCount,
          owner.ours,
          owner.theirs,
          receivingKeys,
          sendingKeys,
        ),
      );
      return { owner, hostile: { ...initiator, sendingKeys, receivingKeys, announcedCount: 0 } };
    };
    return { ...(await reconnect()), reconnect };
  }

  t.test(
    `${provider} link: registers and records with MACs computed by Node are accepted`,
    async (t) => {
      const { owner, hostile } = await connect(t);
      const { recorder } = owner;
      putRegister(hostile, 5, forgeRegister(hostile.sendingKeys, 5, Buffer.alloc(48, 1)));
      for (const ring of Object.values(rings)) {
        putRecord(hostile, { ring, bytes: Buffer.from(`to ring ${ring}`), split: 3 });
        await recorder.until(() => recorder.records.length > ring);
      }
      await recorder.until(() => recorder.registers.length === 1 && recorder.records.length === 3);
      t.equal(recorder.registers[0]!.register, 5);
      t.strictSame(
        recorder.records.map(({ bytes }) => bytes.toString()),
        ['to ring 0', 'to ring 1', 'to ring 2'],
      );
    },
  );

  t.test(
    `${provider} link: a corrupted, moved or reflected register is ignored (S31 X5)`,
    async (t) => {
      const { owner, hostile } = await connect(t);
      const valid = forgeRegister(hostile.sendingKeys, 5, Buffer.alloc(48, 1));
      for (let byte = 0; byte < 64; byte += 1) {
        const corrupted = Buffer.from(valid);
        corrupted[byte]! ^= 1 << (byte % 8);
        putRegister(hostile, 5, corrupted);
        await waitForDelivery(hostile, owner);
      }
      putRegister(hostile, 6, valid);
      putRegister(hostile, 5, forgeRegister(hostile.receivingKeys, 5, Buffer.alloc(48, 1)));
      await waitForDelivery(hostile, owner);
      t.strictSame(owner.recorder.registers, []);
      putRegister(hostile, 5, valid);
      await owner.recorder.until(() => owner.recorder.registers.length === 1);
    },
  );

  t.test(
    `${provider} link: a partly written register is reported only when complete (X7)`,
    async (t) => {
      const { owner, hostile } = await connect(t);
      const [first, second] = [1, 2].map((n) =>
        forgeRegister(hostile.sendingKeys, 9, Buffer.alloc(48, n)),
      );
      putRegister(hostile, 9, first!);
      await owner.recorder.until(() => owner.recorder.registers.length === 1);
      for (const words of [[0], [7, 3], [1, 2, 4, 5]]) {
        for (const word of words) {
          const bytes = second!.subarray(word * 8, word * 8 + 8);
          write(hostile, registerOffset(9) + word * 8, bytes);
        }
        announceRegister(hostile, 9);
        await waitForDelivery(hostile, owner);
        t.equal(owner.recorder.registers.length, 1);
      }
      putRegister(hostile, 9, second!);
      await owner.recorder.until(() => owner.recorder.registers.length === 2);
      t.equal(owner.recorder.registers[1]!.bytes[0], 2);
    },
  );

  t.test(
    `${provider} link: an invalid record is not reported, and ends the connection (R58)`,
    async (t) => {
      const { owner, reconnect, ...rest } = await connect(t);
      let { hostile } = rest;
      const bytes = Buffer.alloc(100, 'payload');
      const flipBit = (at: number): ((record: Buffer) => void) => {
        return (record) => {
          record[at]! ^= 1;
        };
      };
      type Corrupt = (record: Buffer) => void;
      const cases: [string, Partial<ForgedRecord>, (Corrupt | undefined)?, number?][] = [
        ['the largest possible length', { length: 0xffffffff }],
        [
          'a record above the size limit',
          { bytes: Buffer.alloc(recordBytesMax[rings.proposal] + 1) },
        ],
        ['a length beyond what was written', { length: 4000 }],
        ['a part 1 longer than the payload', {}, (record) => record.writeUInt32LE(101, 4)],
        ['a record of another position', { position: 64 }],
        ['a changed word', {}, flipBit(20)],
        ['a changed tag', {}, flipBit(60)],
        ['a changed payload', {}, flipBit(64 + 99)],
        ['a changed length of part 1', { split: 10 }, (record) => record.writeUInt32LE(11, 4)],
        ['more bytes announced than the ring holds', {}, undefined, ringBytes[0] + 64],
        ['fewer bytes announced than a header', {}, undefined, 8],
      ];
      for (const [description, record, corrupt, written] of cases) {
        const count = owner.recorder.disconnects.length;
        putRecord(hostile, { ring: rings.proposal, bytes, ...record }, corrupt, written);
        await owner.recorder.until(() => owner.recorder.disconnects.length > count);
        t.match(owner.recorder.disconnects.at(-1)!.reason, /ringRule|macFailure/, description);
        ({ hostile } = await reconnect());
      }
      // A valid record, but of another ring.
      const moved = forgeRecord(hostile.sendingKeys, { ring: rings.control, bytes });
      write(hostile, ringOffset(registerCount, rings.proposal), moved);
      publish(hostile, marks.proposal, moved.length);
      await owner.recorder.until(() => owner.recorder.disconnects.length > cases.length);
      t.strictSame(owner.recorder.records, []);
    },
  );

  t.test(
    `${provider} link: data of an earlier connection is not accepted again (S30 X4)`,
    async (t) => {
      const { owner, hostile, reconnect } = await connect(t);
      const { recorder } = owner;
      putRegister(hostile, 5, forgeRegister(hostile.sendingKeys, 5, Buffer.alloc(48, 1)));
      putRecord(hostile, { ring: rings.proposal, bytes: Buffer.from('once') });
      await recorder.until(() => recorder.registers.length === 1 && recorder.records.length === 1);
      const old = recorder.device.inspect(owner.peer, tokenFor(owner.ours, rings.proposal));
      recorder.device.disconnect(owner.peer);

      const next = await reconnect();
      write(next.hostile, 0, old);
      announceRegister(next.hostile, 5);
      await waitForDelivery(next.hostile, next.owner);
      publish(next.hostile, marks.proposal, 128);
      t.equal(await recorder.waitForDisconnect(next.owner.peer), 'macFailure');
      t.equal(recorder.registers.length, 1);
      t.equal(recorder.records.length, 1);
    },
  );

  t.test(
    `${provider} link: credit for bytes that were never written ends the connection`,
    async (t) => {
      const { owner, hostile } = await connect(t);
      const body = Buffer.alloc(48);
      body.writeBigUInt64LE(64n);
      putRegister(hostile, registerCount, forgeRegister(hostile.sendingKeys, registerCount, body));
      t.equal(await owner.recorder.waitForDisconnect(owner.peer), 'creditRule');
    },
  );

  t.test(
    `${provider} link: a peer that returns no credit is skipped, and no other (R13 X9)`,
    async (t) => {
      const { owner, hostile, reconnect } = await connect(t);
      const other = await reconnect();
      const { device } = owner.recorder;
      const peers = Int32Array.of(owner.peer, other.owner.peer);
      const record = Buffer.alloc(2 << 20);
      const push = (): number => device.pushRecord(peers, rings.payload, record, 0, 0, 0);
      t.strictSame([push(), push(), push(), push()], [3, 3, 3, 0]);
      const body = Buffer.alloc(48);
      body.writeBigUInt64LE(BigInt(3 * ((2 << 20) + 64)));
      const credit = registerCount + rings.payload;
      putRegister(other.hostile, credit, forgeRegister(other.hostile.sendingKeys, credit, body));
      await waitForDelivery(other.hostile, other.owner);
      t.equal(push(), 2);
      t.ok(hostile.announcedCount === 0);
    },
  );

  t.test(
    `${provider} link: a peer without heartbeats is disconnected, and no other (X18)`,
    async (t) => {
      const { owner, reconnect } = await connect(t);
      const other = await reconnect();
      for (let beat = 1; beat <= 8; beat += 1) {
        publish(other.hostile, 4, beat);
        await waitForDelivery(other.hostile, other.owner);
        owner.recorder.device.heartbeat();
      }
      t.equal(await owner.recorder.waitForDisconnect(owner.peer), 'silence');
      t.strictSame(owner.recorder.disconnects, [{ peer: owner.peer, reason: 'silence' }]);
    },
  );

  t.test(`${provider} link: a peer that sends empty wake-ups is disconnected (X8)`, async (t) => {
    const { owner, hostile, reconnect } = await connect(t);
    const other = await reconnect();
    const sendEmptyWakeups = (): void => {
      hostile.announcedCount += 5000;
      publish(hostile, marks.registers, hostile.announcedCount);
    };
    owner.recorder.onTurn = sendEmptyWakeups;
    const timer = setInterval(sendEmptyWakeups, 0);
    t.equal(await owner.recorder.waitForDisconnect(owner.peer), 'noise');
    clearInterval(timer);
    putRegister(other.hostile, 5, forgeRegister(other.hostile.sendingKeys, 5, Buffer.alloc(48, 1)));
    await owner.recorder.until(() => owner.recorder.registers.length === 1);
  });

  t.test(
    `${provider} link: bytes that change while they are read are never reported (B38 H10 X6)`,
    async (t) => {
      const owner = createRecordingDevice(t, provider);
      const { device } = owner;
      const address = makeAddress();
      device.listen(address);
      const [keys, payload] = [randomBytes(128), randomBytes(1 << 20)];
      const phase = new Int32Array(new SharedArrayBuffer(4));
      const workerData: RacingWriterOptions = {
        provider,
        address,
        registerCount,
        keys,
        payload,
        phase,
      };
      const writer = new Worker(new URL('../support/racing-writer.js', import.meta.url), {
        workerData,
      });
      await owner.until(() => owner.acceptedPeers.length === 1);
      const peer = owner.acceptedPeers[0]!;
      device.protect(peer, streamKeys.owner, streamKeys.initiator);
      await owner.until(() => owner.messages.length === 1);
      device.send(peer, Buffer.from('welcome'));
      const ours = device.grantLinkRegions(peer, registerCount);
      device.send(peer, ours);
      await owner.until(() => owner.messages.length === 2);
      t.ok(device.link(peer, registerCount, ours, owner.messages[1]!.bytes, keys, keys));
      let lastRegisterCount = 0;
      owner.onTurn = () => {
        if (owner.registers.length > lastRegisterCount) device.heartbeat();
        lastRegisterCount = owner.registers.length;
      };
      await owner.until(() => owner.registers.length >= 100);
      for (const { bytes } of owner.registers)
        t.ok(bytes.equals(Buffer.alloc(48, bytes[0]! === 1 ? 1 : 2)));

      Atomics.store(phase, 0, 1);
      await owner.until(() => owner.records.length + owner.disconnects.length > 0);
      if (owner.records[0]) t.ok(owner.records[0].bytes.equals(payload));
      else t.equal(owner.disconnects[0]!.reason, 'macFailure');
      Atomics.store(phase, 0, 2);
      await once(writer, 'exit');
    },
  );

  t.test(`${provider} link: a peer that floods its rings does not delay others (X8)`, async (t) => {
    const { owner, hostile, reconnect } = await connect(t);
    const other = await reconnect();
    const { records } = owner.recorder;
    for (const ring of [rings.proposal, rings.control]) {
      const flood: Buffer[] = [];
      for (let position = 0; position < ringBytes[ring]; position += 128)
        flood.push(forgeRecord(hostile.sendingKeys, { ring, position, bytes: Buffer.alloc(64) }));
      write(hostile, ringOffset(registerCount, ring), Buffer.concat(flood));
      publish(hostile, ring, ringBytes[ring]);
    }
    putRecord(other.hostile, { ring: rings.payload, bytes: Buffer.from('payload') });
    await owner.recorder.until(() => records.some(({ peer }) => peer === other.owner.peer));
    t.ok(records.length < 1000, `after ${records.length} of ${2 * 8192} records`);
  });

  t.test(`${provider} link: payload of several flooding peers is read in turns (X8)`, async (t) => {
    const { owner, hostile, reconnect } = await connect(t);
    const others = [await reconnect(), await reconnect()];
    const bytes = Buffer.alloc(1 << 20);
    const flood = (hostile: HostilePeer, ring: number, bytes: Uint8Array, count: number): void => {
      const length = 64 + bytes.length;
      for (let position = 0; position < count * length; position += length)
        write(
          hostile,
          ringOffset(registerCount, ring) + position,
          forgeRecord(hostile.sendingKeys, { ring, position, bytes }),
          ring,
        );
      publish(hostile, ring, count * length);
    };
    for (const each of [hostile, ...others.map(({ hostile }) => hostile)]) {
      flood(each, rings.control, Buffer.alloc(64), 2000);
      flood(each, rings.payload, bytes, 3);
    }
    const payloadSenders = (): number[] =>
      owner.recorder.records.filter(({ ring }) => ring === rings.payload).map(({ peer }) => peer);
    await owner.recorder.until(() => new Set(payloadSenders()).size === 3);
    t.ok(payloadSenders().length < 7, `senders of payload, in order: ${payloadSenders()}`);
  });

  t.test(`${provider} link: 1500 registers written at once are all reported`, async (t) => {
    const address = makeAddress();
    const [reader, writer] = [
      createRecordingDevice(t, provider),
      createRecordingDevice(t, provider),
    ];
    reader.device.listen(address);
    const count = 1500;
    const ends = await connectDevices(reader, writer, address, ({ device }, peer) =>
      device.grantLinkRegions(peer, count),
    );
    const keys = randomBytes(128);
    for (const { recorder, peer, ours, theirs } of Object.values(ends))
      t.ok(recorder.device.link(peer, count, ours, theirs, keys, keys));
    const { device } = writer;
    const { peer } = ends.initiator;
    // Proposals in between: so much data that over a network the first registers are announced
    // before the last are written.
    const proposal = Buffer.alloc(10 << 10);
    for (let register = 0; register < count; register += 1) {
      if (register === 500)
        for (let i = 0; i < 30; i += 1) device.pushRecord(peer, rings.proposal, proposal, 0, 0, 0);
      device.writeRegister(peer, register, Buffer.alloc(48, `register ${register}`));
    }
    device.flush();
    await reader.until(
      () => new Set(reader.registers.map(({ register }) => register)).size === count,
    );
  });

  t.test(
    `${provider} link: random bytes in all shared memory affect no other peer (B37 H10)`,
    async (t) => {
      const { owner, reconnect, ...rest } = await connect(t);
      let { hostile } = rest;
      const other = await reconnect();
      const size = ringOffset(registerCount, rings.control) + ringBytes[rings.control];
      for (let round = 0; round < 5; round += 1) {
        const count = owner.recorder.disconnects.length;
        write(hostile, 0, randomBytes(size));
        write(hostile, 0, randomBytes(ringBytes[rings.payload]), rings.payload);
        for (const mark of [3, 4, 5, 6, 0, 1, 2]) {
          publish(hostile, mark, randomBytes(6).readUIntLE(0, 6) & ~63);
        }
        await owner.recorder.until(() => owner.recorder.disconnects.length > count);
        ({ hostile } = await reconnect());
      }
      t.strictSame(owner.recorder.registers, []);
      t.strictSame(owner.recorder.records, []);
      putRecord(other.hostile, { ring: rings.proposal, bytes: Buffer.from('unaffected') });
      await owner.recorder.until(() => owner.recorder.records.length === 1);
    },
  );
}

type Reconnect = () => Promise<{ owner: ConnectionEnd; hostile: HostilePeer }>;

/** Writes to the region of a ring. The region of ring 0 contains the vote board, too. */
function write(hostile: HostilePeer, offset: number, bytes: Uint8Array, ring: number = 0): void {
  const { recorder, peer, theirs } = hostile;
  recorder.device.write(peer, tokenFor(theirs, ring), offset, bytes);
}

/** Publishes how far the peer has written. The mark of a ring has the ring's number. */
function publish(hostile: HostilePeer, mark: number, value: number): void {
  const { device } = hostile.recorder;
  device.publish(hostile.peer, tokenFor(hostile.theirs, mark), mark, value);
  // A message wakes the owner, as a flush would.
  device.send(hostile.peer, Buffer.from('wake up'));
}

function announceRegister(hostile: HostilePeer, register: number): void {
  write(
    hostile,
    announcementOffset(hostile.announcedCount),
    announcement(register, hostile.announcedCount),
  );
  hostile.announcedCount += 1;
  publish(hostile, marks.registers, hostile.announcedCount);
}

function putRegister(hostile: HostilePeer, register: number, bytes: Uint8Array): void {
  write(hostile, registerOffset(register), bytes);
  announceRegister(hostile, register);
}

/** Writes the first record of a ring, changed by `corrupt`, and publishes `written` bytes. */
function putRecord(
  hostile: HostilePeer,
  record: ForgedRecord,
  corrupt: (record: Buffer) => void = () => {},
  written?: number,
): void {
  const bytes = forgeRecord(hostile.sendingKeys, record);
  corrupt(bytes);
  write(hostile, ringOffset(registerCount, record.ring), bytes, record.ring);
  publish(hostile, record.ring, written ?? bytes.length);
}
