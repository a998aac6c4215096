/**
 * Fetches the start of the Merkle tree from other orderers, if the blocks before it are pruned here. The earliest start
 * is best, because the tree then proves more of the ledger. A start is believed
 *
 * - if one orderer proves that it leads to the *signed start*, which is part of the summary of the pruned blocks;
 * - or if b+1 orderers send the same one, since one of these is correct.
 *
 * Without either, the tree begins at the signed start. A liar may offer a late start while correct orderers are slow. So
 * the search goes on, at growing intervals, until the tree covers the ledger.
 */
import { equalBytes } from '../../ledger/protobuf.ts';
import { parseEntry } from '../entry.ts';
import { leafHash, nodeHash, rootOfInclusion, type Sha256, siblingsOf } from '../merkle.ts';
import { hashEntries, rootsOfTiles, TiledTree } from '../tiles.ts';
import { encodeMessage, type Offer } from './messages.ts';
import { encodeState, startOf, type TreeState } from './tree-state.ts';
import { type EpochParts, repeatMs } from './witness.ts';

/** The longest pause between two searches. Each start that is installed has the tree built again. */
const pauseMsMax = { withoutTree: 2_000, withTree: 3_600_000 } as const;

export type StartFetch = ReturnType<typeof createStartFetch>;

export function createStartFetch({ keeper, membership, services, waits }: EpochParts) {
  /** By peer: its newest answer. */
  const offers = new Map<number, Offer>();
  let isRunning = false;
  let endPause: (() => void) | undefined;

  /** Asks while the tree can use a start. */
  async function run(): Promise<void> {
    if (keeper.needsStart) endPause?.();
    if (isRunning) return;
    isRunning = true;
    for (let attempt = 1; keeper.canUseStart(keeper.earliestStart) && !waits.isClosed; attempt++) {
      const start = (await search(attempt)) ?? (keeper.hasTree ? undefined : keeper.signedStart);
      if (start !== undefined) await keeper.install(start);
      const { needsStart } = keeper;
      const pauseMs = Math.min(
        repeatMs * 2 ** attempt,
        pauseMsMax[needsStart ? 'withoutTree' : 'withTree'],
      );
      await waits.wait(pauseMs, (end) => {
        endPause = needsStart ? undefined : end;
        return () => (endPause = undefined);
      });
    }
    offers.clear();
    isRunning = false;
  }

  function onOffer(peer: number, offer: Offer): void {
    if (isRunning) offers.set(peer, offer);
  }

  /**
   * Asks for the start at the oldest block. A peer that has pruned more answers with a later one. Those are tried from
   * the lowest on, and one of each peer, so a false offer costs one step.
   */
  async function search(attempt: number): Promise<TreeState | undefined> {
    const tried = new Set<number>();
    for (let height = keeper.earliestStart; ;) {
      const start = await ask(height, attempt);
      if (start !== undefined) return start;
      const next = listUsable().find(
        ([peer, offer]) => !tried.has(peer) && offer.start.height > height,
      );
      if (next === undefined) break;
      tried.add(next[0]);
      height = next[1].start.height;
    }
    // Under load, the peers may prune each block that they offer before they are asked for it.
    return keeper.hasTree || keeper.signedStart
      ? undefined
      : ask(services.store.height - 1, attempt);
  }

  /** Returns the earliest start that can be believed. */
  async function ask(height: number, attempt: number): Promise<TreeState | undefined> {
    const { config, self } = membership;
    const signed = config.settings.hardened ? keeper.signedStart : undefined;
    const request = encodeMessage(
      signed
        ? { kind: 'proof-request', height, to: signed.height }
        : { kind: 'start-request', height },
    );
    for (const peer of config.consenters.keys())
      if (peer !== self && !waits.isClosed) membership.send(peer, request);
    await waits.wait(Math.min(repeatMs * attempt, pauseMsMax.withoutTree));
    const usable = listUsable().map(([, offer]) => ({
      ...offer,
      bytes: encodeState(offer.start),
    }));
    for (const offer of usable) {
      const equal = usable.filter(({ bytes }) => equalBytes(bytes, offer.bytes));
      const isProven =
        signed !== undefined && (await leadsTo(services.crypto.sha256, offer, signed));
      const { start } = offer;
      if (isProven || equal.length > config.faultModel.b)
        return startOf(keeper.log.blockHash, start.height, start.size, start.edge);
    }
    return undefined;
  }

  /** The earliest first. */
  function listUsable(): [peer: number, offer: Offer][] {
    return [...offers]
      .filter(([, { start }]) => keeper.canUseStart(start.height))
      .sort(([, a], [, b]) => a.start.height - b.start.height);
  }

  return { run, onOffer };
}

/** The root covers every item of the edge, and no other tile is needed for it. */
const rootOf = (sha256: Sha256, { size, edge }: TreeState): Promise<Uint8Array> =>
  new TiledTree(
    sha256,
    size,
    rootsOfTiles(sha256, async ({ level }) =>
      level === 0 ? hashEntries(sha256, edge[0]!) : edge[level]!,
    ),
  ).root();

/** The proof is that of the first entry after the start. The hashes to the left of its path make up the tree before it. */
async function leadsTo(sha256: Sha256, offer: Offer, signed: TreeState): Promise<boolean> {
  if (offer.kind === 'start') return equalBytes(encodeState(offer.start), encodeState(signed));
  const { start, entry, path } = offer;
  const { block, index } = parseEntry(entry);
  if (block !== start.height || index !== 0 || start.size === 0) return false;
  const leaf = leafHash(sha256, entry);
  const root = rootOfInclusion(sha256, { index: start.size, size: signed.size, leaf, path });
  if (root === undefined || !equalBytes(root, await rootOf(sha256, signed))) return false;
  const siblings = siblingsOf(start.size, signed.size);
  const before = path
    .filter((_, position) => siblings[position]!.start < start.size)
    .reduce((right, left) => nodeHash(sha256, left, right));
  return equalBytes(before, await rootOf(sha256, start));
}
