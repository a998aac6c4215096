/** The reasons for which receipts, blocks and anchors are rejected, by the library and by the commands. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { toHex } from '../../base/text.ts';
import { verifyChain } from '../../cli/client/block-source.ts';
import { parseSavedJson } from '../../cli/client/saved-files.ts';
import { ChainVerifier } from '../../client/verify/chain-verifier.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { makeReceipt, verifyReceipt } from '../../ledger/verify/receipt.ts';
import { verbatim } from '../networks/command-line.ts';
import { anchorOf, configBlocksOf } from '../support/anchors.ts';
import { mailChanges } from '../support/mailed-texts.ts';
import { members } from '../support/model-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { flipped } from '../support/vectors.ts';

const backup = new TwinChain().extend();
const lost = backup.fork().extend(2);
const restored = backup.fork().restart().extend();
const changed = backup
  .fork()
  .reconfigure({ consenters: members.slice(1, 5) })
  .extend();
const { genesis } = backup;
const stranger = new SignedChain(4);
stranger.extend('first');

const receiptOf = ({ blocks }: TwinChain | SignedChain) =>
  makeReceipt(crypto, {
    channel: 'main',
    genesisHash: toHex(channelConfig(crypto, blocks[0]!).hash),
    blockBytes: blocks.at(-1)!,
    index: 0,
    configBlocks: configBlocksOf(blocks.slice(0, -1)),
  })!;

const reasonOf = (verdict: { ok: true } | { ok: false; reason: string }) =>
  verdict.ok ? 'ok' : verdict.reason;

t.test('receipt: each rejection has its reason', async (t) => {
  const receipt = receiptOf(lost);
  const [first, second] = receipt.signatures;
  const falseSignatures = receipt.signatures.with(0, { ...first!, signature: second!.signature });
  const retired = anchorOf(backup.fork().restart({ consenters: members.slice(3) }).blocks);
  for (const [reason, input, trusted = genesis] of [
    ['forged', { ...receipt, signatures: falseSignatures }],
    ['forged', { ...receipt, signatures: falseSignatures }, anchorOf(restored.blocks)],
    ['forged', { ...receipt, id: '00'.repeat(32) }],
    ['damaged', { ...receipt, amount: 1000 }],
    ['damaged', { ...receipt, metadataValue: receipt.metadataValue.slice(1) }],
    ['damaged', { ...receipt, channel: undefined }],
    ['damaged', JSON.stringify(receipt)],
    ['damaged', receipt, anchorOf(restored.blocks).subarray(0, 300)],
    ['other-chain', receiptOf(stranger)],
    ['unproven', { ...receiptOf(stranger), genesisHash: receipt.genesisHash }],
    ['unproven', { ...receipt, version: 2 }],
    ['abandoned', receipt, anchorOf(restored.blocks)],
    ['abandoned', receiptOf(changed), anchorOf(restored.blocks)],
    ['forged', { ...receipt, envelope: receiptOf(backup).envelope }, anchorOf(restored.blocks)],
    ['forged', { ...receiptOf(changed), index: 1 }, anchorOf(restored.blocks)],
    ['unproven', { ...receiptOf(changed), members: receipt.members }],
    ['unproven', receipt, retired],
    ['unproven', receipt, anchorOf(changed.blocks)],
  ] as const)
    t.equal(reasonOf(verifyReceipt(crypto, input, trusted)), reason);
});

t.test('receipt: a mailed one is read, and two in one file are not', async (t) => {
  const receipt = receiptOf(changed);
  const text = `${JSON.stringify(receipt, undefined, 2)}\n`;
  for (const [name, change] of Object.entries(mailChanges))
    t.strictSame(parseSavedJson(change(text)), receipt, name);
  for (const damaged of [text + text, text.slice(0, -10), ''])
    t.throws(() => parseSavedJson(damaged), /is not JSON/);
});

t.test('blocks: each rejection has its reason', async (t) => {
  const judge = (...blocks: readonly Uint8Array[]) => {
    const verifier = new ChainVerifier({ crypto, genesis });
    return reasonOf(blocks.map((bytes) => verifier.verifyBlock(bytes)).at(-1)!);
  };
  const block = lost.blocks[2]!;
  t.equal(judge(block.subarray(0, -5)), 'damaged');
  t.equal(judge(flipped(block, 200)), 'forged');
  t.equal(judge(changed.blocks[3]!), 'other-members');
  t.equal(judge(new TwinChain().extend().blocks[1]!), 'other-chain');
  t.equal(judge(stranger.blocks[1]!), 'unproven');
  t.equal(judge(backup.fork().extend().blocks[2]!, lost.blocks[3]!), 'replaced');
});

t.test('verify chain: a folder may have copies, and the files of its system', async (t) => {
  const folder = await makeTempFolder(t);
  writeFileSync(join(folder, '.DS_Store'), 'x');
  writeFileSync(join(folder, 'copy of 1'), lost.blocks[1]!);
  for (const number of [0, 1, 3]) writeFileSync(join(folder, `${number}`), lost.blocks[number]!);
  t.equal(await verifyChain(folder, genesis, () => {}), 'expected block 2, got block 3 (damaged)');
  writeFileSync(join(folder, '2'), lost.blocks[2]!);
  t.match(await verifyChain(folder, genesis, () => {}), { head: { height: 4 } });
});

t.test('verify: the commands end with the reason, and --json prints nothing', async (t) => {
  const home = await makeTempFolder(t);
  const [trusted, given] = [join(home, 'trusted'), join(home, 'given')];
  writeFileSync(trusted, anchorOf(restored.blocks));
  const verify = (what: string, input: string | Uint8Array, ...flags: string[]) => {
    writeFileSync(given, input);
    return verbatim(['verify', what, given, '--genesis', trusted, ...flags], {
      VERBATIM_HOME: home,
    });
  };
  const result = await verify('receipt', JSON.stringify(receiptOf(lost)), '--json');
  t.match(result, { code: 6, stderr: /restart at block 2 \(abandoned\)\.\n$/ });
  t.equal(result.stdout, '');
  t.match(await verify('block', Buffer.from(restored.blocks[3]!).toString()), {
    code: 6,
    stderr: /as text.*\(damaged\)\.\n$/,
  });
  t.match(await verify('block', genesis), { code: 0, stdout: /is the trusted/ });
  t.match(await verify('anchor', anchorOf(changed.blocks)), { code: 6, stderr: /\(abandoned\)/ });
  t.match(await verify('anchor', anchorOf(changed.blocks).subarray(0, 300)), {
    code: 6,
    stderr: /cut off.*\(damaged\)/,
  });
});

t.test('verify: names a file that is packed, wrapped or of another kind', async (t) => {
  const home = await makeTempFolder(t);
  const [trusted, given] = [join(home, 'trusted'), join(home, 'given')];
  writeFileSync(trusted, genesis);
  const receipt = JSON.stringify(receiptOf(lost));
  const anchor = Buffer.from(anchorOf(restored.blocks)).toString();
  const cases = [
    ['receipt', gzipSync(receipt), /given is compressed/],
    ['receipt', JSON.stringify({ ...receiptOf(lost), _id: 7 }), /field "_id"/],
    ['receipt', anchor, /given is an anchor/],
    ['receipt', restored.blocks[1]!, /given is a block/],
    ['block', receipt, /given is a receipt/],
    ['anchor', JSON.stringify(anchor), /jq -r/],
    ['anchor', '', /given is empty/],
  ] as const;
  for (const [command, content, stderr] of cases) {
    writeFileSync(given, content);
    const args = ['verify', command, given, '--genesis', trusted];
    const result = await verbatim(args, { VERBATIM_HOME: home });
    t.match(result, { code: 6, stderr });
    t.match(result.stderr, /\(damaged\)\.\n$/);
  }
});
