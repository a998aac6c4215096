import t from 'tap';
import { checkWriter } from '../../../fabric/channels/envelope-filters.ts';
import type { FabricConfig } from '../../../ledger/fabric/config.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { memoryConfig } from '../../support/fabric/organisation.ts';

t.test('envelope filters: the status of a denial does not depend on its wording', async (t) => {
  const envelope = { payload: empty, signature: empty, isCanonical: true };
  const statusOf = (changes: Partial<FabricConfig>) =>
    checkWriter(memoryConfig([], changes), envelope, empty)?.status;
  const policies = { find: () => undefined } as unknown as FabricConfig['policies'];
  t.equal(statusOf({ policies, evaluate: () => 'the channel lacks this policy' }), 400);
  t.equal(statusOf({ evaluate: () => 'could not find policy of this signer' }), 403);
});
