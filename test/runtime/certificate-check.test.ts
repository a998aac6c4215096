/** Compares the check of certificate chains with the verdicts of a real TLS client. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import t from 'tap';
import { earliestExpiryMs, findCertificateFault } from '../../orderer/files/certificate-check.ts';
import { type CertificateOptions, extensions, issue } from '../ledger/msp/certificate-writer.ts';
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
  [pemOf(server({ usage: clientAuth }), intermediate), /is not for TLS servers/],
  [pemOf(server({ onlyExtensions: signingOnly }), intermediate), /key usage .* lacks digitalSig/],
  [pemOf(server()), /"CN=intermediate".*append/],
  [pemOf(server(), root), /"CN=intermediate".*append/],
  [pemOf(selfSigned), /not a trusted CA|self-signed/],
  [below({ notAfter: '250201000000Z' }), /"CN=other" expired/],
  [below({ extensions: [extensions.extendedKeyUsage(clientAuth)] }), /"CN=other" is not for TLS s/],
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

t.test('certificate check: a chain expires with the first of its certificates', async (t) => {
  t.equal(earliestExpiryMs(good), Date.parse('2044-01-01T00:00:00Z'));
});
