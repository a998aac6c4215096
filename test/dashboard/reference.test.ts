/** Tests the reference page in Chromium. */
import t from 'tap';
import { startTestApi } from '../support/test-api.ts';
import { createTabOpener, findBarriers, see, skipReason } from './browser.ts';

const openTab = createTabOpener(t);
const { url } = await startTestApi(t);

t.test('reference: is short on a phone, and has a filter', { skip: skipReason() }, async (t) => {
  const { page, errors } = await openTab(t, {
    colorScheme: 'dark',
    viewport: { width: 360, height: 740 },
  });
  await page.goto(`${url}/docs`);
  t.ok((await page.evaluate<number>('document.body.scrollHeight')) < 5000);
  const filter = async (text: string) => {
    await page.getByRole('searchbox').fill(text);
    return page.evaluate<string[]>(
      "[...document.querySelectorAll('.entry:not([hidden])')].map(({ id }) => id)",
    );
  };
  t.strictSame(await filter('GET receipt'), ['get-v1-transactions-id-receipt']);
  t.strictSame(await filter('genesishash'), ['schema-Receipt']);
  t.strictSame(await filter('nonsense'), []);
  await see(page, 'No entries match', '#matches');
  t.strictSame(await filter('pool-full'), ['problem-pool-full']);
  await see(page, 'no capacity for more transactions');

  await filter('getReceipt');
  await page.locator('summary:visible').click();
  await see(page, `curl '${url}/v1/transactions/'"$ID"'/receipt'`);
  await page.getByRole('link', { name: 'Receipt' }).click();
  await see(page, 'inclusion.envelopes', '#schema-Receipt');
  t.strictSame([...(await findBarriers(page)), ...errors], []);
});

t.test('reference: can be read without JavaScript', { skip: skipReason() }, async (t) => {
  const { page } = await openTab(t, { javaScriptEnabled: false });
  await page.goto(`${url}/docs`);
  await page.locator('#get-v1-chain summary').click();
  await see(page, "curl 'http://localhost:8001/v1/chain'");
  t.equal(await page.getByRole('searchbox').count(), 0);
});
