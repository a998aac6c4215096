/** The sidecar is ready only if the orderers would take its writes. */
import t from 'tap';
import { mockNetwork, rejecting } from '../client/mock-network.ts';
import { startTestSidecar } from './test-sidecar.ts';

t.test('sidecar readiness: under writers=anyone, its credentials need the role', async (t) => {
  const { url, trust, correct, at, clientOf, main } = await mockNetwork(t);
  const orderers = [correct, correct, correct, correct];
  const client = clientOf(orderers);
  const sidecar = await startTestSidecar(t, [url], trust.genesis, { getClient: () => client });
  const probe = async () => (await fetch(`${sidecar.url}/readyz`)).status;
  t.equal(await probe(), 200);
  main.isPoolFull = true;
  t.equal(await probe(), 200, 'a full pool is no refusal');
  orderers.fill(at(/^POST/, rejecting(403, 'not-a-writer')));
  // The first probe may share a check that has begun before.
  await probe();
  t.equal(await probe(), 503);
  t.match(sidecar.logged, [{ message: 'outage began', code: 'sidecar-refused' }]);
  t.equal(main.height, 1, 'nothing is ordered');
});
