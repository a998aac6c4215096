/**
 * Verifies the blocks of one channel of a backup in their order: hashes, links and certificates, from
 * block 0 on. The same check runs when the backup is written and when it is read.
 */

import { parseRawDataBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { ChainStart, NewBlock } from '../../ledger/store/store.ts';
import { toHex } from '../../ledger/text.ts';
import { auditNextBlock, readGenesis } from '../../ledger/verify/audit.ts';
import { verifyChainStart } from '../../ledger/verify/chain-start.ts';
import type { ChannelEntry } from './archive.ts';

/** What a ledger has to do for a block: continue at `start`, and then append `block`. */
export type CheckedBlock = { readonly start?: ChainStart; readonly block?: NewBlock };

export class ChainCheck {
  readonly #channel: ChannelEntry;
  /** The blocks below the oldest of a pruned chain. They are verified when the oldest follows. */
  readonly #kept = new Map<number, Uint8Array>();
  #genesis: NewBlock | undefined;
  #config: ChannelConfig | undefined;
  #tip: Uint8Array = empty;
  /** The number after that of the last block. */
  height = 0;

  constructor(channel: ChannelEntry) {
    this.#channel = channel;
  }

  get isComplete(): boolean {
    return this.height === this.#channel.height;
  }

  /** Returns the first error as a string. */
  add(bytes: Uint8Array): CheckedBlock | string {
    if (this.#config === undefined) return this.#addGenesis(bytes);
    const { oldest } = this.#channel;
    if (this.height >= oldest && this.#kept.size === 0) return this.#addNext(this.#config, bytes);
    const number = parseRawDataBlock(bytes)?.header.number ?? -1;
    if (number < this.height || number > oldest) return `block ${oldest} is missing`;
    this.#kept.set(number, bytes);
    this.height = Math.min(number + 1, oldest);
    return number < oldest ? {} : this.#addOldest(this.#config, bytes);
  }

  #addGenesis(bytes: Uint8Array): CheckedBlock | string {
    try {
      const { config, hash } = readGenesis(crypto, bytes);
      const { name, genesis } = this.#channel;
      if (config.channel !== name || toHex(hash) !== genesis) return 'block 0 is of another chain';
      [this.#config, this.#tip, this.height] = [config, hash, 1];
      this.#genesis = { number: 0, headerHash: hash, parts: [bytes], envelopeIds: empty };
      return { block: this.#genesis };
    } catch (error) {
      return `block 0 is invalid (${(error as Error).message})`;
    }
  }

  #addOldest(config: ChannelConfig, bytes: Uint8Array): CheckedBlock | string {
    const reader = verifyChainStart({ crypto, config }, 1, this.#channel.oldest);
    let step = reader.next();
    while (!step.done) step = reader.next(this.#kept.get(step.value));
    if (typeof step.value === 'string') return step.value;
    const { oldest, previousHash, kept, configs } = step.value;
    this.#kept.clear();
    [this.#tip, this.height] = [previousHash, oldest];
    const next = this.#addNext(configs.at(-1) ?? config, bytes);
    const start = { oldest, previousHash, kept: [this.#genesis!, ...kept] };
    return typeof next === 'string' ? next : { ...next, start };
  }

  #addNext(config: ChannelConfig, bytes: Uint8Array): CheckedBlock | string {
    const { height: number } = this;
    const next = auditNextBlock(crypto, { height: number, tip: this.#tip, config }, bytes);
    if (typeof next === 'string') return next;
    const { head, envelopeIds } = next;
    [this.#config, this.#tip, this.height] = [head.config, head.tip, head.height];
    return { block: { number, headerHash: head.tip, parts: [bytes], envelopeIds } };
  }
}
