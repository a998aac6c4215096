/** `verbatim verify` and `verbatim tail` with an orderer that lies. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Client } from '../../api/client/client.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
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
