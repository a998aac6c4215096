/** What the administrator's key and former keys of orderers can forge, with block 0 and with an anchor. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { armor, unarmor } from '../../base/armor.ts';
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { Client } from '../../client/client.ts';
import { rootOf } from '../../client/light/configs.ts';
import { HashLinks } from '../../client/light/hash-links.ts';
import { LightClient } from '../../client/light/light-client.ts';
import { ChainVerifier } from '../../client/verify/chain-verifier.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { anchorId, readAnchor } from '../../ledger/verify/anchor.ts';
import { makeReceipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import { describeRestart } from '../../ledger/verify/restarts.ts';
import { parsePolicy } from '../../proofs/policy.ts';
import { verifyProof } from '../../proofs/proof.ts';
import { sourceOf, VirtualRuntime } from '../client/chain-sources.ts';
import { mockOrderers } from '../client/mock-orderers.ts';
import { verbatim } from '../networks/command-line.ts';
import { serveLog } from '../proofs/served-log.ts';
import { anchorOf, configBlocksOf } from '../support/anchors.ts';
import { members } from '../support/model-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const start = new TwinChain({ hardened: true }).reconfigure({ settings: { proofs: true } });
/** Block 5 replaces the fourth orderer. */
const real = start
  .fork()
  .extend(3)
  .reconfigure({ consenters: [...members.slice(0, 3), members[4]!] })
  .extend();
const anchor = anchorOf(real.blocks);
const byAdministrator = start
  .fork()
  .restart({ consenters: members.slice(3) })
  .extend();
const restarts = [{ block: 2, signers: ['the administrator'], newOrderers: [5, 6, 7] }];
const otherChain = /not in .* the trust anchor/;
const tooOld = /older than .*anchor/;

const receiptOf = ({ blocks, genesis }: TwinChain, number = blocks.length - 1) =>
  makeReceipt(crypto, {
    ...{ channel: 'main', genesisHash: toHex(rootOf(crypto, genesis).hash), index: 0 },
    blockBytes: blocks[number]!,
    configBlocks: configBlocksOf(blocks.slice(0, number)),
  });

async function writeBlocks(t: Test, blocks: readonly Uint8Array[]): Promise<string> {
  const folder = await makeTempFolder(t);
  for (const [number, bytes] of blocks.entries()) writeFileSync(join(folder, `${number}`), bytes);
  return folder;
}

/** The verdicts on the last block: of its receipt, of a folder, and of the library's verifier. */
async function judge(t: Test, chain: TwinChain, genesis: Uint8Array) {
  const audit = await verifyChain(await writeBlocks(t, chain.blocks), genesis, () => {});
  const verifier = new ChainVerifier({ crypto, genesis });
  return [
    verifyReceipt(crypto, receiptOf(chain), genesis),
    typeof audit === 'string' ? { ok: false, why: audit } : { ok: true, ...audit },
    chain.blocks.map((bytes) => verifier.verifyBlock(bytes)).at(-1)!,
  ];
}

const clientOf = (orderers: readonly string[], genesis: Uint8Array) =>
  new Client({ orderers, trust: { crypto, genesis }, retryMs: 0 });

t.test('anchor: shuts out the forgeries that block 0 accepts', async (t) => {
  for (const [forged, why] of [
    [byAdministrator, otherChain],
    [start.fork().restart(), otherChain],
    [start.fork().extend(), tooOld],
    [start.fork().extend(4), otherChain],
    [start.fork().extend(9), otherChain],
    [start.fork().extend(9).reconfigure().reconfigure().extend(), otherChain],
  ] as const) {
    t.match(await judge(t, forged, real.genesis), Array(3).fill({ ok: true }));
    t.match(await judge(t, forged, anchor), [{ why }, { why }, { ok: false }]);
  }
  t.match(await judge(t, real, anchor), Array(3).fill({ ok: true }));
});

t.test('anchor: revokes abandoned blocks, and keeps receipts while the keys stay', async (t) => {
  const restarted = anchorOf(start.fork().extend().restart().blocks);
  const abandoned = start.fork().extend(3);
  for (const number of [2, 3, 4])
    t.equal(verifyReceipt(crypto, receiptOf(abandoned, number), restarted).ok, false);
  const grown = abandoned.reconfigure({ consenters: members.slice(0, 5) });
  t.equal(verifyReceipt(crypto, receiptOf(grown, 3), anchorOf(grown.blocks)).ok, true);
});

t.test('anchor: revokes an abandoned block, however many a liar had kept after it', async (t) => {
  const padded = start.fork().extend().reconfigure().reconfigure().restart();
  const receipt = receiptOf(start.fork().extend());
  t.match(verifyReceipt(crypto, receipt, anchorOf(padded.blocks)), { why: tooOld });
});

t.test('verifiers: name each restart after the root of trust, and its signers', async (t) => {
  const later = byAdministrator.fork().reconfigure().extend();
  for (const verdict of await judge(t, later, real.genesis)) t.has(verdict, { restarts });
  for (const verdict of await judge(t, later, anchorOf(byAdministrator.blocks)))
    t.ok(verdict.ok && !('restarts' in verdict));
  const folder = await writeBlocks(t, later.blocks);
  const genesis = ['--genesis', join(folder, '0')];
  for (const args of [
    ['receipt'],
    ['chain', '--from', folder],
    ['block', join(folder, '1'), join(folder, '2')],
  ])
    t.match(
      await verbatim(
        ['verify', ...args, ...genesis],
        { VERBATIM_HOME: folder },
        JSON.stringify(receiptOf(later)),
      ),
      {
        stdout: /restart in block 2.* the administrator/,
      },
    );
});

t.test('verify block: takes blocks from before the anchor only with all links', async (t) => {
  const folder = await writeBlocks(t, [...real.blocks, anchor]);
  const run = (...numbers: number[]) =>
    verbatim(
      ['verify', 'block', '--genesis', ...[7, ...numbers].map((each) => join(folder, `${each}`))],
      { VERBATIM_HOME: folder },
    );
  t.match(await run(3, 4, 5, 6), { code: 0 });
  t.match(await run(3, 5), { code: 6, stdout: /^$/, stderr: tooOld });
});

t.test('policy: a single liar must show its restart, and cannot pass an anchor', async (t) => {
  const { urls } = await mockOrderers(t, [byAdministrator, real, real, start]);
  const policy = await clientOf(urls.slice(0, 1), real.genesis).policy();
  t.strictSame(parsePolicy(crypto.sha256, policy).restarts, restarts);
  for (const url of [urls[0]!, urls[3]!]) await t.rejects(clientOf([url], anchor).anchor());
  t.match(await clientOf(urls, anchor).policy(), /config of block 5/);
  await t.rejects(clientOf(urls, anchor).policy(3), /shuts out the keys/);
  const fetched = await clientOf(urls, real.genesis).anchor();
  t.equal(anchorId(rootOf(crypto, fetched.anchor)), anchorId(rootOf(crypto, anchor)));
});

t.test('client: names each restart on which an answer rests, once', async (t) => {
  const { urls: orderers } = await mockOrderers(t, [byAdministrator]);
  const read = async (genesis: Uint8Array) => {
    const named: object[] = [];
    const onRestart = (restart: object) => void named.push(restart);
    const client = new Client({ orderers, trust: { crypto, genesis }, onRestart });
    await client.blockBytes(3);
    await client.anchor();
    return named;
  };
  t.strictSame(await read(real.genesis), restarts);
  t.strictSame(await read(anchorOf(byAdministrator.blocks)), [], 'an anchor vouches for it');
});

t.test('proofs: an old transaction gets a new one, and former keys get none', async (t) => {
  const chain = new SignedChain(4, 1.7e12, { proofs: true, strictBlocks: true });
  const forged = chain.fork();
  forged.extend('forged');
  chain.extend('real');
  chain.reconfigure(4);
  const [served, liar] = [await serveLog(t, chain), await serveLog(t, forged)];
  const client = clientOf(served.urls, anchorOf(chain.blocks));
  const policy = await client.policy();
  const proof = await client.proof(served.ids[1]![0]!);
  t.equal(verifyProof(crypto, proof, policy).ok, true);
  t.has(verifyProof(crypto, proof, `# ${describeRestart(restarts[0]!)}\n${policy}`), { restarts });
  const forgery = await clientOf(liar.urls, chain.blocks[0]!).proof(liar.ids[1]![0]!);
  t.equal(verifyProof(crypto, forgery, policy).ok, false);
});

t.test('client: a single orderer proves an old block only by hash links', async (t) => {
  const mixed = real.fork();
  mixed.blocks[2] = start.fork().extend().blocks[2]!;
  const { urls } = await mockOrderers(t, [mixed, real]);
  await t.resolves(clientOf([urls[0]!], real.genesis).blockBytes(2));
  await t.rejects(clientOf([urls[0]!], anchor).blockBytes(2));
  await t.resolves(clientOf([urls[1]!], anchor).blockBytes(2));
  const options = { crypto, root: rootOf(crypto, anchor), runtime: new VirtualRuntime() };
  const light = new LightClient({ ...options, sources: [sourceOf(mixed, 1)] });
  const source = sourceOf(mixed, 1);
  const dripping = new LightClient({
    ...options,
    sources: [{ ...source, blocks: (from, _, signal) => source.blocks(from, 1, signal) }],
  });
  for (const each of [light, dripping])
    await t.rejects(each.blocks(await each.current(), 2).next());
});

t.test('hash links: lead over several pages, and only to the anchor', async (t) => {
  const chain = new TwinChain({ n: 1 }).extend(515).reconfigure();
  const links = new HashLinks(crypto, readAnchor(crypto, anchorOf(chain.blocks)).configs);
  const { signal } = new AbortController();
  const other = chain.fork();
  other.blocks.length = 514;
  await t.rejects(links.hashAt(sourceOf(other.extend(3), 1), 514, signal), /no hash links/);
  for (const number of [300, 1, 256, 515, 255, 512, 257])
    t.equal(
      await links.hashAt(sourceOf(chain, 1), number, signal),
      toHex(toNewBlock(chain.blocks[number]!).headerHash),
    );
});

t.test('anchor: a changed byte never gives another one', async (t) => {
  const [content] = unarmor(anchor, 'ANCHOR', 1 << 20) as [Uint8Array];
  const read = (bytes: Uint8Array) => anchorId(rootOf(crypto, Buffer.from(armor('ANCHOR', bytes))));
  const places = Array.from({ length: 200 }, (_, seed) => (seed * 7_919) % content.length);
  t.strictSame(
    places.filter((at) => attempt(() => read(content.with(at, content[at]! ^ (1 << (at % 8)))))),
    [],
  );
  t.throws(() => read(content.with(1, 2)), /format 2, .*later version/);
  t.throws(() => rootOf(crypto, Buffer.concat([anchor, anchorOf(start.blocks)])), /several/);
});
