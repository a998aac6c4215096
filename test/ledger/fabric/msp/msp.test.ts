import { sign } from 'node:crypto';
import t from 'tap';
import { ByteCache } from '../../../../ledger/byte-cache.ts';
import { nodeCrypto } from '../../../../ledger/crypto/node.ts';
import { portableCrypto } from '../../../../ledger/crypto/portable.ts';
import { fastestCrypto } from '../../../../ledger/crypto/sodium.ts';
import { toLowSignature } from '../../../../ledger/crypto/strict-ecdsa.ts';
import type { CertificateCrypto, Crypto } from '../../../../ledger/crypto-interface.ts';
import { MspManager, readMsp } from '../../../../ledger/fabric/msp/msp.ts';
import { readPem } from '../../../../ledger/fabric/x509/pem.ts';
import { concat, textField, toUtf8, uintField, varint } from '../../../../ledger/protobuf.ts';
import { issue, toPem } from '../../../support/fabric/certificate-writer.ts';
import {
  mspConfig,
  principals,
  rolesOf,
  serializedIdentity,
  usualNodeOus,
} from '../../../support/fabric/msp-config.ts';
import { flipped } from '../../../support/vectors.ts';
import { ordererOrg, org1, org2 } from './cryptogen.ts';

const implementations = { nodeCrypto, portableCrypto, fastestCrypto };

t.test('msp: the identities of cryptogen are valid, each in its role', async (t) => {
  for (const [name, crypto] of Object.entries(implementations)) {
    const msps = [ordererOrg, org1, org2].map(({ options }) =>
      readMsp(crypto, mspConfig(options), 'v3.0'),
    );
    const manager = new MspManager(msps);
    t.strictSame(
      msps.map(({ id, tlsRoots }) => [id, tlsRoots.length]),
      [
        ['OrdererMSP', 1],
        ['Org1MSP', 1],
        ['Org2MSP', 1],
      ],
    );
    for (const { options, members } of [ordererOrg, org1, org2]) {
      for (const { role, pem } of members) {
        const identity = manager.identity(serializedIdentity(options.name, pem));
        t.equal(identity?.validate(), undefined, `${name}: ${options.name} ${role}`);
        t.strictSame(rolesOf(identity), ['member', role]);
        t.equal(identity?.mspId, options.name);
        t.equal(identity?.key.algorithm, 'p256');
      }
    }
  }
});

t.test(
  'msp: a certificate of another organisation, or with a byte changed, is refused',
  async (t) => {
    const manager = new MspManager([
      readMsp(nodeCrypto, mspConfig(org1.options), 'v3.0'),
      readMsp(nodeCrypto, mspConfig(org2.options), 'v3.0'),
    ]);
    const { pem } = org1.members[0] as { readonly pem: Uint8Array };
    t.equal(manager.identity(serializedIdentity('Org2MSP', pem)), undefined);
    t.equal(manager.identity(serializedIdentity('OrdererMSP', pem)), undefined, 'an unknown MSP');
    t.equal(manager.identity(new Uint8Array(0)), undefined, 'nothing');
    t.equal(manager.identity(pem), undefined, 'a PEM alone');
    const der = readPem(pem)?.bytes as Uint8Array;
    const accepted = Array.from(der.keys()).filter((at) => {
      const text = toPem(flipped(der, at));
      return manager.identity(serializedIdentity('Org1MSP', text)) !== undefined;
    });
    t.strictSame(accepted, []);
    t.ok(der.length > 500);
  },
);

const root = issue({ isCa: true });
const client = issue({ issuer: root, units: ['client'] });
const usual = { roots: [root.pem], nodeOus: usualNodeOus };

/** Counts how often keys are imported and signatures of certificates verified. */
function counting(crypto: Crypto): { readonly crypto: Crypto; readonly count: () => number } {
  const certificates = crypto.certificates as CertificateCrypto;
  let operations = 0;
  const counted: CertificateCrypto = {
    hash: certificates.hash,
    key(algorithm, bytes) {
      operations++;
      const key = certificates.key(algorithm, bytes);
      return (
        key && {
          ...key,
          verifyWith(...args) {
            operations++;
            return key.verifyWith(...args);
          },
        }
      );
    },
  };
  return { crypto: { ...crypto, certificates: counted }, count: () => operations };
}

t.test('msp: a known identity costs no further operation with keys', async (t) => {
  const { crypto, count } = counting(nodeCrypto);
  const manager = new MspManager([readMsp(crypto, mspConfig(usual), 'v3.0')]);
  const serialized = serializedIdentity('Org', client.pem);
  const principal = principals.role('Org', 'client');
  const first = manager.identity(serialized);
  t.ok(first?.validate() === undefined && first?.satisfies(principal));
  const before = count();
  const again = manager.identity(Uint8Array.from(serialized));
  t.equal(again, first);
  t.ok(again?.validate() === undefined && again?.satisfies(Uint8Array.from(principal)));
  t.equal(count(), before);
});

t.test('msp: the number of cached identities is limited, and those in use stay', async (t) => {
  const manager = new MspManager([readMsp(nodeCrypto, mspConfig(usual), 'v3.0')]);
  const used = serializedIdentity('Org', client.pem);
  const first = manager.identity(used);
  const unused = serializedIdentity('Org', `${client.pem}unused`);
  const unusedIdentity = manager.identity(unused);
  for (let index = 0; index < 2_500; index++) {
    manager.identity(serializedIdentity('Org', `${client.pem}${index}`));
    if (index % 500 === 0) t.equal(manager.identity(used), first);
  }
  const forgotten = manager.identity(unused);
  t.not(forgotten, unusedIdentity);
  t.strictSame(forgotten?.certificate, unusedIdentity?.certificate);
  const long = serializedIdentity('Org', client.pem + ' '.repeat(10_000));
  t.not(manager.identity(long), manager.identity(long), 'a long identity is not cached');
  const tooLong = serializedIdentity('Org', client.pem + ' '.repeat(300_000));
  t.equal(manager.identity(tooLong), undefined);
});

t.test('cache: keys with equal hashes do not replace each other', async (t) => {
  const cache = new ByteCache({ entriesMax: 100 }, (_, value: number | undefined) => value);
  // The hash covers the length and the last 64 bytes.
  const key = (index: number) => concat([Uint8Array.of(index), new Uint8Array(64)]);
  for (let index = 0; index < 6; index++) cache.get(key(index), index);
  t.strictSame(
    Array.from({ length: 7 }, (_, index) => cache.get(key(index), undefined)),
    [0, 1, 2, 3, 4, 5, undefined],
  );
});

t.test('msp: signatures have the hash function of the organisation', async (t) => {
  const message = toUtf8('message');
  const verdicts = ['SHA2', 'SHA3', 'MD5'].map((family) => {
    const config = mspConfig({ ...usual, hashes: [family, 'SHA256'] });
    const identity = readMsp(nodeCrypto, config, 'v3.0').member(toUtf8(client.pem));
    return ['sha256', 'sha3-256'].map((hash) => {
      const compact = sign(hash, message, { key: client.key, dsaEncoding: 'ieee-p1363' });
      return identity?.key.verify(message, toLowSignature('p256', compact));
    });
  });
  t.strictSame(verdicts, [
    [true, false],
    [false, true],
    [false, false],
  ]);
});

t.test('msp: an Idemix organisation has no identities here', async (t) => {
  const config = concat([uintField(1, 1), Uint8Array.of(0x12, 8), textField(1, 'Idemix')]);
  const msp = readMsp(nodeCrypto, config, 'v1.4.3');
  t.equal(msp.id, 'Idemix');
  const manager = new MspManager([msp]);
  t.equal(manager.identity(serializedIdentity('Idemix', client.pem)), undefined);
  t.throws(() => readMsp(nodeCrypto, config, 'v3.0'), /Version not recognized/);
});

t.test('msp: malformed configs are refused', async (t) => {
  const read = (config: Uint8Array) => () => readMsp(nodeCrypto, config, 'v3.0');
  t.throws(read(uintField(1, 2)), /Setup error: unsupported msp type 2/);
  t.throws(read(Uint8Array.of(0x12, 9)), /failed unmarshalling/);
  t.throws(read(Uint8Array.of(0x12, 2, 0x0a, 9)), /failed unmarshalling fabric msp config/);
  t.throws(
    read(Uint8Array.of(0x12, 3, 0x0a, 1, 0xff)),
    /failed unmarshalling/,
    'an ID that is no UTF-8',
  );
  const inner = {
    'a unit that is no UTF-8': [0x3a, 3, 0x12, 1, 0xff],
    'a malformed unit': [0x3a, 2, 0x12, 9],
    'malformed hash functions': [0x42, 2, 0x0a, 9],
    'a malformed role': [0x5a, 4, 0x12, 2, 0x12, 9],
    'a role that is no UTF-8': [0x5a, 5, 0x12, 3, 0x12, 1, 0xff],
  };
  for (const [title, bytes] of Object.entries(inner))
    t.throws(read(Uint8Array.of(0x12, bytes.length, ...bytes)), /failed unmarshalling/, title);
  t.throws(read(new Uint8Array(0)), /expected at least one CA certificate/);
  const { certificates: _certificates, ...without } = nodeCrypto;
  t.throws(() => readMsp(without, mspConfig(usual), 'v3.0'), /does not support certificates/);
});

t.test('msp: principals can be nested without limit', async (t) => {
  const identity = readMsp(nodeCrypto, mspConfig(usual), 'v3.0').member(toUtf8(client.pem));
  let principal = principals.role('Org', 'client');
  const lengths = [principal.length];
  const parts: Uint8Array[] = [];
  for (let depth = 0; depth < 20_000; depth++) {
    // combined(principal), from the inside out: { 08 04 12 len { 0a len principal } }
    const inner = concat([Uint8Array.of(0x0a), varint(lengths[depth] as number)]);
    const length = inner.length + (lengths[depth] as number);
    const outer = concat([Uint8Array.of(0x08, 4, 0x12), varint(length), inner]);
    parts.push(outer);
    lengths.push(outer.length + (lengths[depth] as number));
  }
  principal = concat([...parts.reverse(), principal]);
  t.equal(identity?.satisfies(principal), true);
  t.equal(identity?.satisfies(principal.subarray(0, -1)), false);
});
