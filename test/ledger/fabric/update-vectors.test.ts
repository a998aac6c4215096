import t from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { parseEnvelope, parseHeaders } from '../../../ledger/envelope.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { equalConfigs, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { proposeUpdate, validateWrappedConfig } from '../../../ledger/fabric/update.ts';
import { getBytes } from '../../../ledger/protobuf.ts';
import { flipped, vector } from '../../support/vectors.ts';
import { batchSize, changed, readAs, value } from './test-channel.ts';
import {
  configEnvelope,
  genesisConfig,
  newestConfigBlock,
  type UpdateVector,
  updateVectors,
} from './vectors.ts';

/** Whether the sender may write, which orderers check before they read the update. */
function senderError(config: FabricConfig, bytes: Uint8Array): string | undefined {
  const { payload, signature } = parseEnvelope(bytes) ?? {};
  const headers = payload && parseHeaders(payload);
  if (headers === undefined || signature === undefined) return 'malformed';
  const signed = [{ data: payload as Uint8Array, identity: headers.creator, signature }];
  return config.evaluate('/Channel/Writers', signed);
}

t.test('update vectors: the answers are those of a Fabric orderer', async (t) => {
  const newest = fabricConfigOfBlock(nodeCrypto, newestConfigBlock);
  for (const { name, envelope, status, info } of updateVectors()) {
    if (name === 'env_wrong_channel') continue; // for a channel that the orderer does not have
    const current = name === 'repeat_after_commit' ? newest : genesisConfig;
    const denied = senderError(current, envelope);
    if (denied !== undefined) {
      const context = 'config update for existing channel did not pass initial checks';
      t.same([403, `${context}: ${denied}: permission denied`], [status, info], name);
      continue;
    }
    const result = proposeUpdate(nodeCrypto, current, envelope);
    if (result.kind === 'update') t.equal(200, status, name);
    else {
      t.equal(result.status, status, name);
      // Remarks may follow behind Fabric's text.
      t.equal(result.why.slice(0, info.length), info, name);
    }
  }
});

const find = (name: string) => updateVectors().find((each) => each.name === name) as UpdateVector;

t.test('update vectors: a valid update with any byte changed is refused', async (t) => {
  const { envelope } = find('huge');
  t.equal(senderError(genesisConfig, envelope), undefined);
  for (let at = 0; at < envelope.length; at++) {
    if (senderError(genesisConfig, flipped(envelope, at)) === undefined) t.fail(`byte ${at}`);
  }
});

t.test('update vectors: the signatures of administrators cover the update', async (t) => {
  const { envelope } = find('huge');
  t.equal(proposeUpdate(nodeCrypto, genesisConfig, envelope).kind, 'update');
  const { payload } = parseEnvelope(envelope) ?? { payload: envelope };
  const { data } = parseHeaders(payload) ?? { data: envelope };
  const update = getBytes(data, 1);
  t.ok(update.length > 50);
  const begin = update.byteOffset - envelope.byteOffset;
  for (let at = begin; at < begin + update.length; at++) {
    const result = proposeUpdate(nodeCrypto, genesisConfig, flipped(envelope, at));
    if (result.kind === 'update') t.fail(`byte ${at}`);
  }
});

t.test(
  'update vectors: updates of other channels lead to the config of their blocks',
  async (t) => {
    for (const folder of ['config-update2', 'config-update-raft']) {
      const bytes = vector(`fabric/${folder}/configblock1.pb`);
      const stored = fabricConfigOfBlock(nodeCrypto, bytes);
      const { sequence, channelGroup } = parseConfig(stored.bytes);
      const changedValue = channelGroup.groups.get('Orderer')?.values.get('BatchSize');
      const { version = 0 } = changedValue ?? {};
      t.ok(version > 0, folder);
      const before = { ...value(batchSize(10)), version: version - 1 };
      const previous = readAs(
        stored.channel,
        changed(channelGroup, 'Orderer/values/BatchSize', before),
        sequence - 1,
      );
      const result = validateWrappedConfig(nodeCrypto, previous, configEnvelope(bytes));
      if (result.kind === 'rejected') throw new Error(`${folder}: ${result.why}`);
      t.ok(equalConfigs(parseConfig(result.config), parseConfig(stored.bytes)), folder);
      t.equal(result.next.batchSize.maxMessageCount, 500);
    }
  },
);

t.test(
  'update vectors: peers of all versions accept the signature of a Raft orderer',
  async (t) => {
    const bytes = vector('fabric/config-update-raft/configblock1.pb');
    const config = fabricConfigOfBlock(nodeCrypto, bytes);
    const block = parseBlock(bytes) as NonNullable<ReturnType<typeof parseBlock>>;
    t.equal(verifyBlockSignatures(config, block), undefined);
    t.equal(verifyBlockSignatures(config, block, 'v2.5'), undefined);
    const [slot] = block.metadata as [Uint8Array];
    for (let at = 0; at < slot.length; at++) {
      const metadata = [flipped(slot, at), ...block.metadata.slice(1)];
      if (verifyBlockSignatures(config, { ...block, metadata }) === undefined) t.fail(`byte ${at}`);
    }
  },
);
