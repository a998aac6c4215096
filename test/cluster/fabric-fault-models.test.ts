/** Fabric networks in the fault models `crash` and `hybrid` make blocks that peers accept. */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import t from 'tap';
import { counterFolder, ordererFolder } from '../../cli/fabric/home.ts';
import { stopCounter } from '../../cli/supervisor/counters.ts';
import { createCounter } from '../../counter/process/folder.ts';
import { joinSecondChannel, startNetwork } from '../fabric/support/cli-network.ts';

t.test(
  'fabric network: continues with a majority, and outlasts the loss of counters',
  async (t) => {
    const { home, run, fabric, submit, fetchChain, findRejections } = await startNetwork(
      t,
      ...['--fault-model', 'crash'],
    );
    t.match(await run('fabric', 'orderer', 'fault-model', 'hybrid'), {
      code: 0,
      stdout: /hybrid. It tolerates 1 of 3/,
    });
    await fabric('kill', '1');
    t.match(await submit(2), /^block \d+$/);
    t.match(await run('fabric', 'orderer', 'replace', '2'), {
      code: 1,
      stderr: /2 was not replaced: 1 of the other orderers can vote.*Orderer 1 is unreachable/s,
    });
    t.match(await fabric('status'), {
      stdout: /Fault model: hybrid.*user of their orderer.*2, 3/s,
    });
    t.match(await run('fabric', 'orderer', 'fault-model', 'crash'), {
      code: 1,
      stderr: /has not reported its state/,
    });

    // The counter of orderer 2 is a copy afterwards, and that of orderer 3 has another key.
    await fabric('down');
    const moved = ordererFolder(home, 2);
    execFileSync('cp', ['-a', moved, `${moved}.copy`]);
    rmSync(moved, { recursive: true });
    renameSync(`${moved}.copy`, moved);
    rmSync(counterFolder(home, 3), { recursive: true });
    const { key, instance } = await createCounter(counterFolder(home, 3));
    const option = `--counter 3=${key}:${instance}`;
    t.match(await fabric('restart'), { code: 1, stderr: `add ${option}` });
    t.match(await fabric('restart', ...option.split(' ')), { code: 0, stdout: /orders again/ });
    await fabric('kill', '1');
    t.match(await submit(3), /^block \d+$/);
    t.strictSame(findRejections(await fetchChain(3), 'v3'), []);

    await fabric('up');
    await joinSecondChannel(home);
    // Counter 2 is lost while the policy still lists the first key of counter 3.
    await stopCounter(counterFolder(home, 2));
    rmSync(counterFolder(home, 2), { recursive: true });
    const toHybrid = (...args: string[]) =>
      run('fabric', 'orderer', 'fault-model', 'hybrid', ...args);
    t.match(await toHybrid(), {
      code: 0,
      stdout: /"second" was byzantine, and stays so.*"mychannel" was hybrid, and is hybrid/s,
    });
    t.match(await toHybrid('--channel', 'second'), {
      code: 0,
      stdout: /^Channel "second" was byzantine, and is hybrid.\nFault model/,
    });
  },
);
