/** Receipts that have a proof of the log in place of the block. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { toBase64, toHex } from '../../base/text.ts';
import { findLogReceipt } from '../../cli/client/receipts.ts';
import { Client } from '../../client/client.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { parseBlock } from '../../ledger/block.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId, serializedIdentity } from '../../ledger/envelope.ts';
import { encodeAnchor, followConfigs, readAnchor } from '../../ledger/verify/anchor.ts';
import { verifyReceipt } from '../../proofs/receipt.ts';
import { verbatim } from '../networks/command-line.ts';
import { serveLog } from '../proofs/served-log.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const createChain = () => new SignedChain(4, 1.7e12, { proofs: true });

/** Block 1 has three transactions, and block 2 replaces all keys. */
const chain = createChain();
chain.extend('of another customer', 'for the auditor', 'of a third customer');
const early = chain.fork();
chain.reconfigure(4);
chain.extend('later');

const genesis = chain.blocks[0]!;
const envelopes = parseBlock(chain.blocks[1]!)!.data;
const id = toHex(computeEnvelopeId(nodeCrypto.sha256, envelopes[1]!));

async function readReceipt(t: Test, served: SignedChain) {
  const { urls } = await serveLog(t, served);
  const client = new Client({ orderers: urls, trust: { crypto: nodeCrypto, genesis } });
  return (await findLogReceipt(client, id))!;
}

function judge(receipt: unknown, trusted = genesis): string {
  const verdict = verifyReceipt(nodeCrypto, receipt, trusted);
  return verdict.ok ? `block ${verdict.block}, index ${verdict.index}` : verdict.reason;
}

t.test('get receipt: discloses no other transaction, and verifies from block 0', async (t) => {
  const [{ urls }, home] = [await serveLog(t, chain), await makeTempFolder(t)];
  writeFileSync(join(home, 'genesis.block'), genesis);
  const online = { VERBATIM_HOME: home, VERBATIM_API: urls.join() };
  const got = await verbatim(['get', 'receipt', id], online);
  const disclosed = (text: string) => envelopes.map((each) => text.includes(toBase64(each)));
  t.strictSame([got.code, got.stderr, disclosed(got.stdout)], [0, '', [false, true, false]]);

  const offline = { VERBATIM_HOME: home };
  const verified = await verbatim(['verify', 'receipt'], offline, got.stdout);
  t.match(
    verified.stdout,
    /^block 1, index 1: [34] of 4 signatures valid\n.*\| for the auditor\n$/s,
  );

  const whole = await verbatim(['get', 'receipt', id, '--whole-block'], online);
  t.strictSame(disclosed(whole.stdout), [true, true, true]);
  const describe = async (receipt: string) => {
    const { stdout } = await verbatim(['verify', 'receipt', '--json'], offline, receipt);
    return { ...JSON.parse(stdout), signatures: 0 };
  };
  t.strictSame(await describe(got.stdout), await describe(whole.stdout), 'both say the same');

  writeFileSync(join(home, 'kept'), got.stdout);
  const since = await verbatim(['verify', 'chain', '--since', join(home, 'kept')], online);
  t.equal(since.stdout, 'The chain has the transaction of the receipt, in block 1 at index 1.\n');
});

t.test('receipt with a proof: no member can be changed', async (t) => {
  const receipt = await readReceipt(t, chain);
  t.equal(judge(receipt), 'block 1, index 1');
  for (const [change, reason] of [
    [{ index: 0 }, 'forged'],
    [{ header: { number: '3' } }, 'forged'],
    [{ id: '0'.repeat(64) }, 'forged'],
    [{ channel: 'other' }, 'forged'],
    [{ envelope: toBase64(envelopes[0]!) }, 'forged'],
    [{ members: { ...receipt.members, configBlock: '0' } }, 'forged'],
    [{ members: { configBlock: '0', blocks: [] } }, 'unproven'],
    [{ envelope: '' }, 'incomplete'],
    [{ inclusion: { kind: 'log', proof: receipt.inclusion.proof.slice(0, 200) } }, 'damaged'],
    [{ inclusion: undefined }, 'damaged'],
    [{ note: 'paid' }, 'damaged'],
    [{ version: 3 }, 'unproven'],
  ] as const)
    t.equal(judge({ ...receipt, ...change }), reason, Object.keys(change).join());
  t.equal(judge(receipt, createChain().blocks[0]!), 'other-chain');
});

t.test('receipt with a proof: it names no writer unless that one has signed', async (t) => {
  const [writer, stranger] = [generateSigner('ed25519').signer, generateSigner('ed25519').signer];
  const creator = serializedIdentity('ClientMSP', writer.publicKeyPem);
  const listed = new SignedChain(4, 1.7e12, { proofs: true }, [creator]);
  // A config that the receipt leaves out may have let anyone write.
  const ordered = [writer, stranger, { ...stranger, publicKeyPem: writer.publicKeyPem }].map(
    (signer) => createEnvelope({ channel: 'main', signer, data: Uint8Array.of(1) }),
  );
  listed.extendBy(...ordered);
  const client = new Client({ orderers: (await serveLog(t, listed)).urls });
  const findWriters = async (envelope: Uint8Array) => {
    const id = toHex(computeEnvelopeId(nodeCrypto.sha256, envelope));
    const verdict = verifyReceipt(nodeCrypto, await findLogReceipt(client, id), listed.blocks[0]!);
    return verdict.ok && verdict.writers;
  };
  t.strictSame(await Promise.all(ordered.map(findWriters)), ['listed', 'anyone', 'anyone']);
});

t.test('receipt with a proof: a trust anchor shuts out former keys', async (t) => {
  const config = followConfigs(nodeCrypto, readAnchor(nodeCrypto, genesis).config, [
    chain.blocks[2]!,
  ]);
  if (typeof config === 'string') throw new Error(config);
  const [before, after] = [await readReceipt(t, early), await readReceipt(t, chain)];
  t.equal(judge(before), 'block 1, index 1');
  t.equal(judge(before, encodeAnchor(config)), 'unproven');
  t.equal(judge(after, encodeAnchor(config)), 'block 1, index 1');
});
