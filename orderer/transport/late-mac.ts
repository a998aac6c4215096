/**
 * A MAC for one frame of the rendezvous protocol (`rendezvous.ts`), in a sixth of the time of
 * SHA-256: Poly1305 under a random key that is used once. Key and tag travel in the control ring, which
 * is authenticated but not secret, and the key suffices to forge a frame. So the sender discloses
 * both only when the reader has confirmed, in that ring, that it has its own copy of the frame.
 */
import { createCipheriv, randomBytes, timingSafeEqual } from 'node:crypto';

const keyBytes = 32;
const tagBytes = 16;
/** Constant, because each key is used once. */
const nonce = new Uint8Array(12);

/** Key and tag. They must stay secret until the frame has been read. */
export function createLateMac(frame: Uint8Array): Uint8Array {
  const key = randomBytes(keyBytes);
  return Buffer.concat([key, poly1305(key, frame)]);
}

/** True if `mac` belongs to this frame. */
export function matchesLateMac(frame: Uint8Array, mac: Uint8Array): boolean {
  if (mac.length !== keyBytes + tagBytes) return false;
  return timingSafeEqual(poly1305(mac.subarray(0, keyBytes), frame), mac.subarray(keyBytes));
}

/** Node offers Poly1305 only as a part of this cipher. Nothing is encrypted. */
function poly1305(key: Uint8Array, frame: Uint8Array): Uint8Array {
  const cipher = createCipheriv('chacha20-poly1305', key, nonce, { authTagLength: tagBytes });
  cipher.setAAD(frame, { plaintextLength: 0 });
  cipher.final();
  return cipher.getAuthTag();
}
