/** `verbatim scrub` on real orderers, with their keys, settings and counters. `test/scrub/` has the files of a channel. */

import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { channelFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { counterHome, ordererHome } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { startNetwork } from '../fabric/support/cli-network.ts';
import { verbatim } from '../networks/command-line.ts';
import { createNetwork } from '../networks/network.ts';
import { filesIn, uncheckedFilesIn } from '../recovery/file-damage.ts';

function halve(path: string): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.subarray(0, bytes.length >> 1));
}

t.test('scrub: covers all files of a REST orderer and of its counter', async (t) => {
  const network = await createNetwork(t, { faultModel: 'hybrid' });
  const { home } = network;
  const run = (...args: string[]) => verbatim(args, { VERBATIM_HOME: home });
  await run('network', 'up');
  t.match(await run('network', 'channels', 'add', 'second'), { code: 0 });
  const [first, second] = [ordererHome(home, 2), join(ordererHome(home, 2), 'channels/second')];
  t.strictSame(uncheckedFilesIn(second), []);
  t.strictSame(
    uncheckedFilesIn(first).filter((file) => !file.startsWith('channels/')),
    ['key.pem', 'log', 'orderer.json', 'pid'],
  );

  rmSync(join(first, 'journal'), { recursive: true });
  rmSync(join(second, 'tip'));
  halve(join(second, 'genesis.block'));
  t.match(await run('scrub'), {
    code: 0,
    stdout: /Orderer 2, channel second: 1 blocks, 0 damaged\nOrderer 2, counter: 0 damaged/,
    stderr: /journal was repaired.*genesis.block was repaired.*tip was repaired/s,
  });

  const settings = readFileSync(join(first, 'orderer.json'));
  halve(join(first, 'orderer.json'));
  cpSync(join(ordererHome(home, 1), 'key.pem'), join(first, 'key.pem'));
  halve(join(counterHome(home, 2), 'state'));
  t.match(await run('scrub'), {
    code: 6,
    stdout: /Orderer 2: \d+ blocks, 2 damaged.*Orderer 2, counter: 1 damaged/s,
    stderr:
      /key.pem: .* another key.*network replace 2.*orderer.json: correct it.*restart the counter/s,
  });

  writeFileSync(join(first, 'orderer.json'), settings);
  await supervise(network).stop([2]);
  rmSync(join(second, 'ledger'), { recursive: true });
  t.match(await run('scrub', '--home', first), {
    stdout: /^Orderer 2: \d+ blocks, 1 damaged$/m,
    stderr: /another key.*channel second was not checked: .*ledger is missing/s,
  });
});

t.test('scrub: covers running and stopped orderers for Fabric', async (t) => {
  const { home, run, fabric, submit } = await startNetwork(t);
  t.equal(await submit(1), 'block 1');
  const folder = channelFolder(home, 2, 'mychannel');
  t.strictSame(uncheckedFilesIn(folder), []);
  halve(join(folder, filesIn(folder).find((file) => file.includes('blocks/segment-'))!));
  rmSync(join(folder, 'journal'), { recursive: true });
  t.match(await run('scrub'), {
    code: 0,
    stdout:
      /Orderer 2, keys and settings: 0 damaged\nOrderer 2, channel mychannel: 3 blocks, 0 damaged/,
    stderr: /journal was repaired/,
  });
  const own = ordererFolder(home, 2);
  t.match(await run('scrub', '--home', own), { code: 1, stderr: /it is running/ });

  await fabric('down');
  halve(join(folder, 'genesis.block'));
  halve(join(own, 'tls/server.key'));
  t.match(await run('scrub', '--home', own), {
    code: 6,
    stdout: /keys and settings: 1 damaged\n.*mychannel: 3 blocks, 0 damaged/,
    stderr: /server.key.*restore it from a backup.*genesis.block was repaired/s,
  });
});
