/** Tests what the dashboard shows of a consortium, in Chromium. */
import t from 'tap';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { approved, ProposedChain } from '../cli/consortium/proposed-chain.ts';
import { serveChain } from '../support/served-chain.ts';
import { startTestApi } from '../support/test-api.ts';
import { createTabOpener, findBarriers, see, skipReason } from './browser.ts';

const openTab = createTabOpener(t);

const chain = new ProposedChain();
chain.apply(approved(chain.proposeWindow(512)));
chain.moveOn();
const { port } = serveChain(chain.blocks, 'listed');
const served = port.main.chain();
port.main.chain = () => ({ ...served, lastConfigBlock: chain.config.block });
const statement = { signed: Uint8Array.of(1), signature: Uint8Array.of(2) };
port.main.evidence = async () => [makeEvidence(4, 'checkpoint', [statement, statement], 0)];
const { url } = await startTestApi(t, port);

t.test(
  'orderers: shows the members, who approved each change, and the member in evidence',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t);
    await page.goto(`${url}/#/orderers`);
    await see(page, '3 of 4 decide');
    const rowsOf = (name: string) =>
      page.getByRole('table', { name }).locator('tbody tr').allTextContents();
    t.match(await rowsOf('Members'), [/^alpha1http/, /^beta2/, /^gamma3/, /^delta4/]);
    t.match(await rowsOf('History'), [
      /^2Own change by delta/,
      /^1Approved by alpha, beta, gamma \(proposal \w{40}\).*window.*512/,
      /^0Founded/,
    ]);
    await see(page, 'Orderer 4 of the member delta signed two contradictory statements');
    t.strictSame(await findBarriers(page), []);
    // At this width the changes need more room than the table has.
    await page.setViewportSize({ width: 900, height: 800 });
    const lineCounts = await page.evaluate<number[]>(
      `Array.from(document.querySelectorAll('[aria-label="History"] time'), (date) => date.getClientRects().length)`,
    );
    t.strictSame(new Set(lineCounts), new Set([1]), 'each date has one line');
    await page.setViewportSize({ width: 360, height: 640 });
    t.strictSame(await findBarriers(page), [], 'also on a telephone');
    t.strictSame(errors, []);
  },
);
