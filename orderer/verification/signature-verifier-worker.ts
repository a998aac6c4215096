/** The worker of `signature-verifier-pool.ts`. Its only state is the envelope rule of each channel. */
import { strict as assert } from 'node:assert';
import { parentPort } from 'node:worker_threads';
import { SignatureCheck } from './signature-check.ts';
import type { WorkerMessage } from './signature-verifier-pool.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;
const checks = new Map<number, SignatureCheck>();

port.on('message', (message: WorkerMessage) => {
  if ('request' in message) {
    const { bytes, lengths } = message.request;
    const validity = checks.get(message.slot)!.verify(bytes, lengths) ?? new Uint8Array(0);
    port.postMessage(validity, [validity.buffer as ArrayBuffer]);
  } else if (message.setup === undefined) checks.delete(message.slot);
  else checks.set(message.slot, new SignatureCheck(message.setup));
});
