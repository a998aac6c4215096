/** The native arithmetic of Ed25519 against noble's, and the keys that use it against all others. */
import { createHash } from 'node:crypto';
import { Point } from '@noble/ed25519';
import t from 'tap';
import { fromHex } from '../../../base/text.ts';
import { Ed25519TableKeys } from '../../../ledger/crypto/ed25519-table-keys.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { PublicKey } from '../../../ledger/crypto-interface.ts';
import { parsePublicKey } from '../../../ledger/public-key.ts';
import { ed25519Tables } from '../../../native/crypto.ts';
import { jsonVector } from '../../support/vectors.ts';
import { Random } from './fixtures.ts';

const tables = ed25519Tables!;
const { p: prime, n: order } = Point.CURVE();
const random = new Random(25519);

const encode = (value: bigint): Uint8Array =>
  Buffer.from(value.toString(16).padStart(64, '0'), 'hex').reverse();
const randomFactor = (): bigint =>
  BigInt(`0x${Buffer.from(random.bytes(32)).toString('hex')}`) >> 1n;

function decodePoint(bytes: Uint8Array): Point | undefined {
  try {
    return Point.fromBytes(bytes);
  } catch {
    return undefined;
  }
}

/** By doubling and adding: noble's `multiply` takes only factors below the order. */
function multiply(point: Point, factor: bigint): Point {
  if (factor === 0n) return Point.ZERO;
  const even = multiply(point, factor >> 1n).double();
  return factor & 1n ? even.add(point) : even;
}

function tableOf(point: Uint8Array): Uint8Array | undefined {
  const table = new Uint8Array(tables.tableBytes);
  return tables.fill(table, point) ? table : undefined;
}

function holds(sum: Uint8Array, a: Uint8Array, p: Uint8Array, b: Uint8Array, q: Uint8Array) {
  return tables.checkSums(Buffer.concat([sum, a, b]), p, q) === 1;
}

/** Values of y at the borders of limbs and of the field, among them the points of small order. */
const borders = [0n, 2n ** 51n, 2n ** 102n, 2n ** 153n, 2n ** 204n, 2n ** 254n, prime];
const edgeValues = borders
  .flatMap((border) => Array.from({ length: 24 }, (_, i) => border - 5n + BigInt(i)))
  .filter((y) => y >= 0n);
const encodings = [
  ...edgeValues.flatMap((y) => [encode(y), encode(y + 2n ** 255n)]),
  fromHex('c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a')!,
  ...Array.from({ length: 200 }, () => random.bytes(32)),
];

t.test('Ed25519 tables: accept the same encodings of points as noble', async (t) => {
  const differing = encodings.filter((bytes) => !tableOf(bytes) !== !decodePoint(bytes));
  t.strictSame(differing, []);
});

t.test('Ed25519 tables: sums are those of noble, for points of any order', async (t) => {
  const points = encodings.flatMap((bytes) => decodePoint(bytes) ?? []);
  const edgeFactors = [0n, 1n, 128n, 129n, 0x7f81n, 0xff81n, order - 1n, order, 2n ** 255n - 1n];
  const pickFactor = (): bigint => edgeFactors[random.below(20)] ?? randomFactor();
  t.ok(points.length > 200);
  for (const p of points) {
    const q = [p, p.negate(), Point.BASE][random.below(6)] ?? points[random.below(points.length)]!;
    const [pTable, qTable] = [tableOf(p.toBytes())!, tableOf(q.toBytes())!];
    const [a, b] = [pickFactor(), pickFactor()];
    const sum = multiply(p, a).add(multiply(q, b)).toBytes();
    const isSum = (): boolean => holds(sum, encode(a), pTable, encode(b), qTable);
    if (!isSum()) t.fail(`${a} · ${p.toHex()} + ${b} · ${q.toHex()}`);
    sum[random.below(32)]! ^= 1 << random.below(8);
    if (isSum()) t.fail('a changed sum is accepted');
    if (!holds(p.toBytes(), encode(1n), pTable, encode(0n), qTable)) t.fail(p.toHex());
  }
});

t.test('Ed25519 tables: a sum has one encoding only', async (t) => {
  const [table, zero] = [tableOf(Point.BASE.toBytes())!, encode(0n)];
  t.strictSame(
    [1n, prime + 1n, 2n ** 255n + 1n].map((y) => holds(encode(y), zero, table, zero, table)),
    [true, false, false],
  );
});

t.test('Ed25519 tables: a hash is reduced as with BigInt', async (t) => {
  const factor = new Uint8Array(32);
  for (let round = 0; round < 5000; round++) {
    const parts = [random.bytes(random.below(3) * 32), random.bytes(random.below(300))];
    const digest = createHash('sha512').update(Buffer.concat(parts)).digest().reverse();
    tables.hashToFactor(factor, ...parts);
    const expected = encode(BigInt(`0x${digest.toString('hex')}`) % order);
    if (Buffer.compare(factor, expected) !== 0) t.fail(digest.toString('hex'));
  }
  t.pass();
});

t.test('Ed25519 tables: invalid arguments cause a RangeError', async (t) => {
  const [point, one] = [Point.BASE.toBytes(), encode(1n)];
  const table = tableOf(point)!;
  const unaligned = new Uint8Array(tables.tableBytes + 1).subarray(1);
  for (const call of [
    () => tables.hashToFactor(new Uint8Array(31), point),
    () => tables.fill(table.subarray(8), point),
    () => tables.fill(unaligned, point),
    () => tables.checkSums(new Uint8Array(33 * 96), table, ...Array(33).fill(table)),
    () => tables.fill(table, point.subarray(1)),
    () => holds(point.subarray(1), one, table, one, table),
    () => holds(point, one, table, one, table.subarray(8)),
    () => holds(point, one, table, encode(2n ** 255n), table),
  ])
    t.throws(call, RangeError);
});

/** With it, the table alone decides. */
const rejecting: PublicKey = { algorithm: 'ed25519', verify: () => false };

/** A key that has its table already. */
function keyWithTable(bytes: Uint8Array, plainKey = rejecting) {
  const keys = new Ed25519TableKeys(tables, { slots: 1, usesMin: 1, periodUses: 1000 });
  const key = keys.key(bytes, plainKey);
  key.verify(new Uint8Array(0), new Uint8Array(64));
  return key;
}

t.test('Ed25519 table keys: edge cases are decided as by all orderers', async (t) => {
  type Case = { what: string; message: string; key: string; signature: string; accept: boolean };
  const { cases } = jsonVector('ed25519-speccheck.json') as { cases: Case[] };
  for (const { what, message, key, signature, accept } of cases) {
    const tableKey = keyWithTable(fromHex(key)!);
    t.equal(tableKey.verify(fromHex(message)!, fromHex(signature)!), accept, what);
  }
});

t.test('Ed25519 table keys: accept valid signatures, and none with a changed bit', async (t) => {
  for (let keyCount = 0; keyCount < 8; keyCount++) {
    const { signer } = generateSigner('ed25519');
    const key = keyWithTable(parsePublicKey(signer.publicKeyPem)!.bytes);
    for (let bit = 0; bit < 512; bit++) {
      const message = random.bytes(1 + random.below(200));
      const signature = Uint8Array.from(signer.sign(message));
      const results = [
        key.verify(message, signature),
        key.verify(message.subarray(1), signature),
        key.verify(message, signature.subarray(1)),
        key.verify(message, signature.with(bit >> 3, signature[bit >> 3]! ^ (1 << (bit % 8)))),
      ];
      if (results.join() !== 'true,false,false,false') t.fail(`${signer.publicKeyPem} ${results}`);
    }
  }
  t.pass();
});

t.test(
  'Ed25519 table keys: each signature of a list gets the verdict that it gets alone',
  async (t) => {
    const tableKeys = new Ed25519TableKeys(tables, { slots: 3, usesMin: 1, periodUses: 1000 });
    const writers = Array.from({ length: 4 }, (_, index) => {
      const { signer } = generateSigner('ed25519');
      // The last key is of another kind.
      if (index === 3) return { signer, key: nodeCrypto.publicKey(signer.publicKeyPem)! };
      const key = tableKeys.key(parsePublicKey(signer.publicKeyPem)!.bytes, rejecting);
      key.verify(new Uint8Array(0), new Uint8Array(64));
      return { signer, key };
    });
    for (const length of [0, 1, 2, 43, 44, 300]) {
      const rows = Array.from({ length }, () => {
        const { signer, key } = writers[random.below(4)]!;
        const message = random.bytes(50);
        const signature = Uint8Array.from(signer.sign(message));
        const isValid = random.below(3) > 0;
        if (!isValid) signature[random.below(64)]! ^= 1 << random.below(8);
        return { key, message, signature, isValid };
      });
      const validity = tableKeys.verifyAll(
        rows.map(({ key }) => key),
        rows.map(({ message }) => message),
        rows.map(({ signature }) => signature),
      );
      t.same(
        [...validity],
        rows.map(({ isValid }) => Number(isValid)),
        `${length} signatures`,
      );
    }
  },
);

t.test('Ed25519 table keys: the plain key decides what the table rejects', async (t) => {
  const key = keyWithTable(Point.BASE.toBytes(), { algorithm: 'ed25519', verify: () => true });
  t.ok(key.verify(new Uint8Array(1), new Uint8Array(64)));
});

t.test('Ed25519 table keys: a table that another key takes over is not used', async (t) => {
  const keys = new Ed25519TableKeys(tables, { slots: 1, usesMin: 3, periodUses: 1000 });
  const message = new Uint8Array(1);
  const [first, second] = [0, 1].map(() => {
    const { signer } = generateSigner('ed25519');
    const key = keys.key(parsePublicKey(signer.publicKeyPem)!.bytes, rejecting);
    return { key, signature: signer.sign(message) };
  });
  /** 1 for each use with a table. */
  const use = ({ key, signature } = first!, length = 1): string =>
    Array.from({ length }, () => Number(key.verify(message, signature))).join('');
  t.equal(use(first, 4), '0001');
  t.equal(use(second, 10), '0000000001', 'after more than twice as many uses');
  t.equal(use(first), '0');
  t.notOk(first!.key.verify(message, second!.signature));
});
