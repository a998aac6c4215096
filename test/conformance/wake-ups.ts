/** Conformance tests for when a device sleeps, polls, and is woken. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { rings } from '../../rdma-binding/interface.ts';
import type { LateEchoOptions } from '../support/late-echo.ts';
import { connectDevices, RecordingDevice, streamKeys } from '../support/recording-device.ts';

const registerCount = 64;
const keys = randomBytes(128);
const longerThanTheTestUs = 3_600_000_000;

/** The time for which the event loop has waited. It does not change while the loop polls. */
const waitedMs = (): number => performance.nodeTiming.idleTime;

export function wakeUpSuite(provider: string, makeAddress: () => string): void {
  function open(t: Test, pollUs = 0): RecordingDevice {
    const recorder = new RecordingDevice(provider, { pollUs });
    t.teardown(() => recorder.device.close());
    return recorder;
  }

  function listen({ device }: RecordingDevice): string {
    const address = makeAddress();
    device.listen(address);
    return address;
  }

  /** Links a device with `late-echo.ts`. Returns a function that awaits the echo of one register. */
  async function linkWithEcho(t: Test, owner: RecordingDevice): Promise<() => Promise<void>> {
    const { device, messages, registers } = owner;
    const address = listen(owner);
    const workerData: LateEchoOptions = { provider, address, registerCount, keys };
    const echo = new Worker(new URL('../support/late-echo.js', import.meta.url), { workerData });
    t.teardown(() => echo.terminate());
    await owner.until(() => owner.acceptedPeers.length === 1);
    const peer = owner.acceptedPeers[0]!;
    device.protect(peer, streamKeys.owner, streamKeys.initiator);
    await owner.until(() => messages.length === 1);
    device.send(peer, Buffer.from('welcome'));
    const ours = device.grantLinkRegions(peer, registerCount);
    device.send(peer, ours);
    await owner.until(() => messages.length === 2);
    t.ok(device.link(peer, registerCount, ours, messages[1]!.bytes, keys, keys));
    return () => {
      const count = registers.length + 1;
      device.writeRegister(peer, 0, Buffer.alloc(48, count));
      device.flush();
      return owner.until(() => registers.length === count);
    };
  }

  /** Links two devices of this thread. Returns the connection at the writer. */
  async function link(
    reader: RecordingDevice,
    writer: RecordingDevice,
    address = listen(reader),
  ): Promise<number> {
    const ends = await connectDevices(reader, writer, address, ({ device }, peer) =>
      device.grantLinkRegions(peer, registerCount),
    );
    for (const { recorder, peer, ours, theirs } of Object.values(ends))
      recorder.device.link(peer, registerCount, ours, theirs, keys, keys);
    return ends.initiator.peer;
  }

  t.test(
    `${provider} wake-ups: a small batch is read before the proposal of another peer`,
    async (t) => {
      const [reader, primary, origin] = [open(t), open(t), open(t)];
      const address = listen(reader);
      const fromPrimary = await link(reader, primary, address);
      const fromOrigin = await link(reader, origin, address);
      for (let round = 1; round <= 4; round += 1) {
        origin.device.pushRecord(fromOrigin, rings.payload, Buffer.of(1), 0, 0, 0);
        origin.device.flush();
        // Blocks the loop, so that both records have arrived when it looks.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
        primary.device.pushRecord(fromPrimary, rings.proposal, Buffer.of(2), 0, 0, 0);
        primary.device.flush();
        await reader.until(() => reader.records.length === 2 * round);
        t.strictSame(
          reader.records.slice(-2).map(({ ring }) => ring),
          [rings.payload, rings.proposal],
        );
      }
    },
  );

  t.test(
    `${provider} polling: the loop does not wait, and serves timers and all devices`,
    async (t) => {
      const [before, polling, after] = [open(t), open(t, longerThanTheTestUs), open(t)];
      const ways = [
        [before, polling],
        [polling, after],
        [after, before],
      ] as const;
      const peers: number[] = [];
      for (const [reader, writer] of ways) peers.push(await link(reader, writer));
      const waitedBefore = waitedMs();
      for (const [i, [reader, { device }]] of ways.entries()) {
        await sleep(5);
        device.writeRegister(peers[i]!, 0, Buffer.alloc(48, 1));
        device.flush();
        await reader.until(() => reader.registers.length === 1);
      }
      t.equal(waitedMs(), waitedBefore);
    },
  );

  t.test(`${provider} polling: the end of a connection is noticed`, async (t) => {
    const [reader, writer] = [open(t, longerThanTheTestUs), open(t, longerThanTheTestUs)];
    writer.device.disconnect(await link(reader, writer));
    t.equal(await reader.waitForDisconnect(reader.acceptedPeers[0]!), 'hangUp');
  });

  t.test(`${provider} polling: idle devices sleep afterwards, and are woken again`, async (t) => {
    const [before, owner, after] = [open(t, 2000), open(t, 1000), open(t, 3000)];
    const awaitEcho = await linkWithEcho(t, owner);
    for (let round = 1; round <= 2; round += 1) {
      for (const { device } of [before, after]) device.flush();
      await awaitEcho();
      for (const waitedBefore = waitedMs(); waitedMs() === waitedBefore;) await sleep(5);
      t.equal(owner.registers.length, round);
    }
  });

  // Only on `shm` does a reader announce its sleep, and find data that was not flushed.
  if (provider !== 'shm') return;

  t.test(
    `${provider} wake-ups: none is lost after a descriptor was added to the loop`,
    async (t) => {
      const owner = open(t);
      const awaitEcho = await linkWithEcho(t, owner);
      // Several times, because any other event of the loop hides a lost wake-up.
      const others = Array.from({ length: 8 }, () => open(t));
      await awaitEcho();
      for (const other of others) {
        // This runs at the end of a burst, just before the loop waits.
        listen(other);
        await awaitEcho();
      }
      t.equal(owner.registers.length, 9);
    },
  );

  t.test(`${provider} wake-ups: one for data that was already read is no offence`, async (t) => {
    const [reader, writer] = [open(t), open(t)];
    const peer = await link(reader, writer);
    // A port's message is handled while the loop polls its descriptors: the reader counts as asleep.
    const { port1, port2 } = new MessageChannel();
    t.teardown(() => port1.close());
    for (let count = 1; count <= 1500 && reader.disconnects.length === 0; count += 1) {
      for (let turn = 0; turn < 3; turn += 1) await nextTurn();
      writer.device.writeRegister(peer, 0, Buffer.alloc(48, count % 256));
      await reader.until(() => reader.registers.length === count || reader.disconnects.length > 0);
      port1.postMessage('flush');
      await once(port2, 'message');
      writer.device.flush();
    }
    t.strictSame(reader.disconnects, []);
  });
}
