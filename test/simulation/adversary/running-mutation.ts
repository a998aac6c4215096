/** Decides which messages a mutation concerns, counts its rounds, and says when each original passes. */
import type { PeerId } from '../../../orderer/transport/transport.ts';
import { chooseNumber } from './changes.ts';
import { type Forged, Forgeries } from './forgeries.ts';
import type { RememberedMessage } from './message-memory.ts';
import type { Mutation } from './mutation.ts';

/** A later message is of no use to anybody, and would only keep the run busy. */
const delayMsMax = 20_000;

export class RunningMutation {
  readonly mutation: Mutation;
  /** Its position in the profile, for the trace. */
  readonly index: number;
  readonly forgeries: Forgeries;
  /** Those of the present round. All its peers get the same ones. */
  forged: readonly Forged[] | undefined;
  #round = -1;
  #roundMessage: RememberedMessage | undefined;
  /** By peer: when the last queued message passes. */
  readonly #queuedUntilMs: number[] = [];

  constructor(mutation: Mutation, index: number) {
    this.mutation = mutation;
    this.index = index;
    this.forgeries = new Forgeries(
      mutation.forgery ?? { changes: 0, companions: [] },
      mutation.dice,
    );
  }

  get isInLastRound(): boolean {
    return this.#round + 1 === this.mutation.rounds;
  }

  /** `excluded`: the message is withheld, because the mutation is exclusive and concerns other peers. */
  match(
    kind: string,
    message: RememberedMessage,
    peer: PeerId,
    nowMs: number,
  ): 'chosen' | 'excluded' | undefined {
    const { atMs, kinds, peers, isRotating, isExclusive } = this.mutation;
    if (nowMs < atMs || kinds?.includes(kind) === false) return undefined;
    if (!isExclusive && !peers.includes(peer)) return undefined;
    if (message !== this.#roundMessage) {
      if (this.isInLastRound || !this.#hasRemainder(message)) return undefined;
      this.#round++;
      this.#roundMessage = message;
      this.forged = undefined;
    }
    if (isRotating ? peers[this.#round % peers.length] === peer : peers.includes(peer))
      return 'chosen';
    return isExclusive ? 'excluded' : undefined;
  }

  #hasRemainder(message: RememberedMessage): boolean {
    const { modulus, dice } = this.mutation;
    if (modulus === undefined) return true;
    const field = message.fields && chooseNumber(message.fields, (dice % 1024) / 1024);
    return field !== undefined && ((field.value as number) + (dice >> 10)) % modulus === 0;
  }

  /** Infinite if the original is withheld. */
  delayMsOfOriginal(peer: PeerId, nowMs: number): number {
    const { original, delayMs } = this.mutation;
    const bounded = (ms: number): number => (ms > delayMsMax ? Number.POSITIVE_INFINITY : ms);
    switch (original) {
      case 'passed':
        return 0;
      case 'withheld':
        return Number.POSITIVE_INFINITY;
      case 'delayed':
        return delayMs;
      case 'slowed':
        return bounded(delayMs * 1.5 ** this.#round);
      case 'queued': {
        const passesAtMs = Math.max(nowMs, (this.#queuedUntilMs[peer] ?? 0) + delayMs);
        this.#queuedUntilMs[peer] = passesAtMs;
        return bounded(passesAtMs - nowMs);
      }
    }
  }
}
