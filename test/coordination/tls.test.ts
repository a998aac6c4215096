import t from 'tap';
import { createAuthority, issueCertificate } from '../../cli/fabric/certificate.ts';
import { CoordinationClient } from '../../coordination/client/client.ts';
import { connectClient, startGateway } from './service.ts';

const subject = (commonName: string) => ({ commonName, organisation: 'example' });
const authority = await createAuthority(subject('ca'));
const ca = authority.certificate;

async function issue(name: string, issuer = authority) {
  const issued = await issueCertificate(issuer, subject(name), {
    kind: 'tls',
    hosts: ['127.0.0.1'],
  });
  return { ca, cert: issued.certificate, key: issued.privateKey };
}

t.test(
  'gateway: with TLS, a certificate of its authority is required, and is an identity',
  async (t) => {
    const tls = await issue('gateway');
    const gateway = await startGateway(t, undefined, { getTls: () => tls });
    const ann = await connectClient(t, [gateway], { tls: await issue('ann') });
    const bob = await connectClient(t, [gateway], { tls: await issue('bob') });
    await ann.create('/ann', '', { acl: [{ scheme: 'auth', id: '', permissions: 31 }] });
    t.match(await ann.getAcl('/ann'), [{ scheme: 'x509', id: /^CN=ann,O=example/ }]);
    await t.rejects(bob.get('/ann'), { code: 'no-auth' });
    const stranger = await issue('ann', await createAuthority(subject('ca')));
    for (const options of [{}, { tls: { ca } }, { tls: stranger }]) {
      const connecting = CoordinationClient.connect({
        gateways: [gateway.address],
        firstRetryMs: 0,
        ...options,
      });
      await t.rejects(connecting, { code: 'connection-loss' });
    }
  },
);

t.test('gateway: with TLS, long replies to a pipeline all arrive', async (t) => {
  const tls = await issue('gateway');
  const gateway = await startGateway(t, undefined, { getTls: () => tls });
  const client = await connectClient(t, [gateway], { tls: await issue('ann') });
  await client.create('/long', 'x'.repeat(300_000));
  const nodes = await Promise.all(Array.from({ length: 100 }, () => client.get('/long')));
  t.ok(nodes.every((node) => node?.data.length === 300_000));
});
