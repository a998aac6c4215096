import t from 'tap';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { BlockRepair } from '../../orderer/catch-up/block-repair.ts';
import { encodeBlocksResponse } from '../../orderer/catch-up/peer-source.ts';
import { ByteReader } from '../../orderer/encoding/bytes.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { memoryStore } from '../support/memory-store.ts';
import { TestCluster } from '../support/test-cluster.ts';

const { genesisBlock } = new TestCluster(4);
const { config, hash: genesis } = readGenesis(crypto, genesisBlock);
const empty = new Uint8Array(0);

/** A ledger whose only block is damaged, and the peers that its repair sends requests to. */
function createDamagedLedger() {
  const store = memoryStore(crypto);
  store.append({ number: 0, headerHash: genesis, parts: [genesisBlock], envelopeIds: empty });
  const requestedPeers: number[] = [];
  const logged: string[] = [];
  const configs = new ConfigHistory(config);
  const repair = new BlockRepair({
    onFatal: (error) => {
      throw error;
    },
    crypto,
    configs,
    genesis,
    store,
    transport: {
      send: (to: number, _kind, wanted) => {
        t.equal(new ByteReader(wanted).u64(), 0);
        requestedPeers.push(to);
        return true;
      },
    },
    peers: [1, 2, 3],
    log: ({ message }) => logged.push(message),
  });
  store.damage(0);
  return { store, configs, repair, requestedPeers, logged };
}

const response = (...blocks: Uint8Array[]) => encodeBlocksResponse(0, blocks);

t.test(
  'block repair: a damaged block is requested when it is read, and replaced by a valid copy',
  async (t) => {
    const { store, repair, requestedPeers } = createDamagedLedger();
    t.equal(repair.isBusy, false);
    t.match(await store.block(0), { kind: 'damaged' });
    await repair.firstDamage;
    t.strictSame(requestedPeers, [1]);
    const repaired = repair.waitForRepair(0);
    t.equal(repair.onBlocksResponse(2, response(genesisBlock)), undefined, 'peer 2 was not asked');
    t.equal(repair.onBlocksResponse(1, response(genesisBlock)), true);
    await repaired;
    t.match(await store.block(0), { kind: 'block' });
  },
);

t.test('block repair: an invalid copy is rejected, and the next peer is asked', async (t) => {
  const { store, repair, requestedPeers } = createDamagedLedger();
  await store.block(0);
  const wrong = new TestCluster(4).genesisBlock;
  t.equal(repair.onBlocksResponse(1, response(wrong)), false);
  while (requestedPeers.length < 2) repair.tick();
  t.strictSame(requestedPeers, [1, 2]);
  t.match(await store.block(0), { kind: 'damaged' });
});

t.test(
  'block repair: a peer that answers three times does not end the request to the next one',
  async (t) => {
    const { store, repair, requestedPeers } = createDamagedLedger();
    await store.block(0);
    t.equal(repair.onBlocksResponse(1, response()), true);
    for (let times = 0; times < 2; times++)
      t.equal(repair.onBlocksResponse(1, response()), undefined);
    await new Promise((resolve) => setImmediate(resolve));
    t.strictSame(requestedPeers, [1, 2]);
  },
);

t.test('block repair: when no peer has a valid copy, it pauses and logs an error', async (t) => {
  const { store, repair, requestedPeers, logged } = createDamagedLedger();
  await store.block(0);
  const repaired = repair.waitForRepair(0);
  for (const peer of [1, 2, 3]) {
    t.equal(requestedPeers.at(-1), peer);
    t.equal(repair.onBlocksResponse(peer, response()), true);
    await new Promise((resolve) => setImmediate(resolve));
  }
  t.match(logged.at(-1), /no peer returned a valid copy/);
  t.equal(repair.isBusy, false);
  await store.block(0);
  t.equal(requestedPeers.length, 3, 'reading the block again sends no request during the pause');
  for (let ticks = 0; ticks < 100; ticks++) repair.tick();
  await repaired;
  await store.block(0);
  t.equal(requestedPeers.length, 4);
});

t.test('block repair: the config in a repaired block outlives the frame', async (t) => {
  const { store, configs, repair } = createDamagedLedger();
  const administrators: Uint8Array[] = [];
  configs.markRepaired = (_number, read) => void administrators.push(...read!.administrators);
  await store.block(0);
  const repaired = repair.waitForRepair(0);
  const frame = response(genesisBlock);
  repair.onBlocksResponse(1, frame);
  frame.fill(0);
  await repaired;
  t.strictSame(Buffer.concat(administrators), Buffer.concat(config.administrators));
});
