/** The sidecar of a Fabric channel, where policies decide who may write. */
import { join } from 'node:path';
import t from 'tap';
import { loadMspIdentity } from '../../cli/client/envelopes.ts';
import { blockFile, restUrl } from '../../cli/network/fabric-files.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { organisation, startNetwork } from '../fabric/support/cli-network.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { startSidecar } from '../networks/sidecar.ts';
import { until } from '../support/until.ts';

const { home, network } = await startNetwork(t);
const port = await reserveBasePort(t);
const user = join(home, organisation, 'users/User1@org1.example.com/msp');
const urls = network.orderers.map((id) => restUrl(network, id));
const environment = { VERBATIM_HOME: home, VERBATIM_API: urls.join() };
const flags = ['--genesis', blockFile(network), '--msp-folder', user, '--msp'];
const start = (port: number, msp: string) => startSidecar(t, environment, port, ...flags, msp);

const readReadiness = async (url: string) =>
  JSON.parse(await (await fetch(`${url}/readyz`)).text());

async function post(url: string, list: readonly object[], query = '') {
  const headers = { 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify(list) };
  const response = await fetch(`${url}/v1/transactions?${query}`, init);
  const json = JSON.parse(await response.text());
  const results = response.ok ? json.map((each: typeof json) => each.duplicate) : [json.code];
  return [response.status, ...results];
}

t.test('sidecar in Fabric: a writer is ready, and its lists succeed or fail whole', async (t) => {
  const url = await start(port, 'Org1MSP');
  await until(async () => (await readReadiness(url)).status === 'pass');
  t.strictSame(await post(url, [{ id: 1 }, { id: 2 }], 'keyField=id'), [200, false, false]);
  t.strictSame(await post(url, [{ id: 3 }, { id: 1 }], 'keyField=id'), [200, false, true]);

  const identity = await loadMspIdentity(user, 'Org1MSP');
  const [listed, foreign] = ['Org1MSP', 'OrdererMSP'].map((msp) => ({
    envelope: createEnvelope({ channel: 'mychannel', ...identity, msp, data: 'a' }).toBase64(),
  }));
  t.strictSame(await post(url, [listed!, foreign!]), [403, 'not-a-writer']);
  t.strictSame(await post(url, [listed!, { data: 'Yg==' }]), [200, false, false]);
});

t.test('sidecar in Fabric: one that the policy refuses is not ready', async (t) => {
  const url = await start(port + 1, 'OrdererMSP');
  await until(async () => /no writer/.test(JSON.stringify(await readReadiness(url))));
  t.equal((await readReadiness(url)).status, 'fail');
  t.strictSame(await post(url, [{ id: 1 }, { id: 2 }]), [503, 'sidecar-refused']);
});
