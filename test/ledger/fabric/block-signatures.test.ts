import t from 'tap';
import { type Block, hashData, headerHash, parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { headerTypes } from '../../../ledger/envelope.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import {
  type FabricConfig,
  fabricConfigOfBlock,
  readFabricConfig,
} from '../../../ledger/fabric/config.ts';
import { encodeConfig, equalConfigs, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { openEnvelope, parseConfigEnvelope } from '../../../ledger/fabric/envelopes.ts';
import { validateWrappedConfig } from '../../../ledger/fabric/update.ts';
import { equalBytes } from '../../../ledger/protobuf.ts';
import {
  fabricChain,
  fabricConfigBlocks,
  fabricGenesis,
  flipped,
  vector,
} from '../../support/vectors.ts';
import { configEnvelope, genesisConfig, newestConfigBlock } from './vectors.ts';

const mustParse = (bytes: Uint8Array): Block => {
  const block = parseBlock(bytes);
  if (block === undefined) throw new Error('a real block cannot be parsed');
  return block;
};

/** The chains that real BFT orderers wrote after the same block 0. */
const chains: Readonly<Record<string, readonly Uint8Array[]>> = {
  ...Object.fromEntries([1, 2, 3, 4].map((id) => [`bft-nano, orderer ${id}`, fabricChain(id)])),
  ...Object.fromEntries(
    [1, 2, 3, 4].map((id) => [
      `config-update, orderer ${id}`,
      [1, 2].map((number) => vector(`fabric/config-update/chain/o${id}_block${number}.pb`)),
    ]),
  ),
  'config-update, an earlier run': fabricConfigBlocks(),
};

t.test('block signatures: those of real BFT orderers satisfy peers of Fabric 3', async (t) => {
  for (const [name, blocks] of Object.entries(chains)) {
    let config = genesisConfig;
    let previous = mustParse(fabricGenesis);
    for (const bytes of blocks) {
      const block = mustParse(bytes);
      const { number, previousHash, dataHash } = block.header;
      const place = `${name}, block ${number}`;
      t.same(previousHash, headerHash(nodeCrypto.sha256, previous.header), place);
      t.same(dataHash, hashData(nodeCrypto.sha256, block.data), place);
      t.equal(verifyBlockSignatures(config, block), undefined, place);
      t.equal(
        verifyBlockSignatures(config, block, 'v2.5'),
        'signature set did not satisfy policy',
        'peers of Fabric 2.5 do not know consenter ids',
      );
      config = nextConfig(config, block) ?? config;
      previous = block;
    }
  }
});

function nextConfig(current: FabricConfig, { data }: Block): FabricConfig | undefined {
  const envelope = data[0] as Uint8Array;
  const result = validateWrappedConfig(nodeCrypto, current, envelope);
  return result.kind === 'update' ? result.next : undefined;
}

t.test(
  'block signatures: a change of any byte of header, value or signatures counts',
  async (t) => {
    const [bytes] = fabricChain(1) as [Uint8Array];
    const block = mustParse(bytes);
    const [slot] = block.metadata as [Uint8Array];
    for (let at = 0; at < slot.length; at++) {
      const changed = { ...block, metadata: [flipped(slot, at), ...block.metadata.slice(1)] };
      if (verifyBlockSignatures(genesisConfig, changed) === undefined) t.fail(`byte ${at}`);
    }
    for (const field of ['previousHash', 'dataHash'] as const) {
      for (let at = 0; at < 32; at++) {
        const header = { ...block.header, [field]: flipped(block.header[field], at) };
        if (verifyBlockSignatures(genesisConfig, { ...block, header }) === undefined) {
          t.fail(`${field}, byte ${at}`);
        }
      }
    }
    const header = { ...block.header, number: 2 };
    t.match(verifyBlockSignatures(genesisConfig, { ...block, header }), /did not satisfy/);
    t.match(verifyBlockSignatures(genesisConfig, { ...block, metadata: [] }), /no signatures/);
  },
);

/** Config blocks, and the config in force before each of them. */
function configBlocks(): readonly (readonly [FabricConfig, Uint8Array])[] {
  return Object.values(chains).flatMap((blocks) => {
    let config = genesisConfig;
    return blocks.flatMap((bytes) => {
      const current = config;
      const next = nextConfig(current, mustParse(bytes));
      config = next ?? config;
      return next ? [[current, bytes] as const] : [];
    });
  });
}

t.test('config blocks: the stored config is the one that the update leads to', async (t) => {
  const found = configBlocks();
  t.equal(found.length, 10);
  for (const [current, block] of found) {
    const stored = parseConfigEnvelope(
      openEnvelope(configEnvelope(block), headerTypes.config).data,
    );
    const result = validateWrappedConfig(nodeCrypto, current, configEnvelope(block));
    if (result.kind === 'rejected') throw new Error(result.why);
    t.ok(equalConfigs(parseConfig(result.config), parseConfig(stored.config)));
    t.equal(result.next.sequence, current.sequence + 1);
    t.ok(equalBytes(encodeConfig(parseConfig(stored.config)), result.config), 'one encoding');
  }
});

t.test('config blocks: a change of any byte of the envelope is refused', async (t) => {
  const envelope = configEnvelope(newestConfigBlock);
  const [current] = configBlocks().find(([, block]) => mustParse(block).header.number === 2) as [
    FabricConfig,
    Uint8Array,
  ];
  t.equal(validateWrappedConfig(nodeCrypto, current, envelope).kind, 'update');
  for (let at = 0; at < envelope.length; at += 29) {
    const result = validateWrappedConfig(nodeCrypto, current, flipped(envelope, at));
    if (result.kind !== 'rejected') t.fail(`byte ${at}`);
  }
});

t.test('config: a config is read again from its own encoding', async (t) => {
  for (const path of ['config-update', 'config-update2', 'config-update-raft']) {
    const config = fabricConfigOfBlock(nodeCrypto, vector(`fabric/${path}/configblock1.pb`));
    const encoded = encodeConfig(parseConfig(config.bytes));
    t.equal(encoded.length, config.bytes.length, path);
    const again = readFabricConfig(nodeCrypto, config.channel, encoded);
    t.ok(equalBytes(encodeConfig(parseConfig(again.bytes)), encoded), path);
  }
});
