/**
 * Measures how long a quorum takes to answer this replica, for the view timeout (protocol.md §8). The replica sends
 * an *echo* to all others, and each returns it when its journal is durable, as it would a vote.
 *
 * A round of real votes would not do: a faulty primary can make its own vote necessary, and delay it. An echo is
 * complete with the answers of any quorum, so f replicas cannot lengthen it.
 */

import type { ReplicaId } from '../consensus/types.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { echoProtocolMin } from '../encoding/protocol-versions.ts';
import type { Services } from '../services/services.ts';

type RoundTimerOptions = { readonly self: ReplicaId; readonly n: number; readonly quorum: number };

type RoundTimerDependencies = Pick<Services, 'transport'> & {
  /** Runs the action when all records of this replica are durable. */
  whenDurable(action: () => void): void;
  primary(): ReplicaId;
};

/** A frame has one of these bytes, and then the number of the echo, modulo 256. */
const directions = { request: 0, answer: 1 } as const;

/** The echo that is under way. */
type Echo = {
  /** With the age that the echo had when each was asked. */
  readonly awaited: Map<ReplicaId, number>;
  readonly answered: Set<ReplicaId>;
  missingAnswers: number;
  ticks: number;
  slowestAnswerTicks: number;
};

export class RoundTimer {
  readonly #options: RoundTimerOptions;
  readonly #dependencies: RoundTimerDependencies;
  /** By replica: the number of its request that waits for the journal. */
  readonly #newestRequests = new Map<ReplicaId, number>();
  #number = 0;
  #echo: Echo | undefined;
  #lastTicks = 0;

  constructor(options: RoundTimerOptions, dependencies: RoundTimerDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /**
   * The duration of the last echo, or the age of the one under way if that is longer. That one does not count while
   * the answer of the primary would complete it: a primary must not gain time by being silent.
   */
  get roundTicks(): number {
    const echo = this.#echo;
    const lacksPrimary =
      echo?.missingAnswers === 1 && echo.awaited.has(this.#dependencies.primary());
    if (echo === undefined || lacksPrimary) return this.#lastTicks;
    const ages = [...echo.awaited.values()]
      .map((askedAt) => echo.ticks - askedAt)
      .sort((a, b) => a - b);
    return Math.max(this.#lastTicks, echo.slowestAnswerTicks, ages[echo.missingAnswers - 1]!);
  }

  /** `isWaiting`: the order has waited long enough for the view timeout to matter. No echo is sent otherwise. */
  tick(ticksPassed: number, isWaiting: boolean): void {
    if (!isWaiting) this.reset();
    else if (this.#echo === undefined) this.#sendEcho();
    else this.#echo.ticks += ticksPassed;
  }

  /** A replica that has just connected is asked, too, even if an earlier connection has carried the request. */
  onConnection(peer: ReplicaId): void {
    const frame = Uint8Array.of(directions.request, this.#number);
    const echo = this.#echo;
    if (echo === undefined || echo.answered.has(peer) || !this.#trySend(peer, frame)) return;
    // Each replica has an age of its own, because the wait for a connection says nothing about its speed.
    echo.awaited.set(peer, echo.ticks);
  }

  /** Call after a suspension of this process, which says nothing about the others. */
  reset(): void {
    this.#echo = undefined;
    this.#lastTicks = 0;
  }

  /** While too few replicas run a version that answers, those that do stand for the quorum. */
  #sendEcho(): void {
    const { self, n, quorum } = this.#options;
    this.#number = (this.#number + 1) % 256;
    const frame = Uint8Array.of(directions.request, this.#number);
    const awaited = new Map<ReplicaId, number>();
    for (let peer = 0; peer < n; peer++)
      if (peer !== self && this.#trySend(peer, frame)) awaited.set(peer, 0);
    const missingAnswers = Math.min(quorum - 1, awaited.size);
    if (missingAnswers > 0)
      this.#echo = {
        awaited,
        answered: new Set(),
        missingAnswers,
        ticks: 0,
        slowestAnswerTicks: 0,
      };
  }

  #trySend(peer: ReplicaId, frame: Uint8Array): boolean {
    const { transport } = this.#dependencies;
    const mayAsk =
      transport.isConnected(peer) && transport.peerInfo(peer).protocol >= echoProtocolMin;
    return mayAsk && transport.send(peer, frameKinds.echo, frame);
  }

  /** False if no correct replica sends this frame. */
  onFrame(from: ReplicaId, frame: Uint8Array): boolean {
    const [direction, number] = frame;
    if (frame.length !== 2 || number === undefined) return false;
    if (direction === directions.request) this.#answer(from, number);
    else if (direction !== directions.answer) return false;
    else if (number === this.#number && this.#echo !== undefined) this.#onAnswer(from, this.#echo);
    return true;
  }

  #onAnswer(from: ReplicaId, echo: Echo): void {
    const askedAt = echo.awaited.get(from);
    if (askedAt === undefined) return;
    echo.awaited.delete(from);
    echo.answered.add(from);
    echo.slowestAnswerTicks = Math.max(echo.slowestAnswerTicks, echo.ticks - askedAt);
    if (--echo.missingAnswers > 0) return;
    this.#lastTicks = echo.slowestAnswerTicks;
    this.#echo = undefined;
  }

  #answer(to: ReplicaId, number: number): void {
    const { transport, whenDurable } = this.#dependencies;
    const isWaiting = this.#newestRequests.has(to);
    this.#newestRequests.set(to, number);
    if (isWaiting) return;
    whenDurable(() => {
      const frame = Uint8Array.of(directions.answer, this.#newestRequests.get(to) as number);
      this.#newestRequests.delete(to);
      transport.send(to, frameKinds.echo, frame);
    });
  }
}
