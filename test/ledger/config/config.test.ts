import t from 'tap';
import { toBase64, toHex } from '../../../base/text.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { type GenesisOptions, makeGenesis } from '../../../ledger/config/genesis.ts';
import { signaturePolicy } from '../../../ledger/config/policy.ts';
import { defaultSettings } from '../../../ledger/config/settings.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { ConfigError } from '../../../ledger/fabric/message.ts';
import { frameBytesMax } from '../../../orderer/transport/frames.ts';
import {
  fabricConfigBlocks,
  fabricGenesis,
  flipped,
  fromHex,
  vector,
} from '../../support/vectors.ts';

const anyKey = () => generateSigner('ed25519').signer.publicKeyPem;
const consenters = [1, 2, 3, 4].map((id) => ({
  id,
  host: '127.0.0.1',
  port: 8000 + id,
  mspId: 'Orderer',
  identity: generateSigner(id === 4 ? 'p256' : 'ed25519').signer.publicKeyPem,
}));
const writer = serializedIdentity('Client', 'pem');
const options: GenesisOptions = {
  channel: 'main',
  consenters,
  writers: [writer],
  administrators: [writer],
  timestampMs: 1_700_000_000_000,
  nonce: new Uint8Array(24).fill(7),
};
const ed25519Pem = (key: string) => {
  const der = toBase64(fromHex(`302a300506032b6570032100${key}`));
  return `-----BEGIN PUBLIC KEY-----\n${der}\n-----END PUBLIC KEY-----\n`;
};
const read = (bytes: Uint8Array) => channelConfig(nodeCrypto, bytes);

t.test('channel config: reads what makeGenesis wrote', async (t) => {
  const config = read(makeGenesis(options));
  t.match(config, { channel: 'main', sequence: 0, block: 0, consenters });
  t.strictSame(config.settings, defaultSettings);
  t.strictSame(config.writers, [writer]);
  t.strictSame(makeGenesis(options), makeGenesis(options), 'the same options make the same bytes');
});

t.test('genesis: the encoding of block 0 does not change between versions', async (t) => {
  const identity = ed25519Pem('d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a');
  const frozen = makeGenesis({
    ...options,
    consenters: [{ id: 1, host: 'localhost', port: 7050, mspId: 'Orderer', identity }],
  });
  t.equal(
    toHex(nodeCrypto.sha256(frozen)),
    'f9a288f7a2313cbe51ca254f1c872510ad1138b6c067aeb495fa2820589d0d15',
  );
});

t.test('channel config: has every setting of the genesis options', async (t) => {
  const settings = {
    window: 32,
    checkpointInterval: 8,
    depth: 4,
    batchEnvelopesMax: 100,
    batchBytesMax: 100_000,
    referencesMax: 7,
    blockEnvelopesMax: 700,
    blockBytesPreferred: 200_000,
    blockBytesMax: 400_000,
    envelopeBytesMax: 50_000,
    uncertifiedBytesMax: 1_000_000,
    duplicateWindow: 1_000,
    verify: 'all',
    pruning: 'allowed',
    fastPath: true,
    strictBlocks: true,
    hardened: true,
    proofs: false,
    faultModel: 'crash',
  } as const;
  const config = read(makeGenesis({ ...options, settings, writers: 'anyone' }));
  t.strictSame(config.settings, { ...settings, writers: 'anyone' });
  t.strictSame(config.writers, []);
});

t.test('channel config: default settings are reduced to fit the given ones', async (t) => {
  const { settings } = read(
    makeGenesis({
      ...options,
      settings: { window: 16, blockBytesMax: 50_000, blockEnvelopesMax: 10 },
    }),
  );
  t.match(settings, { checkpointInterval: 8, depth: 16, batchEnvelopesMax: 10 });
  t.match(settings, {
    batchBytesMax: 50_000,
    blockBytesPreferred: 50_000,
    envelopeBytesMax: 48_976,
  });
});

t.test('genesis: rejects a config that cannot work', async (t) => {
  const [first, ...others] = consenters as [(typeof consenters)[0], ...typeof consenters];
  const bad: [Partial<GenesisOptions>, RegExp][] = [
    [{ channel: 'Main' }, /invalid channel name/],
    [{ channel: '' }, /invalid channel name/],
    [{ consenters: [] }, /no consenters/],
    [
      {
        consenters: Array.from({ length: 65 }, (_, i) => ({
          ...first,
          id: i + 1,
          identity: anyKey(),
        })),
      },
      /at most 64 consenters/,
    ],
    [{ consenters: [first, first] }, /unique ID/],
    [{ consenters: [{ ...first, id: 0 }, ...others] }, /a unique ID above 0/],
    [
      { consenters: [{ ...first, identity: 'nobody' }] },
      /consenter 1 has no valid Ed25519 or P-256 key/,
    ],
    [{ settings: { window: 100 } }, /power of two/],
    // Larger vote boards would prevent orderers from connecting to each other.
    [{ settings: { window: 16_384 } }, /window .*at most 10922 for 4/],
    [{ settings: { window: 64, checkpointInterval: 33 } }, /half of window/],
    [{ settings: { window: 16, depth: 17 } }, /depth/],
    [{ settings: { referencesMax: 1_000_000 } }, /referencesMax .* 1 to 1024/],
    [{ settings: { blockEnvelopesMax: 10, batchEnvelopesMax: 11 } }, /batchEnvelopesMax/],
    [{ settings: { duplicateWindow: 100 } }, /duplicateWindow/],
    [{ settings: { envelopeBytesMax: 1024 * 1024 } }, /envelopeBytesMax/],
    [{ settings: { blockBytesMax: 1000, batchBytesMax: 5000 } }, /batchBytesMax/],
    [{ settings: { blockBytesMax: 2 ** 32 } }, /2\^32/],
    // Orderers could not send them to each other.
    [
      { settings: { blockBytesMax: 2 ** 25, batchBytesMax: frameBytesMax } },
      /batchBytesMax .* 1 to 7340032/,
    ],
    [{ settings: { blockBytesPreferred: frameBytesMax } }, /blockBytesPreferred .*at most/],
  ];
  for (const [changes, reason] of bad)
    t.throws(() => makeGenesis({ ...options, ...changes }), reason);
});

t.test(
  'channel config: reads the configs of a real Fabric channel, before and after updates',
  async (t) => {
    const [update, secondUpdate] = fabricConfigBlocks() as [Uint8Array, Uint8Array];
    const config = read(fabricGenesis);
    t.match(config, { channel: 'mychannel', sequence: 0, block: 0, writers: [] });
    t.strictSame(
      config.consenters.map(({ id, port, mspId, key }) => [id, port, mspId, key.algorithm]),
      [1, 2, 3, 4].map((id) => [id, 6049 + id, 'OrdererMSP', 'p256']),
    );
    t.match(config.settings, {
      writers: 'listed',
      window: 256,
      blockEnvelopesMax: 10,
      batchEnvelopesMax: 10,
    });
    t.match(read(update), { sequence: 1, block: 1 });
    t.match(read(secondUpdate), { sequence: 2, block: 2, settings: { blockEnvelopesMax: 20 } });
  },
);

t.test("policy: encodes the same bytes as Fabric's tools", async (t) => {
  const { consenters } = read(fabricGenesis);
  const identities = consenters.map(({ mspId, identity }) => serializedIdentity(mspId, identity));
  const [envelope] = parseBlock(fabricGenesis)?.data ?? [];
  t.ok(
    toHex(envelope as Uint8Array).includes(toHex(signaturePolicy(3, identities).value)),
    'BlockValidation',
  );
});

t.test('channel config: throws an Error for any bytes that are not a config block', async (t) => {
  t.throws(() => read(new Uint8Array(0)), /not a config block/);
  t.throws(() => read(vector('fabric/bft-nano/o1_block1.pb')), /not a config block/);
  const genesis = makeGenesis(options);
  for (let at = 0; at < genesis.length; at++) {
    try {
      read(flipped(genesis, at));
    } catch (error) {
      const isExpected = error instanceof ConfigError || (error as Error).constructor === Error;
      if (!isExpected) t.fail(`byte ${at}: ${error}`);
    }
  }
});
