import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { AppliedChain } from '../../coordination/chain/applied-chain.ts';
import { installSnapshot } from '../../coordination/chain/install-snapshot.ts';
import {
  readSnapshot,
  SnapshotHash,
  writeSnapshot,
} from '../../coordination/chain/snapshot-file.ts';
import { Snapshots } from '../../coordination/chain/snapshots.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';
import { sendWord } from './raw-client.ts';
import { connectClient, startGateway, textOf } from './service.ts';

async function startWithSnapshots(t: Test, chain: MemoryChain, snapshotFolder: string) {
  return startGateway(t, chain, { snapshotFolder, snapshotBytes: 100_000 });
}

t.test(
  'snapshots: gateways write equal ones, and a new gateway needs no earlier blocks',
  async (t) => {
    const chain = new MemoryChain();
    const folders = [await makeTempFolder(t), await makeTempFolder(t)] as const;
    const first = await startWithSnapshots(t, chain, folders[0]);
    const client = await connectClient(t, [first]);
    await client.create('/ephemeral', 'kept', { ephemeral: true });
    const newest = ({ gateway }: typeof first) => gateway.follower.snapshots.newest;
    const writeSnapshots = async (count: number): Promise<void> => {
      for (let left = count; left > 0; left--) {
        const before = newest(first);
        while (newest(first) === before) await client.add('/counter');
      }
    };
    await writeSnapshots(5);
    await until(async () => (await readdir(folders[0])).length === 3);
    const name = (await readdir(folders[0])).sort().at(-1)!;
    await copyFile(join(folders[0], name), join(folders[1], name));
    chain.oldest = newest(first)!.height;
    const second = await startWithSnapshots(t, chain, folders[1]);
    t.equal(textOf(await (await connectClient(t, [second])).get('/ephemeral')), 'kept');
    await writeSnapshots(1);
    await until(() => newest(second)?.height === newest(first)?.height);
    t.match(await sendWord(second.port, 'hash'), /^0x[\da-f]+: [\da-f]{64}\n$/);
    t.equal(await sendWord(second.port, 'hash'), await sendWord(first.port, 'hash'));
  },
);

t.test('snapshots: damaged, foreign and untrusted ones are not used', async (t) => {
  const chain = new MemoryChain();
  const { credentials, ordererCredentials } = chain;
  const folder = await makeTempFolder(t);
  const file = join(folder, `zxid-${'0'.repeat(16)}-height-${'1'.padStart(16, '0')}.snapshot`);
  const appliedChain = AppliedChain.initial(credentials.crypto, credentials.genesis);
  await writeSnapshot(file, appliedChain, ordererCredentials);
  await t.rejects(readSnapshot(file, credentials), /as a client/);
  const digest = await writeSnapshot(file, appliedChain, credentials);
  t.match(await readSnapshot(file, ordererCredentials), { digest });
  await t.rejects(readSnapshot(file, new MemoryChain().credentials), /of another chain/);
  const intact = await readFile(file);
  const accepted: number[] = [];
  for (let at = 0; at < intact.length; at++) {
    const flipped = Buffer.from(intact);
    flipped[at]! ^= 1 << (at % 8);
    await writeFile(file, at % 5 === 0 ? intact.subarray(0, at) : flipped);
    await readSnapshot(file, credentials).then(
      () => accepted.push(at),
      () => {},
    );
  }
  t.strictSame(accepted, []);
  const { logged } = await startWithSnapshots(t, chain, folder);
  t.match(logged, [{ message: 'snapshot not used', why: 'damaged' }]);
});

t.test('snapshots: the config block of another chain lists no gateway for this one', async (t) => {
  const { signer } = generateSigner('ed25519');
  const creator = serializedIdentity('ClientMSP', signer.publicKeyPem);
  const own = new TwinChain({ strictBlocks: true });
  const other = new TwinChain().reconfigure({
    settings: { writers: 'listed' },
    writers: [creator],
  });
  const credentials = { crypto: nodeCrypto, genesis: own.genesis, signer, creator };
  const forged = AppliedChain.initial(nodeCrypto, own.genesis);
  forged.configBlocks.push(other.configBlock);
  const file = join(await makeTempFolder(t), 'snapshot');
  await writeSnapshot(file, forged, credentials);
  await t.rejects(readSnapshot(file, { ...credentials, creator: new Uint8Array(1) }), /damaged/);
});

t.test('snapshots: their digests and heights do not depend on the certificates', async (t) => {
  const chain = new MemoryChain();
  chain.reconfigure({ settings: { window: 512 } });
  chain.extend(199);
  const { credentials } = chain;
  const readFrom = async (orderer = chain.connect()) => {
    const options = { snapshotFolder: await makeTempFolder(t), snapshotBytes: 800_000 };
    const snapshots = new Snapshots(options, credentials, () => {});
    const applied = await snapshots.load();
    for (const block of await orderer.blocks(1, 200, new AbortController().signal)) {
      applied.append(block, () => {});
      snapshots.onBlock(applied);
    }
    await snapshots.close();
    return { ...snapshots.newest!, ...(await readSnapshot(snapshots.newest!.file, credentials)) };
  };
  const [first, second] = [await readFrom(), await readFrom()];
  t.not(first.signedDigest, second.signedDigest);
  t.strictSame([first.height, first.digest], [second.height, second.digest]);
  const options = {
    credentials,
    orderers: [chain.connect()],
    snapshotFolder: await makeTempFolder(t),
  };
  // Gateways of version 0.4 log the signed digest.
  for (const digest of [second.digest, first.signedDigest])
    await t.resolves(installSnapshot(first.file, options, { digest }));
});

t.test('snapshots: the digests do not depend on how the bytes are divided', async (t) => {
  const random = new SeededRandom(1n, 'digests');
  for (let round = 0; round < 200; round++) {
    const bytes = Buffer.from(Array.from({ length: 300 }, () => 256 * random.next()));
    bytes.writeUInt32BE(2 * round);
    const [whole, divided] = [new SnapshotHash(), new SnapshotHash()];
    whole.add(bytes);
    for (let start = 0, end = 0; start < bytes.length; start = end) {
      end += Math.floor(100 * random.next());
      divided.add(bytes.subarray(start, end));
    }
    t.strictSame(divided.digests, whole.digests);
  }
});

t.test('snapshots: a tree that only grows gets them, too', async (t) => {
  const gateway = await startWithSnapshots(t, new MemoryChain(), await makeTempFolder(t));
  const client = await connectClient(t, [gateway]);
  const parts = Array.from({ length: 1_000 }, () => ({ create: '/n', sequential: true }));
  for (let round = 0; round < 4; round++) await client.transaction(parts);
  await gateway.gateway.follower.snapshots.close();
  t.ok(gateway.gateway.follower.snapshots.newest);
});

for (const format of [5, 8, 16])
  t.test(
    `snapshots: the chain and the snapshot of format ${format} have the state that they had`,
    async (t) => {
      const vector = await readFile(
        join(root, `test/vectors/released/coordination-${format}.json.br`),
      );
      const { digest, blocks, snapshot } = JSON.parse(brotliDecompressSync(vector).toString());
      const [genesis, ...others] = (blocks as string[]).map((block) =>
        Buffer.from(block, 'base64'),
      );
      const credentials = { ...new MemoryChain().credentials, genesis: genesis! };
      const file = join(await makeTempFolder(t), 'snapshot');
      const applied = AppliedChain.initial(credentials.crypto, genesis!);
      t.strictSame(
        others.flatMap((block) => applied.append(block, () => {}) ?? []),
        [],
      );
      t.equal(await writeSnapshot(file, applied, credentials), digest);
      await writeFile(file, snapshot, 'base64');
      const { appliedChain } = await readSnapshot(file, credentials);
      t.equal(await writeSnapshot(file, appliedChain, credentials), digest);
    },
  );
