/** Verifies the blocks of a chain in order, starting after block 0, and remembers its head. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { auditNextBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';

export class Auditor {
  readonly genesisHash: Uint8Array;
  readonly #crypto: Crypto;
  #head: ChainHead;

  constructor(crypto: Crypto, genesisBlockBytes: Uint8Array) {
    this.#crypto = crypto;
    this.#head = readGenesis(crypto, genesisBlockBytes).head;
    this.genesisHash = this.#head.tip;
  }

  get height(): number {
    return this.#head.height;
  }

  get tip(): Uint8Array {
    return this.#head.tip;
  }

  get config(): ChannelConfig {
    return this.#head.config;
  }

  /** Returns the first error of the next block. An invalid block does not change the state. */
  check(blockBytes: Uint8Array): string | undefined {
    const next = auditNextBlock(this.#crypto, this.#head, blockBytes);
    if (typeof next === 'string') return next;
    this.#head = next.head;
    return undefined;
  }
}
