/**
 * Confirms fetched blocks that too few orderers can confirm directly, as when the consenters have changed since, or
 * most have pruned them (`fetch-guard.ts`).
 *
 * An *anchor* is a later block that is known to be in the present chain. The search reads the headers of one source up
 * to the anchor. If their hashes form a chain that ends there, all those blocks are in the present chain, too.
 */
import { toHex } from '../../base/text.ts';
import { ConfigTree, configsUpTo, readLastConfig } from '../../client/light/configs.ts';
import { followLinks } from '../../client/light/hash-links.ts';
import { headerHash, parseBlockHeader } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { empty, equalBytes } from '../../ledger/protobuf.ts';
import type { PrunedSource } from '../pruning/proven-start.ts';
import type { Services } from '../services/services.ts';

/** `hash`: the header hash in hex. */
export type Anchor = { readonly number: number; readonly hash: string };

type RemoteChain = PrunedSource & { height(knownHeight: number): Promise<number> };

type Dependencies = Pick<Services, 'crypto' | 'store' | 'random' | 'configs'> & {
  /** True for an entry with the key of this orderer. */
  isOwn(consenter: Consenter): boolean;
  isWitnessed(block: Anchor, config: ChannelConfig): Promise<boolean>;
};

/** The limit for a response. It is fixed, because the config that limits these blocks may not be known yet. */
const bytesMax = 64 << 20;
const blocksMax = 256;

/**
 * Reads headers and computes their hashes. It reads whole blocks only from a source that cannot send headers, because
 * those would compete with the download for a slow link.
 */
export async function readHeaders(
  crypto: Crypto,
  chain: PrunedSource,
  from: number,
  count: number,
) {
  const headers =
    (await chain.headers?.(from, from + count)) ??
    (await chain.blocks(from, count, bytesMax)).flatMap((bytes) => parseBlockHeader(bytes) ?? []);
  return headers
    .slice(0, count)
    .map((header) => ({ ...header, hash: headerHash(crypto.sha256, header) }));
}

export class AnchorSearch {
  readonly #dependencies: Dependencies;
  readonly #end = new AbortController();
  readonly #running = new Set<string>();
  readonly #secret: Uint8Array;
  /** By source: the fingerprints of blocks that lead to an anchor. */
  readonly #found = new Map<string, { from: number; fingerprints: readonly number[] }>();
  /** How far the headers have been read. It shows that the search advances, although the ledger does not grow yet. */
  readHeight = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.#secret = dependencies.random(16);
  }

  /** True if a finished search has linked this block to an anchor. */
  has(number: number, hash: Uint8Array): boolean {
    const wanted = this.#fingerprintOf(hash);
    return [...this.#found.values()].some(
      (each) => each.fingerprints[number - each.from] === wanted,
    );
  }

  /**
   * A chain may have millions of blocks, so only a fingerprint of six bytes is kept of each hash. It includes a random
   * secret, so a liar cannot search for another block with the same fingerprint.
   */
  #fingerprintOf(hash: Uint8Array): number {
    const digest = this.#dependencies.crypto.sha256(this.#secret, hash);
    return digest.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  /** Searches this source in the background, unless that is under way. Without an anchor, it first finds one. */
  start(chain: RemoteChain, anchor: Anchor | undefined): void {
    if (this.#running.has(chain.name)) return;
    this.#running.add(chain.name);
    // An error needs no handling: the guard starts the search again whenever it cannot confirm a block.
    void this.#read(chain, anchor)
      .catch(() => {})
      .then(() => this.#running.delete(chain.name));
  }

  async #read(chain: RemoteChain, given: Anchor | undefined): Promise<void> {
    const { crypto, store } = this.#dependencies;
    const height = await chain.height(-1);
    const from = Math.max(store.height, chain.oldest ?? 0);
    const earlier = this.#found.get(chain.name);
    // The search continues after its last anchor, because a skip of pruned blocks may need a newer block confirmed.
    const fingerprints =
      earlier && earlier.from <= from ? earlier.fingerprints.slice(from - earlier.from) : [];
    let next = from + fingerprints.length;
    if (height <= next) return;
    let tip: Uint8Array | undefined =
      next === store.height ? Uint8Array.from(store.tip) : undefined;
    const anchor = given ?? (await this.#findAnchor(chain, height - 1));
    for (; anchor && next <= anchor.number; next = from + fingerprints.length) {
      const count = Math.min(blocksMax, anchor.number + 1 - next);
      const headers = await readHeaders(crypto, chain, next, count);
      if (headers.length === 0 || this.#end.signal.aborted) return;
      const hashes = followLinks(crypto, headers, headers.at(-1)!.hash);
      if (hashes.length < headers.length || (tip && !equalBytes(headers[0]!.previousHash, tip)))
        return;
      tip = hashes.at(-1);
      for (const hash of hashes) fingerprints.push(this.#fingerprintOf(hash));
      this.readHeight = Math.max(this.readHeight, next);
    }
    if (toHex(tip ?? empty) === anchor?.hash) this.#found.set(chain.name, { from, fingerprints });
  }

  /**
   * The anchor is the newest block of the source, which has this number, if b+1 consenters of the config in force
   * there have it. After a restart, fewer than that may have survived. So if a restart block has made this orderer a
   * consenter, that block is the second choice.
   */
  async #findAnchor(chain: RemoteChain, number: number): Promise<Anchor | undefined> {
    const { crypto, configs, isWitnessed, isOwn } = this.#dependencies;
    const { signal } = this.#end;
    const source = {
      blocks: (from: number, count: number) => chain.blocks(from, count, bytesMax),
      configs: async (after: number) => chain.configs?.(after),
    };
    const own = {
      ...configs.newest,
      bytes: empty,
      isRestart: false,
      history: '',
      previous: undefined,
    };
    const last = await readLastConfig(source, number, signal);
    const config = await new ConfigTree(crypto, own).read(source, last, signal);
    const [header] = await readHeaders(crypto, chain, number, 1);
    const newest = { number, hash: toHex(header?.hash ?? empty) };
    if (await isWitnessed(newest, config)) return newest;
    const joined = configsUpTo(config).find(({ consenters }) => consenters.some(isOwn));
    return joined?.isRestart ? { number: joined.block, hash: toHex(joined.hash) } : undefined;
  }

  close(): void {
    this.#end.abort();
  }
}
