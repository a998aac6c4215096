/** Blocks are fetched while the config in force at their numbers is not known. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { BlockRepair, repairFrom } from '../../orderer/catch-up/block-repair.ts';
import { CatchUp, type CatchUpDependencies } from '../../orderer/catch-up/catch-up.ts';
import { Download } from '../../orderer/catch-up/download.ts';
import { ledgerPort } from '../../orderer/catch-up/ledger-port.ts';
import { decodeBlocksRequest, encodeBlocksResponse } from '../../orderer/catch-up/peer-source.ts';
import type { CheckpointCertificate } from '../../orderer/consensus/types.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { ConfigHistory, keptBlocks } from '../../orderer/epoch/config-history.ts';
import type { LogEntry } from '../../orderer/observability/log.ts';
import { inlineBlockVerifier } from '../support/inline-block-verifier.ts';
import { memoryStore } from '../support/memory-store.ts';
import { raftChain } from '../support/raft-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

function createLedger(blocks: readonly Uint8Array[]) {
  const store = memoryStore(crypto);
  for (const block of blocks) store.append(toNewBlock(block));
  const { config, hash: genesis } = readGenesis(crypto, blocks[0]!);
  const blockVerifier = inlineBlockVerifier(crypto);
  return { crypto, store, genesis, blockVerifier, configs: new ConfigHistory(config) };
}

t.test(
  'download: a block is verified again if another download appends a config before it',
  async (t) => {
    for (const isForged of [false, true]) {
      const chain = new SignedChain(4);
      const { signers, config } = chain;
      chain.reconfigure(4);
      if (isForged) Object.assign(chain, { signers, config });
      chain.extend('data');
      const ledger = createLedger(chain.blocks.slice(0, 1));
      const { store } = ledger;
      const port = ledgerPort(ledger, { append: (block) => store.append(block), onConflict() {} });
      const reasons: string[] = [];
      const download = new Download({ ...port, onInvalidBlocks: (_, why) => reasons.push(why) });
      download.updateHeight({ blocks: () => new Promise(() => {}) }, 2);
      download.updateHeight({ blocks: async (from) => chain.blocks.slice(from) }, 3);
      await nextTurn();
      port.append(await port.verify(1, [chain.blocks[1]!]));
      download.tick();
      await nextTurn();
      t.strictSame([store.height, reasons.length], isForged ? [2, 1] : [3, 0]);
    }
  },
);

t.test('download: no block is judged while a damaged one may hide its config', async (t) => {
  const chain = new SignedChain(4);
  chain.reconfigure(4);
  for (let i = 0; i < 2; i++) chain.extend('data');
  const ledger = { ...createLedger(chain.blocks.slice(0, 3)), log() {} };
  const { store, configs } = ledger;
  store.damage(1);
  await configs.load(crypto, store);
  const port = ledgerPort(ledger, { append: (block) => store.append(block), onConflict() {} });
  const download = new Download({ ...port, onInvalidBlocks: (_, why) => t.fail(why) });
  const source = { blocks: async (from: number) => chain.blocks.slice(from) };
  download.updateHeight(source, 4);
  await nextTurn();
  t.equal(store.height, 3);
  await repairFrom(ledger, source);
  download.tick();
  await nextTurn();
  t.equal(store.height, 4);
});

t.test("catch-up: no peer is banned for the blocks of Fabric's Raft orderers", async (t) => {
  // As in a running channel, and unlike in an offline audit, this config accepts no block of Raft.
  const configs = new ConfigHistory(channelConfig(crypto, raftChain[0]!));
  const ledger = { ...createLedger(raftChain.slice(0, 2)), configs };
  const { store } = ledger;
  await configs.load(crypto, store);
  const requests: Uint8Array[] = [];
  const messages: string[] = [];
  const send = (_peer: number, kind: number, bytes: Uint8Array): boolean =>
    kind === frameKinds.blocksRequest && requests.push(bytes) > 0;
  const catchUp = new CatchUp({
    ...ledger,
    peers: [1],
    transport: { send },
    log: ({ message }: LogEntry) => messages.push(message),
    port: { onInvalidBlocks: () => t.fail('the peer is banned') },
  } as unknown as CatchUpDependencies);
  catchUp.start({ height: 4 } as CheckpointCertificate, [1]);
  store.damage(1);
  await store.block(1);
  catchUp.tick();
  for (const request of requests) {
    const { from, to } = decodeBlocksRequest(request)!;
    const response = encodeBlocksResponse(from, raftChain.slice(from, to));
    t.ok(catchUp.onFrame(1, frameKinds.blocksResponse, response));
    await nextTurn();
  }
  t.equal(messages.filter((message) => /invalid/.test(message)).length, 2, 'none is taken');
});

t.test('block repair: a damaged config comes first, and no correct peer is blamed', async (t) => {
  const chain = new SignedChain(4);
  const text = 'long enough for the damage to hit it'.repeat(50);
  chain.extend(text);
  chain.reconfigure(4);
  for (let i = 0; i < 3; i++) chain.extend(text);
  for (const damaged of [
    [3, 2],
    [4, 2],
    [5, 4, 3, 2, 1],
  ]) {
    const ledger = createLedger(chain.blocks);
    const { store, configs } = ledger;
    for (const number of damaged) store.damage(number);
    store.records = async () => []; // The database has lost them, too.
    await configs.load(crypto, store);
    const requests: [number, Uint8Array][] = [];
    const repair = new BlockRepair({
      ...ledger,
      peers: [1, 2, 3],
      transport: { send: (peer: number, _kind, bytes) => requests.push([peer, bytes]) > 0 },
      log() {},
      onFatal: (error) => t.error(error),
    });
    t.match(await store.block(damaged[0]!), { kind: 'damaged' });
    repair.tick();
    for (const [peer, request] of requests) {
      const { from, to } = decodeBlocksRequest(request)!;
      t.ok(repair.onBlocksResponse(peer, encodeBlocksResponse(from, chain.blocks.slice(from, to))));
      await nextTurn();
      repair.tick();
    }
    t.strictSame(configs.unreadableBlocks, []);
    for (const number of damaged) t.equal((await store.block(number)).kind, 'block');
  }
});

t.test(
  'block repair: lost configs are found if the others have pruned the blocks between',
  async (t) => {
    const chain = new SignedChain(4);
    const text = 'long enough for the damage to hit it'.repeat(50);
    for (let epoch = 0; epoch < 3; epoch++) {
      for (let i = 0; i < 3; i++) chain.extend(text);
      chain.reconfigure(4);
    }
    chain.extend(text);
    const configBlocks = [0, 4, 8, 12];
    const kept = keptBlocks(configBlocks, chain.height);
    const readPruned = (from: number) => (kept.includes(from) ? [chain.blocks[from]!] : []);
    type Ledger = ReturnType<typeof createLedger> & { log(): void };

    async function repairFromPeers(ledger: Ledger): Promise<void> {
      const requests: Uint8Array[] = [];
      const repair = new BlockRepair({
        ...ledger,
        peers: [1],
        transport: { send: (_peer, _kind, bytes) => requests.push(bytes) > 0 },
        onFatal: (error) => t.error(error),
      });
      repair.tick();
      for (const request of requests) {
        const { from } = decodeBlocksRequest(request)!;
        t.ok(repair.onBlocksResponse(1, encodeBlocksResponse(from, readPruned(from))));
        await nextTurn();
        repair.tick();
      }
    }
    const repairFromApi = (ledger: Ledger) =>
      repairFrom(ledger, { blocks: async (from) => readPruned(from) });

    // The newest lost block is an earlier config, the block before the newest one, or that one.
    for (const lastLost of [8, 11, 12]) {
      for (const repair of [repairFromPeers, repairFromApi]) {
        const ledger = { ...createLedger(chain.blocks), log() {} };
        const { store, configs } = ledger;
        for (let number = 1; number <= lastLost; number++) store.damage(number);
        store.records = async () => []; // The database has lost them, too.
        await configs.load(crypto, store);
        await repair(ledger);
        t.strictSame(configs.unreadableBlocks, []);
        t.strictSame(
          configs.upTo(chain.height).map(({ block }) => block),
          configBlocks,
        );
      }
    }
  },
);

t.test('block repair: a block without a quorum does not hide a lost config', async (t) => {
  const chain = new SignedChain(4);
  const text = 'long enough for the damage to hit it'.repeat(50);
  chain.extend(text);
  // The liar's block 3 names block 0 as the last config.
  const forged = Object.assign(chain.fork(), { signers: chain.signers.slice(0, 1) });
  for (let i = 0; i < 2; i++) forged.extend(text);
  chain.reconfigure(4);
  chain.extend(text);
  chain.reconfigure(4);
  const ledger = { ...createLedger(chain.blocks), log() {} };
  const { store, configs } = ledger;
  for (const number of [1, 2, 3]) store.damage(number);
  store.records = async () => [];
  await configs.load(crypto, store);
  const blocks = async (from: number) => (from === 3 ? [forged.blocks[3]!] : []);
  await t.rejects(repairFrom(ledger, { blocks }), /^block 3 /);
  t.strictSame(configs.unreadableBlocks, [1, 2, 3]);
});

t.test('config history: the record of a damaged newest block leads to the configs', async (t) => {
  const chain = new SignedChain(4);
  chain.reconfigure(4);
  chain.extend('long enough for the damage to hit it'.repeat(50));
  const { store, configs } = createLedger(chain.blocks);
  store.damage(2);
  await configs.load(crypto, store);
  t.strictSame([configs.newest.block, configs.unreadableBlocks], [1, []]);
});
