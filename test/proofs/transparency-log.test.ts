/** The Merkle tree of an orderer: its size, its cost, and its way back after a crash, damage and pruning. */

import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { attempt } from '../../base/attempt.ts';
import { diskFolder, type Folder } from '../../base/io/disk.ts';
import {
  encodeBlock,
  encodeBlockPrefix,
  encodeBlockSuffix,
  headerHash,
  parseBlock,
  parseRawDataBlock,
} from '../../ledger/block.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { concat, empty, messageField } from '../../ledger/protobuf.ts';
import { parseCheckpoint } from '../../proofs/checkpoint.ts';
import { checkConsistency } from '../../proofs/consistency.ts';
import { decodeMessage, encodeMessage } from '../../proofs/log/messages.ts';
import { treeFolderName } from '../../proofs/log/tree-files.ts';
import { nativeHasher, referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { encodeBatch, openBatch, parseBatch } from '../../proofs/proof-batch.ts';
import { memoryDisk } from '../support/memory-folder.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { ListedLedger, LogGroup, type Member, whenAvailable } from './log-group.ts';
import { entriesOf, rootOf } from './model-log.ts';

const envelopeOf = (index: number) => Buffer.from(`envelope ${index}`);
const blockData = new Map<number, Uint8Array>();

/** Appends blocks with these numbers of envelopes. The log checks no certificates, so they have none. */
function grow({ blocks }: SignedChain, counts: readonly number[]): void {
  const { metadata } = parseBlock(blocks[0]!)!;
  for (const count of counts) {
    const envelopes = () =>
      Array.from({ length: count }, (_, index) => messageField(1, envelopeOf(index)));
    const data = blockData.get(count) ?? concat(envelopes());
    blockData.set(count, data);
    const previousHash = headerHash(crypto.sha256, parseRawDataBlock(blocks.at(-1)!)!.header);
    const header = { number: blocks.length, previousHash, dataHash: crypto.sha256(data) };
    blocks.push(
      concat([
        encodeBlockPrefix(header, data.length),
        data,
        encodeBlockSuffix([Buffer.from([10, 2, 10, 0]), ...metadata.slice(1)]),
      ]),
    );
  }
}

function startGroup(
  t: Test,
  n: number,
  counts: readonly number[],
  homeOf?: (self: number) => Folder,
) {
  const chain = new SignedChain(n, 0, { proofs: true });
  const group = new LogGroup(chain, homeOf);
  t.teardown(() => group.close());
  grow(chain, counts);
  const isProven = async ({ log }: Member, block: number, index = 0): Promise<boolean> => {
    const proof = await whenAvailable(() => log.proveEntry({ block, index }));
    const verdict = verifyProof(crypto, formatProof(proof, envelopeOf(index)), group.policy);
    return verdict.ok && verdict.block === block && verdict.index === index;
  };
  return { chain, group, isProven };
}

const checkpointOf = async ({ log }: Member) =>
  parseCheckpoint(await whenAvailable(() => log.readCheckpoint()));

const modelRootOf = ({ blocks }: SignedChain) => rootOf(blocks.flatMap(entriesOf));

t.test('log: each root is that of RFC 6962, and extends the ones before', async (t) => {
  const random = new SeededRandom(1n, 'sizes');
  const { chain, group, isProven } = startGroup(t, 1, []);
  const member = group.members[0]!;
  const earlier = [await checkpointOf(member)];
  // The sizes 255, 256, 257, 512, 65,535, 65,536 and 65,537 are the edges of tiles.
  for (const counts of [[254], [1], [1], [255], [1, 1, 1, 7, 1], [65_012], [1], [1], [700, 1, 3]]) {
    grow(chain, counts);
    const later = await checkpointOf(member);
    t.same(Buffer.from(later.root), modelRootOf(chain), `size ${later.size}`);
    t.ok(await isProven(member, chain.height - 1, random.below(counts.at(-1)!)));
    const readTile = (tile: Parameters<typeof member.log.readTile>[0]) =>
      whenAvailable(() => member.log.readTile(tile));
    for (const each of earlier)
      t.equal((await checkConsistency(crypto, each, later, readTile)).kind, 'consistent');
    earlier.push(later);
  }
  for (let block = 1; block < chain.height; block++)
    t.ok(await isProven(member, block), `block ${block}`);
});

t.test(
  'log: a batch has the same paths as single proofs, and no changed byte passes',
  async (t) => {
    const random = new SeededRandom(1n, 'batches');
    const counts = Array.from({ length: 150 }, () => random.pick([1, 1, 2, 17, 255, 256, 900]));
    const { chain, group } = startGroup(t, 1, []);
    const { log } = group.members[0]!;
    // The tree grows between the batches, so that what it keeps in memory is of smaller sizes.
    for (let height = 10; height <= counts.length; height += 10) {
      grow(chain, counts.slice(height - 10, height));
      const drawn = Array.from({ length: 1 + random.below(30) }, () => {
        const block = 1 + random.below(height);
        return { block, index: random.below(counts[block - 1]!) };
      });
      const places = [...new Map(drawn.map((each) => [JSON.stringify(each), each])).values()];
      await checkpointOf(group.members[0]!);
      const { entries, ...proved } = await whenAvailable(() => log.proveEntries(places));
      const items = entries
        .filter((each) => 'index' in each)
        .map((each) => ({ ...each, envelope: empty }));
      const open = (bytes: Uint8Array) => {
        const { checkpoint, hashes, items } = parseBatch(bytes, places.length);
        const found = items.filter((each) => typeof each !== 'string');
        return openBatch(crypto.sha256, found, hashes, parseCheckpoint(checkpoint));
      };
      const bytes = encodeBatch({ ...proved, headers: '', items });
      const found = open(bytes).map((path, row) => {
        const proof = formatProof(
          { ...proved, ...items[row]!, path },
          envelopeOf(places[row]!.index),
        );
        const verdict = verifyProof(crypto, proof, group.policy);
        return verdict.ok && { block: verdict.block, index: verdict.index };
      });
      t.strictSame(found, places);
      const start =
        Buffer.from(bytes).indexOf(proved.checkpoint) + Buffer.byteLength(proved.checkpoint);
      const passing = Array.from(
        { length: 50 },
        () => start + random.below(bytes.length - start),
      ).filter((at) => attempt(() => open(bytes.with(at, bytes[at]! ^ (1 << random.below(8))))));
      t.strictSame(passing, []);
    }
    t.strictSame(
      Buffer.from((await checkpointOf(group.members[0]!)).root),
      Buffer.from(modelRootOf(chain)),
    );
  },
);

t.test('log: false tiles prove neither a replaced history nor a consistent one', async (t) => {
  const [original, restored] = [startGroup(t, 1, [300]), startGroup(t, 1, [100, 200])];
  const earlier = await checkpointOf(original.group.members[0]!);
  for (const { chain } of [original, restored]) grow(chain, [50]);
  for (const [signed, served, kind] of [
    [restored, restored, 'replaced'],
    [restored, original, 'false-tiles'],
    [original, restored, 'false-tiles'],
  ] as const) {
    const later = await checkpointOf(signed.group.members[0]!);
    const { log } = served.group.members[0]!;
    const result = await checkConsistency(crypto, earlier, later, (tile) =>
      whenAvailable(() => log.readTile(tile)),
    );
    t.equal(result.kind, kind);
  }
});

t.test('log: the addon hashes as the reference does, and rejects malformed blocks', async (t) => {
  const hashers = [referenceHasher(crypto.sha256), nativeHasher()].filter(
    (each) => each !== undefined,
  );
  const data = concat(
    Array.from({ length: 512 }, (_, index) => messageField(1, Buffer.alloc(index, index))),
  );
  const blocks = [
    { block: 2 ** 40, timeMs: 1.7e12, data },
    { block: 7, timeMs: 0, data },
  ];
  const entries = await Promise.all(
    hashers.map(async (hasher) => Buffer.from(await hasher.makeEntries(blocks))),
  );
  t.ok(entries[0]!.equals(entries.at(-1)!));
  const roots = await Promise.all(
    hashers.map(async (hasher) => Buffer.from(await hasher.hashEntryTiles(entries[0]!))),
  );
  t.same(roots[0], roots.at(-1));
  for (const hasher of hashers)
    await t.rejects(async () =>
      hasher.makeEntries([{ block: 1, timeMs: 0, data: data.subarray(0, -1) }]),
    );
});

t.test(
  'log: a proof among a million has at most 2 kB, and its cost grows with the logarithm',
  async (t) => {
    const folder = await makeTempFolder(t);
    let readCount = 0;
    const counting = (inner: Folder): Folder =>
      new Proxy(inner, {
        get(_, name: keyof Folder) {
          if (name === 'folder') return (path: string) => counting(inner.folder(path));
          if (name === 'open') readCount++;
          const value = inner[name];
          return typeof value === 'function' ? value.bind(inner) : value;
        },
      });
    const homeOf = (self: number) =>
      (self === 0 ? counting : (same: Folder) => same)(diskFolder(join(folder, `${self}`)));
    const { chain, group } = startGroup(t, 4, [], homeOf);
    const member = group.members[0]!;
    for (const blockCount of [100, 900]) {
      grow(chain, Array(blockCount).fill(1_000));
      await checkpointOf(member);
      readCount = 0;
      const parts = await whenAvailable(() => member.log.proveEntry({ block: 37, index: 999 }));
      t.ok(readCount <= Math.log2(1_000 * chain.height), `${readCount} tiles were read`);
      t.ok(verifyProof(crypto, formatProof(parts, envelopeOf(999)), group.policy).ok);
      const bytes = Buffer.byteLength(formatProof(parts, new Uint8Array(0)));
      t.ok(bytes <= 2_000, `${bytes} bytes without the envelope`);
    }
    await group.close();
  },
);

t.test('log: after a power cut at any step, it continues from its last head', async (t) => {
  for (let seed = 1n; seed <= 40n; seed++) {
    const disk = memoryDisk(seed);
    const { chain, group } = startGroup(t, 1, [300, 300], () => disk.mount());
    await checkpointOf(group.members[0]!);
    await group.members[0]!.log.beforePruning(2);
    group.members[0]!.store.oldest = 2;
    grow(chain, [300, 1]);
    await checkpointOf(group.members[0]!);
    let stepsLeft = Number(seed % 10n);
    const cut = new Promise<void>((resolve) => {
      disk.onStep = () => stepsLeft-- === 0 && resolve(disk.cutPower());
    });
    await Promise.race([cut, group.members[0]!.log.beforePruning(5).then(() => disk.cutPower())]);
    disk.onStep = () => {};
    const member = group.start(
      0,
      disk.mount(),
      Object.assign(new ListedLedger(chain.blocks), { oldest: 2 }),
    );
    t.same(Buffer.from((await checkpointOf(member)).root), modelRootOf(chain), `seed ${seed}`);
    t.ok(member.store.readCount <= 2);
  }
});

t.test('log: a lost or damaged tree, and that of a replaced ledger, is built again', async (t) => {
  const folder = await makeTempFolder(t);
  const [home, tree] = [diskFolder(folder), join(folder, treeFolderName)];
  const { chain, group, isProven } = startGroup(t, 1, [600, 5], () => home);
  const replaceEnd =
    (...counts: number[]) =>
    () => {
      chain.blocks.length = 2;
      grow(chain, counts);
    };
  for (const [what, change] of Object.entries({
    'a lost folder': () => rmSync(tree, { recursive: true }),
    'a damaged head': () => writeFileSync(join(tree, 'head'), 'x', { flag: 'r+' }),
    'a damaged tile': () => writeFileSync(join(tree, 'tiles-0-0'), 'x', { flag: 'r+' }),
    'a lost file of tiles': () => rmSync(join(tree, 'tiles-0-0')),
    'another last block': replaceEnd(6),
    'a longer chain': replaceEnd(7, 1),
    'a shorter chain': replaceEnd(),
  })) {
    await checkpointOf(group.members[0]!);
    await group.close();
    change();
    const member = group.start(0, home);
    t.ok(await isProven(member, 1), what);
    t.same(Buffer.from((await checkpointOf(member)).root), modelRootOf(chain), what);
  }
  await group.close();
});

t.test(
  'log: a limit of the disk deletes old tiles, and a new orderer gets its start from b+1 others',
  async (t) => {
    const folder = await makeTempFolder(t);
    const { chain, group, isProven } = startGroup(t, 4, Array(40).fill(5_000), (self) =>
      diskFolder(join(folder, `${self}`)),
    );
    const [first, second, liar] = group.members as [Member, Member, Member];
    for (const [{ log, store }, oldest] of [
      [first, 30],
      [second, 35],
      [liar, 30],
    ] as const) {
      await log.beforePruning(oldest);
      store.oldest = oldest;
      await log.afterPruning(log === first.log ? 4 * 52 * 10_000 : 0);
    }
    const tree = join(folder, '0', treeFolderName);
    const bytes = readdirSync(tree).reduce((sum, name) => sum + statSync(join(tree, name)).size, 0);
    t.ok(bytes < 52 * (65_000 + 65_536), `${bytes} bytes`);
    t.ok(await isProven(first, 28), 'the hashes of some pruned blocks are kept');
    t.match(await first.log.proveEntry({ block: 27, index: 0 }), { refusal: 'pruned' });
    t.match(await first.log.readTile({ level: 0, index: 0, width: 256 }), { refusal: 'pruned' });

    liar.tamper = (frame) => {
      const message = decodeMessage(frame)!;
      if (message.kind !== 'start') return undefined;
      const edge = message.start.edge.map((items) => items.map((byte) => byte ^ 1));
      return encodeMessage({ kind: 'start', start: { ...message.start, edge } });
    };
    await group.members[3]!.log.close();
    const added = group.start(
      3,
      memoryDisk().mount(),
      Object.assign(new ListedLedger(chain.blocks), { oldest: 30 }),
    );
    t.ok(await isProven(added, 35), 'it begins where two correct orderers agree');
    t.ok(await isProven(first, 40), 'the others need its cosignature');
    t.ok(added.messages.includes('Merkle tree fetched'));
    await group.close();
  },
);

t.test(
  'log: an orderer with other blocks gets no cosignatures, and stops no other one',
  async (t) => {
    const { chain, group, isProven } = startGroup(t, 4, [3]);
    const block = parseBlock(chain.blocks[1]!)!;
    const forged = [chain.blocks[0]!, encodeBlock({ ...block, data: [Buffer.from('forged')] })];
    await group.members[0]!.log.close();
    const liar = group.start(0, memoryDisk().mount(), new ListedLedger(forged));
    t.ok(await isProven(group.members[1]!, 1));
    t.match(await liar.log.readCheckpoint(), {
      refusal: 'unavailable',
      why: /1 orderers .* 3 must/,
    });
    for (const frame of [[], [9], [1, 0], [1, ...Array(8).fill(255)], [4, 1, 2, 3]])
      t.notOk(group.members[1]!.log.onFrame(0, Uint8Array.from(frame)), 'a malformed frame');
  },
);
