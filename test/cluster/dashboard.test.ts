/** Tests the dashboard in Chromium with four real orderers. */

import t from 'tap';
import { toHex } from '../../base/text.ts';
import { waitUntilAllVote } from '../../bench/rest/failover.ts';
import { apiUrl, readGenesisFile } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import {
  createTabOpener,
  findBarriers,
  search,
  see,
  skipReason,
  verify,
} from '../dashboard/browser.ts';
import { startNetwork } from '../networks/network.ts';

const openTab = createTabOpener(t);

t.test('dashboard: shows how a killed primary is replaced', { skip: skipReason() }, async (t) => {
  const network = await startNetwork(t);
  const primary = await waitUntilAllVote(network);
  const url = apiUrl(network, (primary % 4) + 1);
  const { page, errors } = await openTab(t);
  await page.goto(`${url}/#/orderers`);
  await see(page, '4 of 4 orderers take part');

  supervise(network).signal(primary, 'SIGKILL');
  const submission = { method: 'POST', body: 'after the crash' };
  const response = await fetch(`${url}/v1/transactions?wait=certified`, submission);
  const { id } = (await response.json()) as { id: string };
  await see(page, `is the primary, instead of orderer ${primary}`, '[role=status]');
  await see(page, `Orderer ${primary} is unreachable`, '.changes');
  await see(page, 'One more failure stops the ordering');
  const killed = page.locator('.member', { hasText: `Orderer ${primary}` }).first();
  t.match(await killed.textContent(), /unreachable.*Not ready/);
  t.strictSame(await findBarriers(page), []);

  await search(page, id);
  await see(page, 'after the crash', 'pre');
  const genesis = toHex(readGenesis(nodeCrypto, readGenesisFile(network.home)).hash);
  const { states } = await verify(page, genesis);
  t.strictSame(Object.values(states), Array(7).fill('passed'));

  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('img', { name: /^Latency.*p99 from/ }).waitFor();
  await page.getByRole('img', { name: /^Transactions per second.* to 1,/ }).waitFor();
  await see(page, /B free/);

  supervise(network).signal(((primary + 1) % 4) + 1, 'SIGKILL');
  await see(page, 'There is no quorum: 3 of 4 orderers are needed', '.stopped');
  t.equal(await page.locator('.good').count(), 0);
  t.strictSame(errors, []);
});
