/**
 * Restart of a channel in which too many orderers have lost their votes: a block that was not ordered
 * begins a new epoch (protocol.md §9). An orderer may vote in that epoch if it learns of the block
 * from an operator while its ledger still lacks it, since then it cannot have voted there.
 *
 * Before that, the blocks that only journals have are certified (`restart/restart-plan.ts`).
 * Then running orderers are restarted in two rounds. First each one is told of the block (`expect`, or
 * `fabric/channels/restart-block.ts`), and votes no more in the old epoch. Then the block is appended, by
 * `append` or as a copy from another orderer. An orderer that does not run needs no rounds (`restart-blocks.ts`).
 */

import { toHex } from '../../base/text.ts';
import {
  type Block,
  hashData,
  headerHash,
  parseBlock,
  parseRawDataBlock,
} from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import {
  isOperatorRestart,
  isRestartApproved,
  restartSignerSet,
} from '../../ledger/config/operator-restart.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import type { Epoch } from '../epoch/epoch.ts';
import { BlockKeeper, whenJournalled } from '../restart/block-keeper.ts';
import type { ChannelEnvironment } from './environment.ts';
import type { FetchGuard } from './fetch-guard.ts';
import { hasVotingQuorum } from './observer-mode.ts';
import type { OwnCounter } from './own-counter.ts';
import { appendRestartBlocks, notARestart } from './restart-blocks.ts';

type OperatorRestartDependencies = ChannelEnvironment & {
  readonly counter: OwnCounter;
  readonly fetchGuard: FetchGuard;

  /** Ends the votes of this orderer in the running epoch. */
  abstain(): void;
};

const nonceBytes = 24;

export class OperatorRestart {
  readonly #dependencies: OperatorRestartDependencies;
  readonly keeper: BlockKeeper;
  readonly startedAtMs: number;
  #challenge: Uint8Array | undefined;
  /** The restart block of the first round. */
  announced: Block | undefined;

  constructor(dependencies: OperatorRestartDependencies) {
    this.#dependencies = dependencies;
    this.startedAtMs = dependencies.clock();
    this.keeper = new BlockKeeper({
      ...dependencies,
      challenge: () => this.challenge,
      findObstacle: (hasQuorum) =>
        this.isAnnounced
          ? 'this orderer expects a restart block in its place. If that will never be used, stop the orderer and start it again'
          : this.findObstacle(hasQuorum),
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
    const number = this.announced?.header.number ?? 0;
    const isAbandoned = store.height > number && configs.newest.block < number;
    return !isAbandoned && number > this.#dependencies.channel().config.block;
  }

  /** True if ledger and journal are final. In a consortium, the other members wait for that. */
  get hasStopped(): boolean {
    const { fetchGuard, channel } = this.#dependencies;
    const isCopying = !this.isAnnounced && fetchGuard.openAnchor !== undefined;
    return fetchGuard.hasRestartBegun && channel().consensus.recovering && !isCopying;
  }

  /** The tip that the announced block follows, or else the one that this orderer has yet to copy. */
  get namedTip(): string | undefined {
    if (this.isAnnounced) return toHex(this.announced!.header.previousHash);
    return this.#dependencies.fetchGuard.openAnchor?.hash;
  }

  /** The hash of the block with this number that this orderer has signed or expects in a restart. */
  promisedHash(number: number): Uint8Array | undefined {
    const { announced, keeper } = this;
    const header =
      announced?.header.number === number ? announced.header : keeper.signedHeader(number);
    return header && headerHash(this.#dependencies.crypto.sha256, header);
  }

  /** As `expect`, with the approval of one administrator. */
  async announce(bytes: Uint8Array, approval: Uint8Array): Promise<string | undefined> {
    const { crypto, configs, store } = this.#dependencies;
    const config = configs.newest;
    const block = parseBlock(bytes);
    if (block === undefined) return notARestart;
    if (config.consortium) return "in a consortium, only this orderer's own member announces it";
    if (!isRestartApproved(crypto, config, block, this.challenge, approval))
      return 'no administrator has approved the block for this start of the orderer';
    // One approval proves a majority only of one.
    const isMajority = restartSignerSet(crypto, config).quorum === 1;
    const run = isMajority ? undefined : verifyBlocks({ crypto, config }, store.height, [bytes]);
    return run?.error ?? this.expect(bytes);
  }

  /** The first round, for a block that the administrators have approved. Returns why it is refused. */
  async expect(bytes: Uint8Array): Promise<string | undefined> {
    const { crypto, configs, store, counter } = this.#dependencies;
    const block = parseBlock(bytes);
    if (block === undefined || !isOperatorRestart(crypto, configs.newest, block))
      return notARestart;
    const { number, previousHash, dataHash } = block.header;
    if (number !== store.height) return `expected block ${store.height}, got block ${number}`;
    if (!equalBytes(previousHash, store.tip)) return 'the block follows another chain';
    if (!equalBytes(dataHash, hashData(crypto.sha256, block.data))) return notARestart;
    // An orderer whose counter is unreachable must not keep the others from a restart.
    const isCounterKnown = counter.status.kind === 'reachable';
    const obstacle =
      this.findObstacle() ??
      (isCounterKnown ? counter.findMismatch(channelConfig(crypto, bytes)) : undefined);
    return obstacle ?? this.abstain(block);
  }

  /**
   * The second round. Resolves to the first error, and only when the blocks are durable: the administrator
   * then forgets the restart block, and would sign another one if a power cut took this one back.
   */
  async append(blocks: readonly Uint8Array[]): Promise<string | undefined> {
    const error = appendRestartBlocks(this.#dependencies, this.#dependencies.channel(), blocks);
    await whenDurable(this.#dependencies.store);
    return error;
  }

  /** As `append`, for a caller that has only shown a token. A liar may have that token, and abandoned blocks. */
  async appendIfPromised(bytes: Uint8Array): Promise<string | undefined> {
    const { crypto, configs, store, fetchGuard } = this.#dependencies;
    const header = parseRawDataBlock(bytes)?.header;
    if (configs.newest.settings.hardened && header?.number === store.height) {
      const hash = headerHash(crypto.sha256, header);
      const promised = this.promisedHash(header.number);
      if (!promised || !equalBytes(promised, hash) || !fetchGuard.isNamed(hash))
        return 'the block was not announced to this orderer';
    }
    return this.append([bytes]);
  }

  /** Call when an epoch begins. True if its block was announced: this orderer may vote in it. */
  onEpoch({ id, config }: Epoch): boolean {
    const { crypto, log } = this.#dependencies;
    this.keeper.onEpoch([]);
    const header = this.announced?.header;
    if (header === undefined || !equalBytes(id, headerHash(crypto.sha256, header))) return false;
    this.announced = undefined;
    const height = config.block + 1;
    log({ level: 'warn', message: 'channel restarted by the administrators', height });
    return true;
  }

  get hasVotingQuorum(): boolean {
    return hasVotingQuorum(this.#dependencies.channel());
  }

  /** Why this orderer signs and expects no block now. `hasQuorum` is false for a check before the voting has ended. */
  findObstacle(hasQuorum = this.hasVotingQuorum): string | undefined {
    const { configs } = this.#dependencies;
    const channel = this.#dependencies.channel();
    if (channel.conflict !== undefined)
      return `this orderer has another block ${channel.conflict} than the others`;
    if (configs.newest.block !== channel.config.block)
      return 'this orderer is about to begin a new epoch';
    return hasQuorum
      ? 'a quorum of the orderers is voting, so there is nothing to restart'
      : undefined;
  }

  /**
   * Resolves when the journal has that this orderer votes no more in this epoch. It does so also while it sees a
   * quorum, which may include a liar that only pretends to vote. `block`: the restart block, once that is known.
   */
  async abstain(block?: Block): Promise<undefined> {
    const { crypto, log, abstain, channel, fetchGuard } = this.#dependencies;
    this.announced = block ?? this.announced;
    abstain();
    const header = block?.header;
    if (header)
      fetchGuard.follow({ number: header.number, hash: toHex(headerHash(crypto.sha256, header)) });
    const message = `restart ${block ? 'announced' : 'begun'}: this orderer votes no more in this epoch`;
    log({ level: 'warn', message, ...(block && { block: block.header.number }) });
    await whenJournalled(channel());
  }
}
