import { toHex } from '../../base/text.ts';
import { ConfigTree, configsUpTo, readLastConfig } from '../../client/light/configs.ts';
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

/** For a response under a config that may not be known yet. */
const bytesMax = 64 << 20;
const blocksMax = 256;

/** Avoids whole blocks, whose copies from all witnesses and searches would leave the download no room on a slow link. */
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
  /** Shows progress while the ledger does not grow. */
  readHeight = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.#secret = dependencies.random(16);
  }

  has(number: number, hash: Uint8Array): boolean {
    const wanted = this.#fingerprintOf(hash);
    return [...this.#found.values()].some(
      (each) => each.fingerprints[number - each.from] === wanted,
    );
  }

  /** A chain may have millions of blocks. Six bytes of each hash suffice, because no liar knows the secret. */
  #fingerprintOf(hash: Uint8Array): number {
    const digest = this.#dependencies.crypto.sha256(this.#secret, hash);
    return digest.subarray(0, 6).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  /** Reads the new headers of this source, unless that is under way. */
  start(chain: RemoteChain, anchor: Anchor | undefined): void {
    if (this.#running.has(chain.name)) return;
    this.#running.add(chain.name);
    // A source that fails is read again when the next block is refused.
    void this.#read(chain, anchor)
      .catch(() => {})
      .then(() => this.#running.delete(chain.name));
  }

  async #read(chain: RemoteChain, given: Anchor | undefined): Promise<void> {
    const { crypto, store } = this.#dependencies;
    const height = await chain.height(-1);
    const from = Math.max(store.height, chain.oldest ?? 0);
    const earlier = this.#found.get(chain.name);
    // The earlier result is continued. A skip may need a block above its anchor before the ledger can grow.
    const fingerprints =
      earlier && earlier.from <= from ? earlier.fingerprints.slice(from - earlier.from) : [];
    let next = from + fingerprints.length;
    if (height <= next) return;
    let tip = next === store.height ? Uint8Array.from(store.tip) : undefined;
    const anchor = given ?? (await this.#findAnchor(chain, height - 1));
    for (; anchor && next <= anchor.number; next = from + fingerprints.length) {
      const count = Math.min(blocksMax, anchor.number + 1 - next);
      const headers = await readHeaders(crypto, chain, next, count);
      if (headers.length === 0 || this.#end.signal.aborted) return;
      for (const { previousHash, hash } of headers) {
        if (tip !== undefined && !equalBytes(previousHash, tip)) return;
        tip = Uint8Array.from(hash);
        fingerprints.push(this.#fingerprintOf(hash));
      }
      this.readHeight = Math.max(this.readHeight, next);
    }
    if (toHex(tip ?? empty) === anchor?.hash) this.#found.set(chain.name, { from, fingerprints });
  }

  /**
   * The newest block of the source, if b+1 consenters of its config have it: the members may have changed since the
   * own ledger, or only the source has kept the old blocks. Otherwise the restart block that has made this orderer
   * a member, because the survivors of that restart may be fewer.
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
