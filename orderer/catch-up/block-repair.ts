/**
 * Replaces damaged blocks of the ledger by copies from other orderers. A copy is accepted if it is
 * signed by a quorum and fits the hashes that the ledger still has. The store never returns a damaged
 * block; a reader can await its repair with `waitForRepair`.
 */
import type { BlockNumber } from '../../ledger/types.ts';
import type { AuditedBlock } from '../../ledger/verify/audit.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { Services } from '../services/services.ts';
import type { Transport } from '../transport/transport.ts';
import { type VerificationContext, verifyCopy } from '../verification/received-blocks.ts';
import { blocksPerResponseMax, decodeBlocksResponse } from './peer-source.ts';

export type BlockRepairDependencies = VerificationContext &
  Pick<Services, 'store' | 'log' | 'onFatal'> & {
    readonly transport: Pick<Transport, 'send'>;
    readonly peers: readonly ReplicaId[];
  };

const responseTimeoutTicks = 50;
/** Interval after which blocks that no peer could provide may be requested again. */
const retryTicks = 100;

export class BlockRepair {
  /** Resolves when the first damaged block is found. */
  readonly firstDamage: Promise<void>;
  /** Stops repairing, so that another instance can take over. */
  readonly close: () => void;
  readonly #dependencies: BlockRepairDependencies;
  #onFirstDamage = (): void => {};
  /** Blocks to be repaired, each with the callbacks of its waiting readers. */
  readonly #damaged = new Map<BlockNumber, (() => void)[]>();
  /**
   * Blocks that no peer could provide, paused until the next interval. Without the pause, two
   * orderers with the same damaged block would send each other requests without end: serving a
   * request reads the block, and finding it damaged causes a request.
   */
  readonly #unavailable = new Map<BlockNumber, (() => void)[]>();
  #ticks = 0;
  /** First block of the current request. */
  #requestedNumber: BlockNumber | undefined;
  /** Undefined once the peer has answered. */
  #requestedPeer: ReplicaId | undefined;
  /** Requests sent since the last repair. */
  #peersAsked = 0;
  /** Index of the next peer to ask; peers take turns. */
  #nextPeer = 0;
  #waitTicks = 0;

  constructor(dependencies: BlockRepairDependencies) {
    this.#dependencies = dependencies;
    this.firstDamage = new Promise((resolve) => {
      this.#onFirstDamage = resolve;
    });
    this.close = dependencies.store.onDamage((number, why) => this.#onDamage(number, why));
  }

  get isBusy(): boolean {
    return this.#damaged.size > 0;
  }

  /** Resolves when the block can be read again: it was repaired, or the pause is over. */
  waitForRepair(number: BlockNumber): Promise<void> {
    const callbacks = this.#damaged.get(number) ?? this.#unavailable.get(number);
    return new Promise((resolve) => {
      if (callbacks === undefined) resolve();
      else callbacks.push(resolve);
    });
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#ticks % retryTicks === 0) {
      const callbacks = [...this.#unavailable.values()].flat();
      this.#unavailable.clear();
      for (const resume of callbacks) resume();
    }
    this.#waitTicks -= 1;
    if (this.isBusy && this.#waitTicks <= 0) this.#requestNext();
  }

  #onDamage(number: BlockNumber, why: string): void {
    if (this.#damaged.has(number) || this.#unavailable.has(number)) return;
    const { configs, store, log } = this.#dependencies;
    for (const earlier of configs.unreadableBlocksFor(number))
      this.#onDamage(earlier, `it may contain the config of block ${number}`);
    log({ level: 'warn', message: 'damaged block found', number, why });
    this.#damaged.set(number, []);
    this.#onFirstDamage();
    if (this.#requestedNumber === undefined) this.#requestNext();
    // Damage often affects adjacent blocks, and one request can fetch many. Reading them reports
    // their damage; it is rejected only if the store is closed.
    for (const adjacent of [number - 1, number + 1]) {
      if (adjacent >= 0) store.block(adjacent).catch(() => {});
    }
  }

  /** Asks the next peer for the first damaged block and the damaged ones that directly follow. */
  #requestNext(): void {
    this.#requestedNumber = undefined;
    if (!this.isBusy) return;
    const { peers, transport, log } = this.#dependencies;
    let from = Number.POSITIVE_INFINITY;
    for (const number of this.#damaged.keys()) from = Math.min(from, number);
    if (this.#peersAsked >= peers.length) {
      log({
        level: 'error',
        message: 'block repair failed: no peer returned a valid copy',
        number: from,
      });
      this.#unavailable.set(from, this.#damaged.get(from) ?? []);
      this.#damaged.delete(from);
      this.#peersAsked = 0;
      this.#requestNext();
      return;
    }
    let to = from + 1;
    while (this.#damaged.has(to) && to - from < blocksPerResponseMax) to += 1;
    this.#requestedNumber = from;
    this.#waitTicks = responseTimeoutTicks;
    this.#requestedPeer = peers[this.#nextPeer++ % peers.length] as ReplicaId;
    const request = new ByteWriter(16).u64(from).u64(to).finish();
    if (transport.send(this.#requestedPeer, frameKinds.blocksRequest, request))
      this.#peersAsked += 1;
  }

  /** Frame `blocksResponse`. False if a block is invalid; undefined if these were not requested. */
  onBlocksResponse(from: ReplicaId, bytes: Uint8Array): boolean | undefined {
    const response = from === this.#requestedPeer ? decodeBlocksResponse(bytes) : undefined;
    if (response === undefined || response.from !== this.#requestedNumber) return undefined;
    const verified: AuditedBlock[] = [];
    for (const [i, bytes] of response.blocks.entries()) {
      if (!this.#damaged.has(response.from + i)) continue;
      if (!this.#isConfigKnown(response.from + i, verified)) break;
      // A copy, because the config in a block keeps views of it.
      const copy = new Uint8Array(bytes);
      const block = verifyCopy(
        this.#dependencies,
        response.from + i,
        copy,
        verified.at(-1)?.newBlock,
      );
      if (typeof block === 'string') {
        const { log } = this.#dependencies;
        log({
          level: 'warn',
          message: 'block repair: a peer returned an invalid block',
          why: block,
        });
        return false;
      }
      verified.push(block);
    }
    // Accept one response per request. A second one would end the request to the next peer.
    this.#requestedPeer = undefined;
    this.#waitTicks = responseTimeoutTicks;
    Promise.all(verified.map((block) => this.#restore(block)))
      .then(() => this.#requestNext())
      .catch(this.#dependencies.onFatal);
    return true;
  }

  /** True if no unreadable block can contain the config of this one, given these copies. */
  #isConfigKnown(number: BlockNumber, copies: readonly AuditedBlock[]): boolean {
    const configBlocks = new Map(
      copies.map(({ newBlock, head }) => [newBlock.number, head.config.block]),
    );
    const unreadable = this.#dependencies.configs.unreadableBlocksFor(number);
    return unreadable.every(
      (block) => configBlocks.has(block) && configBlocks.get(block) !== block,
    );
  }

  async #restore({ newBlock, head }: AuditedBlock): Promise<void> {
    const { configs, store, log } = this.#dependencies;
    const { number } = newBlock;
    try {
      await store.repair(newBlock);
      configs.markRepaired(number, head.config);
      log({ level: 'info', message: 'damaged block repaired', number });
    } catch (error) {
      const why = (error as Error).message;
      log({ level: 'error', message: 'block repair failed', number, why });
    }
    this.#finish(number);
  }

  /** Also called if writing the block failed. Then the next reader reports its damage again. */
  #finish(number: BlockNumber): void {
    const callbacks = this.#damaged.get(number) ?? [];
    this.#damaged.delete(number);
    this.#peersAsked = 0;
    for (const resume of callbacks) resume();
  }
}
