/** Signatures of P-256 keys with tables, in cases that no signer produces. noble is the reference. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { p256 } from '@noble/curves/nist.js';
import t from 'tap';
import { fromHex } from '../../../base/text.ts';
import { createP256Tables, type P256Tables } from '../../../native/crypto.ts';
import { root } from '../../support/vectors.ts';
import { Random } from './fixtures.ts';

const { Point } = p256;
type Point = typeof Point.BASE;
const { n, p } = Point.CURVE();
const modulo = (value: bigint, modulus = n) => ((value % modulus) + modulus) % modulus;
const inverse = (value: bigint) => Point.Fn.inv(modulo(value));
const bytesOf = (value: bigint) => fromHex(value.toString(16).padStart(64, '0')) as Uint8Array;
const times = (point: Point, factor: bigint) =>
  modulo(factor) === 0n ? Point.ZERO : point.multiplyUnsafe(modulo(factor));

type Signature = { readonly digest: bigint; readonly r: bigint; readonly s: bigint };

function createTables(slots: number): P256Tables {
  if (createP256Tables === undefined) throw new Error('this Node has no tables');
  return createP256Tables(slots);
}

async function withTable(key: Point): Promise<(...signatures: readonly Signature[]) => number[]> {
  const tables = createTables(1);
  tables.make(0, key.toBytes(false));
  while (!tables.isReady(0)) await new Promise(setImmediate);
  return (...signatures) => {
    const join = (parts: readonly Uint8Array[]) => new Uint8Array(Buffer.concat(parts));
    const count = signatures.length;
    const validity = new Uint8Array(count).fill(7);
    const isDecided = tables.verify(
      count,
      new Uint32Array(count),
      join(signatures.map(({ digest }) => bytesOf(digest))),
      join(signatures.flatMap(({ r, s }) => [bytesOf(r), bytesOf(s)])),
      validity,
    );
    if (!isDecided) throw new Error('no memory');
    return [...validity];
  };
}

/** A valid signature, unless r is 0: u1 and u2 are the factors of G and the key in its equation. */
function signatureWith(key: Point, u1: bigint, u2: bigint): Signature {
  const r = modulo(times(Point.BASE, u1).add(times(key, u2)).toAffine().x);
  const s = modulo(r * inverse(u2));
  return { r, s, digest: modulo(u1 * s) };
}

function nobleVerifies(key: Point, { digest, r, s }: Signature): boolean {
  if (r === 0n || s === 0n || r >= n || s >= n) return false;
  const compact = Buffer.concat([bytesOf(r), bytesOf(s)]);
  const options = { prehash: false, lowS: false };
  return p256.verify(compact, bytesOf(digest), key.toBytes(false), options);
}

t.test('P-256 tables: factors of every size give the right multiples', async (t) => {
  const key = times(Point.BASE, 0x1234567890abcdefn ** 3n);
  const verify = await withTable(key);
  const factors = [1n, 2n, 3n, n - 1n, n - 2n, n / 2n, n / 2n + 1n];
  // OpenSSL reads factors in windows of seven bits.
  for (let bit = 6n; bit < 256n; bit += 7n) factors.push(2n ** bit, 2n ** bit - 1n, n - 2n ** bit);
  const signatures = factors.flatMap((factor, index) => [
    signatureWith(key, factors.at(-index) as bigint, factor),
    signatureWith(key, 0n, factor),
  ]);
  t.strictSame(new Set(verify(...signatures)), new Set([1]));
  const others = signatures.map((signature) => ({ ...signature, digest: signature.digest ^ 1n }));
  t.strictSame(new Set(verify(...others)), new Set([0]));
  t.equal(nobleVerifies(key, signatures[9] as Signature), true);
});

t.test(
  'P-256 tables: r and s outside of 1 to n − 1 are rejected, and their neighbours not',
  async (t) => {
    const key = times(Point.BASE, 77n);
    const verify = await withTable(key);
    const good = signatureWith(key, 5n, 6n);
    const outside = [0n, n, n + 1n, 2n ** 256n - 1n];
    const signatures = [
      good,
      ...outside.flatMap((value) => [{ ...good, r: value }, { ...good, s: value }, good]),
    ];
    t.strictSame(verify(...signatures), [1, ...outside.flatMap(() => [0, 0, 1])]);
    // For s there is a digest: s·k = digest + r·secret, with the sum k·G.
    const [secret, k] = [77n, 1234n];
    const r = modulo(times(Point.BASE, k).toAffine().x);
    const inside = [1n, 2n, n - 1n].map((s) => ({ r, s, digest: modulo(s * k - r * secret) }));
    t.strictSame(verify(...inside), [1, 1, 1]);
    t.strictSame(verify({ ...good, r: 0n }), [0]);
    t.strictSame(verify(), []);
    t.strictSame(verify({ ...good, s: n - good.s }), [1], 'the other s, which callers reject');
  },
);

t.test('P-256 tables: the digests 0, n and above n', async (t) => {
  const key = times(Point.BASE, 99n);
  const verify = await withTable(key);
  const zero = signatureWith(key, 0n, 1234n);
  const two = signatureWith(key, modulo(2n * inverse(5n)), inverse(5n));
  const signatures = [zero, { ...zero, digest: n }, { ...zero, digest: n + 1n }, two];
  t.strictSame(verify(...signatures), [1, 1, 0, 1]);
  t.strictSame(
    signatures.map((signature) => nobleVerifies(key, signature)),
    [true, true, false, true],
  );
});

t.test('P-256 tables: the keys G and −G, equal summands, and a sum at infinity', async (t) => {
  for (const [key, secret] of [
    [Point.BASE, 1n],
    [Point.BASE.negate(), n - 1n],
    [times(Point.BASE, 5n), 5n],
  ] as const) {
    const verify = await withTable(key);
    const u = 987_654_321n;
    const signatures = [
      signatureWith(key, 3n, 4n),
      signatureWith(key, u * secret, u), // both summands are the same point
      { r: 12n, s: 34n, digest: modulo(-12n * secret) }, // the sum is at infinity
    ];
    t.strictSame(verify(...signatures), [1, 1, 0]);
    t.strictSame(
      signatures.map((signature) => nobleVerifies(key, signature)),
      [true, true, false],
    );
  }
});

/** The first point with an x coordinate from this one on. */
function pointFrom(x: bigint): Point {
  for (let next = x; ; next++) {
    try {
      return Point.fromBytes(Uint8Array.of(2, ...bytesOf(next)));
    } catch {
      // no point has this x
    }
  }
}

t.test('P-256 tables: x is compared modulo n', async (t) => {
  const [digest, s] = [55n, 66n];
  for (const start of [n, 1n, p - 2n ** 20n]) {
    const sum = pointFrom(start);
    const r = modulo(sum.toAffine().x);
    // The key for which the equation has this sum.
    const key = times(times(sum, s).subtract(times(Point.BASE, digest)), inverse(r));
    const signatures = [
      { digest, r, s },
      { digest, r: r + 1n, s },
    ];
    const verify = await withTable(key);
    t.strictSame(verify(...signatures), [1, 0]);
    t.strictSame(
      signatures.map((signature) => nobleVerifies(key, signature)),
      [true, false],
    );
  }
});

t.test('P-256 tables: random signatures, of which many are verified together', async (t) => {
  const random = new Random(7);
  const number = () => modulo(BigInt(`0x${Buffer.from(random.bytes(40)).toString('hex')}`));
  const key = times(Point.BASE, number());
  const verify = await withTable(key);
  const signatures = Array.from({ length: 150 }, () => {
    const good = signatureWith(key, number(), number());
    const changes = [{}, {}, { r: number() }, { s: number() }, { digest: number() }];
    return { ...good, ...changes[random.below(changes.length)] };
  });
  const expected = signatures.map((signature) => (nobleVerifies(key, signature) ? 1 : 0));
  t.strictSame(verify(...signatures), expected);
  t.strictSame(new Set(expected), new Set([0, 1]));
});

t.test('P-256 tables: invalid keys and arguments', async (t) => {
  const tables = createTables(2);
  const column = new Uint8Array(64);
  const verify = (count: number, slot: number) =>
    tables.verify(count, Uint32Array.of(slot), column, column, column);
  t.throws(() => createTables(0), RangeError);
  t.throws(() => createTables(1e6), RangeError);
  t.throws(() => tables.make(2, new Uint8Array(65)), /no such slot/);
  t.throws(() => tables.make(0, new Uint8Array(64)), /65 bytes/);
  t.throws(() => tables.isReady(2), /no such slot/);
  t.throws(() => verify(1, 0), /no table/);
  t.throws(() => verify(1, 9), /no table/);
  t.throws(() => verify(2, 0), /fewer than/);
  t.equal(tables.make(0, new Uint8Array(65).fill(4)), true, 'a key off the curve');
  const { BASE } = Point;
  while (!tables.make(1, BASE.toBytes(false))) await new Promise(setImmediate);
  t.equal(tables.isReady(0), false);
  const isAccepted = tables.make(0, BASE.toBytes(false));
  t.ok(!isAccepted || tables.isReady(1), 'one at a time');
  while (!tables.isReady(1)) await new Promise(setImmediate);
});

t.test('P-256 tables: threads make and use their own, and may end meanwhile', async (t) => {
  const { r, s, digest } = signatureWith(Point.BASE, 8n, 9n);
  const script = `
    const { parentPort, workerData } = require('node:worker_threads');
    const { file, key, digest, signature, waits } = workerData;
    import(file).then(async ({ createP256Tables }) => {
      const tables = createP256Tables(1);
      tables.make(0, key);
      while (waits && !tables.isReady(0)) await new Promise(setImmediate);
      const validity = new Uint8Array(1);
      for (let round = 0; waits && round < 300; round++) {
        validity[0] = 0;
        tables.verify(1, new Uint32Array(1), digest, signature, validity);
        if (validity[0] !== 1) break;
      }
      parentPort.postMessage(validity[0]);
      setInterval(() => {}, 1000);
    });`;
  const workers = [true, true, false, true, false].map((waits) => {
    const workerData = {
      file: new URL('../../../native/crypto.js', import.meta.url).href,
      key: Point.BASE.toBytes(false),
      digest: bytesOf(digest),
      signature: new Uint8Array(Buffer.concat([bytesOf(r), bytesOf(s)])),
      waits,
    };
    return new Worker(script, { eval: true, workerData });
  });
  const answers = await Promise.all(
    workers.map(async (worker) => {
      const [answer] = await once(worker, 'message');
      await worker.terminate();
      return answer;
    }),
  );
  t.strictSame(answers, [1, 1, 0, 1, 0]);
});

t.test('P-256 tables: each function of OpenSSL may be missing', async (t) => {
  const header = readFileSync(join(root, 'native/crypto/openssl_curve.h'), 'utf8');
  const [declarations = '', , check = ''] = header.split(/namespace|inline bool available/);
  const declared = [...declarations.matchAll(/gnu::weak.*?(\w+)\(/g)].map(([, name]) => name);
  const checked = [...check.matchAll(/\b(?:EC|BN|ERR)_\w+/g)].map(([name]) => name);
  t.ok(declared.length > 30);
  t.strictSame(declared.sort(), checked.sort());
});
