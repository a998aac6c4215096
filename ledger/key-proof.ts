/** The message with which an orderer proves that it holds a key, before a config lists that key. */

const prefix = 'verbatim/key-proof/1';

/**
 * `genesis` is the hash of block 0, and `challenge` has 32 random bytes; both are in hex. No other
 * signed message begins with the prefix, so that the signature is valid for nothing else.
 */
export function keyProofMessage(genesis: string, orderer: number, challenge: string): Uint8Array {
  return new TextEncoder().encode(`${prefix} ${genesis} ${orderer} ${challenge}`);
}
