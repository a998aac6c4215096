import t from 'tap';
import { KeyTables } from '../../../ledger/crypto/key-tables.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { P256Verifier } from '../../../ledger/crypto/p256-verifier.ts';
import type { CertificateCrypto, CertificateKey } from '../../../ledger/crypto-interface.ts';
import { parsePublicKey } from '../../../ledger/public-key.ts';
import { createP256Tables, type P256Tables } from '../../../native/crypto.ts';
import { flipped } from '../../support/vectors.ts';
import { native, Random } from '../bulk/fixtures.ts';

const { key: importKey } = nodeCrypto.certificates as CertificateCrypto;

/** A verifier, its tables, and a function that imports keys both for it and for `node:crypto`. */
function createVerifier(options: { slots: number; usesMin: number }) {
  let tables: P256Tables | undefined;
  const createTables = (slots: number): P256Tables => {
    tables = createP256Tables?.(slots);
    if (tables === undefined) throw new Error('this Node has no tables');
    return tables;
  };
  const verifier = new P256Verifier(native.sha256, createTables, { ...options, periodUses: 1000 });
  const newKey = () => {
    const { signer } = generateSigner('p256');
    const { bytes } = parsePublicKey(signer.publicKeyPem) as { bytes: Uint8Array };
    const expected = importKey('p256', bytes) as CertificateKey;
    return { signer, expected, key: verifier.key(bytes, expected) };
  };
  return { verifier, tables: tables as unknown as P256Tables, newKey };
}

t.test(
  'P-256 verifier: verdicts are the same before, while and after a table is made',
  async (t) => {
    const { verifier, tables, newKey } = createVerifier({ slots: 1, usesMin: 20 });
    const [one, other] = [newKey(), newKey()];
    const message = Uint8Array.of(1, 2, 3);
    const signature = one.signer.sign(message);
    const cases: (readonly [typeof one, Uint8Array, Uint8Array])[] = [
      [one, message, signature],
      [other, message, signature],
      [one, message.subarray(1), signature],
      [one, message, signature.subarray(1)],
      [one, message, new Uint8Array(0)],
      [other, message, other.signer.sign(message)],
    ];
    const expected = cases.map(([{ expected }, ...signed]) => expected.verify(...signed));
    t.strictSame(expected, [true, false, false, false, false, true]);
    const verdicts = new Set<string>();
    let whileMaking = 0;
    for (let after = 0; after < 5;) {
      const together = verifier.verifyAll(
        cases.map(([{ key }]) => key),
        cases.map(([, signed]) => signed),
        cases.map(([, , signature]) => signature),
      );
      const single = cases.map(([{ key }, ...signed]) => key.verify(...signed));
      verdicts.add(`${[...together].map((valid) => valid === 1)}`).add(`${single}`);
      if (tables.isReady(0)) after++;
      else whileMaking++;
      await new Promise(setImmediate);
    }
    t.strictSame([...verdicts], [`${expected}`]);
    t.ok(whileMaking > 1);
  },
);

t.test(
  'P-256 verifier: a signature with any bit changed gets the verdict of node:crypto',
  async (t) => {
    const { verifier, tables, newKey } = createVerifier({ slots: 1, usesMin: 1 });
    const { signer, key, expected } = newKey();
    const random = new Random(3);
    const messages: Uint8Array[] = [];
    const signatures: Uint8Array[] = [];
    const message = random.bytes(100);
    const signature = signer.sign(message);
    for (let bit = 0; bit < 8 * signature.length; bit++) {
      messages.push(message);
      signatures.push(flipped(signature, bit >> 3, bit % 8));
    }
    for (let count = 0; count < 300; count++) {
      const other = random.bytes(random.below(300));
      messages.push(other);
      signatures.push(signer.sign(other));
    }
    const keys = messages.map(() => key);
    const verdicts = messages.map((each, row) => (expected.verify(each, signatures[row]!) ? 1 : 0));
    t.equal(verdicts.filter((valid) => valid === 1).length, 300);
    key.verify(message, signature);
    while (!tables.isReady(0)) await new Promise(setImmediate);
    t.strictSame([...verifier.verifyAll(keys, messages, signatures)], verdicts);
  },
);

t.test('P-256 verifier: decides without tables if OpenSSL has no memory', async (t) => {
  const tables: P256Tables = { make: () => true, isReady: () => true, verify: () => false };
  const options = { slots: 1, usesMin: 1, periodUses: 10 };
  const verifier = new P256Verifier(native.sha256, () => tables, options);
  const { signer } = generateSigner('p256');
  const { bytes } = parsePublicKey(signer.publicKeyPem) as { bytes: Uint8Array };
  const key = verifier.key(bytes, importKey('p256', bytes) as CertificateKey);
  const message = Uint8Array.of(5);
  const signature = signer.sign(message);
  const verdicts = Array.from({ length: 4 }, (_, round) =>
    key.verify(message, round % 2 === 0 ? signature : signature.subarray(1)),
  );
  t.strictSame(verdicts, [true, false, true, false]);
});

t.test('key tables: the keys that are used most have them', async (t) => {
  const made: string[] = [];
  let isBusy = false;
  const tables: P256Tables = {
    make(slot, publicKey) {
      if (!isBusy) made.push(`${slot}: ${publicKey[0]}`);
      return !isBusy;
    },
    isReady: () => true,
    verify: () => false,
  };
  const keyTables = new KeyTables(tables, { slots: 2, usesMin: 10, periodUses: 1000 });
  const [a, b, c] = [1, 2, 3].map((id) => keyTables.useOf(Uint8Array.of(id))) as [
    never,
    never,
    never,
  ];
  const use = (key: typeof a, count: number): void => {
    for (let index = 0; index < count; index++) {
      keyTables.slotOf(key);
      keyTables.makeNext();
    }
  };
  use(a, 9);
  t.strictSame(made, []);
  use(a, 1);
  t.equal(keyTables.slotOf(a), 0);
  isBusy = true;
  use(b, 20);
  t.equal(keyTables.slotOf(b), -1, 'another table is being made');
  isBusy = false;
  use(b, 1);
  t.strictSame(made, ['0: 1', '1: 2']);
  use(c, 22);
  t.equal(keyTables.slotOf(c), -1, 'a is used half as much');
  use(c, 1);
  t.strictSame(made, ['0: 1', '1: 2', '0: 3']);
  t.strictSame([keyTables.slotOf(a), keyTables.slotOf(b), keyTables.slotOf(c)], [-1, 1, 0]);
  t.equal(keyTables.useOf(Uint8Array.of(3)), c, 'the same key in another config');
  // Uses of long ago count less.
  use(c, 5000);
  use(a, 60);
  t.strictSame(made.slice(3), ['1: 1']);
});
