/** A thread of `signature-verifier-pool.ts`. */
import { nativeBulk } from '../../ledger/bulk/native.ts';
import { createSignatureWork } from './signature-check.ts';
import { serveAsVerifier } from './verifier-thread.ts';

// Loads the addon now, so that the first request does not wait for that.
nativeBulk();
serveAsVerifier(createSignatureWork(), (validity) => [validity.buffer as ArrayBuffer]);
