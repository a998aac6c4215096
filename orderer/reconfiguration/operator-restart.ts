/**
 * Restart of a channel in which too many orderers have lost their votes: a block that was not ordered
 * begins a new epoch (protocol.md §9). An orderer may vote in that epoch if it learns of the block
 * from an operator while its ledger still lacks it, since then it cannot have voted there.
 *
 * Before that, the blocks that only journals have are certified (`restart/restart-plan.ts`).
 * Then running orderers are restarted in two rounds. First each one is told of the block (`announce`, or
 * `sign` under Fabric's rules), and votes no more in the old epoch. Then the block is appended, by
 * `append` or as a copy from another orderer.
 */
import {
  type Block,
  encodeBlock,
  hashData,
  headerHash,
  parseBlock,
  parseRawDataBlock,
} from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import {
  isOperatorRestart,
  isRestartApproved,
  restartSignerSet,
} from '../../ledger/config/operator-restart.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { countersOf } from '../../ledger/fabric/counters-in-force.ts';
import {
  isSameRestart,
  restartBlockError,
  signRestartBlock,
  unsignedRestartBlock,
} from '../../ledger/fabric/updates/restart-block.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store/store.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { restartRequest } from '../../ledger/updates/update.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { Channel } from '../channel/channel.ts';
import type { Epoch } from '../epoch/epoch.ts';
import { BlockKeeper } from '../restart/block-keeper.ts';
import type { Services } from '../services/services.ts';
import { appendRun } from '../verification/received-blocks.ts';
import { hasVotingQuorum } from './observer-mode.ts';
import type { OwnCounter } from './own-counter.ts';

export type OperatorRestartDependencies = Pick<
  Services,
  'crypto' | 'configs' | 'store' | 'log' | 'random' | 'clock' | 'writer'
> & {
  readonly counter: OwnCounter;
  /** The channel in the running epoch. */
  channel(): Channel;
  /** Ends the votes of this orderer in the running epoch. */
  abstain(): void;
};

const nonceBytes = 24;
const notARestart = 'the block is not a restart of this chain under its current config';

export class OperatorRestart {
  readonly #dependencies: OperatorRestartDependencies;
  readonly keeper: BlockKeeper;
  #challenge: Uint8Array | undefined;
  /** The restart block of the first round. */
  #announced: Block | undefined;

  constructor(dependencies: OperatorRestartDependencies) {
    this.#dependencies = dependencies;
    this.keeper = new BlockKeeper({
      ...dependencies,
      challenge: () => this.challenge,
      findObstacle: () =>
        this.isAnnounced
          ? 'this orderer expects a restart block in its place. If that will never be used, stop the orderer and start it again'
          : this.#findObstacle(),
    });
  }

  /** Chosen by this process; see `approveRestart`. */
  get challenge(): Uint8Array {
    this.#challenge ??= this.#dependencies.random(nonceBytes);
    return this.#challenge;
  }

  /**
   * True from the first round until the next epoch, or until another block takes the number. The block
   * lists the counter's present instance.
   */
  get isAnnounced(): boolean {
    const { configs, store } = this.#dependencies;
    const number = this.#announced?.header.number ?? 0;
    const isAbandoned = store.height > number && configs.newest.block < number;
    return !isAbandoned && number > this.#dependencies.channel().config.block;
  }

  /** The first round, for a block that an administrator has approved. Returns why it is refused. */
  async announce(bytes: Uint8Array, approval: Uint8Array): Promise<string | undefined> {
    const { crypto, configs, store, counter } = this.#dependencies;
    const config = configs.newest;
    const block = parseBlock(bytes);
    if (block === undefined) return notARestart;
    if (!isRestartApproved(crypto, config, block, this.challenge, approval))
      return 'no administrator has approved the block for this start of the orderer';
    if (!isOperatorRestart(crypto, config, block)) return notARestart;
    const { number, previousHash, dataHash } = block.header;
    if (number !== store.height) return `expected block ${store.height}, got block ${number}`;
    if (!equalBytes(previousHash, store.tip)) return 'the block follows another chain';
    if (!equalBytes(dataHash, hashData(crypto.sha256, block.data))) return notARestart;
    // The signatures follow in the second round (`restart/hand-over.ts`). One approval proves a majority only of one.
    if (restartSignerSet(crypto, config).quorum > 1) {
      const { error } = verifyBlocks({ crypto, config }, store.height, [bytes]);
      if (error !== undefined) return error;
    }
    // An orderer whose counter is unreachable must not keep the others from a restart.
    const isCounterKnown = counter.status.kind === 'reachable';
    const obstacle =
      this.#findObstacle() ??
      (isCounterKnown ? counter.findMismatch(channelConfig(crypto, bytes)) : undefined);
    if (obstacle === undefined) await this.#expect(block);
    return obstacle;
  }

  /**
   * The first round under Fabric's rules: adds this consenter's signature to `proposed`, or to a new
   * restart block. Returns the block, or why it is refused. The caller has authenticated the operator.
   * `counters`: those that a new block lists in the fault model `hybrid`; by default the ones in force.
   */
  async sign(
    proposed?: Uint8Array,
    counters?: readonly CounterEntry[],
  ): Promise<Uint8Array | string> {
    const { crypto, store, clock, counter } = this.#dependencies;
    const { height } = store;
    const found = await store.block(height - 1);
    if (found.kind !== 'block') return `block ${height - 1} is damaged`;
    if (store.height !== height) return 'this orderer is still copying blocks';
    const channel = this.#dependencies.channel();
    const own = channel.config.consenters[channel.consensus.self];
    if (own === undefined) return 'this orderer is not a consenter';
    const obstacle = this.#findObstacle();
    if (obstacle !== undefined) return obstacle;
    const end = { newestBlock: parseBlock(found.bytes)!, configBlock: channel.epoch.configBlock };
    const earlier = this.#announced?.header.number === height ? this.#announced : undefined;
    const block =
      proposed === undefined
        ? (earlier ??
          unsignedRestartBlock(crypto, end, this.#createEmptyUpdate(own, counters), clock()))
        : parseBlock(proposed);
    if (block === undefined) return notARestart;
    // Two restart blocks with one number and a quorum of signatures each would be two chains.
    if (earlier !== undefined && !isSameRestart(earlier, block))
      return `this orderer has signed another restart block ${height}. If that one will never be used, stop the orderer and start it again`;
    const error =
      restartBlockError(crypto, end, block, clock()) ??
      counter.findMismatch(channelConfig(crypto, encodeBlock(block)));
    if (error !== undefined) return error;
    await this.#expect(block);
    return signRestartBlock(block, { ...own, signer: channel.signer }, channel.epoch.id);
  }

  /**
   * The second round: verifies and appends the next blocks of the chain. Those that the ledger has are
   * compared and skipped. Resolves to the first error, and only when the blocks are durable: the administrator
   * then forgets the restart block, and would sign another one if a power cut took this one back.
   */
  async append(blocks: readonly Uint8Array[]): Promise<string | undefined> {
    const error = this.#appendAll(blocks);
    await whenDurable(this.#dependencies.store);
    return error;
  }

  #appendAll(blocks: readonly Uint8Array[]): string | undefined {
    const { crypto, store } = this.#dependencies;
    const channel = this.#dependencies.channel();
    for (const bytes of blocks) {
      const header = parseRawDataBlock(bytes)?.header;
      if (header === undefined) return 'a block is not canonically encoded';
      const { number } = header;
      if (number >= store.height) {
        const error = this.#appendNext(bytes, (block) => channel.append(block));
        if (error !== undefined) return error;
      } else if (store.conflictsWith({ number, headerHash: headerHash(crypto.sha256, header) })) {
        return `this orderer has another block ${number}`;
      }
    }
    return undefined;
  }

  /** Call when an epoch begins. True if its block was announced: this orderer may vote in it. */
  onEpoch({ id, config }: Epoch): boolean {
    const { crypto, log } = this.#dependencies;
    this.keeper.onEpoch([]);
    const header = this.#announced?.header;
    if (header === undefined || !equalBytes(id, headerHash(crypto.sha256, header))) return false;
    this.#announced = undefined;
    const height = config.block + 1;
    log({ level: 'warn', message: 'channel restarted by the administrators', height });
    return true;
  }

  /**
   * Both rounds at once, for a block that an operator has put into the folder before the start.
   * Resolves when it is durable, so that votes of the new epoch that are lost later are recognised as
   * lost. False if the block is rejected.
   */
  async applyAtStart(bytes: Uint8Array): Promise<boolean> {
    const { crypto, configs, store, log } = this.#dependencies;
    const block = parseBlock(bytes);
    const why =
      block !== undefined && isOperatorRestart(crypto, configs.newest, block)
        ? this.#appendNext(bytes, (next) => store.append(next))
        : notARestart;
    if (why !== undefined) {
      log({ level: 'warn', message: 'restart block rejected', why });
      return false;
    }
    const { height } = store;
    log({ level: 'warn', message: 'channel restarted by the administrators', height });
    await whenDurable(store);
    return true;
  }

  #appendNext(bytes: Uint8Array, append: (block: NewBlock) => void): string | undefined {
    const { crypto, configs, store } = this.#dependencies;
    const run = verifyBlocks({ crypto, config: configs.newest }, store.height, [bytes]);
    return appendRun(run, { crypto, configs }, store, append);
  }

  #findObstacle(): string | undefined {
    const { configs } = this.#dependencies;
    const channel = this.#dependencies.channel();
    if (channel.conflict !== undefined)
      return `this orderer has another block ${channel.conflict} than the others`;
    if (configs.newest.block !== channel.config.block)
      return 'this orderer is about to begin a new epoch';
    return hasVotingQuorum(channel)
      ? 'a quorum of the orderers is voting, so there is nothing to restart'
      : undefined;
  }

  /** Resolves when the journal has that this orderer votes no more. */
  #expect(block: Block): Promise<void> {
    const { log, abstain, channel } = this.#dependencies;
    this.#announced = block;
    abstain();
    const message = 'restart announced: this orderer votes no more in this epoch';
    log({ level: 'warn', message, block: block.header.number });
    return new Promise((resolve) => channel().services.journal.whenDurable(resolve));
  }

  /** A config envelope that changes nothing, as in `amnesia-recovery.ts`. */
  #createEmptyUpdate({ id }: Consenter, present: readonly CounterEntry[] | undefined): Uint8Array {
    const { crypto, clock, random, writer } = this.#dependencies;
    const { signer, epoch } = this.#dependencies.channel();
    const counters = present ?? countersOf(epoch.config);
    const restart = { id, nonce: random(nonceBytes), signer, writer: writer?.(), counters };
    const options = { timestampMs: clock(), nonce: random(nonceBytes) };
    return restartRequest(crypto, epoch.configBlock, restart, options);
  }
}
