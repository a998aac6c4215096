/**
 * Gets the newest snapshot that a gateway has written into the chain (`publisher.ts`). No orderer is
 * trusted: each piece is taken from a block with a valid certificate. The snapshot then passes the checks
 * of one that was copied by hand.
 */
import { randomUUID } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { toHex } from '../../base/text.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import { empty } from '../../ledger/protobuf.ts';
import {
  auditBlocks,
  auditNextBlock,
  type ChainHead,
  readGenesis,
} from '../../ledger/verify/audit.ts';
import { readBlockContent } from '../state/apply.ts';
import { type ChainOutline, fetchOutline, numberOf, withTimeout } from './chain-outline.ts';
import {
  type InstalledSnapshot,
  type InstallOptions,
  installSnapshot,
} from './install-snapshot.ts';
import { describeError, escapeControls } from './log.ts';
import { isLastPiece, type PublishedPiece, PublishedPieces } from './published-pieces.ts';

/** The search begins this far before the end of the chain, and goes back four times as far each time. */
const firstSearchBlocks = 256;
const rangeTimeoutMs = 30_000;
/** So many are tried, if the newest ones cannot be used. */
const candidatesMax = 4;

type Candidate = { readonly source: string; readonly height: number; readonly digest: string };

/**
 * Installs a snapshot with more than `height` blocks. Resolves to the reason if there is none, or if it
 * cannot be fetched now.
 */
export async function fetchSnapshot(
  options: InstallOptions,
  height: number,
  signal: AbortSignal,
): Promise<InstalledSnapshot | string> {
  const failures: string[] = [];
  let isAbsent = false;
  // An orderer can hide a snapshot, by what it says about the range of its blocks.
  for (const orderer of options.orderers) {
    try {
      const { oldest, ...outline } = await fetchOutline(orderer, options.credentials, signal);
      const search = new SnapshotSearch(options, outline, signal);
      const installed = await search.installNewest(Math.max(oldest, height + 1));
      if (installed !== undefined) return installed;
      failures.unshift(...search.failures);
      isAbsent ||= search.failures.length === 0;
    } catch (error) {
      failures.push(`${orderer.url}: ${describeError(error)}`);
    }
  }
  if (isAbsent) return 'their other blocks have no snapshot';
  return `no snapshot could be fetched from them (${escapeControls(failures[0]!.slice(0, 300))})`;
}

class SnapshotSearch {
  /** Why snapshots that were found could not be used. */
  readonly failures: string[] = [];
  readonly #options: InstallOptions;
  readonly #outline: ChainOutline;
  readonly #signal: AbortSignal;

  constructor(options: InstallOptions, outline: ChainOutline, signal: AbortSignal) {
    this.#options = options;
    this.#outline = outline;
    this.#signal = signal;
  }

  /** Undefined if the blocks from `first` on have no snapshot that can be used. */
  async installNewest(first: number): Promise<InstalledSnapshot | undefined> {
    let searchedFrom = this.#outline.height;
    for (let count = firstSearchBlocks; searchedFrom > first; count *= 4) {
      const from = Math.max(first, this.#outline.height - count);
      for (const candidate of await this.#findCandidates(from, searchedFrom)) {
        try {
          return await this.#install(candidate);
        } catch (error) {
          this.failures.push(`that of height ${candidate.height}: ${describeError(error)}`);
        }
      }
      searchedFrom = from;
    }
    return undefined;
  }

  /** The complete snapshots with a height in this range, the newest first. */
  async #findCandidates(from: number, end: number): Promise<Candidate[]> {
    let candidates: Candidate[] = [];
    for await (const piece of this.#readPieces(from)) {
      const { source, height, digest } = piece;
      if (!isLastPiece(piece) || height < from || height >= end) continue;
      candidates.unshift({ source, height, digest: toHex(digest) });
      candidates = candidates.sort((a, b) => b.height - a.height).slice(0, candidatesMax);
    }
    return candidates;
  }

  async #install(candidate: Candidate): Promise<InstalledSnapshot> {
    const file = join(this.#options.snapshotFolder, `fetched.snapshot.${randomUUID()}.unfinished`);
    try {
      await writeFile(file, this.#readBytes(candidate), { mode: 0o600 });
      return await installSnapshot(file, this.#options, candidate.digest, candidate.height);
    } finally {
      await rm(file, { force: true });
    }
  }

  async *#readBytes({ source, height }: Candidate): AsyncGenerator<Uint8Array> {
    for await (const piece of this.#readPieces(height)) {
      if (piece.source !== source) continue;
      yield piece.bytes;
      if (isLastPiece(piece)) return;
    }
  }

  /** Verifies the blocks from this one to the end of the outline. Throws if no orderer has them. */
  async *#readPieces(from: number): AsyncGenerator<PublishedPiece> {
    const { crypto } = this.#options.credentials;
    const pieces = new PublishedPieces();
    // Each range comes from the next one, so that none can keep the search slow. One that fails drops out.
    const orderers = [...this.#options.orderers];
    let head = this.#headBefore(from);
    while (head.height < this.#outline.height) {
      const orderer = orderers.shift()!;
      try {
        const blocks = await withTimeout(this.#signal, rangeTimeoutMs, (signal) =>
          orderer.blocks(head.height, 1_000, signal),
        );
        if (blocks.length === 0) throw new Error(`block ${head.height} is missing`);
        for (const block of blocks) {
          // The block before the first one may be pruned. The certificate shows the chain without it.
          const tip = head.height > from ? head.tip : parseRawDataBlock(block)?.header.previousHash;
          const audited = auditNextBlock(crypto, { ...head, tip: tip ?? empty }, block);
          if (typeof audited === 'string') throw new Error(audited);
          const content = readBlockContent(head.config, audited);
          head = audited.head;
          yield* pieces.read(content);
        }
        orderers.push(orderer);
      } catch (error) {
        if (orderers.length === 0) throw error;
      }
    }
  }

  /** With the config that applies to this block, and without a tip. */
  #headBefore(height: number): ChainHead {
    const { crypto, genesis } = this.#options.credentials;
    const earlier = this.#outline.configBlocks.filter((block) => numberOf(block) < height);
    const { config } = auditBlocks(crypto, readGenesis(crypto, genesis).head, earlier) as ChainHead;
    return { height, tip: empty, config };
  }
}
