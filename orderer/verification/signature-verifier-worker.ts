/**
 * The worker thread of `signature-verifier-pool.ts`. Its only state is the channel's envelope rule.
 */
import { strict as assert } from 'node:assert';
import { parentPort, workerData } from 'node:worker_threads';
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import { SignatureCheck, type VerifierSetup } from './signature-check.ts';
import type { VerificationRequest, VerificationResult } from './signature-verifier-pool.ts';

assert(parentPort !== null, 'started as a worker thread');
const port = parentPort;
const setup = workerData as VerifierSetup;
let check = new SignatureCheck(setup);

port.on('message', (message: VerificationRequest | EnvelopeRule) => {
  if (!('id' in message)) {
    check = new SignatureCheck({ ...setup, rule: message });
    return;
  }
  const { id, bytes, lengths } = message;
  const validity = check.verify(bytes, lengths) ?? new Uint8Array(0);
  const result: VerificationResult = { id, validity };
  port.postMessage(result, [validity.buffer as ArrayBuffer]);
});
