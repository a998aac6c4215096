/**
 * Networks that released versions stored (`test/vectors/released/`), opened by today's code.
 *
 * Make a new one with the version that introduces its format, with settings that use the new form, in about this way:
 *
 *     verbatim network init && verbatim network up
 *     verbatim submit --lines                            some hundred transactions
 *     verbatim network settings window=512
 *     verbatim network add
 *     verbatim network kill 2
 *     verbatim submit --lines                            further ones, which orderer 2 lacks
 *     verbatim network kill 1                            and then all others
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { Client } from '../../client/client.ts';
import { verbatim } from '../networks/command-line.ts';
import { reservePlace } from '../networks/network.ts';
import { releasedFormats, unpackReleased } from '../networks/released-network.ts';

type Chain = Pick<Awaited<ReturnType<typeof unpackReleased>>, 'blocks' | 'transactions'>;

for (const format of releasedFormats) {
  t.test(`${format}: a stored network opens, and its chain goes on`, async (t) => {
    const { home, basePort } = await reservePlace(t);
    await mkdir(home, { mode: 0o700 });
    const contents = await unpackReleased(format, home);
    const environment = {
      VERBATIM_HOME: home,
      VERBATIM_BASE_PORT: String(basePort),
      // The archive is a copy of the newest state, so the orderers need not recover.
      VERBATIM_COPIED_FOLDER: 'vote',
    };
    const run = async (args: string, input?: string): Promise<string> => {
      const result = await verbatim(args.split(' '), environment, input);
      t.equal(result.code, 0, `${args}: ${JSON.stringify(result)}`);
      return result.stdout;
    };

    const { orderers, faultModel } = JSON.parse(await readFile(join(home, 'network.json'), 'utf8'));
    if (faultModel === 'hybrid') {
      // A counter never continues from a copy of its state.
      t.match(await verbatim(['network', 'up'], environment), { stderr: /network restart/ });
      t.match(await run('network restart'), `continues with block ${contents.blocks.length},`);
    } else t.match(await run('network up'), new RegExp(`^Ready: ${orderers.join(', ')}$`, 'm'));
    const token = await readFile(join(home, 'client/token'), 'utf8').catch(() => '');
    const headers = token === '' ? {} : { authorization: `Bearer ${token.trim()}` };
    const checkChain = async (url: string, { blocks, transactions }: Chain): Promise<void> => {
      const get = async (path: string) => (await fetch(`${url}/v1/${path}`, { headers })).json();
      for (const [number, expected] of blocks.entries())
        if (expected !== null) t.match(await get(`blocks/${number}`), expected, `block ${number}`);
      for (const { id, block, index } of transactions)
        t.match(await get(`transactions/${id}`), { block: { number: block, index } });
    };
    await checkChain(`http://127.0.0.1:${basePort}`, contents);

    const next = contents.blocks.length + (faultModel === 'hybrid' ? 1 : 0);
    t.match(await run('submit', 'new'), new RegExp(`block ${next}, index 0`));
    for (let port = basePort; port < basePort + orderers.length; port++)
      await run(`verify chain --from localhost:${port}`);
    if (contents.remembered !== undefined) {
      const client = new Client({ orderers: [`http://127.0.0.1:${basePort}`] });
      await t.rejects(client.submit(Buffer.from(contents.remembered, 'base64')), /pruned/);
    }
    if (contents.checkpoint !== undefined) {
      await writeFile(join(home, 'checkpoint'), contents.checkpoint);
      await run(`verify chain --since ${join(home, 'checkpoint')}`);
    }

    for (const [name, chain] of Object.entries(contents.channels ?? {})) {
      const url = `http://127.0.0.1:${basePort}/channels/${name}`;
      while (!(await fetch(`${url}/readyz`)).ok) await sleep(100);
      await checkChain(url, chain);
      const submitted = await fetch(`${url}/v1/transactions?wait=certified`, {
        method: 'POST',
        body: 'new',
      });
      t.match(await submitted.json(), { block: { number: String(chain.blocks.length) } }, name);
    }
  });
}
