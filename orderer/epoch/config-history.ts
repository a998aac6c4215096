/**
 * All configs of a chain. The config in force at a block lists the consenters that may sign it. Each block
 * contains the number of the last config block, so that the configs can be found from the newest
 * block backwards.
 */

import type { ChainStartContext } from '../../client/light/chain-start.ts';
import { headerHash, parseBlock, parseRawDataBlock } from '../../ledger/block.ts';
import { readEnvelopeIds } from '../../ledger/bulk/block-data-reader.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock, Store } from '../../ledger/store-interface.ts';
import type { BlockNumber } from '../../ledger/types.ts';

export class ConfigHistory {
  /** Ascending. */
  readonly #configs: ChannelConfig[];
  /** Ascending. */
  #unreadableBlocks: BlockNumber[] = [];

  constructor(first: ChannelConfig) {
    this.#configs = [first];
  }

  /** The config in force at this block. A config block is signed under the previous config. */
  at(number: BlockNumber): ChannelConfig {
    const config = this.#configs.findLast(({ block }) => block < number);
    return config ?? this.#configs[0]!;
  }

  /** What the ledger knows that the blocks from this number on must fit. */
  async contextAt(
    crypto: Crypto,
    store: Pick<Store, 'block'>,
    number: BlockNumber,
  ): Promise<ChainStartContext> {
    const found = await store.block(number - 1);
    return {
      crypto,
      config: this.at(number),
      previous: found.kind === 'block' ? found.bytes : undefined,
    };
  }

  /** The configs up to the one in this block, ascending. */
  upTo(number: BlockNumber): readonly ChannelConfig[] {
    return this.#configs.filter(({ block }) => block <= number);
  }

  get newest(): ChannelConfig {
    return this.#configs.at(-1)!;
  }

  add(config: ChannelConfig): void {
    if (this.#configs.some(({ block }) => block === config.block)) return;
    this.#configs.push(config);
    this.#configs.sort((a, b) => a.block - b.block);
  }

  /** Throws an Error if a ledger of this height has other configs than those of an anchor. */
  requireAnchored(anchored: readonly ChannelConfig[], height: number): void {
    const expected = anchored.findLast(({ block }) => block < height);
    if (expected === undefined || this.#unreadableBlocks.length > 0) return;
    const { block } = anchored.at(-1)!;
    if (equalBytes(this.at(block + 1).hash, expected.hash)) return;
    throw new Error(
      `the ledger is not of the chain that has the trust anchor of block ${block}. If a chain restart has abandoned that block, put a new trust anchor into genesis.block. Otherwise restore this orderer`,
    );
  }

  /** Damaged blocks of the ledger that may contain unknown configs. */
  get unreadableBlocks(): readonly BlockNumber[] {
    return this.#unreadableBlocks;
  }

  /** The unreadable blocks that may contain the config in force at this block, ascending. */
  unreadableBlocksFor(number: BlockNumber): readonly BlockNumber[] {
    const known = this.at(number).block;
    return this.#unreadableBlocks.filter((block) => known < block && block < number);
  }

  /**
   * Removes a repaired block from `unreadableBlocks`, and those between it and `config`, which is in force after it.
   * Its certificate names that config as the last one, so none of them has a config.
   */
  markRepaired(block: BlockNumber, config: ChannelConfig): void {
    this.#unreadableBlocks = this.#unreadableBlocks.filter(
      (number) => number > block || (number < block && number <= config.block),
    );
    this.add(config);
  }

  /** Reads all configs from the ledger. Returns the newest intact config block, except block 0. */
  async load(crypto: Crypto, store: Store): Promise<Uint8Array | undefined> {
    let newestBlock: Uint8Array | undefined;
    await store.keep([0]);
    for (
      let number = storedBelow(store, store.height);
      number > 0;
      number = storedBelow(store, number)
    ) {
      const configBlock = await lastConfigBlockAt(store, number);
      if (configBlock === undefined) {
        this.#unreadableBlocks.unshift(number);
        continue;
      }
      if (configBlock === 0) break;
      await store.keep(keptBlocks([configBlock], store.oldest));
      const found = await store.block(configBlock);
      if (found.kind === 'block') {
        newestBlock ??= found.bytes;
        this.add(channelConfig(crypto, found.bytes));
      } else this.#unreadableBlocks.unshift(configBlock);
      number = configBlock;
    }
    return newestBlock;
  }

  /**
   * The blocks of the ledger that become kept blocks if it is pruned below `oldest`. Undefined if one
   * is damaged. `later`: config blocks that the ledger does not have yet.
   */
  async readBlocksToKeep(
    crypto: Crypto,
    store: Store,
    oldest: BlockNumber,
    later: readonly BlockNumber[] = [],
  ): Promise<NewBlock[] | undefined> {
    const blocks: NewBlock[] = [];
    const configBlocks = [...this.#configs.map(({ block }) => block), ...later];
    for (const number of keptBlocks(configBlocks, oldest)) {
      if (number < store.oldest) continue;
      const found = await store.block(number);
      if (found.kind !== 'block') return undefined;
      const { header } = parseRawDataBlock(found.bytes)!;
      const envelopeIds = readEnvelopeIds(crypto, found.bytes);
      const hash = headerHash(crypto.sha256, header);
      blocks.push({ number, headerHash: hash, parts: [found.bytes], envelopeIds });
    }
    return blocks;
  }
}

/** The blocks below `oldest` that an orderer keeps, ascending, given the numbers of all configs. */
export function keptBlocks(
  configBlocks: readonly BlockNumber[],
  oldest: BlockNumber,
): BlockNumber[] {
  const numbers = new Set(configBlocks.flatMap((number) => [number - 1, number]));
  return [...numbers].filter((number) => number >= 0 && number < oldest).sort((a, b) => a - b);
}

/** The newest block below `number` that was not pruned; 0 if there is none. */
function storedBelow({ oldest, kept }: Store, number: BlockNumber): BlockNumber {
  if (number > oldest) return number - 1;
  return [...kept].reduce((newest, each) => (each < number ? Math.max(newest, each) : newest), 0);
}

async function lastConfigBlockAt(
  store: Store,
  number: BlockNumber,
): Promise<BlockNumber | undefined> {
  const found = await store.block(number);
  // The record of a damaged block suffices. All others may have pruned that block while this orderer was down.
  const [block] =
    found.kind === 'block' ? [parseBlock(found.bytes)] : await store.records(number, 1);
  return block && parseCertificate(block.metadata)?.lastConfig;
}
