import t from 'tap';
import { RemoteChain as RestChain } from '../../client/transport/remote-chain.ts';
import { contentBytesMax } from '../../ledger/config/limits.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { ConfigHistory } from '../../orderer/epoch/config-history.ts';
import { ChainFollower, type RemoteChain } from '../../orderer/reconfiguration/chain-follower.ts';
import { FakePort, Writer } from '../support/fake-port.ts';
import { inlineBlockVerifier } from '../support/inline-block-verifier.ts';
import { memoryStore } from '../support/memory-store.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { startTestApi } from '../support/test-api.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

/** Serves these blocks, which may be extended later. */
function createRemote(blocks: readonly Uint8Array[]): RemoteChain {
  return {
    name: 'remote',
    height: async () => blocks.length,
    blocks: async (from, countMax) => blocks.slice(from, from + countMax),
    close: () => {},
  };
}

type Chains = Readonly<Record<string, RemoteChain>>;

/**
 * A follower with this ledger, or with one that has only block 0. The remote chain named `n` is
 * known from config `n` on, and `0 only` in config 0. Those named `#id` and `#id again` belong to that consenter.
 */
async function startFollower(
  genesis: Uint8Array,
  chains: Chains,
  store = memoryStore(crypto),
  mayPrune = false,
) {
  const { config, hash } = readGenesis(crypto, genesis);
  const envelopeIds = new Uint8Array(0);
  store.append({ number: 0, headerHash: hash, parts: [genesis], envelopeIds });
  const configs = new ConfigHistory(config);
  await configs.load(crypto, store);
  const rejectedChains: unknown[] = [];
  const reasons: unknown[] = [];
  const follower = new ChainFollower({
    crypto,
    configs,
    genesis: hash,
    mayPrune: () => mayPrune,
    summaries: { async keep() {}, want() {} },
    store,
    blockVerifier: inlineBlockVerifier(crypto),
    log: ({ level, from, why }) => {
      if (level === 'info') return;
      rejectedChains.push(from);
      reasons.push(why);
    },
    port: {
      addresses: ({ sequence }) =>
        Object.keys(chains).filter((name) =>
          name === '0 only' ? sequence === 0 : name <= String(sequence),
        ),
      addressesOf: ({ id }) => [`#${id}`, `#${id} again`],
      open: (name) => chains[name] as RemoteChain,
      onConflict: () => undefined,
      append: (block) => store.append(block),
    },
  });
  t.teardown(() => follower.close());
  /** Ticks until the ledger has this height. */
  const reach = async (height: number): Promise<void> => {
    while (store.height < height) {
      await new Promise(setImmediate);
      follower.tick();
    }
  };
  return { follower, store, configs, rejectedChains, reasons, reach };
}

t.test('chain follower: verifies each block under its own config', async (t) => {
  const chain = new SignedChain(4);
  for (let i = 0; i < 5; i++) chain.extend(`old ${i}`);
  chain.reconfigure(7);
  chain.extend('new');
  const { follower, store, configs, reach } = await startFollower(chain.blocks[0]!, {
    0: createRemote(chain.blocks),
  });
  await reach(chain.height);
  t.equal(configs.newest.block, 6);
  t.equal(follower.config.consenters.length, 7);
  t.equal(follower.isBusy, false);
  chain.extend('newer');
  chain.reconfigure(4);
  await reach(chain.height);
  t.equal(configs.newest.block, 9);
  t.match(await store.block(8), { bytes: chain.blocks[8] });
});

t.test(
  'chain follower: is behind until the others have answered and it has their blocks',
  async (t) => {
    const chain = new SignedChain(4);
    chain.extend('old');
    const { follower, reach } = await startFollower(chain.blocks[0]!, {
      0: createRemote(chain.blocks),
    });
    t.equal(follower.isBehind, true);
    await reach(chain.height);
    t.equal(follower.isBehind, false);
  },
);

t.test('chain follower: repairs damaged config blocks first', async (t) => {
  const chain = new SignedChain(4);
  chain.extend('old');
  chain.reconfigure(4);
  chain.extend('new');
  const { store, reach } = await startFollower(chain.blocks[0]!, {
    0: createRemote(chain.blocks),
  });
  await reach(4);
  store.damage(2);
  chain.extend('newer');
  const again = await startFollower(chain.blocks[0]!, { 0: createRemote(chain.blocks) }, store);
  t.strictSame(again.configs.unreadableBlocks, [2]);
  await again.reach(5);
  t.equal(again.configs.newest.block, 2);
  t.match(await store.block(2), { bytes: chain.blocks[2] });
  t.strictSame([again.rejectedChains, again.configs.unreadableBlocks], [[], []]);
});

t.test('chain follower: rejects a block signed by consenters that were replaced', async (t) => {
  const chain = new SignedChain(4);
  const { signers } = chain;
  chain.reconfigure(4);
  const known = chain.blocks.slice();
  chain.signers = signers;
  chain.extend('signed by the old consenters');
  const { reach, store, rejectedChains } = await startFollower(chain.blocks[0]!, {
    0: createRemote(chain.blocks),
  });
  await reach(2);
  t.equal(store.height, known.length);
  t.strictSame(rejectedChains, ['remote']);
});

t.test('chain follower: uses the addresses in the newest config', async (t) => {
  const chain = new SignedChain(4);
  chain.reconfigure(4);
  const known = chain.blocks.slice();
  chain.extend('only the new consenters have this');
  const { reach, store } = await startFollower(chain.blocks[0]!, {
    0: createRemote(known),
    1: createRemote(chain.blocks),
  });
  await reach(3);
  t.equal(store.height, 3);
});

t.test('chain follower: an address that is no longer listed claims no pruning', async (t) => {
  const chain = new SignedChain(4);
  chain.reconfigure(4);
  const moved = { ...createRemote(chain.blocks), oldest: 9 };
  const { follower, reach, reasons } = await startFollower(chain.blocks[0]!, {
    '0 only': { ...moved, name: 'old address' },
    1: { ...moved, name: 'new address' },
  });
  await reach(2);
  for (let ticks = 0; ticks < 30; ticks++) follower.tick();
  t.strictSame(reasons, [], 'two claims would be reported at once');
});

t.test('chain follower: a response may have a block that only a later config allows', async (t) => {
  const chain = new SignedChain(4, 0, { blockBytesMax: 20_000 });
  chain.reconfigure(4, { batchBytesMax: contentBytesMax });
  chain.extend('x'.repeat(6e6));
  const blocks: RemoteChain['blocks'] = async (from, countMax, bytesMax) => {
    const response = chain.blocks.slice(from, from + countMax);
    if (Buffer.concat(response).length > bytesMax) t.fail('the response is refused');
    return response;
  };
  const remote = { ...createRemote(chain.blocks), blocks };
  await (await startFollower(chain.blocks[0]!, { 0: remote })).reach(chain.height);
});

t.test('chain follower: follows a chain over REST, with another address unreachable', async (t) => {
  const port = new FakePort();
  const writer = new Writer();
  for (const data of ['a', 'b', 'c']) port.main.extend(writer.envelope(data));
  const { url } = await startTestApi(t, port);
  const block = await port.main.block(0);
  const genesis = 'bytes' in block ? block.bytes : new Uint8Array(0);
  const dead = new RestChain('http://127.0.0.1:2', 'main');
  const { reach, store } = await startFollower(genesis, {
    '': dead,
    0: new RestChain(url, 'main'),
  });
  await reach(4);
  port.main.extend(writer.envelope('d'));
  await reach(5);
  t.equal(store.height, 5);
});

t.test(
  'chain follower: a height that is not delivered counts only if b+1 orderers claim it',
  async (t) => {
    const chain = new SignedChain(4);
    for (let i = 0; i < 10; i++) chain.extend('data');
    const waiting: (() => void)[] = [];
    const responders: Record<string, RemoteChain['blocks']> = {
      failing: () => Promise.reject(new Error('failed')),
      silent: () => new Promise(() => {}),
      trickling: (from) =>
        new Promise((resolve) => waiting.push(() => resolve(chain.blocks.slice(from, from + 1)))),
    };
    for (const [name, blocks] of Object.entries(responders)) {
      for (const second of ['#1 again', '#2']) {
        const claim = () => ({ ...createRemote([]), height: async () => 1e9, blocks });
        const { follower } = await startFollower(chain.blocks[0]!, {
          '#1': claim(),
          [second]: claim(),
          '#3': createRemote(chain.blocks.slice(0, 1)),
        });
        for (let tick = 1; tick < 350; tick++) {
          if (tick % 100 === 0) for (const respond of waiting.splice(0)) respond();
          await new Promise(setImmediate);
          follower.tick();
        }
        t.equal(follower.isBehind, second === '#2', `${name}, ${second}`);
      }
    }
  },
);

t.test(
  'chain follower: a source that fails briefly, or that none contradicts, stays ahead',
  async (t) => {
    const [genesis] = new SignedChain(4).blocks;
    const blocks = () => Promise.reject(new Error('failed'));
    const failing = { ...createRemote([]), height: async () => 9, blocks };
    for (const [ticks, others] of [
      [20, { '#2': createRemote([genesis!]) }],
      [350, {}],
    ] as const) {
      const { follower } = await startFollower(genesis!, { '#1': failing, ...others });
      for (let tick = 0; tick < ticks; tick++) {
        await new Promise(setImmediate);
        follower.tick();
      }
      t.ok(follower.isBehind, `after ${ticks} ticks`);
    }
  },
);

t.test('chain follower: waits for a silent orderer only until a quorum has answered', async (t) => {
  const { blocks } = new SignedChain(4);
  for (const third of ['#2 again', '#3']) {
    const { follower } = await startFollower(blocks[0]!, {
      ...Object.fromEntries(['#1', '#2', third].map((name) => [name, createRemote(blocks)])),
      '#4': { ...createRemote(blocks), height: () => new Promise(() => {}) },
    });
    await new Promise(setImmediate);
    t.equal(follower.isBehind, third !== '#3');
  }
});

t.test(
  'chain follower: judges no block by the old config while a skip deletes files',
  async (t) => {
    const chain = new SignedChain(4, 0, { pruning: 'allowed' });
    chain.reconfigure(4);
    for (let i = 0; i < 4; i++) chain.extend(`${i}`);
    const createPruned = (name: string): RemoteChain => ({
      ...createRemote(chain.blocks),
      ...{ name, oldest: 4 },
      // It gives the kept blocks one by one.
      blocks: async (from, count) =>
        from < 4 && count > 1 ? [] : chain.blocks.slice(from, from + count),
    });
    const store = memoryStore(crypto);
    store.prune = async ({ oldest }) => {
      for (const block of chain.blocks.slice(1, oldest)) store.append(toNewBlock(block));
      for (let tick = 0; tick < 50; tick++) await new Promise(setImmediate);
    };
    const chains = { '#1': createPruned('#1'), '#2': createPruned('#2') };
    const { reach, reasons } = await startFollower(chain.blocks[0]!, chains, store, true);
    await reach(chain.height);
    t.strictSame(reasons, []);
  },
);
