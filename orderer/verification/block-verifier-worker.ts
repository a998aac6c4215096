/** A thread of `block-verifier-pool.ts`. */
import { createBlockWork, transferableBuffers } from './block-work.ts';
import { serveAsVerifier } from './verifier-thread.ts';

serveAsVerifier(createBlockWork(), ({ run }) => transferableBuffers(run));
