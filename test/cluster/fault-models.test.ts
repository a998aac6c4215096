/** Five orderers under load: two crash, and the channel then changes between all three fault models. */

import { readFileSync } from 'node:fs';
import t from 'tap';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { apiUrl, genesisFile, openNetwork, ordererHome } from '../../cli/network/home.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { kill } from '../networks/network.ts';
import { startLoadedNetwork } from './loaded-network.ts';

const { network, load, run, succeed, audit } = await startLoadedNetwork(t, {
  orderers: 5,
  faultModel: 'crash',
});
const client = new Client({ orderers: [apiUrl(network, 5)] });
/** With the model under which each was certified. */
const receipts: [string, string][] = [];

async function keepReceipt(model: string): Promise<void> {
  await load.waitForProgress();
  const { id } = await client.submitData(Buffer.from(model));
  receipts.push([model, JSON.stringify(await client.receipt(id))]);
}

t.test('crash: five orderers go on without two, which byzantine could not', async (t) => {
  t.equal(await waitUntilAllVote(network), 1);
  await kill(ordererHome(network.home, 1), ordererHome(network.home, 2));
  await keepReceipt('crash');
  t.match(
    await Promise.all(
      ['byzantine', 'hybrid'].map((name) => run(`network settings faultModel=${name}`)),
    ),
    [
      { code: 1, stderr: /3 of 5 .* 4 / },
      { code: 4, stderr: /orderers 1, 2 .*counters/ },
    ],
  );
  await succeed(t, 'network up');
});

t.test(
  'fault model: changes from each to each other, while transactions are ordered',
  async (t) => {
    const tolerated = { byzantine: 1, hybrid: 2, crash: 2 };
    let before: keyof typeof tolerated = 'crash';
    for (const after of ['hybrid', 'byzantine', 'hybrid', 'crash', 'byzantine', 'crash'] as const) {
      const line = (name: typeof before): string =>
        `${name}\\. It tolerates ${tolerated[name]} of 5 `;
      t.match(
        await succeed(t, `network settings faultModel=${after}`),
        new RegExp(`^Before: ${line(before)}.*\\nAfter: +${line(after)}`, 'm'),
      );
      t.equal(openNetwork(network.home).faultModel ?? 'byzantine', after);
      await keepReceipt(after);
      before = after;
    }
    await audit(t);
  },
);

t.test('fault model: each receipt stays valid, under the model of its block', async (t) => {
  const outputs = await Promise.all(receipts.map(([, text]) => succeed(t, 'verify receipt', text)));
  t.match(
    outputs,
    receipts.map(([model]) => `Fault model: ${model}.`),
  );
});

t.test('fault model: a stream verifies the blocks of each model', async (t) => {
  const trust = { crypto: nodeCrypto, genesis: readFileSync(genesisFile(network.home)) };
  const follower = new Client({ orderers: [apiUrl(network, 5)], trust });
  for (const [model, text] of receipts) {
    const { id, header } = JSON.parse(text);
    const range = { from: Number(header.number), until: Number(header.number) };
    const found: string[] = [];
    for await (const transaction of follower.transactionStream(range))
      if (transaction.id === id) found.push(Buffer.from(transaction.data).toString());
    t.strictSame(found, [model]);
    for await (const { dataHash } of follower.headers(range)) t.equal(dataHash, header.dataHash);
  }
});
