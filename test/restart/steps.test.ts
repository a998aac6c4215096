import t from 'tap';
import { approvalsMax } from '../../ledger/config/approval.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeRequest, parseRequest } from '../../orderer/restart/steps.ts';

t.test('restart steps: an order has room for as many approvals as a config update', async (t) => {
  const { signer } = generateSigner('ed25519');
  const order = { kind: 'abstain', nonce: 'a', consenter: 1, challenge: 'b', serial: 1 } as const;
  const parseWith = (count: number) =>
    parseRequest(nodeCrypto, encodeRequest(nodeCrypto, order, Array(count).fill(signer)));
  t.equal(parseWith(approvalsMax)?.approvals.length, approvalsMax);
  t.equal(parseWith(approvalsMax + 1), undefined);
});
