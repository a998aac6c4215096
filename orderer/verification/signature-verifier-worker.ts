/** A thread of `signature-verifier-pool.ts`. */
import { createSignatureWork } from './signature-check.ts';
import { serveAsVerifier } from './verifier-thread.ts';

serveAsVerifier(createSignatureWork());
