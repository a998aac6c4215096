/** Random bytes for nonces, from the generator of the system. */
import { randomFillSync } from 'node:crypto';

export const randomNonce = (bytes: number): Uint8Array => randomFillSync(new Uint8Array(bytes));
