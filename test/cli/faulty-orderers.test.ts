/** Commands that read the chain, with an orderer that lies. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { fetchConfigBlock } from '../../cli/channel/config-change.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { concat, toUtf8 } from '../../ledger/protobuf.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { verbatim } from '../support/command-line.ts';
import { Writer } from '../support/fake-port.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { startTestApi } from '../support/test-api.ts';
import { TestCluster } from '../support/test-cluster.ts';

const realFetch = fetch;
t.afterEach(() => {
  globalThis.fetch = realFetch;
});

/** Returns the `/chain` of an orderer, given the number of its earlier requests. */
type Claim = (requestCount: number) => {
  oldest?: string;
  height?: string;
  lastConfigBlock?: string;
};

/** Mocks orderers that serve a chain of six blocks, one in each response. */
async function mockOrderers(t: Test, claims: readonly Claim[]) {
  globalThis.fetch = realFetch;
  const { port, url } = await startTestApi(t);
  for (const data of 'abcde') port.main.extend(new Writer().envelope(data));
  const blocks = await new Client({ orderers: [url] }).storedBlocks(0);
  const urls = claims.map((_, index) => `${url}/${index}`);
  const hash = toHex(readGenesis(nodeCrypto, blocks[0]!).hash);
  const counts = claims.map(() => 0);
  process.env['VERBATIM_HOME'] = await makeTempFolder(t);
  process.env['VERBATIM_API'] = urls.join();
  globalThis.fetch = async (target, init) => {
    const { pathname, searchParams } = new URL(String(target));
    const index = Number(pathname.split('/')[1]);
    const chain = claims[index]!(counts[index]!++);
    if (pathname.endsWith('/chain')) return Response.json({ genesis: hash, ...chain });
    const number = Number(searchParams.get('from') ?? pathname.split('/').at(-1));
    const block = blocks[number];
    const status = number < Number(chain.oldest) ? 410 : 404;
    if (!block || status === 410) return Response.json({ status, code: 'no' }, { status });
    const headers = { 'content-type': new Headers(init?.headers).get('accept') ?? '' };
    return new Response(searchParams.has('from') ? encodeList([block]) : block, { headers });
  };
  return { urls, genesis: blocks[0]! };
}

const audit = async (t: Test, ...claims: Claim[]) =>
  verifyChain(undefined, (await mockOrderers(t, claims)).genesis, () => {});
const range = (oldest: number, height: number) => ({ oldest: `${oldest}`, height: `${height}` });
const short = () => range(0, 2);
const down = () => ({});

t.test('config block: one orderer with a false number stops no command', async (t) => {
  const correct = () => ({ lastConfigBlock: '0' });
  for (const claim of [{ lastConfigBlock: '999999' }, { lastConfigBlock: '2' }, {}]) {
    const { urls, genesis } = await mockOrderers(t, [() => claim, correct, correct]);
    t.same(await fetchConfigBlock(urls), genesis);
  }
  const newer = () => ({ lastConfigBlock: '9' });
  await t.rejects(fetchConfigBlock((await mockOrderers(t, [newer, newer, correct])).urls));
});

t.test('verify chain: an orderer may prune meanwhile, but not without end', async (t) => {
  const pruning: Claim = (count) => range(count < 2 ? 0 : 4, 6);
  for (const claims of [[pruning], [pruning, down], [pruning, pruning]]) {
    t.match(await audit(t, ...claims), { head: { height: 6 }, oldest: 4 });
  }
  t.match(await audit(t, (count) => range(count, 999999), short), /0\/v1: .*not served/);
});

t.test('verify chain: follows one orderer only to a height that it proves', async (t) => {
  t.match(await audit(t, () => range(0, 999999), short, short), /block 999998.*up to block 2$/);
  t.match(await audit(t, () => range(0, 6), short, short), { head: { height: 6 } });
});

t.test('verify chain: one orderer does not make it look pruned while one is down', async (t) => {
  const liar = () => range(4, 6);
  t.match(await audit(t, liar, short, short, down), { head: { height: 2 }, oldest: 0 });
  const growing: Claim = (count) => range(0, count === 0 ? 2 : 6);
  t.match(await audit(t, liar, growing, down), { head: { height: 6 }, oldest: 0 });
});

t.test('verify chain: continues at other orderers, and names the faulty one', async (t) => {
  const { port, url } = await startTestApi(t);
  for (const data of 'abc') port.main.extend(new Writer().envelope(data));
  const blocks = await new Client({ orderers: [url] }).storedBlocks(0);
  const whole = { height: '4', oldest: '0' };
  process.env['VERBATIM_HOME'] = await makeTempFolder(t);
  process.env['VERBATIM_API'] = `${url}/liar,${url}/correct`;
  const verify = (claim: object, served = blocks, correct = whole, source?: string) => {
    globalThis.fetch = async (target, init) => {
      const { pathname, searchParams } = new URL(String(target));
      const [chain, stored] = pathname.startsWith('/liar') ? [claim, served] : [correct, blocks];
      if (pathname.endsWith('/chain')) return Response.json(chain);
      const body = pathname.endsWith('/stored')
        ? encodeList(stored.slice(Number(searchParams.get('from'))))
        : stored[Number(pathname.split('/').at(-1))];
      const type = new Headers(init?.headers).get('accept') ?? '';
      return new Response(body, { headers: { 'content-type': type } });
    };
    return verifyChain(source, blocks[0]!, () => {});
  };
  for (const claim of [{}, { ...whole, height: '1' }, { ...whole, oldest: '3' }]) {
    t.match(await verify(claim), { head: { height: 4 }, oldest: 0 });
  }
  await t.rejects(verify({}, blocks, whole, `${url}/liar`), /no valid height/);
  const damaged = blocks.with(2, toUtf8('garbage'));
  t.match(await verify(whole, damaged), /liar.*block 2 is not.*valid up to block 3$/);
  const pruned = { ...whole, oldest: '2' };
  t.match(await verify({ ...whole, height: '1' }, blocks.slice(0, 1), pruned), {
    head: { height: 4 },
    oldest: 2,
  });
  t.match(await verify(pruned, damaged, pruned), /liar.*block 2 .*valid up to block 3$/);
  t.match(await verify({ ...whole, height: '9' }), /liar.*block 4.*valid up to block 3$/);
});

t.test('verify evidence: an invalid item hides no valid one', async (t) => {
  const { signers, genesisBlock } = new TestCluster(4);
  const home = await makeTempFolder(t);
  writeFileSync(join(home, 'genesis.block'), genesisBlock);
  const { hash } = readGenesis(nodeCrypto, genesisBlock);
  const sign = (content: string) => {
    const signed = concat([toUtf8('verbatim/new-view/1'), hash, toUtf8(`view${content}`)]);
    return { signed, signature: signers[2]!.sign(signed) };
  };
  const items = [1, 3].map((id) => makeEvidence(id, 'new-view', [sign('a'), sign('b')], 0));
  t.match(await verbatim(['verify', 'evidence'], { VERBATIM_HOME: home }, JSON.stringify(items)), {
    code: 6,
    stdout: /^consenter 3 signed/,
    stderr: /invalid signature/,
  });
});

t.test('tail: one orderer does not hide the newest blocks', async (t) => {
  const [behind, ahead] = [await startTestApi(t), await startTestApi(t)];
  ahead.port.main.extend(new Writer().envelope('a'));
  const urls = [behind, ahead, await startTestApi(t, ahead.port)].map(({ url }) => url);
  const environment = { VERBATIM_HOME: await makeTempFolder(t), VERBATIM_API: urls.join() };
  t.match(await verbatim(['tail', '-n', '1', '--json'], environment), { stdout: /"number":"1"/ });
});
