/** The state of the service after a number of blocks, each of which was verified here. */

import { parseRawDataBlock } from '../../ledger/block.ts';
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import {
  auditNextBlock,
  type CertifiedBlock,
  type ChainHead,
  readGenesis,
} from '../../ledger/verify/audit.ts';
import { apply, type BlockContent, type BundleVerdict, readBlockContent } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import { createState, type State } from '../state/state.ts';

export type ChainPosition = Pick<AppliedChain, 'head' | 'configBlocks'>;
type OnEvent = (event: BundleVerdict | Result) => void;

/** Verifying a certificate takes as long as applying this many bytes, and an orderer stores about as many for it. */
const certificateBytes = 4_096;

export class AppliedChain {
  readonly state: State;
  /** All config blocks after block 0. They prove the config in force. */
  readonly configBlocks: Uint8Array[];
  head: ChainHead;
  /** Number of envelopes in the blocks that this object has applied. */
  envelopeCount = 0;
  /** Their size. Each certificate counts as `certificateBytes`, because its true size differs between orderers. */
  byteCount = 0;
  readonly #crypto: Crypto;

  constructor(crypto: Crypto, head: ChainHead, configBlocks: Uint8Array[], state: State) {
    this.#crypto = crypto;
    this.head = head;
    this.configBlocks = configBlocks;
    this.state = state;
  }

  /** Throws an Error if `genesis` is no block 0 or anchor. */
  static initial(crypto: Crypto, genesis: Uint8Array): AppliedChain {
    const { head } = readGenesis(crypto, readAnchor(crypto, genesis).genesis.bytes);
    return new AppliedChain(crypto, head, [], createState());
  }

  /** Verifies and applies the next block. Returns why it is invalid, if it is. */
  append(bytes: Uint8Array, onEvent: OnEvent): string | undefined {
    const audited = auditNextBlock(this.#crypto, this.head, bytes);
    if (typeof audited === 'string') return audited;
    this.appendVerified(bytes, audited, onEvent);
    return undefined;
  }

  /** True if the block has the next number, but its previous hash is not that of the newest applied block. */
  isOfOtherChain(block: Uint8Array): boolean {
    const header = parseRawDataBlock(block)?.header;
    return header?.number === this.head.height && !equalBytes(header.previousHash, this.head.tip);
  }

  /** During a call of `onEvent`, the state is that after the event. */
  appendVerified(bytes: Uint8Array, audited: CertifiedBlock, onEvent: OnEvent): BlockContent {
    const { config } = this.head;
    const content = readBlockContent(config, audited);
    for (const event of apply(this.state, content)) onEvent(event);
    this.envelopeCount += content.envelopeCount;
    this.byteCount += audited.data.length + certificateBytes;
    this.head = audited.head;
    if (this.head.config.block !== config.block) this.configBlocks.push(Uint8Array.from(bytes));
    return content;
  }
}
