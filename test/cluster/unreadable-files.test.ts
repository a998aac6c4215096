/** Files that an orderer cannot do without, on a disk that cannot read them. */

import { readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { genesisFile, networkFile, ordererHome } from '../../cli/network/home.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork } from '../networks/network.ts';

const network = await createNetwork(t, { writers: 'anyone' });
const { home } = network;
const run = (args: string) => verbatim(args.split(' '), { VERBATIM_HOME: home });

/** Runs `work` while every read of the file fails with EIO, as on a bad sector. */
async function whileDamaged(file: string, work: () => Promise<unknown>): Promise<void> {
  renameSync(file, `${file}.good`);
  symlinkSync('/proc/self/mem', file);
  await work();
  rmSync(file);
  renameSync(`${file}.good`, file);
}

const messageOf = (file: string, remedy: string): RegExp =>
  new RegExp(`${file} cannot be read, because the disk fails \\(EIO\\): ${remedy}`);

t.test('unreadable files: the orderer names the file, and the others start', async (t) => {
  const settings = join(ordererHome(home, 4), 'orderer.json');
  const key = join(ordererHome(home, 4), 'key.pem');
  await whileDamaged(settings, async () => {
    const stderr = messageOf(settings, 'copy it from another orderer');
    t.match(await run('network up'), { code: 1, stdout: /^Ready: 1, 2, 3$/m, stderr });
  });
  await whileDamaged(key, async () => {
    const stderr = messageOf(key, 'restore it from a backup, or .*`verbatim network replace 4`');
    t.match(await run('network up'), { code: 1, stderr });
  });
});

t.test('unreadable files: a key whose creation was interrupted does no harm', async (t) => {
  writeFileSync(join(ordererHome(home, 4), 'key.pem.next'), '', { mode: 0o600 });
  t.match(await run('network up'), { code: 0, stdout: /^Ready: 4$/m });
});

t.test('unreadable files: block 0 and network.json', async (t) => {
  await run('network kill 4');
  const genesis = genesisFile(home);
  await whileDamaged(genesis, async () => {
    const stderr = messageOf(genesis, 'copy it');
    t.match(await run(`start --home ${ordererHome(home, 4)}`), { code: 3, stderr });
    t.match(await run('verify chain'), { code: 3, stderr });
  });
  const network = networkFile(home);
  await whileDamaged(network, async () => {
    t.match(await run('network up'), { code: 3, stderr: messageOf(network, 'write it again') });
  });
  writeFileSync(network, readFileSync(network).subarray(0, 20));
  t.match(await run('network up'), { code: 3, stderr: /is damaged.*"orderers": \[1, 2, 3, 4\]/ });
});
