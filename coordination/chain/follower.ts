/**
 * Applies each new block of the chain, and has operations ordered. The way of a write:
 *
 *   1. `Sequencer.submit`         sequencer.ts         puts it into the next bundle
 *   2. `OrdererSelector.submit`   orderer-selector.ts  sends the signed bundle to an orderer
 *   3. `Follower.#append`         follower.ts          verifies the block that has it
 *   4. `apply`                    state/apply.ts       executes it
 *   5. `Sequencer.onEvent`        sequencer.ts         hands the result to the caller
 */
import { randomBytes } from 'node:crypto';
import { bundleHeaderBytes } from '../../ledger/coordination/bundle.ts';
import { toBlob } from '../../ledger/coordination/jute.ts';
import { headerTypes, signedEnvelope } from '../../ledger/envelope.ts';
import { auditNextBlock } from '../../ledger/verify/audit.ts';
import { describeRestart, type OperatorRestart } from '../../ledger/verify/restarts.ts';
import { type BundleVerdict, isOrdererIdentity } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import { unfinishedImportZxid } from '../state/import-mark.ts';
import { areDefaultLimits } from '../state/limits.ts';
import { gatewayNumbers } from '../state/operations.ts';
import { expiryOf } from '../state/sessions.ts';
import type { AppliedChain } from './applied-chain.ts';
import { ChainReader, type ChainSources } from './current-chain.ts';
import type { Log } from './log.ts';
import { OrdererSelector, type Refusal } from './orderer-selector.ts';
import { Publisher } from './publisher.ts';
import { Recovery, type Reopening } from './recovery.ts';
import { type Lane, Sequencer } from './sequencer.ts';
import { type SnapshotOptions, Snapshots } from './snapshots.ts';

export type FollowerOptions = SnapshotOptions &
  Reopening &
  ChainSources & {
    readonly log: Log;
    /** Called for each chain restart on which the tree rests. By default, the restart is logged. */
    readonly onRestart?: ((restart: OperatorRestart) => void) | undefined;
  };

type FollowerListener = {
  /** Called for the operations of all gateways, before the caller of an own one gets its result. */
  onEvent(event: BundleVerdict | Result): void;
  /** An own bundle has got its results, this long after it was sent. */
  onConfirmed(latencyMs: number): void;
  onBlockEnd(): void;
};

/** Headers, signature and framing of an envelope, without its creator and channel. */
const envelopeOverheadBytes = 192;
/** The sequencer would make no progress with less. */
const operationBytesMin = 64;
const outdatedLogIntervalMs = 60_000;

export class Follower {
  readonly appliedChain: AppliedChain;
  readonly reader: ChainReader;
  readonly snapshots: Snapshots;
  readonly sequencer: Sequencer;
  readonly selector: OrdererSelector;
  readonly publisher: Publisher;
  readonly recovery: Recovery;
  /** Number of bundles that gateways of version 0.2 have written while limits were raised. */
  outdatedBundles = 0;
  readonly #options: FollowerOptions;
  readonly #creator: string;

  /** Random bytes, then the number of the envelope. */
  readonly #nonce = randomBytes(24);
  #envelopeCount = 0;
  #listener: FollowerListener | undefined;
  #loggedObstacle: string | undefined;
  #outdatedLoggedAtMs = Number.NEGATIVE_INFINITY;

  private constructor(options: FollowerOptions, snapshots: Snapshots, appliedChain: AppliedChain) {
    this.appliedChain = appliedChain;
    this.snapshots = snapshots;
    this.#options = options;
    this.#creator = toBlob(options.credentials.creator);

    this.reader = new ChainReader(options);
    const bytesMax = (): number => this.#operationBytesMax();
    const height = (): number => appliedChain.head.height;
    const append = (block: Uint8Array) => this.#append(block);
    const onLeft = (): void => this.recovery.onLeft();
    const isNextBlockAvailable = (): boolean => this.recovery.isNextBlockAvailable;
    const port = { height, append, onLeft, isNextBlockAvailable };
    this.selector = new OrdererSelector(options.orderers, port, options.log);
    this.sequencer = new Sequencer({
      height,
      bytesMax,
      submit: (bundle) => this.selector.submit(this.#sign(bundle)),
      confirm: () => this.selector.confirm(),
      onConfirmed: (latencyMs) => this.#listener?.onConfirmed(latencyMs),
    });
    const { reader, selector, sequencer } = this;
    this.publisher = new Publisher({ ...options, appliedChain, sequencer, bytesMax });
    this.recovery = new Recovery({ ...options, appliedChain, reader, selector, snapshots });
  }

  /** Reads the newest snapshot. Throws an Error if the identity cannot be that of a gateway. */
  static async open(options: FollowerOptions): Promise<Follower> {
    const { credentials, log } = options;
    const snapshots = new Snapshots(options, credentials, log);
    await snapshots.open();
    const appliedChain = await snapshots.load();
    if (isOrdererIdentity(appliedChain.head.config, credentials.creator))
      throw new Error('a gateway needs the identity of an organisation that runs no orderers');
    return new Follower(options, snapshots, appliedChain);
  }

  /** The first bundle is confirmed when the newest block has been applied. */
  start(listener: FollowerListener): void {
    this.#listener = listener;
    this.#reportRestarts(0);
    this.snapshots.watch(this.appliedChain);
    this.selector.start();
    this.sequencer.heartbeat();
  }

  /** Why the state must not be served to clients, with the remedy; undefined if it may be. */
  get obstacle(): string | undefined {
    return this.recovery.obstacle ?? this.#importObstacle;
  }

  get #importObstacle(): string | undefined {
    if (unfinishedImportZxid(this.appliedChain.state.tree) === undefined) return undefined;
    return 'an import from ZooKeeper is unfinished. If it has stopped, run `verbatim coordination import` again';
  }

  #logImportObstacle(): void {
    const why = this.#importObstacle;
    if (why !== undefined && why !== this.#loggedObstacle)
      this.#options.log({ level: 'error', message: 'tree not served', why });
    this.#loggedObstacle = why;
  }

  #reportRestarts(blockMin: number): void {
    const {
      log,
      onRestart = (restart) =>
        log({
          level: 'warn',
          message: 'tree rests on a chain restart',
          why: describeRestart(restart),
        }),
    } = this.#options;
    for (const restart of this.appliedChain.head.config.restarts ?? [])
      if (restart.block >= blockMin && restart.block > this.recovery.anchor.config.block)
        onRestart(restart);
  }

  #append(block: Uint8Array): Refusal | undefined {
    const { appliedChain } = this;
    const audited = auditNextBlock(this.#options.credentials.crypto, appliedChain.head, block);
    if (typeof audited === 'string')
      return appliedChain.isOfOtherChain(block)
        ? {
            kind: 'other chain',
            why: `its block ${appliedChain.head.height} continues another chain`,
          }
        : { kind: 'invalid', why: `invalid block: ${audited}` };
    const refusal = this.recovery.refuse(block, audited.head);
    if (refusal !== undefined) return refusal;
    const content = appliedChain.appendVerified(block, audited, this.#onEvent);
    if (content.number === audited.head.config.block) this.#reportRestarts(content.number);
    if (content.number === this.#options.restoredAt) this.#endRestoredSessions();
    this.publisher.onBlock(content);
    this.sequencer.onBlockEnd();
    this.#listener?.onBlockEnd();
    this.snapshots.onBlock(this.appliedChain);
    if (this.sequencer.hasCaughtUp) this.#logImportObstacle();
    return undefined;
  }

  /**
   * Ends the sessions that the backup had. Their clients may have seen writes that are lost, and the
   * restored tree may give them locks that they have released.
   */
  #endRestoredSessions(): void {
    const { state } = this.appliedChain;
    const lane: Lane = [];
    for (const session of state.sessions.values())
      this.sequencer.submit(lane, expiryOf(state, session), () => {});
  }

  /** Logs a gateway of version 0.2. It ignores raised limits, and reaches another tree once a client uses them. */
  #checkVersion({ gateway }: BundleVerdict): void {
    if (gateway >= gatewayNumbers.first || !this.sequencer.hasCaughtUp) return;
    if (areDefaultLimits(this.appliedChain.state.limits)) return;
    this.outdatedBundles++;
    const now = performance.now();
    if (now - this.#outdatedLoggedAtMs < outdatedLogIntervalMs) return;
    this.#outdatedLoggedAtMs = now;
    const why = 'it does not know the raised limits, and may serve a wrong tree. Upgrade it';
    this.#options.log({
      level: 'error',
      message: 'a gateway of version 0.2 is running',
      gateway,
      why,
    });
  }

  readonly #onEvent = (event: BundleVerdict | Result): void => {
    if (event.kind === 'bundle') this.#checkVersion(event);
    this.#listener?.onEvent(event);
    if (event.kind === 'result' || event.creator === this.#creator) this.sequencer.onEvent(event);
  };

  #operationBytesMax(): number {
    const { settings, channel } = this.appliedChain.head.config;
    const overhead =
      envelopeOverheadBytes + this.#options.credentials.creator.length + channel.length;
    return Math.max(operationBytesMin, settings.envelopeBytesMax - overhead - bundleHeaderBytes);
  }

  #sign(data: Uint8Array): Uint8Array {
    const { signer, creator } = this.#options.credentials;
    this.#nonce.writeUIntBE(++this.#envelopeCount, 18, 6);
    return signedEnvelope(signer, {
      type: headerTypes.message,
      channel: this.appliedChain.head.config.channel,
      timestampMs: Date.now(),
      creator,
      nonce: this.#nonce,
      data,
    });
  }

  async close(): Promise<void> {
    const hasCurrentTree = this.sequencer.hasCaughtUp && this.recovery.obstacle === undefined;
    this.selector.close();
    this.publisher.close();
    this.recovery.close();
    await this.snapshots.close();
    if (hasCurrentTree) await this.snapshots.writeLastStop(this.appliedChain);
  }
}
