/**
 * Before an orderer votes after a start, it reads from the public chains of the others whether they
 * have blocks that it signed and has forgotten. Then its folder is an old copy, such as a restored
 * snapshot of its disk (protocol.md §9). Its own signature proves that, so that a single orderer
 * with newer blocks is enough, even one in a later epoch. But the same key signs the blocks of other
 * channels, so the block must be shown to belong to this chain.
 *
 * The check waits up to 3 s for orderers that do not respond, counted while a quorum is connected. It waits only 0.5
 * s if this machine was not restarted and n + f − q others have responded, such as two of the other three. One of
 * these is correct, and has signed every block that this orderer has signed.
 */

import { type ChainStartContext, verifyChainStart } from '../../client/light/chain-start.ts';
import { parseRawDataBlock } from '../../ledger/block.ts';
import {
  findValidSignature,
  parseCertificate,
  parseConsenterMetadata,
} from '../../ledger/certificate.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { epochNamedBy } from '../../ledger/epoch-nonce.ts';
import type { Sequence } from '../consensus/types.ts';
import type { Log } from '../observability/log.ts';
import type { RemoteChain, RemoteChains } from './chain-follower.ts';

/** Interval between two requests to an orderer that does not respond. */
const retryTicks = 20;
/** The same without a quorum. When that connects, the next requests are made at once. */
const slowRetryTicks = 300;
/** Orderers that do not respond until then count as down. */
const timeoutTicks = 300;
/** The same when enough others have responded. */
const shortTimeoutTicks = 50;
/** Blocks to read: as many directly above the own ledger, and as many at the end of the chain. */
const blocksMax = 64;
/** A response ends with the block that reaches 4 MiB, under a config that may not be known yet. */
const bytesMax = 64 << 20;

export type HistoryCheckDependencies = Pick<RemoteChains, 'addressesOf' | 'open'> & {
  /** This orderer. */
  readonly self: Consenter;
  readonly others: readonly Consenter[];
  /** After this number of responses, the orderer waits for the others only briefly. */
  readonly responsesMin: number;
  /** The first block that may be a forgotten one. */
  readonly height: number;
  /** What the own ledger knows of the chain below `height`. */
  readonly readContext: () => Promise<ChainStartContext>;
  /** The highest sequence in the own journal. The replica signs no later one during the check. */
  readonly lastSequence: Sequence;
  /**
   * True while the orderer cannot vote anyway, because too few others are connected. The timeouts do not
   * run then: the first orderer to start would give up before the one with the later blocks has started.
   */
  readonly lacksQuorum: () => boolean;
  readonly log: Log;
  readonly onDone: (isOldCopy: boolean) => void;
};

export class HistoryCheck {
  readonly #dependencies: HistoryCheckDependencies;
  readonly #chains = new Set<RemoteChain>();
  /** Orderers that have not responded. */
  readonly #missing: Set<Consenter>;
  readonly #pending = new Set<Consenter>();
  /** The addresses whose foreign blocks are in the log. */
  readonly #reported = new Set<string>();
  /** The ticks in which `lacksQuorum` was false. Only these count towards the timeouts. */
  #ticks = 0;
  #ticksWithoutQuorum = 0;
  #isDone = false;

  constructor(dependencies: HistoryCheckDependencies) {
    this.#dependencies = dependencies;
    this.#missing = new Set(dependencies.others);
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  tick(): void {
    if (this.#isDone) return;
    const { others, responsesMin, lacksQuorum } = this.#dependencies;
    const isDue = lacksQuorum()
      ? this.#ticksWithoutQuorum++ % slowRetryTicks === 0
      : this.#ticks++ % retryTicks === 0;
    if (isDue) for (const consenter of this.#missing) void this.#ask(consenter);
    const hasEnough = others.length - this.#missing.size >= responsesMin;
    const timeout = hasEnough ? shortTimeoutTicks : timeoutTicks;
    if (this.#missing.size > 0 && this.#ticks < timeout) return;
    const silent = [...this.#missing].map(({ id }) => id);
    if (silent.length > 0) {
      const { log } = this.#dependencies;
      log({ level: 'info', message: 'history check: no response from orderers', silent });
    }
    this.#finish(false);
  }

  close(): void {
    this.#isDone = true;
    for (const chain of this.#chains) chain.close();
    this.#chains.clear();
  }

  #finish(isOldCopy: boolean): void {
    if (this.#isDone) return;
    this.close();
    this.#dependencies.onDone(isOldCopy);
  }

  async #ask(consenter: Consenter): Promise<void> {
    if (this.#pending.has(consenter)) return;
    this.#pending.add(consenter);
    const addresses = this.#dependencies.addressesOf(consenter);
    if (addresses.length === 0) this.#missing.delete(consenter);
    for (const address of addresses) {
      const chain = this.#dependencies.open(address);
      this.#chains.add(chain);
      try {
        if (await this.#hasForgottenBlock(chain)) this.#finish(true);
        this.#missing.delete(consenter);
        break;
      } catch {
        // It is down or still starting, or its blocks prove nothing; or another address works.
      }
      chain.close();
      this.#chains.delete(chain);
    }
    this.#pending.delete(consenter);
  }

  async #hasForgottenBlock(chain: RemoteChain): Promise<boolean> {
    const { height } = this.#dependencies;
    const remoteHeight = await chain.height(0);
    if (remoteHeight <= height) return false;
    for (const from of new Set([height, Math.max(height, remoteHeight - blocksMax)])) {
      const blocks = await chain.blocks(from, blocksMax, bytesMax);
      for (const bytes of blocks) {
        const forgotten = findForgotten(bytes, this.#dependencies);
        if (forgotten === undefined) continue;
        await this.#requireOwnChain(chain, forgotten);
        return true;
      }
    }
    return false;
  }

  /**
   * Throws unless the signature is for this chain. If it is for a later epoch or names none, the config
   * blocks of the source must connect its block to the own ledger.
   */
  async #requireOwnChain(
    chain: RemoteChain,
    { number, bytes, signerHeader }: Forgotten,
  ): Promise<void> {
    const { height, readContext, log } = this.#dependencies;
    const context = await readContext();
    if (epochNamedBy(signerHeader, context.config.hash) === 'this') return;
    const start = await verifyChainStart(
      context,
      height,
      number,
      async (other) => (other === number ? bytes : (await chain.blocks(other, 1, bytesMax))[0]),
      (after) => chain.configs?.(after),
    );
    if (
      typeof start !== 'string' &&
      epochNamedBy(signerHeader, start.head.config.hash) !== 'another'
    )
      return;
    const why =
      typeof start === 'string' ? start : `block ${number} is signed for another chain or epoch`;
    if (!this.#reported.has(chain.name))
      log({
        level: 'warn',
        message: 'history check: blocks of another chain',
        from: chain.name,
        why,
      });
    this.#reported.add(chain.name);
    throw new Error(why);
  }
}

/** A block, and the header of this orderer's signature in it. */
type Forgotten = {
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly signerHeader: Uint8Array;
};

type Remembered = Pick<HistoryCheckDependencies, 'self' | 'height' | 'lastSequence'>;

/** Defined if `self` has signed this block, and neither its ledger nor its journal accounts for that. */
export function findForgotten(
  bytes: Uint8Array,
  { self, height, lastSequence }: Remembered,
): Forgotten | undefined {
  const block = parseRawDataBlock(bytes);
  const certificate = block && parseCertificate(block.metadata);
  if (block === undefined || certificate === undefined) return undefined;
  const sequence = parseConsenterMetadata(certificate.consenterMetadata)?.sequence ?? 0;
  const { number } = block.header;
  if (sequence <= lastSequence || number < height) return undefined;
  const own = findValidSignature(self, block.header, certificate);
  return own && { number, bytes, signerHeader: own.identifierHeader };
}
