/** Tests the pages of the dashboard in Chromium, with a fake orderer. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { buildServer } from '../../api/rest/server.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { verifyReceipt } from '../../ledger/verify/receipt.ts';
import { transactionIdOf, Writer } from '../support/fake-port.ts';
import { SeveralChannels } from '../support/several-channels.ts';
import { startTestApi } from '../support/test-api.ts';
import { createTabOpener, findBarriers, search, see, skipReason, verify } from './browser.ts';

const openTab = createTabOpener(t);
const writer = new Writer();
const { url, port } = await startTestApi(t, { sealing: 'by hand' });
const { main } = port;

const markup = '<img src=x onerror=alert(1)>';
const ordinary = 'می\u200cروم ❤\ufe0f';
const json = writer.envelope('{"amount":12345678901234567890,"to":["a,b"],"to":{}}');
const binary = writer.envelope(Uint8Array.of(0xff, 0, 0x41));
const hostile = writer.envelope(`${markup} \u202egnp.exe\u001b ${ordinary}`, {
  creator: serializedIdentity(`${markup}\u2066`, writer.signer.publicKeyPem),
});
main.extend(json, binary, hostile);
main.extend(...Array.from({ length: 45 }, (_, index) => writer.envelope(`item ${index}`)));
while (main.height < 25) main.extend(writer.envelope('more'));
const pageOf = (envelope: Uint8Array) => `${url}/#/transactions/${transactionIdOf(envelope)}`;

t.test('overview: shows new blocks, and pages into the past', { skip: skipReason() }, async (t) => {
  const { page, errors } = await openTab(t);
  await page.goto(url);
  await see(page, /^24$/, '#blocks');
  main.extend(writer.envelope('new'));
  await see(page, /^25$/, '#blocks');
  t.equal(await page.locator('#blocks tbody tr').count(), 10);
  t.equal(await page.getByRole('img', { name: 'in the last 10 s' }).count(), 4);
  await page.getByRole('link', { name: 'Older' }).press('Enter');
  await see(page, /^6$/, '#blocks');
  await page.keyboard.press('Enter');
  await see(page, 'genesis', '#blocks');
  await see(page, `curl '${url}/v1/blocks?order=desc&from=5&limit=10&transactions=none'`);
  t.strictSame(errors, []);
});

t.test(
  'block: shows its signers, and its transactions in pages',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    await page.goto(`${url}/#/blocks/2`);
    await see(page, 'Orderer 4', '.signers');
    t.strictSame(await page.locator('.signers .badge').allTextContents(), [
      'signed',
      'signed',
      'signed',
      'no signature',
    ]);
    await verify(page, '');
    await page.getByRole('link', { name: 'Last' }).click();
    await see(page, /^44$/, 'tbody');
    t.equal(await page.locator('tbody tr').count(), 5);
    t.equal(await page.locator('#verdict .notice').count(), 0, 'these rows were not verified');
    await page.getByRole('link', { name: 'Next block' }).click();
    await see(page, 'Block 3', 'h1');
  },
);

t.test(
  'transaction: shows its data unchanged, and has a valid receipt',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    await page.goto(pageOf(json));
    const data = page.getByRole('group', { name: 'Data', exact: true });
    t.equal(
      await data.textContent(),
      '{\n  "amount": 12345678901234567890,\n  "to": [\n    "a,b"\n  ],\n  "to": {}\n}',
    );
    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download receipt' }).click();
    const receipt = JSON.parse(readFileSync(await (await download).path(), 'utf8'));
    const [genesis] = await main.blocks(0, 1, 1);
    t.match(verifyReceipt(nodeCrypto, receipt, genesis!), { ok: true, block: 1, index: 0 });
    await page.goto(pageOf(binary));
    await see(page, /^0000 +ff 00 41 +\.\.A$/);
  },
);

t.test('transaction: is followed from the pool to its block', { skip: skipReason() }, async (t) => {
  const { page } = await openTab(t);
  const envelope = writer.envelope('waiting');
  const headers = { 'content-type': 'application/octet-stream' };
  await fetch(`${url}/v1/transactions?wait=admitted`, {
    method: 'POST',
    headers,
    body: Buffer.from(envelope),
  });
  await page.goto(pageOf(envelope));
  await see(page, 'admitted');
  main.seal();
  await see(page, 'waiting', 'pre');
  t.match(await verify(page, main.chain().genesis), { states: { creator: 'passed' } });
});

t.test(
  'overview: fits its charts to the data, and puts blocks first on a phone',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t, { viewport: { width: 360, height: 740 } });
    const sample = {
      height: 1,
      view: 0,
      transactions: 1,
      poolTransactions: 0,
      latencyP50Ms: 1,
      latencyP99Ms: 2,
    };
    main.samples = Array.from({ length: 75 }, (_, second) => ({
      ...sample,
      timeMs: 1000 * second,
    }));
    t.teardown(() => Object.assign(main, { samples: [] }));
    await page.goto(url);
    await see(page, '1 min 14 s ago', '.times');
    const box = async (selector: string) => (await page.locator(selector).first().boundingBox())!;
    t.ok((await box('.plot .line')).width > 0.95 * (await box('.plot')).width);
    t.ok((await box('#blocks')).y < (await box('.charts')).y);
    await page.getByRole('button', { name: '1 min' }).click();
    await see(page, /^1 min ago$/, '.times');
  },
);

t.test('pages: text of clients and peers stays text', { skip: skipReason() }, async (t) => {
  const { page, errors } = await openTab(t);
  await page.goto(pageOf(hostile));
  await see(page, `${markup} ⟨U+202E⟩gnp.exe⟨U+001B⟩ ${ordinary}`);
  await see(page, `${markup}⟨U+2066⟩`, 'dd');
  const members = (await main.cluster()).members.map((member) => ({
    ...member,
    version: `\u202e${markup}`,
    notReady: [markup],
    isSuspected: member.id === 2,
    suspicions: [{ reason: markup, count: 3 }],
  }));
  main.clusterOverrides = { members };
  const statement = { signed: Uint8Array.of(1), signature: Uint8Array.of(2) };
  main.evidence = async () => [makeEvidence(3, 'block', [statement, statement], 0)];
  t.teardown(() => Object.assign(main, { clusterOverrides: {} }));
  await page.getByRole('link', { name: 'Orderers' }).click();
  await see(page, `⟨U+202E⟩${markup}`);
  await see(page, `3 × ${markup}`);
  await see(page, 'Suspected', '.member:nth-child(2)');
  await see(page, 'Reported as faulty', '.member:nth-child(3)');
  t.equal(await page.locator('img').count(), 0);
  t.strictSame(errors, []);
});

t.test(
  'search: finds numbers, hashes and ids as they are pasted',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    const id = transactionIdOf(json);
    const { genesis } = main.chain();
    await page.goto(url);
    for (const [text, expected] of [
      [' #007 ', 'Block 7'],
      [`0x${genesis.toUpperCase()}`, 'Block 0'],
      [`"${id.slice(0, 30)} ${id.slice(30)}",`, 'Transaction'],
      ['1,000', 'Block 1000 does not exist yet'],
      ['f'.repeat(64), 'no block with'],
      ['2026-01-05 10:00:08.500 UTC', 'Block 9'],
      ['Clients', 'Creator'],
      ['a/b?%', 'a/b?% is not a block number'],
      [`${url}/v1/blocks/12/header`, 'Block 12'],
    ] as const) {
      await search(page, text);
      await see(page, expected, 'h1, .empty');
      t.pass(expected);
    }
  },
);

t.test('creator: lists its transactions in pages', { skip: skipReason() }, async (t) => {
  const { page } = await openTab(t);
  await page.goto(pageOf(json));
  await page
    .getByRole('link', { name: describeCreator(nodeCrypto.sha256, writer.creator).fingerprint })
    .click();
  await see(page, transactionIdOf(binary).slice(0, 8), 'tbody');
  t.equal(await page.locator('tbody tr').count(), 20);
  await page.getByRole('link', { name: 'Next' }).click();
  await see(page, 'from=2&index=17');
});

t.test(
  'channels: the user chooses one, also where there is no default',
  { skip: skipReason() },
  async (t) => {
    const app = buildServer(new SeveralChannels(['main', 'shop'], undefined), {
      crypto: nodeCrypto,
    });
    t.teardown(() => app.close());
    const { page } = await openTab(t);
    await page.goto(await app.listen({ host: '127.0.0.1', port: 0 }));
    await page.getByRole('link', { name: 'shop' }).click();
    await see(page, 'Channel shop, as orderer 1 sees it');
    await page.getByRole('link', { name: 'choose another one' }).click();
    await page.getByRole('link', { name: 'main', exact: true }).click();
    await see(page, 'Channel main, as orderer 1 sees it');
    t.match(page.url(), /\/channels\/main\/$/);
  },
);

t.test(
  'keyboard: the skip link, the key for the search, and the focus',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    const focused = () =>
      page.evaluate('document.activeElement.id || document.activeElement.tagName');
    await page.goto(`${url}/#/orderers`);
    await see(page, 'Quorum');
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    t.strictSame([await focused(), page.url()], ['main', `${url}/#/orderers`]);
    await page.keyboard.type('/1');
    await page.waitForResponse(/readyz/);
    await page.keyboard.type('2\n');
    await see(page, 'Block 12', 'h1');
    t.equal(await focused(), 'H1');
    t.equal(await page.title(), 'Block 12 · Verbatim');
  },
);

const looks = [
  { colorScheme: 'light', viewport: { width: 1280, height: 800 } },
  { colorScheme: 'dark', viewport: { width: 360, height: 740 } },
] as const;

t.test(
  'accessibility: no page has a barrier, light or dark, wide or narrow',
  { skip: skipReason() },
  async (t) => {
    port.failingChecks = [
      { name: 'disk', pass: false, observed: '1 GiB', hint: 'Free some space.' },
    ];
    for (const look of looks) {
      const { page, errors } = await openTab(t, look);
      for (const [address, text] of [
        [url, 'Age'],
        [`${url}/#/orderers`, 'Free some space.'],
        [`${url}/#/blocks/0`, 'Verify in this browser'],
        [`${url}/#/blocks/2`, 'Verify in this browser'],
        [pageOf(json), 'Verify in this browser'],
        [`${url}/#/creators/Clients`, 'Size'],
        [`${url}/#/channels`, 'Choose a channel'],
        [`${url}/#/nothing`, 'no page at'],
        [`${url}/problems/pruned`, 'All problems'],
      ] as const) {
        await page.goto(address);
        await see(page, text);
        if (address === pageOf(json)) await verify(page, '');
        t.strictSame(await findBarriers(page), [], `${address}, ${look.colorScheme}`);
      }
      t.strictSame(errors, []);
    }
  },
);
