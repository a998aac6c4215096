/** What the commands accept of the reports of orderers, which may be faulty. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { fetchReport, requireKeyProof } from '../../cli/client/installations.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { keyProofMessage } from '../../ledger/key-proof.ts';

const { signer } = generateSigner('ed25519');
const genesis = 'ab'.repeat(32);
const member = { id: 2, host: '127.0.0.1', port: 1, mspId: 'M', identity: signer.publicKeyPem };

/** Starts a server that responds as orderer 2, with these changes. `signs`: the challenge that it signs. */
async function startOrderer(t: Test, changes: object = {}, signs?: string): Promise<string> {
  const server = createServer((request, response) => {
    const challenge = new URL(request.url!, 'http://localhost').searchParams.get('challenge');
    const proof = signer.sign(keyProofMessage(genesis, 2, signs ?? challenge ?? ''));
    const keys = [{ publicKey: member.identity, proof: Buffer.from(proof).toString('base64') }];
    const lists = { addresses: {}, fallback: {}, keys, keyErrors: [], members: [] };
    const body = { genesis, id: 2, self: 2, folder: '/f', restartChallenge: '', ...lists };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ ...body, ...changes }));
  });
  t.teardown(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

t.test('key proof: counts only for this challenge, and for this orderer', async (t) => {
  const url = await startOrderer(t);
  await t.resolves(requireKeyProof(url, member));
  const refusal = { message: /not hold .*key/ };
  await t.rejects(requireKeyProof(url, { ...member, id: 3 }), refusal);
  await t.rejects(requireKeyProof(await startOrderer(t, {}, '00'.repeat(32)), member), refusal);
  await t.rejects(requireKeyProof(undefined, member), { message: /does not respond/ });
});

t.test(
  'reports: a malformed one counts as none, and texts have no control characters',
  async (t) => {
    for (const changes of [{ addresses: null }, { folder: 7 }, { keys: {} }, { keyErrors: 'x' }])
      t.match(await fetchReport(await startOrderer(t, changes)), { kind: 'silent' });
    const report = await fetchReport(await startOrderer(t, { folder: '/f\x1b[2J' }));
    t.match(report, { installation: { folder: '/f?[2J' } });
  },
);
