import { constants, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../ledger/crypto/portable.ts';
import { type RsaKey, verifyRsa, verifyRsaPss } from '../../../ledger/crypto/rsa.ts';
import { fastestCrypto } from '../../../ledger/crypto/sodium.ts';
import { isHighS, toLowSignature } from '../../../ledger/crypto/strict-ecdsa.ts';
import type {
  CertificateCrypto,
  CertificateKey,
  Curve,
  HashAlgorithm,
  KeyAlgorithm,
} from '../../../ledger/crypto-interface.ts';
import { concat } from '../../../ledger/protobuf.ts';
import { generateKey } from '../../support/fabric/certificate-writer.ts';
import { flipped } from '../../support/vectors.ts';

const implementations = [nodeCrypto, portableCrypto, fastestCrypto].map(
  ({ certificates }) => certificates as CertificateCrypto,
);
const hashes: readonly HashAlgorithm[] = [
  'sha1',
  'sha256',
  'sha384',
  'sha512',
  'sha3-256',
  'sha3-384',
];
const curves: readonly (readonly [Curve, number])[] = [
  ['p224', 57],
  ['p256', 65],
  ['p384', 97],
  ['p521', 133],
];
const message = Uint8Array.of(1, 2, 3);

/** The result on which all implementations agree. */
function agreed<Result>(
  t: { fail(text: string): unknown },
  of: (crypto: CertificateCrypto) => Result,
): Result {
  const [first, ...others] = implementations.map(of);
  if (others.some((other) => other !== first)) t.fail('the implementations disagree');
  return first as Result;
}

function publicBytes(key: KeyObject, length: number): Uint8Array {
  return Uint8Array.from(
    createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-length),
  );
}

/** An ECDSA signature with a low s, and the same with a high one. */
function signBoth(key: KeyObject, curve: Curve, hash: HashAlgorithm): [Uint8Array, Uint8Array] {
  const order = orders[curve];
  const compact = sign(hash, message, { key, dsaEncoding: 'ieee-p1363' });
  const half = compact.length / 2;
  const [r, s] = [compact.subarray(0, half), BigInt(`0x${compact.subarray(half).toString('hex')}`)];
  const withS = (value: bigint) =>
    concat([r, Buffer.from(value.toString(16).padStart(2 * half, '0'), 'hex')]);
  const [low, high] = s > order / 2n ? [order - s, s] : [s, order - s];
  if (!isHighS(curve, withS(high)) || isHighS(curve, withS(low))) throw new Error('wrong order');
  // Encodes without changing s: the function leaves a low one as it is.
  return [toLowSignature(curve, withS(low)), derOf(withS(high))];
}

const orders = {
  p224: 0xffffffffffffffffffffffffffff16a2e0b8f03e13dd29455c5c2a3dn,
  p256: 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n,
  p384: 2n ** 384n - 1388124618062372383947042015309946732620727252194336364173n,
  p521:
    2n ** 521n - 657877501894328237357444332315020117536923257219387276263472201219398408051703n,
};

function derOf(compact: Uint8Array): Uint8Array {
  const half = compact.length / 2;
  const integers = [compact.subarray(0, half), compact.subarray(half)].map((value) => {
    const digits = value.subarray(value.findIndex((byte) => byte > 0));
    const bytes = (digits[0] as number) < 0x80 ? digits : concat([Uint8Array.of(0), digits]);
    return concat([Uint8Array.of(2, bytes.length), bytes]);
  });
  const content = concat(integers);
  const length = content.length < 0x80 ? [content.length] : [0x81, content.length];
  return concat([Uint8Array.of(0x30, ...length), content]);
}

t.test('certificate keys: verify ECDSA with all curves and hashes', async (t) => {
  for (const [curve, length] of curves) {
    const key = generateKey(curve);
    const bytes = publicBytes(key, length);
    const imported = implementations.map((crypto) => crypto.key(curve, bytes) as CertificateKey);
    const verdicts = (verify: (key: CertificateKey) => boolean) => [
      ...new Set(imported.map(verify)),
    ];
    for (const hash of hashes) {
      const [low, high] = signBoth(key, curve, hash);
      const title = `${curve} ${hash}`;
      t.strictSame(
        verdicts((each) => each.verifyWith(hash, message, low)),
        [true],
        title,
      );
      t.strictSame(
        verdicts((each) => each.verifyWith(hash, message, high)),
        [true],
        `${title}, high s`,
      );
      t.strictSame(
        verdicts((each) => each.verify(message, low)),
        [hash === 'sha256'],
        `${title}, message`,
      );
      t.strictSame(
        verdicts((each) => each.verify(message, high)),
        [false],
        `${title}, message, high s`,
      );
      t.strictSame(
        verdicts((each) => each.verifyWith(hash, message, flipped(low, 10))),
        [false],
      );
      t.strictSame(
        verdicts((each) => each.verifyWith(hash, message, concat([low, message]))),
        [false],
      );
    }
  }
});

t.test('certificate keys: Ed25519 ignores the hash', async (t) => {
  const key = generateKey('ed25519');
  const signature = sign(null, message, key);
  const bytes = publicBytes(key, 32);
  for (const crypto of implementations) {
    const imported = crypto.key('ed25519', bytes);
    t.ok(imported?.verify(message, signature));
    t.ok(imported?.verifyWith('sha512', message, signature));
    t.notOk(imported?.verifyWith('sha512', message, flipped(signature, 3)));
  }
});

t.test('certificate keys: malformed ones are refused', async (t) => {
  const isAccepted = (algorithm: KeyAlgorithm, bytes: Uint8Array) =>
    agreed(t, (crypto) => crypto.key(algorithm, bytes) !== undefined);
  for (const [curve, length] of curves) {
    const bytes = publicBytes(generateKey(curve), length);
    t.ok(isAccepted(curve, bytes), curve);
    t.notOk(isAccepted(curve, flipped(bytes, length - 1)), 'off the curve');
    t.notOk(isAccepted(curve, bytes.subarray(1)), 'too short');
    t.notOk(isAccepted(curve, concat([bytes, message])), 'too long');
    t.notOk(
      isAccepted(curve, concat([Uint8Array.of(2), bytes.subarray(1, (length + 1) / 2)])),
      'compressed',
    );
    t.notOk(isAccepted(curve, Uint8Array.of(0)), 'infinity');
    t.notOk(isAccepted(curve, new Uint8Array(0)), 'empty');
  }
  t.notOk(isAccepted('ed25519', new Uint8Array(31)), 'a short Ed25519 key');
  t.notOk(isAccepted('ed25519', Uint8Array.of(1, ...new Uint8Array(31))), 'a point of small order');
});

t.test('certificates: all implementations compute the same hashes', async (t) => {
  const lengths = hashes.map(
    (hash) =>
      agreed(t, (crypto) => Buffer.from(crypto.hash(hash, message, message)).toString('hex'))
        .length,
  );
  t.strictSame(lengths, [40, 64, 96, 128, 64, 96]);
});

t.test('RSA: verifies signatures of both kinds, for keys of any length', async (t) => {
  const crypto = nodeCrypto.certificates as CertificateCrypto;
  for (const modulusLength of [1024, 1025, 1031, 2048]) {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength });
    const { n = '', e = '' } = publicKey.export({ format: 'jwk' });
    const exponent = Number(`0x${Buffer.from(e, 'base64url').toString('hex')}`);
    const key: RsaKey = { algorithm: 'rsa', modulus: Buffer.from(n, 'base64url'), exponent };
    for (const hash of ['sha256', 'sha384'] as const) {
      const plain = sign(hash, message, privateKey);
      const pss = sign(hash, message, {
        key: privateKey,
        padding: constants.RSA_PKCS1_PSS_PADDING,
        saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
      });
      const title = `${modulusLength} bits, ${hash}`;
      t.ok(verifyRsa(crypto, key, hash, message, plain), title);
      t.ok(verifyRsaPss(crypto, key, hash, message, pss), `${title}, PSS`);
      t.notOk(verifyRsa(crypto, key, hash, message, pss));
      t.notOk(verifyRsaPss(crypto, key, hash, message, plain));
      t.notOk(verifyRsa(crypto, key, hash, message.subarray(1), plain));
      t.notOk(verifyRsaPss(crypto, key, hash, message.subarray(1), pss));
      t.notOk(verifyRsa(crypto, key, hash, message, flipped(plain, 9)));
      t.notOk(verifyRsa(crypto, key, hash, message, plain.subarray(1)));
      t.notOk(verifyRsa(crypto, { ...key, exponent: 2 }, hash, message, plain), 'an even exponent');
    }
  }
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 768 });
  const { n = '' } = publicKey.export({ format: 'jwk' });
  const short: RsaKey = {
    algorithm: 'rsa',
    modulus: Buffer.from(n, 'base64url'),
    exponent: 65_537,
  };
  const signature = sign('sha256', message, privateKey);
  t.notOk(verifyRsa(crypto, short, 'sha256', message, signature), 'a key of 768 bits');
});
