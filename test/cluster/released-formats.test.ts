/** Networks that released versions stored (`test/vectors/released/`), opened by today's code. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import { verbatim } from '../support/command-line.ts';
import { releasedFormats, unpackReleased } from '../support/released-network.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

for (const format of releasedFormats) {
  t.test(`${format}: a stored network opens, and its chain goes on`, async (t) => {
    const home = await makeTempFolder(t);
    const contents = await unpackReleased(format, home);
    const environment = {
      VERBATIM_HOME: home,
      VERBATIM_BASE_PORT: String(await findFreeBasePort(5)),
      // The archive is a copy of the newest state, so the orderers need not recover.
      VERBATIM_COPIED_FOLDER: 'vote',
    };
    const run = async (args: string, input?: string): Promise<string> => {
      const result = await verbatim(args.split(' '), environment, input);
      t.equal(result.code, 0, `${args}: ${JSON.stringify(result)}`);
      return result.stdout;
    };
    t.teardown(() => verbatim(['network', 'down'], environment));

    t.match(await run('network up'), /^Ready: 1, 2, 3, 4, 5$/m);
    for (const [number, expected] of contents.blocks.entries()) {
      if (expected === null) continue;
      t.match(JSON.parse(await run(`get block ${number}`)), expected, `block ${number}`);
    }
    for (const { id, block, index } of contents.transactions)
      t.match(JSON.parse(await run(`get tx ${id}`)), { block: { number: block, index } });

    const next = contents.blocks.length;
    t.match(await run('submit', 'new'), new RegExp(`block ${next}, index 0`));
    const base = Number(environment.VERBATIM_BASE_PORT);
    for (let port = base; port < base + 5; port++)
      await run(`verify chain --from localhost:${port}`);

    for (const [name, { blocks, transactions }] of Object.entries(contents.channels ?? {})) {
      const url = `http://127.0.0.1:${base}/channels/${name}`;
      const get = async (path: string) => (await fetch(`${url}/v1/${path}`)).json();
      while (!(await fetch(`${url}/readyz`)).ok) await sleep(100);
      for (const [number, expected] of blocks.entries())
        t.match(await get(`blocks/${number}`), expected);
      for (const { id, block, index } of transactions)
        t.match(await get(`transactions/${id}`), { block: { number: block, index } });
      const submitted = await fetch(`${url}/v1/transactions?wait=certified`, {
        method: 'POST',
        body: 'new',
      });
      t.match(await submitted.json(), { block: { number: String(blocks.length) } }, name);
    }
  });
}
