import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type TLSSocket } from 'node:tls';
import t from 'tap';
import { TlsTrust } from '../../fabric/tls/peer-certificate.ts';
import { extensions, type Issued, issue } from '../support/fabric/certificate-writer.ts';

const root = issue({ isCa: true, commonName: 'root' });
const intermediate = issue({ isCa: true, commonName: 'intermediate', issuer: root });
const server = issue({ issuer: root });

const credentials = (chain: readonly Issued[]) => ({
  cert: chain.map(({ pem }) => pem).join('\n'),
  key: chain[0]?.key.export({ format: 'pem', type: 'pkcs8' }),
});

/** What a server with these authorities finds wrong with a client that presents the chain. */
async function problemOf(chain: readonly Issued[], roots: readonly Issued[], timeShiftMs = 0) {
  const ca = roots.map(({ pem }) => pem).join('\n');
  const options = { ca, requestCert: true, rejectUnauthorized: false };
  const listener = createServer({ ...credentials([server]), ...options }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const client = connect(port, '127.0.0.1', { ...credentials(chain), rejectUnauthorized: false });
  client.on('error', () => {});
  const [socket] = (await once(listener, 'secureConnection')) as [TLSSocket];
  const problem = new TlsTrust([ca], timeShiftMs).findProblem(socket, 'client');
  for (const each of [socket, client]) each.destroy();
  listener.close();
  return problem;
}

t.test('TLS trust: an intermediate authority is trusted without its root', async (t) => {
  const client = issue({ issuer: intermediate });
  t.equal(await problemOf([client], [intermediate]), undefined);
  t.equal(
    await problemOf([client, intermediate], [issue({ isCa: true }), intermediate]),
    undefined,
  );
  t.equal(await problemOf([client, intermediate], [root]), undefined);
  t.match(await problemOf([issue({ issuer: root })], [intermediate]), /unknown authority/);
  t.match(await problemOf([], [root]), /not return .*certificate/);
});

t.test('TLS trust: a time shift accepts what was valid then, and nothing else', async (t) => {
  const utcTime = (hours: number): string =>
    `${new Date(Date.now() + hours * 3_600_000).toISOString().replace(/\D/g, '').slice(2, 14)}Z`;
  const shiftMs = 96 * 3_600_000;
  const expired = issue({ issuer: intermediate, notAfter: utcTime(-48) });
  t.match(await problemOf([expired, intermediate], [root]), /has expired/);
  t.equal(await problemOf([expired, intermediate], [root], shiftMs), undefined);
  const older = issue({ issuer: root, notAfter: utcTime(-100) });
  t.match(await problemOf([older], [root], shiftMs), /has expired/);
  const renewed = issue({ issuer: intermediate, notBefore: utcTime(-1) });
  t.equal(await problemOf([renewed], [intermediate], shiftMs), undefined);
  const imitation = issue({ isCa: true, commonName: 'root' });
  const forged = issue({ issuer: imitation, notAfter: utcTime(-48) });
  t.match(await problemOf([forged, imitation], [root], shiftMs), /unknown authority/);
  const ofMember = issue({ issuer: server, commonName: 'other', notAfter: utcTime(-48) });
  t.match(await problemOf([ofMember, server], [root], shiftMs), /unknown authority/);
});

t.test('TLS trust: the reason names the certificate and its key usage', async (t) => {
  const usage = extensions.extendedKeyUsage('1.3.6.1.5.5.7.3.1');
  const client = issue({ issuer: root, commonName: 'peer0', serial: 0xab01, extensions: [usage] });
  t.match(
    await problemOf([client], [root]),
    /incompatible key usage \(subject CN=peer0; issuer CN=root; serial number AB01; extended key usage serverAuth, where a client needs clientAuth\)/,
  );
});
