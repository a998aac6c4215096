/** Moves an orderer to another machine, as `docs/operations.md` says: here, to another loopback address. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ordererProgram } from '../../deploy/cluster.ts';
import { findFreeBasePort } from '../../deploy/ports.ts';
import { verbatim } from '../support/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const ids = [1, 2, 3, 4];

t.test('moved orderer: takes part again at its new address', async (t) => {
  const home = join(await makeTempFolder(t), 'home');
  const basePort = await findFreeBasePort(1);
  const environment = { VERBATIM_HOME: home, VERBATIM_BASE_PORT: String(basePort) };
  const run = (args: string, more = {}) =>
    verbatim(args.split(' '), { ...environment, ...more }, 'hello');
  const folderOf = (id: number): string => join(home, `orderer${id}`);
  const start = (folder: string): ChildProcess => {
    const args = [ordererProgram, '--home', folder];
    const orderer = spawn(process.execPath, args, { stdio: 'ignore' });
    t.teardown(() => orderer.kill('SIGKILL'));
    return orderer;
  };
  /** Resolves when all orderers are ready. The command queries these addresses. */
  const waitUntilReady = async (hosts: readonly string[]): Promise<void> => {
    const urls = { VERBATIM_API: hosts.map((host) => `${host}:${basePort}`).join(',') };
    for (;;) {
      const { stdout } = await run('status --json', urls);
      const states: { readonly readiness: string }[] = JSON.parse(stdout || '[{}]');
      if (states.every(({ readiness }) => readiness === 'ready')) return;
    }
  };

  const hosts = ids.map((id) => `127.0.0.${20 + id}`);
  t.match(await run(`network init --hosts ${hosts.join(' ')}`), { code: 0 });
  const orderers = ids.map((id) => start(folderOf(id)));
  await waitUntilReady(hosts);

  const moved = orderers[3]!;
  moved.kill('SIGTERM');
  await once(moved, 'exit');
  const newFolder = join(home, 'moved', 'orderer4');
  cpSync(folderOf(4), newFolder, { recursive: true });
  for (const name of ['genesis.block', 'clients.json', 'orderers.token'])
    cpSync(join(home, name), join(home, 'moved', name));
  rmSync(folderOf(4), { recursive: true });
  for (const folder of [folderOf(1), folderOf(2), folderOf(3), newFolder]) {
    const file = join(folder, 'orderer.json');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('127.0.0.24', '127.0.0.25'));
  }
  start(newFolder);
  await waitUntilReady([...hosts.slice(0, 3), '127.0.0.25']);
  const submitted = await run('submit', { VERBATIM_API: `127.0.0.25:${basePort}` });
  t.match(submitted, { code: 0, stdout: /block \d+, index 0/ });
});
