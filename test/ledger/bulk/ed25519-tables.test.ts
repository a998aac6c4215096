/** The native arithmetic of Ed25519 against noble's, and the keys that use it against all others. */
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { Point } from '@noble/ed25519';
import t from 'tap';
import { fromHex } from '../../../base/text.ts';
import { Ed25519TableKeys } from '../../../ledger/crypto/ed25519-table-keys.ts';
import { generateSigner, nodeCertificates, nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { PublicKey } from '../../../ledger/crypto-interface.ts';
import { parsePublicKey } from '../../../ledger/public-key.ts';
import { type Arithmetic, arithmetics, ed25519Tables } from '../../../native/crypto.ts';
import { jsonVector } from '../../support/vectors.ts';
import { Random } from './fixtures.ts';

const tables = ed25519Tables!;
const { p: prime, n: order } = Point.CURVE();
const random = new Random(25519);
const available = arithmetics.slice(0, 1 + Math.max(1, tables.fastestArithmetic));
const sizes = [tables.smallBytes, tables.largeBytes];

const encode = (value: bigint): Uint8Array =>
  Buffer.from(value.toString(16).padStart(64, '0'), 'hex').reverse();
const decode = (bytes: Uint8Array): bigint =>
  BigInt(`0x${Buffer.from(bytes).reverse().toString('hex')}`);
const randomFactor = (): bigint => decode(random.bytes(32)) % order;

function decodePoint(bytes: Uint8Array): Point | undefined {
  try {
    return Point.fromBytes(bytes);
  } catch {
    return undefined;
  }
}

const multiply = (point: Point, factor: bigint): Point =>
  factor === 0n ? Point.ZERO : point.multiply(factor, false);

function tableOf(key: Uint8Array, bytes = tables.smallBytes): Uint8Array | undefined {
  const table = new Uint8Array(bytes);
  return tables.fill(table, key) ? table : undefined;
}

const baseTable = tableOf(Point.BASE.negate().toBytes(), tables.largeBytes)!;
const ofOrderEight = Point.fromHex(
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
);
const smallOrder = (factor: bigint): Point => multiply(ofOrderEight, factor % 8n);

type Signed = {
  readonly key: Uint8Array;
  readonly message: Uint8Array;
  readonly signature: Uint8Array;
};

function verifyNatively(arithmetic: Arithmetic, bytes: number, rows: readonly Signed[]): number[] {
  const verdicts = new Uint8Array(rows.length).fill(7);
  const made = new Map(
    [...new Set(rows.map(({ key }) => key))].map((key) => [key, tableOf(key, bytes)!]),
  );
  const parts = rows.flatMap(({ key, message, signature }) => [made.get(key)!, message, signature]);
  tables.verify(arithmetics.indexOf(arithmetic), baseTable, verdicts, ...parts);
  return [...verdicts];
}

/**
 * Signatures whose key and R have parts of small order, or consist of them. The equation holds if those parts cancel.
 * With a key of small order, S can be chosen, and has digits at their borders.
 */
function craftSignatures(count: number): (Signed & { readonly holds: boolean })[] {
  const edges = [0n, 1n, 8n, 9n, 128n, 129n, 0x7f81n, 0xff81n, 2n ** 252n - 1n, order - 1n];
  const keys = [0n, 1n, order - 1n, randomFactor(), randomFactor()].flatMap((secret) =>
    [0n, 1n, 2n, 4n].map((torsion) => {
      const key = multiply(Point.BASE, secret).add(smallOrder(torsion)).toBytes();
      return { secret, torsion, key };
    }),
  );
  return Array.from({ length: count }, () => {
    const { secret, torsion, key } = keys[random.below(keys.length)]!;
    const nonce = edges[random.below(2 * edges.length)] ?? randomFactor();
    const rTorsion = BigInt([0, 0, 0, 1, 4, 6][random.below(6)]!);
    const r = multiply(Point.BASE, nonce).add(smallOrder(rTorsion)).toBytes();
    const message = random.bytes(random.below(300));
    const k =
      decode(
        createHash('sha512')
          .update(Buffer.concat([r, key, message]))
          .digest(),
      ) % order;
    const signature = Buffer.concat([r, encode((nonce + k * secret) % order)]);
    return { key, message, signature, holds: (rTorsion + k * torsion) % 8n === 0n };
  });
}
const crafted = craftSignatures(600);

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

t.test(
  'Ed25519 tables: each arithmetic finds the equations that hold, for points of any order',
  async (t) => {
    const expected = crafted.map(({ holds }) => Number(holds));
    t.ok(expected.filter(Boolean).length > 150 && expected.includes(0));
    for (const arithmetic of available)
      for (const bytes of sizes)
        t.strictSame(
          verifyNatively(arithmetic, bytes, crafted),
          expected,
          `${arithmetic}, ${bytes}`,
        );
  },
);

t.test('Ed25519 tables: a verdict does not depend on the lane, or on the others', async (t) => {
  for (const arithmetic of available)
    for (let count = 0; count <= 41; count++) {
      const rows = crafted.slice(count, 2 * count);
      const verdicts = verifyNatively(arithmetic, tables.smallBytes, rows);
      if (rows.some(({ holds }, row) => verdicts[row] !== Number(holds)))
        t.fail(`${arithmetic}, ${count}`);
    }
  t.pass();
});

t.test('Ed25519 tables: R has one encoding only, and S stays below 2^253', async (t) => {
  const [key, message] = [Point.ZERO.toBytes(), new Uint8Array(0)];
  const pairs = [
    [1n, 0n],
    [prime + 1n, 0n],
    [2n ** 255n + 1n, 0n],
    [1n, 2n * order],
    [1n, 2n ** 256n - 1n],
  ];
  const rows = pairs.map((pair) => ({ key, message, signature: Buffer.concat(pair.map(encode)) }));
  for (const arithmetic of available)
    t.strictSame(verifyNatively(arithmetic, tables.smallBytes, rows), [1, 0, 0, 0, 0]);
});

t.test('Ed25519 tables: invalid arguments cause a RangeError', async (t) => {
  const point = Point.BASE.toBytes();
  const [table, verdict, signature] = [tableOf(point)!, new Uint8Array(1), new Uint8Array(64)];
  const row = [table, point, signature];
  for (const call of [
    () => tables.fill(table.subarray(8), point),
    () => tables.fill(new Uint8Array(tables.largeBytes + 1).subarray(1), point),
    () => tables.fill(table, point.subarray(1)),
    () => tables.verify(available.length, baseTable, verdict, ...row),
    () => tables.verify(0, table, verdict, ...row),
    () => tables.verify(0, baseTable, verdict, table.subarray(8), point, signature),
    () => tables.verify(0, baseTable, verdict, ...row, ...row),
  ])
    t.throws(call, RangeError);
});

/** With it, the table alone decides. */
const rejecting: PublicKey = { algorithm: 'ed25519', verify: () => false };

/** A key that has its table already. */
function keyWithTable(bytes: Uint8Array, plainKey = rejecting) {
  const keys = new Ed25519TableKeys(tables, 'plain', { slots: 1, usesMin: 1, periodUses: 1000 });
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

t.test(
  'Ed25519 table keys: crafted signatures get the verdicts of libsodium and OpenSSL',
  async (t) => {
    const sodium = createRequire(import.meta.url)('sodium-native');
    const expected = crafted.map(({ key, message, signature }) =>
      Number(sodium.crypto_sign_verify_detached(signature, message, key)),
    );
    const ofOpenssl = crafted.map(({ key, message, signature }) =>
      Number(nodeCertificates.key('ed25519', key)?.verify(message, signature) ?? false),
    );
    t.strictSame(ofOpenssl, expected);
    for (const arithmetic of available) {
      // Half of the keys get a large table.
      const tableKeys = new Ed25519TableKeys(tables, arithmetic, {
        slots: 8,
        usesMin: 9,
        periodUses: 1e6,
      });
      const keys = new Map(crafted.map(({ key }) => [key, tableKeys.key(key, rejecting)]));
      const verifyAll = () =>
        tableKeys.verifyAll(
          crafted.map(({ key }) => keys.get(key)!),
          crafted.map(({ message }) => message),
          crafted.map(({ signature }) => signature),
        );
      verifyAll();
      t.strictSame([...verifyAll()], expected, arithmetic);
    }
  },
);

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
    const tableKeys = new Ed25519TableKeys(tables, 'plain', {
      slots: 3,
      usesMin: 1,
      periodUses: 1000,
    });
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

t.test(
  'Ed25519 table keys: a key gets a small table, and a large one until another takes it over',
  async (t) => {
    let usedBytes = 0;
    const verify: typeof tables.verify = (arithmetic, base, verdicts, ...rows) => {
      usedBytes = rows[0]!.length;
      tables.verify(arithmetic, base, verdicts, ...rows);
    };
    const keys = new Ed25519TableKeys({ ...tables, verify }, 'scalar', {
      slots: 1,
      usesMin: 4,
      periodUses: 1000,
    });
    const message = new Uint8Array(1);
    const [first, second] = [0, 1].map(() => {
      const { signer } = generateSigner('ed25519');
      const key = keys.key(parsePublicKey(signer.publicKeyPem)!.bytes, rejecting);
      return { key, signature: signer.sign(message) };
    });
    /** For each use, the table that has accepted the signature. */
    const use = ({ key, signature } = first!, length = 1): string =>
      Array.from({ length }, () =>
        key.verify(message, signature) ? 'sL'[sizes.indexOf(usedBytes)] : '-',
      ).join('');
    t.equal(use(first, 5), '--ssL');
    t.equal(use(second, 12), '--sssssssssL', 'after more than twice as many uses');
    t.equal(use(first), 's');
    t.notOk(first!.key.verify(message, second!.signature));
  },
);
