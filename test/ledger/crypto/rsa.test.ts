import { constants, createHash, generateKeyPairSync, privateEncrypt } from 'node:crypto';
import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { verifyRsaPss } from '../../../ledger/crypto/rsa.ts';
import type { CertificateCrypto } from '../../../ledger/crypto-interface.ts';

const sha512 = (...parts: readonly Uint8Array[]) =>
  createHash('sha512').update(Buffer.concat(parts)).digest();

t.test('RSA: refuses a PSS signature that has no room for a whole salt', async (t) => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 1024 });
  const message = Uint8Array.of(1, 2, 3);
  const salt = Uint8Array.of(7);
  const seed = sha512(new Uint8Array(8), sha512(message), salt);
  const data = sha512(seed, new Uint8Array(4)).subarray(0, 63); // the mask over zeros and the salt
  data[62] = (data[62] as number) ^ 7;
  data[0] = (data[0] as number) & 0x7f;
  const encoded = Buffer.concat([data, seed, Uint8Array.of(0xbc)]);
  const signature = privateEncrypt({ key: privateKey, padding: constants.RSA_NO_PADDING }, encoded);
  const { n = '' } = publicKey.export({ format: 'jwk' });
  const key = { algorithm: 'rsa', modulus: Buffer.from(n, 'base64url'), exponent: 65_537 } as const;
  const crypto = nodeCrypto.certificates as CertificateCrypto;
  t.notOk(verifyRsaPss(crypto, key, 'sha512', message, signature));
});
