/**
 * A worker thread that links with a device, and returns each of its registers after a pause. The
 * other thread has nothing to do by then, so it gets the register only if it is woken or polls.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { workerData } from 'node:worker_threads';
import { RecordingDevice, streamKeys } from './recording-device.ts';

export type LateEchoOptions = {
  readonly provider: string;
  readonly address: string;
  readonly registerCount: number;
  readonly keys: Uint8Array;
};

const pauseMs = 30;
const { provider, address, registerCount, keys } = workerData as LateEchoOptions;
const recorder = new RecordingDevice(provider);
const { device, messages, registers } = recorder;
const peer = device.connect(address);
device.protect(peer, streamKeys.initiator, streamKeys.owner);
device.send(peer, Buffer.from('ready'));
await recorder.until(() => messages.length === 1);
const ours = device.grantLinkRegions(peer, registerCount);
device.send(peer, ours);
await recorder.until(() => messages.length === 2);
device.link(peer, registerCount, ours, messages[1]!.bytes, keys, keys);
for (let echoed = 0; ; echoed += 1) {
  await recorder.until(() => registers.length > echoed);
  await sleep(pauseMs);
  device.writeRegister(peer, registers[echoed]!.register, registers[echoed]!.bytes);
  device.flush();
}
