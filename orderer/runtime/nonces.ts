/** Random bytes for nonces. A call of the system's generator takes as long as a signature. */
import { randomFillSync } from 'node:crypto';

const store = new Uint8Array(4096);
let used = store.length;

export function randomNonce(bytes: number): Uint8Array {
  if (bytes > store.length) return randomFillSync(new Uint8Array(bytes));
  if (used + bytes > store.length) {
    randomFillSync(store);
    used = 0;
  }
  used += bytes;
  return store.slice(used - bytes, used);
}
