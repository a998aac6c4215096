/** The state of the service after a number of blocks, each of which was verified here. */

import type { Crypto } from '../../ledger/crypto-interface.ts';
import { auditNextBlock, type ChainHead, readGenesis } from '../../ledger/verify/audit.ts';
import { apply, type BlockContent, type BundleVerdict, readBlockContent } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import { createState, type State } from '../state/state.ts';

export class AppliedChain {
  readonly state: State;
  /** All config blocks after block 0. They prove the config in force. */
  readonly configBlocks: Uint8Array[];
  head: ChainHead;
  /** Number of envelopes in the blocks that this object has applied. */
  envelopeCount = 0;
  /** Size of the newest block without its certificate, whose size differs between orderers. */
  lastDataBytes = 0;
  readonly #crypto: Crypto;

  constructor(crypto: Crypto, head: ChainHead, configBlocks: Uint8Array[], state: State) {
    this.#crypto = crypto;
    this.head = head;
    this.configBlocks = configBlocks;
    this.state = state;
  }

  /** Throws an Error if `genesis` is not a block 0. */
  static initial(crypto: Crypto, genesis: Uint8Array): AppliedChain {
    return new AppliedChain(crypto, readGenesis(crypto, genesis).head, [], createState());
  }

  /**
   * Verifies and applies the next block. Returns why it is invalid, if it is. During a call of
   * `onEvent`, the state is that after the event. `onApplied` is called at the end.
   */
  append(
    bytes: Uint8Array,
    onEvent: (event: BundleVerdict | Result) => void,
    onApplied?: (content: BlockContent) => void,
  ): string | undefined {
    const { config } = this.head;
    const audited = auditNextBlock(this.#crypto, this.head, bytes);
    if (typeof audited === 'string') return audited;
    const content = readBlockContent(config, audited);
    for (const event of apply(this.state, content)) onEvent(event);
    this.envelopeCount += content.envelopeCount;
    this.lastDataBytes = audited.data.length;
    this.head = audited.head;
    if (this.head.config.block !== config.block) this.configBlocks.push(Uint8Array.from(bytes));
    onApplied?.(content);
    return undefined;
  }
}
