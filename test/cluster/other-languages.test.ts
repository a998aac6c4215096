/** Uses four real orderers as a client in another language does: by the example and by OpenAPI. */

import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { apiUrl, genesisFile, keyFile } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import type { Receipt } from '../../ledger/verify/receipt.ts';
import { examples, python, skipReason } from '../examples/python.ts';
import { verbatim } from '../networks/command-line.ts';
import { startNetwork } from '../networks/network.ts';
import { findSchemaViolations } from '../support/openapi-check.ts';

// In this mode, orderers that are killed lose their votes, so the administrator can restart them.
const network = await startNetwork(t, { durability: 'memory' });
const url = apiUrl(network, 1);
const genesis = genesisFile(network.home);
const example = (...args: string[]) => python(join(examples, 'client.py'), ...args);
const command = (...args: string[]) => verbatim(args, { VERBATIM_HOME: network.home });

function save(name: string, content: string | Buffer): string {
  writeFileSync(join(network.home, name), content, { mode: 0o600 });
  return join(network.home, name);
}

t.test('OpenAPI: the responses of real orderers match their schemas', async (t) => {
  const submitted = await fetch(`${url}/v1/transactions?wait=certified`, {
    method: 'POST',
    body: 'a',
  });
  const { id } = (await submitted.json()) as { id: string };
  t.strictSame(await findSchemaViolations(url, id), []);
});

t.test(
  'Python example: submits and verifies, across config changes',
  { skip: skipReason() },
  async (t) => {
    const submit = async (key: string, note = /^$/): Promise<Receipt> => {
      const { stdout, stderr } = await example('submit', url, genesis, key, 'hello');
      t.match(stderr, note);
      return JSON.parse(stdout);
    };
    const verify = (receipt: Receipt) =>
      example('verify', genesis, save('receipt.json', JSON.stringify(receipt)));
    t.equal((await submit(keyFile(network.home, 'client'))).members.configBlock, '0');

    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const key = save('shop.pem', privateKey.export({ format: 'pem', type: 'pkcs8' }));
    t.match(await example('submit', url, genesis, key, 'hello'), {
      code: 1,
      stderr: /not-a-writer/,
    });
    t.match(await command('network', 'writers', 'add', key), { code: 0 });
    t.equal((await submit(key)).members.blocks.length, 1);

    for (const id of network.orderers) supervise(network).signal(id, 'SIGKILL');
    while (network.orderers.some((id) => supervise(network).isRunning(id))) await sleep(5);
    t.match(await command('network', 'restart'), {
      code: 0,
      stdout: /signed by the administrator/,
    });
    const note = /^.*restart in block \d+.*administrator 1\.\n$/;
    const receipt = await submit(keyFile(network.home, 'client'), note);
    t.match(await verify(receipt), { code: 0, stdout: `"block": ${receipt.header.number},` });

    const { signatures, members } = receipt;
    for (const change of [
      { signatures: signatures.slice(0, 2) },
      { members: { ...members, blocks: members.blocks.slice(0, -1) } },
      { header: { ...receipt.header, number: '1' } },
    ]) {
      t.match(await verify({ ...receipt, ...change }), { code: 1, stderr: /^verify failed: step/ });
    }
  },
);
