/** Four orderers on four simulated hosts. One loses its network link, a primary is killed, and one loses large packets. */

import { spawnSync } from 'node:child_process';
import t from 'tap';
import { ids, primaryOf, startHostedNetwork } from '../networks/hosted-network.ts';
import { skipReason } from '../support/network-namespaces.ts';

const title = 'four hosts: the chain continues without one link, and without a primary';
t.test(title, { skip: skipReason() }, async (t) => {
  const { client, token, hostOf, apiOf, tryRun, waitUntilReady, start, kill } =
    await startHostedNetwork(t);
  const run = async (
    args: string,
    targets: readonly number[] = ids,
    input = '',
  ): Promise<string> => {
    const result = await tryRun(args, targets, input);
    t.equal(result.code, 0, `${args}: ${result.stderr}`);
    return result.stdout;
  };
  const others = (id: number): number[] => ids.filter((other) => other !== id);

  const firstPrimary = primaryOf(await waitUntilReady(ids)).id;
  t.match(await run('submit --wait certified', ids, 'one'), /block 1, index 0/);

  hostOf(firstPrimary).setLink('down');
  t.match(await run('submit --wait certified', others(firstPrimary), 'two'), /block 2, index 0/);
  hostOf(firstPrimary).setLink('up');
  const secondPrimary = primaryOf(await waitUntilReady(ids)).id;
  t.not(secondPrimary, firstPrimary, 'the primary was replaced');

  kill(secondPrimary);
  t.match(await run('submit --wait certified', others(secondPrimary), 'three'), /block 3, index 0/);
  start(secondPrimary);
  await waitUntilReady(ids);
  for (const id of [firstPrimary, secondPrimary]) {
    t.match(await run(`verify chain --from ${apiOf(id)}`), /^4 blocks valid/);
  }

  hostOf(4).loseLargePackets();
  const readiness = (): string => {
    const options = JSON.stringify({ headers: { authorization: `Bearer ${token}` } });
    const script = `fetch('http://${apiOf(4)}/readyz', ${options}).then((r) => r.text()).then(console.log)`;
    const [first, ...rest] = [...client.commandPrefix, process.execPath, '--eval', script];
    return spawnSync(first!, rest, { encoding: 'utf8' }).stdout;
  };
  while (!readiness().includes('large ones are lost'))
    await run('submit --wait certified', others(4), 'x'.repeat(5000));
  t.match(JSON.parse(readiness()), { status: 'fail' }, 'it is not ready, and says why');
});
