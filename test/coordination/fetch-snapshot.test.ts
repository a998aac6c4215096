/** What a new gateway and a backup make of a pruned chain when an orderer or a writer is Byzantine. */
import { randomBytes, randomInt } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { AppliedChain } from '../../coordination/chain/applied-chain.ts';
import { installEmptyTree, installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import {
  type Credentials,
  encodeSnapshot,
  writeSnapshot,
} from '../../coordination/chain/snapshot-file.ts';
import { lastStopName } from '../../coordination/chain/snapshots.ts';
import {
  gatewayNumbers,
  type Operation,
  writeOperation,
} from '../../coordination/state/operations.ts';
import { parseBlock } from '../../ledger/block.ts';
import { writeBundleHeader } from '../../ledger/coordination/bundle.ts';
import { JuteWriter } from '../../ledger/coordination/jute.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { fastestSigner } from '../../ledger/crypto/sodium.ts';
import { headerTypes, serializedIdentity, signedEnvelope } from '../../ledger/envelope.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { checkBackup, fetchTree, keptBlocks, startWriter } from './pruning-service.ts';
import { connectClient, keepGateway, textOf } from './service.ts';

const correctOrderers = (chain: MemoryChain, count: number) =>
  Array.from({ length: count }, () => chain.connect());
const balanceOf = (fetched: AppliedChain | undefined) => fetched?.state.tree.get('/balance')?.data;

function applyAll({ blocks, credentials: { crypto, genesis } }: MemoryChain): AppliedChain {
  const applied = AppliedChain.initial(crypto, genesis);
  for (const block of blocks.slice(1)) applied.append(block, () => {});
  return applied;
}

type Changes = {
  readonly balance?: string;
  readonly lacksConfigs?: boolean;
  readonly damage?: (file: Buffer) => void;
};

/** Writes a snapshot into the chain as a gateway does. */
function publish(chain: MemoryChain, credentials: Credentials, changes: Changes = {}): void {
  const { signer, creator } = credentials;
  const header = { gateway: randomInt(gatewayNumbers.first, gatewayNumbers.end), clockMs: 0 };
  const submit = (number: number, operations: readonly Operation[]): void => {
    const writer = new JuteWriter();
    writeBundleHeader(writer, { ...header, number, height: chain.blocks.length });
    for (const operation of operations) writeOperation(writer, operation);
    const fields = { type: headerTypes.message, channel: 'main', timestampMs: 0, creator };
    chain.append(
      signedEnvelope(signer, { ...fields, nonce: randomBytes(24), data: writer.finish() }),
    );
  };
  submit(1, [{ kind: 'snapshotStart', session: 0 }]);
  const applied = applyAll(chain);
  const node = applied.state.tree.get('/balance')!;
  if (changes.balance) applied.state.tree.replace(node, { ...node, data: changes.balance });
  if (changes.lacksConfigs) applied.configBlocks.length = 0;
  const snapshot = encodeSnapshot(applied, credentials);
  const file = Buffer.concat([...snapshot.parts]);
  changes.damage?.(file);
  // The pieces divide the magic number, the position and the signature.
  const ends = [2, 50, file.length - 10, file.length];
  const pieces = ends.map((end, index): Operation => {
    const digest = Buffer.from(end === file.length ? snapshot.digests().signedDigest : '', 'hex');
    const bytes = file.subarray(ends[index - 1] ?? 0, end);
    return { kind: 'snapshotPiece', session: 0, height: applied.head.height, index, digest, bytes };
  });
  submit(2, pieces);
}

/** A pruned chain with the node /balance, and no running gateway. */
async function makeChain(t: Parameters<typeof startWriter>[0], snapshotFolder?: string) {
  const { chain, client, write, stop } = await startWriter(t, {}, snapshotFolder);
  await client.create('/balance', 'genuine');
  await write(70);
  await stop();
  return chain;
}

/** Other transactions push all blocks of the service out of the chain. */
function displace(chain: MemoryChain): void {
  chain.extend(keptBlocks + 1);
  chain.oldest = chain.blocks.length - keptBlocks;
}

t.test('fetching a snapshot: one that another writer contradicts is not used', async (t) => {
  const chain = await makeChain(t);
  publish(chain, chain.otherCredentials);
  t.equal(balanceOf(await fetchTree(t, chain)), 'genuine');
  for (const _ of [1, 2, 3, 4, 5]) publish(chain, chain.otherCredentials, { balance: 'forgery' });
  await t.rejects(fetchTree(t, chain), /contradict.*faulty writer/);
  publish(chain, chain.credentials);
  await t.rejects(fetchTree(t, chain), /contradict each other/);
  chain.restore(chain.blocks.length, { writers: [chain.credentials.creator] });
  t.equal(balanceOf(await fetchTree(t, chain)), 'genuine', 'after that writer was removed');
});

t.test('fetching a snapshot: its configs are those of the chain', async (t) => {
  const chain = await makeChain(t);
  displace(chain);
  publish(chain, chain.otherCredentials, { lacksConfigs: true });
  t.match(await fetchTree(t, chain), {
    head: { config: { block: 1 } },
    configBlocks: { length: 1 },
  });
});

t.test('fetching a snapshot: the search covers all blocks that orderers must keep', async (t) => {
  const { chain, client, stop } = await startWriter(t, { duplicateWindow: 400 });
  await client.create('/balance', 'genuine');
  await stop();
  publish(chain, chain.credentials);
  chain.extend(300);
  publish(chain, chain.otherCredentials, { balance: 'forgery' });
  await t.rejects(fetchTree(t, chain), /contradict each other/);
});

t.test('fetching a snapshot: the search follows a reminder', async (t) => {
  const { chain, client, stop } = await startWriter(t, { strictBlocks: true, hardened: true });
  await client.create('/balance', 'genuine');
  await client.create('/large', 'x'.repeat(900_000));
  await client.create('/larger', 'x'.repeat(900_000));
  for (let left = 300; left > 0; left--) await client.add('/counter');
  await stop();
  publish(chain, chain.otherCredentials, { balance: 'forgery' });
  await t.rejects(fetchTree(t, chain), /contradict each other/);
});

t.test('fetching a snapshot: one orderer cannot shorten the search', async (t) => {
  const chain = await makeChain(t);
  const height = chain.blocks.length;
  publish(chain, chain.otherCredentials, { balance: 'forgery' });
  /** An orderer that does not serve the blocks with the genuine snapshot. */
  const failing = (code: string, oldest: number): OrdererConnection => {
    const correct = chain.connect();
    return {
      ...correct,
      state: async (signal) => ({ ...(await correct.state(signal)), oldest }),
      blocks: (from, ...rest) =>
        from > 1 && from < height
          ? Promise.reject(Object.assign(new Error(code), { code }))
          : correct.blocks(from, ...rest),
    };
  };
  const liar = failing('pruned', height);
  await t.rejects(fetchTree(t, chain, [liar, ...correctOrderers(chain, 3)]), /contradict/);
  const busy = [2, 3, 4].map(() => failing('busy', chain.oldest));
  await t.rejects(fetchTree(t, chain, [liar, ...busy]), /busy|pruned/);
});

t.test('fetching a snapshot: that of a replaced key is used if there is no other', async (t) => {
  const chain = await makeChain(t);
  chain.restore(chain.blocks.length, { writers: [chain.otherCredentials.creator] });
  t.equal(balanceOf(await fetchTree(t, chain, undefined, chain.otherCredentials)), 'genuine');
});

t.test(
  'fetching a snapshot: invalid ones hide no other, and are no tree for a backup',
  async (t) => {
    const chain = await makeChain(t);
    const signer = fastestSigner(generateSigner('ed25519').privateKeyPem);
    const creator = serializedIdentity('ClientMSP', signer.publicKeyPem);
    const publishInvalid = (): void => {
      for (const credentials of [
        { ...chain.credentials, signer, creator },
        chain.ordererCredentials,
      ])
        publish(chain, credentials, { balance: 'forgery' });
      for (const at of [0, 200, -1])
        publish(chain, chain.otherCredentials, {
          damage: (file) => file.fill(~file.at(at)!, (at + file.length) % file.length),
        });
    };
    publishInvalid();
    t.equal(balanceOf(await fetchTree(t, chain)), 'genuine');
    displace(chain);
    publishInvalid();
    t.equal(await fetchTree(t, chain), undefined);
    t.match(checkBackup(chain), { isCertain: true });
  },
);

t.test('fetching a snapshot: an orderer cannot pass off an abandoned chain', async (t) => {
  const chain = await makeChain(t);
  const backupHeight = chain.blocks.length;
  chain.extend(1);
  publish(chain, chain.credentials, { balance: 'abandoned' });
  const lost = chain.blocks.slice(-2).map((block) => parseBlock(block)!.data[0]!);
  chain.extend(20);
  const orderers = [chain.connectAbandoned(), ...correctOrderers(chain, 3)];
  chain.restore(backupHeight);
  t.equal(balanceOf(await fetchTree(t, chain, orderers)), 'genuine');
  for (const envelope of lost) chain.append(envelope);
  t.equal(balanceOf(await fetchTree(t, chain, orderers)), 'genuine', 'nor replay its snapshot');
});

t.test('fetching a snapshot: an orderer that stalls is not waited for', async (t) => {
  const chain = await makeChain(t);
  let requests = 0;
  const stall = (signal: AbortSignal) =>
    new Promise<never>((_, reject) => {
      requests++;
      signal.addEventListener('abort', () => reject(signal.reason));
    });
  const silent = {
    ...chain.connect(),
    blocks: (_from, _count, signal) => stall(signal),
  } satisfies OrdererConnection;
  const orderers = [silent, ...correctOrderers(chain, 3)];
  t.equal(balanceOf(await fetchTree(t, chain, orderers)), 'genuine');
  t.equal(requests, 1);
});

t.test('installing a snapshot: an orderer cannot confirm one with an earlier config', async (t) => {
  const chain = await makeChain(t);
  const stale = applyAll(chain);
  chain.restore(chain.blocks.length, { writers: [chain.credentials.creator] });
  chain.extend(2);
  // The removed writer leaves the block of its removal out.
  stale.head = { ...applyAll(chain).head, config: stale.head.config };
  const snapshotFolder = await makeTempFolder(t);
  const file = join(snapshotFolder, 'copied');
  await writeSnapshot(file, stale, chain.otherCredentials);
  const options = { credentials: chain.credentials, orderers: [chain.connect()], snapshotFolder };
  await t.rejects(installSnapshot(file, options), /orderers do not confirm/);
});

t.test('displaced tree: a backup says so, and the last gateway brings it back', async (t) => {
  const snapshotFolder = await makeTempFolder(t);
  const chain = await makeChain(t, snapshotFolder);
  const options = { credentials: chain.credentials, orderers: correctOrderers(chain, 4) };
  const install = (acceptLoss: boolean) =>
    installSnapshot(
      join(snapshotFolder, lastStopName),
      { ...options, snapshotFolder },
      { acceptLoss },
    );
  // The block after the snapshot is a config block, which is never pruned.
  const stopHeight = chain.blocks.length;
  chain.restore(stopHeight);
  displace(chain);
  t.match(checkBackup(chain), { isCertain: false, text: /no coordination tree/ });
  t.match(checkBackup(chain, snapshotFolder), { isCertain: true, text: /lacks the coordination/ });

  const added = keepGateway(t, chain, { snapshotFolder: await makeTempFolder(t) });
  await until(() => added.logged.some(({ why }) => /--accept-loss/.test(String(why))));
  t.match(await install(true), { skippedFrom: stopHeight });
  for (const kept of [keepGateway(t, chain, { snapshotFolder }), added]) {
    const reader = await connectClient(t, [await kept.whenServing()]);
    t.equal(textOf(await reader.get('/counter')), '70');
  }
  t.equal(checkBackup(chain), undefined);
  await t.rejects(install(true), /nothing .*be lost/);
});

t.test('empty tree: a channel that was pruned before its first gateway gets one', async (t) => {
  const chain = new MemoryChain({ pruning: 'allowed' });
  const optionsFor = async (chain: MemoryChain) => ({
    credentials: chain.credentials,
    orderers: correctOrderers(chain, 4),
    snapshotFolder: join(await makeTempFolder(t), 'new'),
  });
  const options = await optionsFor(chain);
  await t.rejects(installEmptyTree(options), /have all blocks/);
  displace(chain);
  const { length } = chain.blocks;
  const waiting = keepGateway(t, chain, { snapshotFolder: await makeTempFolder(t) });
  await until(() => waiting.logged.some(({ why }) => /snapshot --empty/.test(String(why))));
  t.ok(chain.blocks.length > length, 'it has submitted a bundle');
  t.match(checkBackup(chain), { isCertain: false });

  await installEmptyTree(options);
  await t.rejects(installEmptyTree(options), /has a tree already/);
  const first = keepGateway(t, chain, { snapshotFolder: options.snapshotFolder });
  await (await connectClient(t, [await first.whenServing()])).create('/first', 'one');
  t.equal(
    textOf(await (await connectClient(t, [await waiting.whenServing()])).get('/first')),
    'one',
  );
  t.equal(checkBackup(chain), undefined);
  await t.rejects(installEmptyTree(await optionsFor(chain)), /has served a tree/);
});
