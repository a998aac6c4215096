/**
 * Fetches the start of the Merkle tree from other orderers, if the blocks before it are pruned here. A start is
 * believed when b+1 of them send the same one, since one of these is correct.
 *
 * A cosigned checkpoint would prove a start as well. But while this orderer cannot cosign, one faulty orderer could
 * keep the others from collecting one.
 */
import { equalBytes } from '../../ledger/protobuf.ts';
import { encodeMessage } from './messages.ts';
import { encodeState, type TreeState } from './tree-state.ts';
import { type EpochParts, repeatMs } from './witness.ts';

const pauseMsMax = 2_000;

export class StartFetch {
  readonly #parts: EpochParts;
  /** By peer: its newest answer. */
  readonly #answers = new Map<number, { readonly height: number; readonly bytes: Uint8Array }>();
  #isRunning = false;

  constructor(parts: EpochParts) {
    this.#parts = parts;
  }

  /** Asks until the tree has a start. */
  async run(): Promise<void> {
    const { keeper, membership, waits } = this.#parts;
    if (this.#isRunning) return;
    this.#isRunning = true;
    const peers = [...membership.config.consenters.keys()].filter(
      (peer) => peer !== membership.self,
    );
    for (let attempt = 0; keeper.needsStart && !waits.isClosed; attempt++) {
      const request = encodeMessage({ kind: 'start-request', height: this.#selectBlock(attempt) });
      for (const peer of peers) membership.send(peer, request);
      await waits.wait(Math.min(repeatMs * (attempt + 1), pauseMsMax));
    }
    this.#answers.clear();
    this.#isRunning = false;
  }

  onStart(peer: number, start: TreeState): void {
    const { keeper, membership, services } = this.#parts;
    if (!this.#isRunning) return;
    const bytes = encodeState(start);
    this.#answers.set(peer, { height: start.height, bytes });
    const equal = [...this.#answers.values()].filter((answer) => equalBytes(answer.bytes, bytes));
    const isInLedger =
      start.height >= services.store.oldest && start.height < services.store.height;
    if (equal.length <= membership.config.faultModel.b || !isInLedger) return;
    this.#answers.clear();
    void keeper.install(start);
  }

  /**
   * The oldest block of the ledger is best, because the tree then proves all that the ledger has. A peer that has
   * pruned more answers with a later start. Those are tried in turn, so a false one delays the others only.
   */
  #selectBlock(attempt: number): number {
    const { membership, services } = this.#parts;
    const { oldest, height } = services.store;
    const offers = membership.config.consenters
      .map((_, peer) => Math.max(oldest, this.#answers.get(peer)?.height ?? 0))
      .sort((a, b) => a - b);
    return Math.min(offers[attempt % offers.length]!, height - 1);
  }
}
