/**
 * Decides whether the gateway serves, for probes, metrics and four-letter words. The proof is a bundle
 * that is confirmed in time. An idle gateway sends no bundles, so it asks the orderers for their state,
 * and sends a heartbeat only if their answers give reason for doubt. The Byzantine orderers that the
 * fault model allows can neither cause that doubt nor hide an outage.
 */
import type { Follower } from '../chain/follower.ts';
import type { Log } from '../chain/log.ts';
import type { OrdererConnection } from '../chain/orderer-selector.ts';
import { isListedGateway } from '../chain/snapshot-file.ts';

export type OrdererState = Awaited<ReturnType<OrdererProbe>>;

/** Asks one orderer. Rejects if it does not respond, at the latest when the signal aborts. */
export type OrdererProbe = OrdererConnection['state'];

type ReadinessOptions = {
  readonly probes: readonly OrdererProbe[];
  readonly probeIntervalMs: number;
  /** The identity that signs the gateway's envelopes. */
  readonly creator: Uint8Array;
  readonly log: Log;
};

/** The gateway says that it does not serve when a bundle has waited for this long. */
const cutOffMs = 2_000;
const probeTimeoutMs = 2_000;
/** A doubt that lasts although bundles are confirmed causes a heartbeat after this many rounds. */
const doubtRounds = 5;

export class Readiness {
  /** Both as of the last round of probes. */
  readyOrderers = 0;
  oldestBlock = 0;
  readonly #follower: Follower;
  readonly #options: ReadinessOptions;
  /** The height that a correct orderer had in the last round. */
  #knownHeight = 0;
  #roundsInDoubt = 0;
  #wasServing = true;
  #timer: NodeJS.Timeout | undefined;
  #round: AbortController | undefined;
  #isClosed = false;

  constructor(follower: Follower, options: ReadinessOptions) {
    this.#follower = follower;
    this.#options = options;
  }

  get ordererCount(): number {
    return this.#options.probes.length;
  }

  /** Why the gateway does not serve, with the remedy; undefined if it serves. */
  get whyNotServing(): string | undefined {
    const { obstacle, sequencer, selector, appliedChain } = this.#follower;
    const { config, height } = appliedChain.head;
    if (this.#isClosed) return 'the gateway is stopping';
    if (obstacle !== undefined) return obstacle;
    const isWriter =
      config.settings.writers === 'anyone' || isListedGateway(config, this.#options.creator);
    const { hasCaughtUp } = sequencer;
    if (hasCaughtUp && isWriter && sequencer.waitingMs < cutOffMs) return undefined;
    const state = hasCaughtUp
      ? 'the writes of this gateway are not ordered'
      : `the gateway is not ready yet, and has applied ${height} blocks`;
    const remedy = isWriter
      ? '`verbatim network status` shows which orderers are running'
      : 'The channel does not list this key as a writer: `verbatim network writers add` adds it';
    return `${state}${selector.lastFailure && ` (${selector.lastFailure})`}. ${remedy}`;
  }

  start(): void {
    void this.#runRound();
  }

  async #runRound(): Promise<void> {
    const { probes, probeIntervalMs } = this.#options;
    const round = new AbortController();
    this.#round = round;
    const deadline = setTimeout(() => round.abort(), probeTimeoutMs);
    const answers = await Promise.all(probes.map((probe) => probe(round.signal).catch(() => {})));
    clearTimeout(deadline);
    if (this.#isClosed) return;
    if (probes.length > 0) this.#judge(answers.filter((answer) => answer !== undefined));
    this.#logChange();
    this.#timer = setTimeout(() => void this.#runRound(), probeIntervalMs);
  }

  #judge(states: readonly OrdererState[]): void {
    const { appliedChain, sequencer } = this.#follower;
    const { config, height } = appliedChain.head;
    const { n, b } = config.faultModel;
    // One more than may be Byzantine. A gateway that was given only some orderers asks for fewer.
    const unlisted = Math.max(0, n - this.ordererCount);
    const witnesses = Math.max(1, b + 1 - unlisted);
    const witnessed = (numbers: number[]) => numbers.sort((a, b) => b - a)[witnesses - 1];
    this.readyOrderers = states.filter(({ isReady }) => isReady).length;
    this.oldestBlock = witnessed(states.map(({ oldest }) => oldest)) ?? this.oldestBlock;
    const isInDoubt = this.readyOrderers < witnesses || height < this.#knownHeight;
    this.#knownHeight = witnessed(states.map((state) => state.height)) ?? 0;
    if (!isInDoubt) this.#roundsInDoubt = 0;
    else if (this.#roundsInDoubt++ % doubtRounds === 0) sequencer.heartbeat();
  }

  #logChange(): void {
    if (!this.#follower.sequencer.hasCaughtUp) return;
    const why = this.whyNotServing;
    const isServing = why === undefined;
    if (isServing !== this.#wasServing)
      this.#options.log(
        isServing
          ? { level: 'info', message: 'serving again' }
          : { level: 'warn', message: 'not serving', why },
      );
    this.#wasServing = isServing;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#round?.abort();
  }
}
