import t from 'tap';
import { approveRestart, operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { startLoneOrderer } from '../support/lone-orderer.ts';
import { administrator, ModelChain, members } from '../support/model-chain.ts';

t.test('operator restart: an announcement ends when another block takes its number', async (t) => {
  const consenters = members.slice(0, 3).map(({ counter: _, ...member }) => member);
  const chain = new ModelChain('crash', consenters);
  const block = operatorRestartBlock(crypto, chain.config, chain.configBlock, [administrator]);
  const other = chain.certify(encodeEnvelope(Uint8Array.of(0x12, 0), Uint8Array.of(1)), 2);
  for (const appended of [block, other]) {
    const { restart } = (await startLoneOrderer(t, chain.blocks)).epochs;
    const approval = approveRestart(crypto, administrator.signer, block, restart.challenge);
    t.equal(await restart.announce(block, approval), undefined);
    t.ok(restart.isAnnounced);
    t.equal(await restart.append([appended]), undefined);
    t.equal(restart.isAnnounced, appended === block);
  }
});
