import t from 'tap';
import { toHex } from '../../../base/text.ts';
import { makeGenesis } from '../../../ledger/config/genesis.ts';
import { operatorRestartBlock } from '../../../ledger/config/operator-restart.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeEnvelope, serializedIdentity } from '../../../ledger/envelope.ts';
import { auditBlock, readGenesis } from '../../../ledger/verify/audit.ts';
import { Auditor } from '../../support/auditor.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { flipped } from '../../support/vectors.ts';

const [ann, bob, cem, ...orderers] = [1, 2, 3, 1, 2, 3, 4].map((id) => ({
  id,
  signer: generateSigner('ed25519').signer,
}));
const administrators = [ann!, bob!, cem!];
const genesis = makeGenesis({
  channel: 'main',
  consenters: orderers.map(({ id, signer }) => ({
    id,
    host: 'localhost',
    port: id,
    mspId: 'OrdererMSP',
    identity: signer.publicKeyPem,
  })),
  writers: 'anyone',
  administrators: administrators.map(({ signer }) => serializedIdentity('A', signer.publicKeyPem)),
  timestampMs: 0,
  nonce: new Uint8Array(24).fill(1),
});
const { config } = readGenesis(nodeCrypto, genesis);
const data = encodeEnvelope(Uint8Array.of(0x12, 0), Uint8Array.of(1));
const last = certifiedBlock(genesis, [data], orderers.slice(1), { timeMs: 7_000 });
const restart = (signers: typeof administrators, newest = last) =>
  operatorRestartBlock(nodeCrypto, config, newest, signers);

function auditor(...blocks: Uint8Array[]): Auditor {
  const auditor = new Auditor(nodeCrypto, genesis);
  for (const block of blocks) t.equal(auditor.check(block), undefined);
  return auditor;
}

t.test('operator restart: more than half of the administrators can sign the block', async (t) => {
  const good = restart([ann!, cem!]);
  const restartedChain = auditor(last, good);
  t.match(restartedChain.config, { sequence: 1, block: 2, consenters: config.consenters });
  const tip = auditor(last, restart([bob!, cem!])).tip;
  t.strictSame(
    restartedChain.tip,
    tip,
    'the header does not depend on which administrators signed',
  );
  const next = certifiedBlock(good, [data], orderers.slice(0, 3), { lastConfig: 2 });
  t.equal(restartedChain.check(next), undefined, 'consenters sign the next block');
});

t.test('operator restart: with strictBlocks, each salt begins another epoch', async (t) => {
  for (const strictBlocks of [true, false]) {
    const inForce = { ...config, settings: { ...config.settings, strictBlocks } };
    const tips = [1, 2].map((salt) => {
      const block = operatorRestartBlock(
        nodeCrypto,
        inForce,
        last,
        administrators,
        {},
        Uint8Array.of(salt),
      );
      const audited = auditBlock(nodeCrypto, inForce, block);
      return typeof audited === 'string' ? t.fail(audited) : toHex(audited.head.tip);
    });
    t.equal(new Set(tips).size, strictBlocks ? 2 : 1, 'earlier verifiers know no salt');
  }
});

t.test('operator restart: rejects other signers, and other positions in the chain', async (t) => {
  const chain = auditor(last);
  const check = (block: Uint8Array) => chain.check(block);
  t.match(check(restart([ann!])), /1 of the 2 signatures/);
  t.match(check(restart([ann!, ann!])), /two signatures/);
  t.match(check(restart(orderers.slice(0, 3))), /invalid signature/);
  t.match(check(restart([ann!, bob!], genesis)), /got block 1/);
  const good = restart([ann!, bob!]);
  for (let at = 0; at < good.length; at += 7) {
    if (check(flipped(good, at)) === undefined) t.fail(`byte ${at}`);
  }
});

t.test('operator restart: can replace lost consenters, and change nothing else', async (t) => {
  const { signer } = generateSigner('ed25519');
  const consenters = config.consenters.map((consenter) =>
    consenter.id < 4 ? consenter : { ...consenter, identity: signer.publicKeyPem },
  );
  const change = { consenters };
  const good = operatorRestartBlock(nodeCrypto, config, last, [ann!, cem!], change);
  const chain = auditor(last, good);
  t.equal(chain.config.consenters[3]?.identity, signer.publicKeyPem);
  const others = { ...change, settings: { ...config.settings, window: 64 } };
  const bad = operatorRestartBlock(nodeCrypto, config, last, [ann!, cem!], others);
  t.match(auditor(last).check(bad), /is signed by|signatures required|invalid signature/);
  const few = operatorRestartBlock(nodeCrypto, config, last, [ann!], change);
  t.match(auditor(last).check(few), /1 of the 2 signatures/);
});
