/** Compares the check of certificate chains with the verdicts of a real TLS client. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import t from 'tap';
import { earliestExpiryMs, findCertificateFault } from '../../orderer/files/certificate-check.ts';
import { tryHandshake } from '../../orderer/files/trial-handshake.ts';
import {
  type CertificateOptions,
  extension,
  extensions,
  generateKey,
  type Issued,
  issue,
} from '../support/fabric/certificate-writer.ts';
import { clientAuth, intermediate, pemOf, root, server, serverKey } from './certificate-chains.ts';

async function isAccepted(cert: string): Promise<boolean> {
  const listener = createServer({ cert, key: serverKey }, (socket) => socket.on('error', () => {}));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const { port } = listener.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, servername: 'localhost', ca: root.pem });
  const isConnected = await once(socket, 'secureConnect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  listener.close();
  return isConnected;
}

function below(options: CertificateOptions): string {
  const issuer = issue({ isCa: true, commonName: 'other', issuer: root, ...options });
  return pemOf(server({ issuer }), issuer);
}

const good = pemOf(server(), intermediate);
const narrow = issue({ isCa: true, commonName: 'narrow', issuer: root, pathLength: 0 });
const signingOnly = [extensions.keyUsage(6), extensions.alternativeNames([2, 'localhost'])];
const selfSigned = issue({ extensions: [extensions.alternativeNames([2, 'localhost'])] });

/** These show even if the root is not known. */
const faults = [
  [
    pemOf(server({ notAfter: '250201000000Z' }), intermediate),
    /"CN=orderer" expired at 2025-02-01/,
  ],
  [pemOf(server({ notBefore: '440101000000Z' }), intermediate), /is not valid before 2044/],
  [pemOf(server({ host: 'other.test' }), intermediate), /valid for other\.test, and (not )?for/],
  [pemOf(server({ usage: clientAuth }), intermediate), /not for TLS/],
  [pemOf(server({ onlyExtensions: signingOnly }), intermediate), /key usage .* lacks digitalSig/],
  [pemOf(server()), /"CN=intermediate".*append/],
  [pemOf(server(), root), /"CN=intermediate".*append/],
  [pemOf(selfSigned), /not a trusted CA|self-signed/],
  [below({ notAfter: '250201000000Z' }), /"CN=other" expired/],
  [below({ extensions: [extensions.extendedKeyUsage(clientAuth)] }), /"CN=other" .*not for TLS/],
  [below({ extensions: [extensions.nameConstraints([[2, 'test']])] }), /cannot vouch/],
  [below({ issuer: narrow }) + narrow.pem, /number of intermediate CAs/],
] as const;

t.test('certificate check: rejects the chains that a client rejects', async (t) => {
  const use = { purposes: ['server'], hosts: ['localhost'], ca: root.pem } as const;
  for (const [chain, fault] of faults) {
    t.equal(await isAccepted(chain), false, String(fault));
    t.match(findCertificateFault(chain, use), fault);
    t.match(findCertificateFault(chain, { ...use, previous: good }), fault);
    t.match(findCertificateFault(chain, { purposes: ['server'], previous: good }), fault);
  }
  const expired = issue({ isCa: true, commonName: 'unused', notAfter: '250201000000Z' });
  for (const chain of [
    good,
    good + root.pem,
    good + expired.pem,
    below({}),
    pemOf(server({ issuer: root })),
  ]) {
    t.equal(await isAccepted(chain), true);
    t.equal(findCertificateFault(chain, use), undefined);
    t.equal(findCertificateFault(chain, { purposes: ['server'], previous: good }), undefined);
  }
});

t.test('certificate check: a fault of the previous chain does not hinder a renewal', async (t) => {
  const otherRoot = issue({ isCa: true, commonName: 'root of the others' });
  const use = { purposes: ['server'], hosts: ['proxy.test'], ca: otherRoot.pem } as const;
  const renewed = pemOf(server(), intermediate);
  t.ok(findCertificateFault(renewed, use));
  t.equal(findCertificateFault(renewed, { ...use, previous: good }), undefined);
  t.match(findCertificateFault(pemOf(server()), { ...use, previous: good }), /is missing/);
});

const keyOf = ({ key }: Issued): string => String(key.export({ type: 'pkcs8', format: 'pem' }));
const localhost = extensions.alternativeNames([2, 'localhost']);

/** With a known CA, and without. */
const renewalFaults = (leaf: Issued, issuer = intermediate, previous = good) =>
  [root.pem, undefined].map((ca) => {
    const use = { purposes: ['server'], ca, previous, previousKey: serverKey } as const;
    return findCertificateFault(pemOf(leaf, issuer), { ...use, key: keyOf(leaf) });
  });

t.test('certificate check: rejects keys, signatures and extensions that clients do', async (t) => {
  const shortKey = generateKeyPairSync('rsa', { modulusLength: 1_024 }).privateKey;
  const unknown = extension('1.2.3.4', Uint8Array.of(5, 0), true);
  // The bit for clients in Netscape's extension, which only the handshake reads.
  const onlyClient = extension('2.16.840.1.113730.1.1', Uint8Array.of(3, 2, 7, 0x80));
  for (const [options, fault] of [
    [{ key: generateKey('secp256k1') }, /has a key on secp256k1/],
    [{ key: generateKey('p224') }, /has a key on secp224r1/],
    [{ key: generateKeyPairSync('ed448').privateKey }, /type ed448/],
    [{ key: shortKey }, /RSA key .*1024 bits/],
    [{ hash: 'sha1' }, /is signed with SHA-1/],
    [{ extensions: [localhost, unknown] }, /has a critical extension/],
    [{ extensions: [localhost, onlyClient] }, /handshake with it fails: .* certificate purpose/],
  ] as const)
    t.match(renewalFaults(server(options)), [fault, fault]);
  for (const options of [{ key: shortKey }, { hash: 'sha1' }, { extensions: [unknown] }] as const) {
    const issuer = issue({ isCa: true, commonName: 'other', issuer: root, ...options });
    t.match(renewalFaults(server({ issuer }), issuer), [/"CN=other"/, /"CN=other"/]);
  }
  for (const kind of ['p256', 'p384', 'p521', 'ed25519', 'rsa'] as const)
    t.strictSame(renewalFaults(server({ key: generateKey(kind) })), [undefined, undefined], kind);
  const flawed = server({ extensions: [localhost, onlyClient] });
  const known = renewalFaults(flawed, intermediate, pemOf(flawed, intermediate));
  t.strictSame(known, [undefined, undefined], 'the previous one is no better');
});

t.test('certificate check: the handshake has the verdict of each side at once', async (t) => {
  const unusable = server({ key: generateKey('secp256k1') });
  t.match(tryHandshake(pemOf(unusable, intermediate), keyOf(unusable)), /signature algorithm/);
  t.match(tryHandshake(below({ issuer: narrow }) + narrow.pem, serverKey, root.pem), /path length/);
  t.equal(tryHandshake(good, serverKey, root.pem), undefined);
});

t.test(
  'certificate check: a renewal keeps each name, unless the previous one has expired',
  async (t) => {
    const named = (names: readonly string[], options: CertificateOptions = {}) => {
      const alternatives = extensions.alternativeNames(...names.map((name) => [2, name] as const));
      return server({ extensions: [alternatives], ...options });
    };
    const both = ['a.example.test', 'b.example.test'];
    const faultAfter = (leaf: Issued, previous = named(both)) =>
      renewalFaults(leaf, intermediate, pemOf(previous, intermediate))[0];
    t.match(faultAfter(named(['a.example.test'])), /not for b.example.test .*the previous/);
    t.equal(faultAfter(named(['*.example.test'])), undefined);
    t.equal(faultAfter(named([...both, 'c.example.test'])), undefined);
    t.equal(faultAfter(named(['c.test']), named(both, { notAfter: '250201000000Z' })), undefined);
    const onlyCommonName = server({ commonName: 'localhost', extensions: [] });
    t.match(faultAfter(onlyCommonName, server()), /not for localhost/);
  },
);

t.test('certificate check: a chain expires with the first of its certificates', async (t) => {
  t.equal(earliestExpiryMs(good), Date.parse('2044-01-01T00:00:00Z'));
});
