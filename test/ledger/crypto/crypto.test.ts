import { createHash, generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { toBase64, toHex } from '../../../base/text.ts';
import { generateSigner, nodeCrypto, signerFromPem } from '../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../ledger/crypto/portable.ts';
import { fastestCrypto, fastestSigner } from '../../../ledger/crypto/sodium.ts';
import { isStrictVerifier } from '../../../ledger/crypto/strict-verifier.ts';
import type { Crypto, PublicKey } from '../../../ledger/crypto-interface.ts';
import { concat } from '../../../ledger/protobuf.ts';
import { flipped, fromHex, jsonVector } from '../../support/vectors.ts';

const implementations: readonly (readonly [string, Crypto])[] = [
  ['node:crypto', nodeCrypto],
  ['noble', portableCrypto],
  ['libsodium', fastestCrypto],
];

const pem = (kind: string, der: Uint8Array) =>
  `-----BEGIN ${kind}-----\n${toBase64(der)}\n-----END ${kind}-----\n`;
const ed25519Pem = (key: Uint8Array) =>
  pem('PUBLIC KEY', concat([fromHex('302a300506032b6570032100'), key]));
const p256Head = fromHex('3059301306072a8648ce3d020106082a8648ce3d030107034200');

/**
 * The result that all implementations agree on, else the result of each. A rejected key verifies
 * nothing.
 */
function verify(
  keyPem: string,
  message: Uint8Array,
  signature: Uint8Array,
): boolean | Record<string, boolean> {
  const results = implementations.map(
    ([name, crypto]) =>
      [name, crypto.publicKey(keyPem)?.verify(message, signature) ?? false] as const,
  );
  const isAgreed = new Set(results.map(([, good]) => good)).size === 1;
  return isAgreed ? results[0]?.[1] === true : Object.fromEntries(results);
}

t.test(
  'Ed25519: all implementations agree on the twelve signatures on which libraries differ',
  async (t) => {
    type Case = { what: string; message: string; key: string; signature: string; accept: boolean };
    const { cases } = jsonVector('ed25519-speccheck.json') as { cases: Case[] };
    for (const { what, message, key, signature, accept } of cases) {
      t.equal(verify(ed25519Pem(fromHex(key)), fromHex(message), fromHex(signature)), accept, what);
    }
    t.equal(cases.length, 12);
  },
);

t.test(
  'Ed25519: a library that verifies with cofactor, or rejects too much, is not used',
  async (t) => {
    const strict = (key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean =>
      nodeCrypto.publicKey(ed25519Pem(key))?.verify(message, signature) ?? false;
    t.ok(isStrictVerifier(strict));
    const { cases } = jsonVector('ed25519-speccheck.json') as {
      cases: { what: string; signature: string }[];
    };
    const cofactored = cases.find(({ what }) => what === 'cofactored only')!.signature;
    const isCofactored = (signature: Uint8Array): boolean => toHex(signature) === cofactored;
    t.notOk(
      isStrictVerifier(
        (key, message, signature) => isCofactored(signature) || strict(key, message, signature),
      ),
    );
    t.notOk(isStrictVerifier(() => false));
  },
);

/** Pseudo-random bytes: the same in every run. */
function* bytesFrom(seed: string): Generator<number, never> {
  for (let round = 0; ; round++) yield* createHash('sha256').update(`${seed} ${round}`).digest();
}

t.test('crypto: all implementations agree on modified and random signatures', async (t) => {
  const order = 2n ** 252n + 27742317777372353535851937790883648493n;
  const randomness = bytesFrom('signatures');
  const random = (length: number) => Uint8Array.from({ length }, () => randomness.next().value);
  for (const algorithm of ['ed25519', 'p256'] as const) {
    const { signer } = generateSigner(algorithm);
    const keys = implementations.map(
      ([, crypto]) => crypto.publicKey(signer.publicKeyPem) as PublicKey,
    );
    let refused = 0;
    for (let round = 0; round < 40; round++) {
      const message = random(round);
      const good = signer.sign(message);
      const at = random(1)[0] as number;
      const others = [flipped(good, at % good.length), random(good.length), good.subarray(1)];
      if (algorithm === 'ed25519') {
        const s = [...good.subarray(32)].reduceRight(
          (value, byte) => value * 256n + BigInt(byte),
          0n,
        );
        const high = Uint8Array.from({ length: 32 }, (_, index) =>
          Number(((s + order) >> BigInt(8 * index)) & 255n),
        );
        others.push(concat([good.subarray(0, 32), high]));
      }
      if (!keys.every((key) => key.verify(message, good)))
        t.fail(`${algorithm}: a valid signature was rejected`);
      for (const other of others) {
        const results = keys.map((key) => key.verify(message, other));
        if (new Set(results).size > 1)
          t.fail(`${algorithm}: the implementations disagree on ${toBase64(other)}`);
        if (results[0] === false) refused++;
      }
    }
    t.equal(refused, algorithm === 'ed25519' ? 160 : 120);
  }
});

t.test('P-256: accepts only signatures in strict DER with a low s (B32)', async (t) => {
  const { signer } = generateSigner('p256');
  const message = Uint8Array.of(1, 2, 3);
  const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
  const integer = (value: bigint) => {
    const digits = value.toString(16);
    const bytes = fromHex(digits.length % 2 === 0 ? digits : `0${digits}`);
    return (bytes[0] as number) < 0x80 ? bytes : concat([Uint8Array.of(0), bytes]);
  };
  const der = (r: Uint8Array, s: Uint8Array) => {
    const content = concat([Uint8Array.of(2, r.length), r, Uint8Array.of(2, s.length), s]);
    return concat([Uint8Array.of(0x30, content.length), content]);
  };
  const good = signer.sign(message);
  const rLength = good[3] as number;
  const number = (bytes: Uint8Array) => BigInt(`0x${Buffer.from(bytes).toString('hex')}`);
  const r = number(good.subarray(4, 4 + rLength));
  const s = number(good.subarray(6 + rLength));
  const zero = Uint8Array.of(0);
  const check = (signature: Uint8Array) => verify(signer.publicKeyPem, message, signature);
  t.equal(check(der(integer(r), integer(s))), true);
  t.equal(check(der(integer(r), integer(order - s))), false, 'the high s');
  t.equal(check(der(concat([zero, integer(r)]), integer(s))), false, 'a padded r');
  t.equal(check(der(integer(r), concat([zero, integer(s)]))), false, 'a padded s');
  t.equal(check(concat([good, zero])), false, 'a trailing byte');
  t.equal(check(concat([fromHex('3081'), good.subarray(1)])), false, 'a length in long form');
  t.equal(check(der(zero, integer(s))), false, 'r = 0');
  t.equal(check(der(integer(r), zero)), false, 's = 0');
  t.equal(check(der(integer(r + order), integer(s))), false, 'r beyond the order');
  t.equal(check(der(new Uint8Array(0), integer(s))), false, 'no r');
  for (let length = 0; length < good.length; length++) {
    t.equal(check(good.subarray(0, length)), false);
  }
});

t.test('signer: makes only signatures that are accepted', async (t) => {
  const { signer, privateKeyPem } = generateSigner('p256');
  const again = signerFromPem(privateKeyPem);
  t.equal(again.publicKeyPem, signer.publicKeyPem);
  const key = nodeCrypto.publicKey(signer.publicKeyPem) as PublicKey;
  for (let round = 0; round < 50; round++) {
    const message = Uint8Array.of(round);
    // Half of the raw signatures have a high s.
    if (!key.verify(message, again.sign(message))) t.fail(`round ${round}`);
  }
  const rsa = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey;
  const secp384 = generateKeyPairSync('ec', { namedCurve: 'P-384' }).privateKey;
  for (const other of [rsa, secp384]) {
    t.throws(
      () => signerFromPem(other.export({ format: 'pem', type: 'pkcs8' }).toString()),
      /Ed25519 or P-256/,
    );
  }
});

t.test('signer: libsodium makes the same signatures as node:crypto', async (t) => {
  const { signer, privateKeyPem } = generateSigner('ed25519');
  const fastest = fastestSigner(privateKeyPem);
  t.equal(fastest.publicKeyPem, signer.publicKeyPem);
  for (const length of [0, 1, 300]) {
    const message = new Uint8Array(length).fill(length);
    t.strictSame(Buffer.from(fastest.sign(message)), signer.sign(message));
  }
  t.throws(() => fastestSigner('no key'));
});

t.test('public key: all implementations reject unsupported and malformed keys', async (t) => {
  const { signer, privateKeyPem } = generateSigner('ed25519');
  const p384 = generateKeyPairSync('ec', { namedCurve: 'P-384' }).publicKey;
  const bad: Record<string, string> = {
    'not a PEM': 'hello',
    'an empty text': '',
    'a private key': privateKeyPem,
    'two keys': signer.publicKeyPem + signer.publicKeyPem,
    'P-384': p384.export({ format: 'pem', type: 'spki' }).toString(),
    'an Ed25519 point of small order': ed25519Pem(Uint8Array.of(1, ...new Uint8Array(31))),
    'a P-256 point off the curve': pem(
      'PUBLIC KEY',
      concat([p256Head, Uint8Array.of(4), new Uint8Array(64).fill(1)]),
    ),
    'P-256 coordinates beyond the field': pem(
      'PUBLIC KEY',
      concat([p256Head, Uint8Array.of(4), new Uint8Array(64).fill(255)]),
    ),
    'a certificate of nothing': pem('CERTIFICATE', fromHex('3003300100')),
    'broken base64': signer.publicKeyPem.replace('M', '='),
  };
  for (const [title, text] of Object.entries(bad)) {
    for (const [name, crypto] of implementations)
      t.equal(crypto.publicKey(text), undefined, `${title}, ${name}`);
  }
});

t.test('sha256: hashes the concatenated parts', async (t) => {
  const parts = [Uint8Array.of(1, 2), new Uint8Array(0), Uint8Array.of(3)];
  const expected = new Uint8Array(
    createHash('sha256')
      .update(Uint8Array.of(1, 2, 3))
      .digest(),
  );
  for (const [name, { sha256 }] of implementations)
    t.strictSame(new Uint8Array(sha256(...parts)), expected, name);
});
