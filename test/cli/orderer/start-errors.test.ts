/** Starts the process of an orderer with files that do not fit together. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import t from 'tap';
import { initNetwork } from '../../../cli/network/create-network.ts';
import { genesisFile, ordererHome } from '../../../cli/network/home.ts';
import { ordererProgram } from '../../../cli/network/orderers.ts';
import { reserveBasePort } from '../../networks/ports.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

t.test(
  'orderer: a file of another network or orderer ends the start with exit code 3',
  async (t) => {
    const folder = await makeTempFolder(t);
    const [home, other] = [join(folder, 'own'), join(folder, 'other')];
    const basePort = await reserveBasePort(t);
    for (const each of [home, other])
      await initNetwork(each, {
        channel: 'main',
        orderers: 4,
        writers: 'anyone',
        durability: 'sync',
        basePort,
      });
    const args = [ordererProgram, '--home', ordererHome(home, 1)];
    const first = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    t.teardown(() => first.kill('SIGKILL'));
    for (const output of [first.stdout, first.stderr])
      output.on('data', (line) => String(line).includes('ready for clients') && first.kill());
    await once(first, 'exit');
    for (const [flag, stderr] of [
      [
        `--genesis=${genesisFile(other)}`,
        /other\/genesis\.block .*another network .* [0-9a-f]{64}, .* [0-9a-f]{64}\): copy/,
      ],
      ['--genesis=orderer.json', /orderer\.json cannot be used .*: copy it again/],
      ['--genesis=\u001b[2J', /\\x1b\[2J is missing/],
      ['--id=2', /journal of orderer 1, not 2: correct id/],
    ] as const) {
      const { status, stderr: printed } = spawnSync(process.execPath, [...args, flag], {
        encoding: 'utf8',
        timeout: 60_000,
      });
      t.match({ status, stderr: printed }, { status: 3, stderr });
    }
  },
);
