/** The chain of one channel, as the checker puts it together from all blocks that were served. */
import type { Block, ChannelHistory, Operation, Place, Transaction } from './history.ts';

/** For values that rise with time: the highest one that was known before a moment. */
export class RisingValue {
  readonly #steps: { readonly at: number; readonly value: number }[] = [];

  constructor(events: readonly { readonly at: number; readonly value: number }[]) {
    for (const event of events.toSorted((a, b) => a.at - b.at))
      if (event.value > (this.#steps.at(-1)?.value ?? 0)) this.#steps.push(event);
  }

  /** 0 if nothing was known. */
  before(time: number): number {
    let [low, high] = [0, this.#steps.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#steps[middle]!.at < time) low = middle + 1;
      else high = middle;
    }
    return this.#steps[low - 1]?.value ?? 0;
  }
}

/** The place that an operation has reported, if it has reported this stage. */
export function placeAt(stage: 'decided' | 'certified', operation: Operation): Place | undefined {
  if (operation.kind !== 'submit' && operation.kind !== 'status') return undefined;
  const { answer } = operation;
  return answer.kind === stage ? answer.place : undefined;
}

export function addTo<Key, Value>(map: Map<Key, Value[]>, key: Key, value: Value): void {
  const values = map.get(key);
  if (values === undefined) map.set(key, [value]);
  else values.push(value);
}

export class Chain {
  readonly channel: ChannelHistory;
  /** By number. Of two blocks with one number it has the one that was served last. */
  readonly blocks: (Block | undefined)[] = [];
  readonly numbersByHash = new Map<string, number>();
  readonly placesById = new Map<string, Place[]>();
  readonly placesByLabel = new Map<string, Place[]>();
  /** The number of blocks that any client knew to be certified. */
  readonly knownHeight: RisingValue;
  /** By block number: how many transactions come before that block. */
  readonly #countsBefore: number[] = [0];

  constructor(channel: ChannelHistory, operations: readonly Operation[]) {
    this.channel = channel;
    for (const block of channel.blocks) this.blocks[block.number] = block;
    for (const [number, block] of this.blocks.entries()) {
      this.#countsBefore.push(this.#countsBefore[number]! + (block?.transactions.length ?? 0));
      if (block === undefined) continue;
      this.numbersByHash.set(block.hash, number);
      for (const [index, { id, label }] of block.transactions.entries()) {
        addTo(this.placesById, id, { number, index });
        if (label !== '') addTo(this.placesByLabel, label, { number, index });
      }
    }
    const answers = operations.flatMap((operation) => {
      const place = placeAt('certified', operation);
      return place === undefined ? [] : { at: operation.end, value: place.number + 1 };
    });
    const served = channel.blocks.map(({ seenAt, number }) => ({ at: seenAt, value: number + 1 }));
    this.knownHeight = new RisingValue([...answers, ...served]);
  }

  transactionAt({ number, index }: Place): Transaction | undefined {
    return this.blocks[number]?.transactions[index];
  }

  /** True if no client could read this block, because it was pruned. */
  isInGap(number: number): boolean {
    const isInRange = this.channel.gaps.some(({ from, to }) => from <= number && number < to);
    return isInRange && this.blocks[number] === undefined;
  }

  /** True if an orderer may have pruned block `number` when the chain had this height. */
  mayBePruned(number: number, height: number): boolean {
    const { keptTransactions, gaps } = this.channel;
    if (keptTransactions === undefined) return false;
    if (gaps.some(({ from, to }) => number < to && from < height)) return true;
    const countBefore = (block: number): number =>
      this.#countsBefore[Math.min(block, this.blocks.length)]!;
    return countBefore(height) - countBefore(number + 1) >= keptTransactions;
  }
}
