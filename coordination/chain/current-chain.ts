/** The chain that the orderers have at one moment, as the light client has established it. */
import { growingTimeout } from '../../base/signals.ts';
import { toHex } from '../../base/text.ts';
import { configAt, configsUpTo, rootOf } from '../../client/light/configs.ts';
import { type ChainBlock, LightClient } from '../../client/light/light-client.ts';
import type { Survey } from '../../client/light/survey.ts';
import { systemRuntime } from '../../client/transport/system-runtime.ts';
import { headerDer, parseRawDataBlock } from '../../ledger/block.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChainHead } from '../../ledger/verify/audit.ts';
import type { ChainPosition } from './applied-chain.ts';
import type { OrdererConnection } from './orderer-selector.ts';
import type { Credentials } from './snapshot-file.ts';

export type ChainSources = {
  readonly credentials: Credentials;
  readonly orderers: readonly OrdererConnection[];
};

export class ChainReader {
  readonly light: LightClient<OrdererConnection>;
  /** A liar that alone has kept some blocks could send them slowly without end. */
  readonly withReadTimeout = growingTimeout(10_000);

  constructor({ credentials: { crypto, genesis }, orderers: sources }: ChainSources) {
    this.light = new LightClient({
      crypto,
      root: rootOf(crypto, genesis),
      sources,
      runtime: systemRuntime,
    });
  }

  /** Rejects unless enough orderers have the same chain. The signal also ends all reads of the result. */
  async open(signal: AbortSignal = new AbortController().signal): Promise<CurrentChain> {
    return new CurrentChain(this, await this.light.current(signal), signal);
  }
}

export class CurrentChain {
  readonly survey: Survey<OrdererConnection>;
  /** A correct orderer has pruned the blocks below this one. Others may still have some of them. */
  readonly oldest: number;
  readonly #reader: ChainReader;
  readonly #signal: AbortSignal;

  constructor(reader: ChainReader, survey: CurrentChain['survey'], signal: AbortSignal) {
    this.#reader = reader;
    this.survey = survey;
    this.#signal = signal;
    this.oldest = survey.oldest;
  }

  /** Verified blocks. The error satisfies `isPruned` if no orderer sends one, and a correct one has pruned it. */
  blocks(from: number, countMax = Number.POSITIVE_INFINITY, signal = this.#signal) {
    const height = Math.min(this.survey.height, from + countMax);
    return this.#reader.light.blocks({ ...this.survey, height }, from, signal);
  }

  /** What `select` takes from each of a few blocks. Rejects like `blocks`, or after a timeout, which then doubles. */
  read<T>(from: number, countMax: number, select: (block: ChainBlock) => T): Promise<T[]> {
    return this.#reader.withReadTimeout(this.#signal, async (signal) => {
      const selected: T[] = [];
      for await (const block of this.blocks(from, countMax, signal)) selected.push(select(block));
      return selected;
    });
  }

  head(): Promise<ChainHead> {
    return this.#reader.light.head(this.survey, this.#signal);
  }

  /** Without block 0, as a snapshot has them. */
  configBlocksBelow(height: number): Uint8Array[] {
    return configsUpTo(configAt(this.survey.config, height))
      .slice(1)
      .map(({ bytes }) => bytes);
  }

  /** The number of the first restart block that the other chain lacks. */
  findRestartUnknownTo({ configBlocks }: ChainPosition): number | undefined {
    const known = new Set(headersOf(configBlocks));
    return configsUpTo(this.survey.config).find(
      ({ isRestart, bytes }) => isRestart && !known.has(headersOf([bytes])[0]!),
    )?.block;
  }

  /** True if the chain with this head has the config that this chain has there, or has last. */
  hasConfigOf({ height, config }: ChainHead): boolean {
    return equalBytes(config.hash, configAt(this.survey.config, height).hash);
  }

  /** True if this chain has all blocks up to this head. Rejects if the block after it cannot be read. */
  async contains(head: ChainHead): Promise<boolean> {
    if (head.height > this.survey.height || !this.hasConfigOf(head)) return false;
    const [tip = (await this.head()).tip] = await this.read(
      head.height,
      1,
      ({ bytes }) => parseRawDataBlock(bytes)!.header.previousHash,
    );
    return equalBytes(tip, head.tip);
  }

  /** True if a restore has abandoned blocks of the other chain. False also if pruning has made that unknowable. */
  async hasAbandoned({ head, configBlocks }: ChainPosition): Promise<boolean> {
    const height = Math.min(head.height, this.survey.height);
    const lastOf = (blocks: readonly Uint8Array[]) => headersOf(blocks, height).at(-1);
    if (lastOf(configBlocks) !== lastOf(this.configBlocksBelow(height))) return true;
    // A restart may keep blocks of journals, so the chains can part before its block, where their configs are equal.
    const mayHaveParted =
      head.height >= this.oldest && this.findRestartUnknownTo({ head, configBlocks }) !== undefined;
    return mayHaveParted && !(await this.contains(head));
  }
}

/** Of those below a height, in hex. Whole blocks cannot be compared, because their certificates differ. */
const headersOf = (blocks: readonly Uint8Array[], height = Number.POSITIVE_INFINITY): string[] =>
  blocks
    .map((block) => parseRawDataBlock(block)!.header)
    .flatMap((header) => (header.number < height ? toHex(headerDer(header)) : []));
