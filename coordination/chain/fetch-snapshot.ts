/**
 * Builds the tree from the snapshots that gateways have written into the chain (`publisher.ts`).
 *
 * No orderer is trusted (`current-chain.ts`), and no writer is trusted while another one contradicts it. The
 * search takes the newest snapshot of each key, begins with the earliest of these, applies the blocks after
 * it, and compares the tree with each of the others. It goes back as far as orderers must keep blocks,
 * unless it has found a snapshot of every listed key before.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/attempt.ts';
import { isPruned } from '../../client/light/source.ts';
import { fromBlob, toBlob } from '../../ledger/coordination/jute.ts';
import { snapshotDistanceBytesMax } from '../../ledger/coordination/kept-blocks.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { readBlockContent } from '../state/apply.ts';
import type { AppliedChain } from './applied-chain.ts';
import type { CurrentChain } from './current-chain.ts';
import { reminderIndex } from './kept-blocks.ts';
import {
  isLastPiece,
  isSameSource,
  type PublishedSnapshot,
  PublishedSnapshots,
  piecesIn,
} from './published-snapshots.ts';
import {
  type Credentials,
  computeDigest,
  encodeSnapshot,
  isListedGateway,
  readSnapshot,
} from './snapshot-file.ts';

export type FetchOptions = { readonly credentials: Credentials; readonly snapshotFolder: string };

/** The search begins this far before the end of the chain, and goes back twice as far each time. */
const firstSearchBlocks = 256;

/**
 * Resolves to the state at the newest snapshot with more than `height` blocks, or to undefined if the chain
 * has none. Rejects if the blocks cannot be fetched, or if the snapshots contradict each other.
 */
export async function fetchSnapshot(
  chain: CurrentChain,
  options: FetchOptions,
  height: number,
): Promise<AppliedChain | undefined> {
  const [earliest, ...later] = await findKeptSnapshots(chain, options.credentials, height);
  if (earliest === undefined) return undefined;
  const appliedChain = await download(chain, options, earliest);
  const blocks = chain.blocks(earliest.height);
  for (const snapshot of later) {
    while (appliedChain.head.height < snapshot.height) {
      const why = appliedChain.append((await blocks.next()).value.bytes, () => {});
      if (why !== undefined) throw new Error(why);
    }
    const digest = await computeDigest(encodeSnapshot(appliedChain, options.credentials));
    if (digest === snapshot.digest) continue;
    const [a, b] = [earliest, snapshot].map((each) => describeSnapshot(each, options.credentials));
    throw new Error(`${a} and ${b} contradict each other. ${removalAdvice}`);
  }
  return appliedChain;
}

const removalAdvice = 'Remove the faulty writer with `verbatim network writers remove`';

function describeSnapshot({ creator, height }: PublishedSnapshot, { crypto }: Credentials): string {
  const { fingerprint } = describeCreator(crypto.sha256, fromBlob(creator));
  return `the snapshot of writer ${fingerprint.slice(0, 16)} at height ${height}`;
}

/** Blocks that a correct orderer has pruned are searched last, because a liar may be their only source. */
async function findKeptSnapshots(chain: CurrentChain, credentials: Credentials, height: number) {
  let first = Math.max(height, chain.oldest);
  let found = await findSnapshots(chain, credentials, first);
  const claims = chain.survey.answers.map(({ oldest }) => Math.max(height, oldest));
  for (const claimed of claims.sort((a, b) => b - a)) {
    if (found.length > 0 || claimed >= first) continue;
    first = claimed;
    found = await findSnapshots(chain, credentials, first).catch((error) => {
      if (isPruned(error)) return [];
      throw error;
    });
  }
  return found;
}

/** The snapshots to compare, the earliest first. */
async function findSnapshots(
  chain: CurrentChain,
  credentials: Credentials,
  first: number,
): Promise<PublishedSnapshot[]> {
  const { height, config } = chain.survey;
  const { window, duplicateWindow } = config.settings;
  const listed = config.writers.filter((writer) => isListedGateway(config, writer)).map(toBlob);
  const own = toBlob(credentials.creator);
  /** The first block that orderers must keep. It is known once the remembered blocks have been searched. */
  let firstKept: number | undefined;
  for (let count = firstSearchBlocks; ; count *= 2) {
    const from = Math.max(first, height - count);
    const { envelopeCount, bytes, remindedBlock, snapshots } = await search(
      chain,
      credentials,
      from,
      first,
    );
    const all = [...snapshots.values()].sort((a, b) => a.height - b.height);
    const trusted = all.filter(({ creator }) => listed.includes(creator) || creator === own);
    if (height - from >= 2 * window && envelopeCount >= duplicateWindow)
      firstKept ??= remindedBlock;
    const hasSearchedEnough =
      listed.every((creator) => snapshots.has(creator)) ||
      (firstKept !== undefined && (from <= firstKept || bytes >= snapshotDistanceBytesMax));
    if (trusted.length > 0 && hasSearchedEnough) return trusted;
    // Keys that were removed since count only if no other has a snapshot, as after a change of keys.
    if (from !== height - count) return trusted.length > 0 ? trusted : all;
  }
}

/**
 * What the blocks from `from` on have. `snapshots`: the newest one of each creator. `remindedBlock`: the earliest block from
 * `first` on that announced a snapshot for which they have a reminder, or else `from`.
 */
async function search(
  chain: CurrentChain,
  { crypto, creator }: Credentials,
  from: number,
  first: number,
) {
  const published = new PublishedSnapshots(crypto, creator);
  const snapshots = new Map<string, PublishedSnapshot>();
  let [envelopeCount, bytes, remindedBlock] = [0, 0, from];
  for await (const block of chain.blocks(from)) {
    const content = readBlockContent(block.config, block);
    envelopeCount += content.envelopeCount;
    bytes += block.data.length;
    for (const { index, height } of piecesIn(content.bundles))
      if (index === reminderIndex && height > first)
        remindedBlock = Math.min(remindedBlock, height - 1);
    for (const snapshot of published.read(content, block.head))
      if (snapshot.height > (snapshots.get(snapshot.creator)?.height ?? 0))
        snapshots.set(snapshot.creator, snapshot);
  }
  return { envelopeCount, bytes, remindedBlock, snapshots };
}

async function download(
  chain: CurrentChain,
  { credentials, snapshotFolder }: FetchOptions,
  snapshot: PublishedSnapshot,
): Promise<AppliedChain> {
  const unusable = (why: string): Error =>
    new Error(`${describeSnapshot(snapshot, credentials)} is unusable: ${why}. ${removalAdvice}`);
  await mkdir(snapshotFolder, { recursive: true, mode: 0o700 });
  const file = join(snapshotFolder, `fetched.snapshot.${randomUUID()}.unfinished`);
  try {
    await writeFile(file, readBytes(chain, snapshot), { mode: 0o600 });
    const configBlocks = chain.configBlocksBelow(snapshot.height);
    const position = { head: snapshot.head, configBlocks };
    const { appliedChain, digest } = await readSnapshot(file, credentials, position).catch(
      (error) => {
        // An error of the own disk says nothing about the writer.
        throw error.errno === undefined ? unusable(messageOf(error)) : error;
      },
    );
    if (digest !== snapshot.digest) throw unusable('it does not fit the chain');
    return appliedChain;
  } finally {
    await rm(file, { force: true });
  }
}

async function* readBytes(chain: CurrentChain, snapshot: PublishedSnapshot) {
  let index = 0;
  for await (const block of chain.blocks(snapshot.height))
    for (const piece of piecesIn(readBlockContent(block.config, block).bundles)) {
      if (!isSameSource(piece, snapshot) || piece.index !== index) continue;
      index++;
      yield piece.bytes;
      if (isLastPiece(piece)) return;
    }
}
