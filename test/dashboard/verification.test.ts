/** Tests the verification in the browser, with correct orderers and with ones that lie. */
import { text } from 'node:stream/consumers';
import type { Page } from 'playwright-core';
import t from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { serveLog } from '../proofs/served-log.ts';
import { anchorOf } from '../support/anchors.ts';
import { raftChain } from '../support/raft-chain.ts';
import { serveChain } from '../support/served-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { fabricChain, fabricGenesis, flipped } from '../support/vectors.ts';
import { createTabOpener, findBarriers, see, skipReason, verify } from './browser.ts';

const openTab = createTabOpener(t);

/** Blocks 2 and 4 replace all orderers. */
const chain = new SignedChain(4);
chain.extend('first');
chain.reconfigure(7);
chain.extend('second');
chain.reconfigure(4);
chain.extend('third');
chain.extend('pay 10', 'pay 20');
const { port, hashes, ids } = serveChain(chain.blocks);
const genesis = hashes[0]!;
const { url } = await startTestApi(t, port);
const blockPage = `${url}/#/blocks/6`;
const transactionPage = `${url}/#/transactions/${ids[6]![1]}`;
const otherHash = 'ab'.repeat(32);

/** Leaves the page first, so that it requests its data again. */
async function open(page: Page, address: string): Promise<void> {
  await page.goto(`${url}/#/nothing`);
  await see(page, 'Page not found', 'h1');
  await page.goto(address);
}

t.test(
  'verification: blocks and transactions pass, across config changes',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t);
    for (const number of [6, 4, 3, 0]) {
      await page.goto(`${url}/#/blocks/${number}`);
      await see(page, `Block ${number}`, 'h1');
      const { verdict, states } = await verify(page, ` 0x${genesis.toUpperCase()}`);
      t.match(verdict, /^Signatures verified.*Only this orderer says/);
      t.strictSame(Object.values(states), Array(6).fill('passed'), `block ${number}`);
    }
    await open(page, transactionPage);
    await page.reload();
    t.equal(await page.getByLabel('Genesis hash from').inputValue(), genesis, 'it is remembered');
    t.match(await verify(page, genesis), {
      verdict: /^Signatures verified.*creator is not proven/,
      states: { inclusion: 'passed', creator: 'unproven' },
    });
    await see(page, 'after 2 config changes');
    t.strictSame(errors, []);
  },
);

t.test(
  'verification: needs the right genesis hash to prove anything',
  { skip: skipReason() },
  async (t) => {
    const { page } = await openTab(t);
    await page.goto(blockPage);
    t.match(await verify(page, ''), {
      verdict: 'No genesis hash',
      states: { genesis: 'unproven', inclusion: 'passed' },
    });
    t.match(await verify(page, otherHash), {
      verdict: /Failed .*step Genesis/,
      states: { genesis: 'failed', configs: 'waiting' },
    });
    t.match(await verify(page, 'abc'), {
      verdict: '64 hexadecimal digits',
      states: { genesis: 'waiting' },
    });
  },
);

type Lie = {
  readonly title: string;
  readonly step: string;
  readonly address?: string;
  /** The end of the URL whose response is changed. */
  readonly path: string;
  readonly change: (body: Buffer) => Uint8Array | string;
};

// biome-ignore lint/suspicious/noExplicitAny: the responses are changed against their types
const inJson = (edit: (json: any) => unknown) => (body: Buffer) => {
  const json = JSON.parse(body.toString());
  edit(json);
  return JSON.stringify(json);
};
const withMembers = (members: object) => inJson((json) => Object.assign(json, members));
const replacing = (text: string, other: string) => (body: Buffer) =>
  Buffer.from(body.toString('latin1').replace(text, other), 'latin1');

const shownBlock = '/blocks/6?transactions=none';
const rows = '/blocks/6/transactions?from=0&limit=20';
const ofTransaction = { address: transactionPage, path: `/transactions/${ids[6]![1]}` };
/** Lies about configs come first: a tab keeps the configs that it has verified. */
const lies: readonly Lie[] = [
  {
    title: 'another block 0',
    step: 'genesis',
    path: '/blocks/0',
    change: () => new SignedChain(4).blocks[0]!,
  },
  {
    title: 'a forged config',
    step: 'configs',
    path: '/configs?after=0',
    change: (body) => flipped(body, body.length - 60),
  },
  {
    title: 'an omitted config',
    step: 'configs',
    path: '/configs?after=0',
    change: () => encodeList([chain.blocks[4]!]),
  },
  {
    title: 'a wrong hash',
    step: 'hash',
    path: shownBlock,
    change: withMembers({ hash: otherHash }),
  },
  { title: 'a wrong count', step: 'hash', path: shownBlock, change: withMembers({ count: 3 }) },
  { title: 'changed data', step: 'hash', path: '/blocks/6', change: replacing('pay 10', 'pay 99') },
  {
    title: 'another previous block',
    step: 'link',
    path: '/blocks/5/header',
    change: withMembers({ dataHash: otherHash }),
  },
  {
    title: 'too few signatures',
    step: 'certificate',
    path: shownBlock,
    change: inJson((json) => json.certificate.signatures.pop()),
  },
  {
    title: 'a forged signature',
    step: 'certificate',
    path: shownBlock,
    change: inJson(({ certificate: { signatures } }) =>
      Object.assign(signatures[0], { signature: signatures[1].signature }),
    ),
  },
  {
    title: 'a wrong time',
    step: 'certificate',
    path: shownBlock,
    change: withMembers({ time: '2030-01-01T00:00:00.000Z' }),
  },
  {
    title: 'checked writers',
    step: 'certificate',
    path: shownBlock,
    change: withMembers({ writers: 'listed' }),
  },
  { title: 'an omitted row', step: 'inclusion', path: rows, change: inJson((json) => json.pop()) },
  {
    title: 'another creator',
    step: 'inclusion',
    path: rows,
    change: inJson(([{ creator }]) => Object.assign(creator, { mspId: 'Bank' })),
  },
  {
    title: 'a changed payload',
    step: 'inclusion',
    ...ofTransaction,
    change: replacing('pay 20', 'pay 99'),
  },
  {
    title: 'a wrong index',
    step: 'inclusion',
    ...ofTransaction,
    change: replacing('"index":1', '"index":0'),
  },
];

/** All other lies are `forged`. */
const otherReasons: Record<string, string> = {
  'another block 0': 'other-chain',
  'an omitted config': 'unproven',
  'another previous block': 'unproven',
};

t.test('verification: each lie fails at its step', { skip: skipReason() }, async (t) => {
  const { page, errors } = await openTab(t);
  for (const { title, step, address = blockPage, path, change } of lies) {
    await page.route(
      ({ href }) => href.endsWith(path),
      async (route) => {
        const response = await route.fetch();
        await route.fulfill({ response, body: Buffer.from(change(await response.body())) });
      },
    );
    await open(page, address);
    const { verdict, states } = await verify(page, genesis);
    const firstFault = Object.entries(states).find(([, state]) => state !== 'passed');
    t.strictSame(firstFault, [step, 'failed'], title);
    t.match(verdict, /^Failed/);
    const reason = otherReasons[title] ?? 'forged';
    t.match(await page.locator('main').textContent(), `(${reason}).`, title);
    await page.unrouteAll();
  }
  t.strictSame(errors, []);
});

t.test(
  'verification: a pruned previous block leaves only the link unproven',
  { skip: skipReason() },
  async (t) => {
    const pruned = serveChain(chain.blocks).port;
    pruned.main.oldest = 6;
    pruned.main.blockOverrides.set(5, { kind: 'missing' });
    const { page } = await openTab(t);
    await page.goto(`${(await startTestApi(t, pruned)).url}/#/blocks/6`);
    t.match(await verify(page, genesis), {
      verdict: /^Signatures verified/,
      states: { link: 'unproven', certificate: 'passed' },
    });
    await page.getByRole('link', { name: 'Previous block' }).click();
    await see(page, 'Block 5 was pruned');
    await see(page, 'Go to block 6');
  },
);

t.test(
  'verification: chains of Fabric pass, and their calls are decoded',
  { skip: skipReason() },
  async (t) => {
    const { page, errors } = await openTab(t);
    const bft = serveChain([fabricGenesis, ...fabricChain(1)], 'listed');
    await page.goto(`${(await startTestApi(t, bft.port)).url}/#/transactions/${bft.ids[1]![0]}`);
    await see(page, 'Chaincode call');
    await see(page, 'Org1MSP');
    t.match(await verify(page, bft.hashes[0]!), {
      verdict: /^Signatures verified/,
      states: { creator: 'passed' },
    });
    const raft = serveChain(raftChain, 'listed');
    await page.goto(`${(await startTestApi(t, raft.port)).url}/#/blocks/latest`);
    await see(page, 'Hyperledger Fabric');
    t.match(await verify(page, raft.hashes[0]!), { verdict: /^Signatures verified/ });
    t.strictSame(errors, []);
  },
);

t.test(
  'proof: the page verifies it, and then offers it for download',
  { skip: skipReason() },
  async (t) => {
    const logged = new SignedChain(4, 1.7e12, { proofs: true });
    logged.extend('pay 10', 'pay 20');
    logged.reconfigure(4);
    const { orderers, ids, group } = await serveLog(t, logged);
    const { url, hashes, main, log } = orderers[0]!;
    const id = ids[1]![1]!;
    const { page, errors } = await openTab(t, { viewport: { width: 380, height: 800 } });
    const check = async (expected: string): Promise<void> => {
      await page.getByRole('button', { name: 'Check proof' }).click();
      await see(page, expected, '#proof');
    };
    const download = async (name: string): Promise<string> => {
      const started = page.waitForEvent('download');
      await page.getByRole('button', { name }).click();
      return text(await (await started).createReadStream());
    };
    await page.goto(`${url}/#/transactions/${id}`);
    await check('consistent, but not proven');
    const field = page.getByLabel('Genesis hash from');
    for (const [pasted, expected] of [
      ['abc', 'Not checked.'],
      ['-----BEGIN VERBATIM ANCHOR----- AAAA', '(damaged)'],
      [otherHash, '(other-chain)'],
      [hashes[0]!, 'The proof is valid.'],
    ] as const) {
      await field.fill(pasted);
      await page.locator('#proof .notice').waitFor({ state: 'detached' });
      await check(expected);
    }
    t.strictSame(await findBarriers(page), []);
    const overflow =
      "(({ scrollWidth: s, clientWidth: c }) => s - c)(document.querySelector('#proof .actions'))";
    t.equal(await page.evaluate(overflow), 0, 'the buttons fit into their card');
    await see(page, 'Only this orderer says', '#proof');
    t.equal(await download('Download policy'), group.policy);
    t.match(verifyProof(nodeCrypto, await download('Download proof'), group.policy), {
      ok: true,
      id,
    });

    const proveEntry = () => log.proveEntry({ block: 1, index: 0 });
    main.transparencyLog = { ...main.transparencyLog, proveEntry };
    await check('The proof is invalid.');
    t.equal(await page.getByRole('button', { name: 'Download proof' }).count(), 0);
    t.strictSame(errors, []);
  },
);

t.test(
  'verification: a restart is not confirmed by one orderer',
  { skip: skipReason() },
  async (t) => {
    const restarted = serveChain(new TwinChain().restart().extend().blocks);
    const { page } = await openTab(t);
    await page.goto(`${(await startTestApi(t, restarted.port)).url}/#/blocks/2`);
    t.match(await verify(page, restarted.hashes[0]!), {
      verdict: /^Signed, but not confirmed/,
      states: { configs: 'unproven', certificate: 'passed' },
    });
    await see(page, 'restart in block 1, signed by the administrator');
  },
);

t.test(
  'verification: an anchor shuts out former keys, and links prove old blocks',
  { skip: skipReason() },
  async (t) => {
    const real = new SignedChain(4);
    const forged = real.fork();
    forged.extend('forged');
    real.extend('real');
    real.reconfigure(4);
    const { page } = await openTab(t);
    for (const [block, verdict] of [
      [forged.blocks[1]!, /^Failed/],
      [real.blocks[1]!, /^Signatures verified/],
    ] as const) {
      const served = await startTestApi(t, serveChain(real.blocks.with(1, block)).port);
      await page.goto(`${served.url}/#/blocks/1`);
      t.match(await verify(page, Buffer.from(anchorOf(real.blocks)).toString()), { verdict });
    }
  },
);
