/** Four orderers on four simulated hosts. One loses its network link, a primary is killed, and one loses large packets. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { verbatim } from '../networks/command-line.ts';
import { makeHosts, skipReason } from '../support/network-namespaces.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const ids = [1, 2, 3, 4];
const program = join(import.meta.dirname, '../../orderer/main.js');

type State = {
  readonly id: number;
  readonly role?: string;
  readonly view?: string;
  readonly readiness: string;
};

const title = 'four hosts: the chain continues without one link, and without a primary';
t.test(title, { skip: skipReason() }, async (t) => {
  const hosts = await makeHosts(t, ids.length);
  const client = hosts.pop()!;
  const home = join(await makeTempFolder(t), 'home');
  const hostOf = (id: number) => hosts[id - 1]!;
  const apiOf = (id: number): string => `${hostOf(id).address}:8001`;
  const tryRun = (args: string, targets: readonly number[], input = '') => {
    const environment = { VERBATIM_HOME: home, VERBATIM_API: targets.map(apiOf).join(',') };
    return verbatim(args.split(' '), environment, input, client.commandPrefix);
  };
  const run = async (
    args: string,
    targets: readonly number[] = ids,
    input = '',
  ): Promise<string> => {
    const result = await tryRun(args, targets, input);
    t.equal(result.code, 0, `${args}: ${result.stderr}`);
    return result.stdout;
  };
  /** Resolves when these orderers are ready and one of them is the primary. */
  const waitUntilReady = async (targets: readonly number[]): Promise<State[]> => {
    for (;;) {
      const { stdout } = await tryRun('status --json', targets);
      const states: State[] = JSON.parse(stdout || '[{}]');
      const hasPrimary = states.some(({ role }) => role === 'primary');
      if (hasPrimary && states.every(({ readiness }) => readiness === 'ready')) return states;
    }
  };
  const others = (id: number): number[] => ids.filter((other) => other !== id);
  /**
   * The primary of the latest view. A disconnected orderer may still claim to be one of an earlier
   * view.
   */
  const primaryOf = (states: readonly State[]): number =>
    states
      .filter(({ role }) => role === 'primary')
      .sort((a, b) => Number(b.view) - Number(a.view))[0]!.id;

  await run('network init --provider tcp --access clients');
  const orderers = new Map<number, ChildProcess>();
  const start = (id: number): void => {
    const args = [process.execPath, program, '--home', join(home, `orderer${id}`)];
    const [first, ...rest] = [...hostOf(id).commandPrefix, ...args];
    orderers.set(id, spawn(first!, rest, { stdio: 'ignore' }));
  };
  t.teardown(() => {
    for (const orderer of orderers.values()) orderer.kill('SIGKILL');
  });
  for (const id of ids) {
    const file = join(home, `orderer${id}`, 'orderer.json');
    const endpoints = Object.fromEntries(ids.map((peerId) => [peerId, `http://${apiOf(peerId)}`]));
    const addresses = Object.fromEntries(
      ids.map((peerId) => [peerId, `${hostOf(peerId).address}:7001`]),
    );
    const settings = {
      ...JSON.parse(readFileSync(file, 'utf8')),
      api: { access: 'clients', listen: apiOf(id), signForClients: true, endpoints },
      transport: { provider: 'tcp', addresses },
    };
    writeFileSync(file, JSON.stringify(settings));
    start(id);
  }
  const firstPrimary = primaryOf(await waitUntilReady(ids));
  t.match(await run('submit --wait certified', ids, 'one'), /block 1, index 0/);

  hostOf(firstPrimary).setLink('down');
  t.match(await run('submit --wait certified', others(firstPrimary), 'two'), /block 2, index 0/);
  hostOf(firstPrimary).setLink('up');
  const secondPrimary = primaryOf(await waitUntilReady(ids));
  t.not(secondPrimary, firstPrimary, 'the primary was replaced');

  orderers.get(secondPrimary)!.kill('SIGKILL');
  t.match(await run('submit --wait certified', others(secondPrimary), 'three'), /block 3, index 0/);
  start(secondPrimary);
  await waitUntilReady(ids);
  for (const id of [firstPrimary, secondPrimary]) {
    t.match(await run(`verify chain --from ${apiOf(id)}`), /^4 blocks valid/);
  }

  hostOf(4).loseLargePackets();
  const readiness = (): string => {
    const token = readFileSync(join(home, 'client/token'), 'utf8').trim();
    const options = JSON.stringify({ headers: { authorization: `Bearer ${token}` } });
    const script = `fetch('http://${apiOf(4)}/readyz', ${options}).then((r) => r.text()).then(console.log)`;
    const [first, ...rest] = [...client.commandPrefix, process.execPath, '--eval', script];
    return spawnSync(first!, rest, { encoding: 'utf8' }).stdout;
  };
  while (!readiness().includes('large ones are lost'))
    await run('submit --wait certified', others(4), 'x'.repeat(5000));
  t.match(JSON.parse(readiness()), { status: 'fail' }, 'it is not ready, and says why');
});
