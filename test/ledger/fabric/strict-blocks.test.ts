/** The setting `strictBlocks` in a channel under Fabric's rules. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { encodeFirstBlock } from '../../../ledger/config/first-block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { headerTypes, signedEnvelope } from '../../../ledger/envelope.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import type { ConfigGroup } from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import { proposeUpdate, wrapConfig } from '../../../ledger/fabric/update.ts';
import { restartRequest, validateUpdate } from '../../../ledger/updates/update.ts';
import { auditBlock } from '../../../ledger/verify/audit.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { changed, channelName, consenters, ordererOrg, policy, read } from './test-channel.ts';
import { bft, propose } from './test-consensus.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';

const timeMs = 1_700_000_000_000;
const headers = () => ({ channel: channelName, timestampMs: 0, nonce: randomBytes(24) });
const firstBlockOf = (root: ConfigGroup) => encodeFirstBlock(headers(), read(root).bytes, 1);
const signers = consenters.map(({ entry, identity }) => ({
  id: entry.id,
  signer: identity.signer,
}));
const { serialized: creator, signer } = consenters[0]!.identity;
const withStrict = (rule?: string) =>
  changed(
    bft,
    'Orderer/policies/VerbatimStrictBlocks',
    rule ? policy(metaPolicy('ANY', rule)) : undefined,
  );

t.test('strict blocks: a policy states them, and only its rule switches them off', async (t) => {
  const isStrict = (root: ConfigGroup) =>
    channelConfig(nodeCrypto, firstBlockOf(root)).settings.strictBlocks;
  t.strictSame([undefined, 'true', 'false', 'yes'].map(withStrict).map(isStrict), [
    false,
    true,
    false,
    false,
  ]);
  t.match(propose(withStrict(), withStrict('true')), { kind: 'update' });
  t.match(propose(withStrict('true'), withStrict('false')), { kind: 'update' });
  t.match(propose(withStrict('false'), withStrict()), { kind: 'update' });
  for (const rule of [undefined, 'yes'])
    t.match(propose(withStrict('true'), withStrict(rule)), {
      why: /keep it.*"ANY false"/,
    });
});

t.test(
  "strict blocks: Fabric's orderers may sign only until Verbatim's have ordered a config",
  async (t) => {
    const data = [
      signedEnvelope(signer, {
        ...headers(),
        type: headerTypes.message,
        creator,
        data: randomBytes(4),
      }),
    ];
    /** The blocks of Fabric's BFT orderers have a small count in the place of the time. */
    const auditAfter = (
      configBlock: Uint8Array,
      orderedBy: 'Fabric' | 'an earlier version' | 'this version',
    ) => {
      const config = channelConfig(nodeCrypto, configBlock);
      const block = certifiedBlock(configBlock, data, signers, {
        lastConfig: config.block,
        timeMs: orderedBy === 'Fabric' ? 1 : timeMs,
        epoch: orderedBy === 'this version' ? config.hash : undefined,
      });
      t.equal(verifyBlockSignatures(read(bft), parseBlock(block)!), undefined, 'peers accept it');
      return auditBlock(nodeCrypto, config, block);
    };
    const lastUpdate = updateEnvelope(computeUpdate(bft, withStrict('true')), [ordererOrg.admin]);
    const update = proposeUpdate(nodeCrypto, read(bft), lastUpdate);
    if (update.kind === 'rejected') throw new Error(update.why);
    const wrapped = wrapConfig({
      ...headers(),
      config: update.config,
      lastUpdate,
      creator,
      signer,
    });
    const [ofFabric, own] = [1, timeMs].map((timeMs) =>
      certifiedBlock(firstBlockOf(bft), [wrapped], signers, { lastConfig: 1, timeMs }),
    );
    t.type(auditAfter(ofFabric!, 'Fabric'), 'object');
    t.match(auditAfter(ofFabric!, 'an earlier version'), /names no chain/);
    for (const configBlock of [own!, firstBlockOf(withStrict('true'))]) {
      t.match(auditAfter(configBlock, 'Fabric'), /names no chain/);
      t.type(auditAfter(configBlock, 'this version'), 'object');
    }
  },
);

t.test(
  'strict blocks: a restart request is invalid in another chain with the same config',
  async (t) => {
    const [own, other] = [firstBlockOf(withStrict('true')), firstBlockOf(withStrict('true'))];
    const restart = { ...signers[0]!, nonce: randomBytes(24) };
    const request = restartRequest(nodeCrypto, own, restart, headers());
    t.match(validateUpdate(nodeCrypto, own, request, timeMs), { kind: 'update' });
    t.match(validateUpdate(nodeCrypto, other, request, timeMs), { why: /another chain or epoch/ });
  },
);
