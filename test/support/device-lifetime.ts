/** Connects two devices and exits at a given step. Run as a process or as a worker thread. */

import { randomBytes } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join as joinPath } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { rings } from '../../rdma-binding/interface.ts';
import { connectDevices, RecordingDevice } from './recording-device.ts';
import { loopbackAddress } from './test-addresses.ts';

const [provider, step] = (workerData ?? process.argv.slice(2)) as [string, string];
const folder = process.argv[4] ?? mkdtempSync(joinPath(tmpdir(), 'verbatim-'));
const address = provider === 'tcp' ? loopbackAddress() : joinPath(folder, 'socket');
const registerCount = 64;

const [first, second] = [new RecordingDevice(provider), new RecordingDevice(provider)];
if (step === 'opened') process.exit();
first.device.listen(address);
if (step === 'listening') process.exit();
const connection = await connectDevices(first, second, address, ({ device }, peer) =>
  device.grantLinkRegions(peer, registerCount),
);
if (step === 'connected') process.exit();
if (step === 'reads forever') {
  const token = second.device.grant(connection.initiator.peer, 64, 'read');
  parentPort!.postMessage('begins');
  for (;;) second.device.inspect(connection.initiator.peer, token);
}
const keys = randomBytes(128);
for (const { recorder, peer, ours, theirs } of [connection.owner, connection.initiator]) {
  recorder.device.link(peer, registerCount, ours, theirs, keys, keys);
}
const push = (): number =>
  second.device.pushRecord(
    connection.initiator.peer,
    rings.payload,
    Buffer.alloc(1 << 20),
    0,
    0,
    0,
  );
push();
if (step === 'posted') process.exit();
if (step === 'in a burst') first.onTurn = () => process.exit();
if (step === 'closed in a burst') first.onTurn = () => first.device.close();
if (step === 'thrown in a burst') {
  first.onTurn = () => {
    throw new Error('thrown by the callback');
  };
}
push();
second.device.flush();
if (step === 'abandoned') process.exit();
if (step === 'closed with work posted') first.device.close();
await second.until(() => second.disconnects.length > 0);
second.device.close();
second.device.close();
// Closed devices can be garbage-collected, and ignore further calls.
(globalThis as { gc?: () => void }).gc?.();
await new Promise(setImmediate);
second.device.flush();
second.device.writeRegister(1, 1, Buffer.alloc(48));
if (second.device.connect(address) !== 0 || second.device.send(1, Buffer.of(1))) process.exit(3);
