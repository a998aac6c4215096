/** A transaction that an orderer has answered keeps its place, although other orderers lose their votes. */

import { existsSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import type { TransactionJson } from '../../api/formats/json-types.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { fetchHealth } from '../../cli/network/health.ts';
import { apiUrl, channelUrl, counterHome, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { Client } from '../../client/client.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { verbatim } from '../networks/command-line.ts';
import { kill, startNetwork } from '../networks/network.ts';
import { buildEarlierVersion } from '../networks/other-versions.ts';
import { decideData, fetchChain } from '../networks/plain-requests.ts';

async function startInModel(t: Test, faultModel: FaultModelName, settings = {}) {
  const network = await startNetwork(t, { faultModel, ...settings });
  const folderOf = (id: number): string => ordererHome(network.home, id);
  const urlOf = (id: number, channel?: string) => channelUrl(apiUrl(network, id), channel);
  const clientAt = (id: number, channel?: string) => new Client({ orderers: [urlOf(id, channel)] });
  const submit = (wait: 'decided' | 'certified' = 'certified', channel?: string) => {
    const data = Buffer.from(`${Math.random()}`);
    return wait === 'decided'
      ? decideData(urlOf(1, channel), data)
      : clientAt(1, channel).submitData(data);
  };
  return {
    network,
    folderOf,
    submit,
    clientAt,
    run: (words: string) => verbatim(words.split(' '), { VERBATIM_HOME: network.home }),
    killAll: () => kill(...network.orderers.map(folderOf)),
    /** Expects that ordering continues, and that each answer is still true at all orderers. */
    async expectKept(answers: readonly TransactionJson[]): Promise<void> {
      const later = await submit();
      await auditNetwork(
        network,
        [...answers, later].map(({ id }) => id),
      );
      for (const { id, block } of answers) t.match(await clientAt(2).transaction(id), { block });
    },
  };
}

t.test('truncated journal: the orderer does not vote, and no transaction is lost', async (t) => {
  const { network, folderOf, submit, killAll, expectKept } = await startInModel(t, 'crash');
  const supervisor = supervise(network);
  await supervisor.stop([3]);
  const answers: TransactionJson[] = [];
  while (answers.length < 25) answers.push(await submit());
  await killAll();
  const segment = join(folderOf(2), 'journal/segment-0000000001');
  const usedPages = Math.ceil(readFileSync(segment).lastIndexOf('VBJ1') / 4096);
  truncateSync(segment, 4096 * Math.floor(usedPages / 2));

  await supervisor.launch([2, 3], { detached: false });
  const fetchChecks = async () => (await fetchHealth(apiUrl(network, 2)))?.checks;
  while ((await fetchChecks())?.['recovering'] === undefined) await sleep(50);
  t.equal((await fetchChecks())?.['recovering']?.status, 'fail');
  t.match(readFileSync(supervisor.logFile(2), 'utf8'), /segment 1 is truncated/);
  await supervisor.launch([1], { detached: false });
  await supervisor.waitUntilReady();
  await expectKept(answers);
});

for (const faultModel of ['byzantine', 'hybrid', 'crash'] as const) {
  t.test(
    `network restart, ${faultModel}: keeps what one intact orderer has answered`,
    async (t) => {
      const { network, folderOf, submit, killAll, run, expectKept } = await startInModel(
        t,
        faultModel,
      );
      const answers = [await submit('certified'), await submit('decided')];
      await killAll();
      if (faultModel === 'hybrid') {
        await kill(counterHome(network.home, 2));
        rmSync(join(counterHome(network.home, 2), 'state'));
      } else rmSync(join(folderOf(2), 'journal'), { recursive: true });
      rmSync(join(folderOf(3), 'journal'), { recursive: true });
      t.match(await run('network restart'), { code: 0 });
      await expectKept(answers);
    },
  );
}

t.test('network restart: keeps the answers of each channel, after a dry run', async (t) => {
  const { network, folderOf, submit, clientAt, killAll, run, expectKept } = await startInModel(
    t,
    'crash',
  );
  t.match(await run('network channels add second'), { code: 0 });
  await submit('certified', 'second');
  const [first, second] = await Promise.all([submit('decided'), submit('decided', 'second')]);
  await killAll();
  for (const folder of [2, 3].map(folderOf))
    for (const journal of ['journal', 'channels/second/journal'])
      rmSync(join(folder, journal), { recursive: true });
  const lastBlock = `block ${second.block?.number} of channel "second"`;
  t.match(await run('network restart --dry-run'), { code: 0, stderr: lastBlock });
  t.match((await fetchHealth(apiUrl(network, 1)))?.checks, { recovering: { status: 'pass' } });
  t.match(await run('network restart'), { code: 0 });
  await expectKept([first]);
  t.match(await clientAt(3, 'second').transaction(second.id), { block: second.block });
});

t.test('network restart: names what it cannot keep, and goes on only when told to', async (t) => {
  const { network, folderOf, submit, killAll, run, expectKept } = await startInModel(t, 'crash');
  const answer = await submit('decided');
  await killAll();
  for (const id of [2, 3]) rmSync(folderOf(id), { recursive: true });
  // On a slow machine the ledger may have written the block before the kill.
  for (const name of ['ledger', 'tip', 'mark'])
    rmSync(join(folderOf(1), name), { recursive: true });
  const { code, stderr } = await run('network restart --replace 2 3');
  t.equal(code, 6);
  t.match(stderr, new RegExp(`block 1, hash \\w{64}\n +transaction ${answer.id}`));
  t.match(stderr, /2 consenters.* 1 .*--accept-loss 1\b/s);
  t.match(await fetchChain(apiUrl(network, 1)), { height: '1' });
  t.notOk(existsSync(ordererHome(network.home, 2)));
  t.match(await run('network restart --replace 2 3 --accept-loss 1'), { code: 0 });
  await expectKept([]);
});

t.test('network restart: keeps the answers of an orderer of an earlier version', async (t) => {
  const settings = { fastPath: false, strictBlocks: false, proofs: false };
  const { network, folderOf, submit, killAll, run, expectKept } = await startInModel(
    t,
    'byzantine',
    settings,
  );
  const program = await buildEarlierVersion(t);
  const answers = [await submit('decided')];
  await killAll();
  for (const id of [2, 3, 4]) rmSync(join(folderOf(id), 'journal'), { recursive: true });
  await supervise(network).launch([1, 2], { detached: false, program });
  t.match(await run('network restart'), { code: 0 });
  await expectKept(answers);
});
