/**
 * Four orderers with folders on a real disk, which run in this process. Tests damage the files of one. The last one
 * votes correctly, but never sends a block that it is asked for.
 */
import { strict as assert } from 'node:assert';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diskFolder } from '../../base/io/disk.ts';
import { pollUntil, sleep } from '../../base/waits.ts';
import { readEnvelopeIds } from '../../ledger/bulk/block-data-reader.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { encodeEnvelope, encodeList, encodePayload } from '../../ledger/envelope.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { mergeRuns } from '../../ledger/store/merge-runs.ts';
import { MemoryRun } from '../../ledger/store/run.ts';
import { configUpdate } from '../../ledger/updates/update.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { makeEvidence } from '../../ledger/verify/evidence.ts';
import { decodeBlocksResponse, encodeBlocksResponse } from '../../orderer/catch-up/peer-source.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import type { Epoch } from '../../orderer/epoch/epoch.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import type { RemoteChain, RemoteChains } from '../../orderer/reconfiguration/chain-follower.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { randomNonce } from '../../orderer/runtime/nonces.ts';
import { withStoppedChannel } from '../../orderer/scrub/checked-channel.ts';
import { scrubChannel } from '../../orderer/scrub/scrub-channel.ts';
import { takeStep } from '../../orderer/scrub/steps.ts';
import { type RunningOrderer, segmentBytesMin, startOrderer } from '../recovery/orderer-folders.ts';
import { MemoryNetwork } from '../support/memory-transport.ts';
import { administrator, envelopeOptions, members } from '../support/model-chain.ts';

const ids = [1, 2, 3, 4];
export const [victim, liar] = [3, 4];
const patienceMs = 30_000;

export async function waitUntil(event: string, hasHappened: () => boolean): Promise<void> {
  assert(await pollUntil(hasHappened, patienceMs), `waited in vain until ${event}`);
}

export class DiskCluster {
  readonly folder: string;
  readonly orderers = new Map<number, RunningOrderer>();
  readonly #networks = new Map<number, MemoryNetwork>();
  #reopening: Promise<void> | undefined;

  constructor(folder: string) {
    this.folder = folder;
  }

  homeOf = (id = victim): string => join(this.folder, String(id));

  get damaged(): RunningOrderer {
    return this.orderers.get(victim)!;
  }

  /** The orderers must be stopped. */
  copyTo(folder: string): DiskCluster {
    cpSync(this.folder, folder, { recursive: true });
    return new DiskCluster(folder);
  }

  #connect({ config, board }: Epoch, self: number) {
    const network =
      this.#networks.get(config.block) ??
      new MemoryNetwork({ n: ids.length, registerCount: board.registerCount });
    this.#networks.set(config.block, network);
    const transport = network.transport(self);
    const send = transport.send.bind(transport);
    if (self !== liar - 1) return transport;
    transport.send = (peer, kind, bytes) => {
      const response = kind === frameKinds.blocksResponse && decodeBlocksResponse(bytes);
      return send(peer, kind, response ? encodeBlocksResponse(response.from, []) : bytes);
    };
    return transport;
  }

  /** An orderer that misses the last block of an epoch has no peer left in it, and reads that block from these chains. */
  #remoteChainsOf(self: number): RemoteChains {
    const open = (name: string): RemoteChain => {
      const storeOf = () => this.orderers.get(Number(name))!.store;
      return {
        name,
        height: async () => storeOf().durableHeight,
        blocks: async (from, count, bytesMax) => storeOf().blocks(from, count, bytesMax),
        close() {},
      };
    };
    const addresses = () =>
      [...this.orderers.keys()].filter((id) => id !== self && id !== liar).map(String);
    return {
      addresses,
      addressesOf: ({ id }) => addresses().filter((each) => each === `${id}`),
      open,
    };
  }

  async start(started = ids): Promise<void> {
    for (const id of started) {
      const reopen = (): void => {
        this.#reopening ??= this.orderers
          .get(id)!
          .close()
          .then(() => this.start([id]))
          .finally(() => (this.#reopening = undefined));
      };
      const transport = (epoch: Epoch, self: number) => this.#connect(epoch, self);
      const host = { transport, reopen, remoteChains: this.#remoteChainsOf(id) };
      this.orderers.set(id, await startOrderer(this.homeOf(id), id, host, 'vote'));
    }
  }

  async stop(stopped = ids): Promise<void> {
    await this.#reopening;
    await Promise.all(stopped.map((id) => this.orderers.get(id)?.close()));
    for (const id of stopped) this.orderers.delete(id);
  }

  /** Orders blocks of 20 transactions, and waits until all running orderers have them on disk. */
  async order(count: number): Promise<void> {
    const { channel } = this.orderers.get(1)!.epochs.channel.config;
    const fields = { type: 0, channel, timestampMs: 0, creator: administrator.identity };
    const makeEnvelope = () =>
      encodeEnvelope(
        encodePayload({ ...fields, nonce: randomNonce(24), data: randomNonce(8) }),
        randomNonce(64),
      );
    await this.submit(Array.from({ length: 20 * count }, makeEnvelope));
  }

  async submit(envelopes: readonly Uint8Array[]): Promise<void> {
    const { epochs } = this.orderers.get(1)!;
    for (let at = 0; at < envelopes.length; at += 20) {
      const list = encodeList(envelopes.slice(at, at + 20));
      const result = await epochs.channel.admission.submit(list, {
        wait: 'certified',
        timeoutMs: patienceMs,
      });
      assert(result?.isComplete && result.rejectedCount === 0, JSON.stringify(result?.item(0)));
    }
    const { height, lastConfigBlock } = epochs.channel.state.chain;
    await waitUntil('all have the blocks', () =>
      [...this.orderers.values()].every(
        ({ store, epochs }) =>
          store.durableHeight >= height && epochs.channel.config.block >= lastConfigBlock,
      ),
    );
  }

  /** Resolves when the orderer has pruned a file. */
  async prune(id = victim): Promise<void> {
    const { pruneOldest } = this.orderers.get(id)!;
    for (let attempt = 1; ; attempt++) {
      const { kind } = await pruneOldest(0);
      if (kind === 'pruned') return;
      assert(attempt < 10, `pruning: ${kind}`);
      await this.order(4);
    }
  }

  /** As `verbatim scrub` does it. */
  async scrub(timeoutMs = patienceMs) {
    const messages: string[] = [];
    const onMessage = (message: string) => messages.push(message);
    const folder = this.homeOf();
    const take = async (step: number) => {
      await this.#reopening;
      return this.damaged.scrub(step);
    };
    const result = this.orderers.has(victim)
      ? await scrubChannel(take, onMessage, timeoutMs)
      : await withStoppedChannel(
          { folder, genesisFile: join(folder, 'genesis.block'), orderer: victim },
          onMessage,
          (channel) => scrubChannel((step) => takeStep(channel, step), onMessage, 0),
        );
    return { ...result, messages };
  }

  /** Rejects unless the damaged orderer proves its oldest and its newest transaction, and prunes. */
  async useDamagedOrderer(): Promise<void> {
    await this.order(1);
    const { store, epochs } = this.damaged;
    for (const block of [store.oldest, store.height - 1]) {
      const prove = () => epochs.transparencyLog.proveEntry({ block, index: 0 });
      let proof = await prove();
      // A lost tree first continues from the summary, and then gets an earlier start from the others.
      for (let waitedMs = 0; 'refusal' in proof && waitedMs < patienceMs; waitedMs += 100)
        proof = await sleep(100).then(prove);
      assert('checkpoint' in proof, JSON.stringify(proof));
    }
    await this.prune();
    assert(!epochs.channel.consensus.recovering, 'it votes');
  }
}

/** A ledger writes its first file of the index only after 8,000 blocks, or 260,000 transactions. */
async function writeIndexRun({ store }: RunningOrderer, home: string): Promise<void> {
  const run = new MemoryRun(store.oldest);
  for (const block of await store.blocks(store.oldest, 1_000, 2 ** 30))
    run.addBlock(readEnvelopeIds(crypto, block), 32);
  run.sort();
  const file = await mergeRuns(
    diskFolder(join(home, 'ledger/index')),
    [run],
    new AbortController().signal,
  );
  await file?.closeWhenIdle();
}

function signCheckpoint(content: number) {
  const signed = Buffer.concat([
    Buffer.from('verbatim/checkpoint/1'),
    Buffer.alloc(40),
    Buffer.of(content),
  ]);
  return { signed, signature: members[liar - 1]!.signer.sign(signed) };
}

/** Returns a stopped cluster that has pruned past a config block, and two earlier states of it. */
export async function createClusters(parent: string, channel: string) {
  const cluster = new DiskCluster(join(parent, channel));
  const sizes = {
    window: 4,
    checkpointInterval: 2,
    depth: 2,
    duplicateWindow: 40,
    batchEnvelopesMax: 20,
    blockEnvelopesMax: 20,
  };
  const block = makeGenesis({
    ...{ channel, writers: 'anyone', administrators: [administrator.identity], ...envelopeOptions },
    consenters: members.slice(0, ids.length).map(({ counter: _, ...member }) => member),
    settings: { ...sizes, pruning: 'allowed', strictBlocks: true, proofs: true, hardened: true },
  });
  const { hash: genesis } = readGenesis(crypto, block);
  for (const id of ids) {
    const home = diskFolder(cluster.homeOf(id));
    mkdirSync(home.path, { recursive: true });
    writeFileSync(join(home.path, 'genesis.block'), block);
    writeFileSync(join(home.path, 'format'), '6\n');
    await Promise.all([createIncarnation(home), createStore(home)]);
    await createJournal({ folder: home.folder('journal'), orderer: id, genesis, segmentBytesMin });
  }
  /** Each start begins a file of blocks. */
  const run = async (name: string, use: () => Promise<void>): Promise<DiskCluster> => {
    await cluster.start();
    await use().finally(() => cluster.stop());
    return cluster.copyTo(join(parent, `${channel}-${name}`));
  };
  const early = await run('early', async () => {
    await cluster.order(2);
    await cluster.submit([
      configUpdate(
        crypto,
        block,
        { settings: { referencesMax: 17 } },
        [administrator],
        envelopeOptions,
      ),
    ]);
    await cluster.order(2);
  });
  const whole = await run('whole', async () => {
    await cluster.order(14);
    cluster.damaged.evidence.add(
      makeEvidence(liar, 'checkpoint', [signCheckpoint(1), signCheckpoint(2)], 0),
    );
  });
  const pruned = await run('pruned', async () => {
    for (const id of ids) await cluster.prune(id);
    await cluster.order(14);
    await writeIndexRun(cluster.damaged, cluster.homeOf());
  });
  return { early, whole, pruned };
}
