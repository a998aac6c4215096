/**
 * The trusted counter of this orderer for one channel, through all epochs. Only the fault model `hybrid`
 * calls it, but its identity is known in every model: a config that begins `hybrid` must list it.
 */
import type {
  CounterAnswer,
  CounterCall,
  CounterIdentity,
  CounterPort,
  CounterStatus,
} from '../../counter/interface.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { formatCounter } from '../../ledger/counters.ts';
import type { Services } from '../services/services.ts';

export type OwnCounterDependencies = Pick<Services, 'metrics' | 'onFatal'> & {
  /** `status` has a new instance before the answer to `renew`. */
  readonly counter?: (CounterPort & { readonly status: CounterStatus }) | undefined;
  /** True for the entry of this orderer in a config. */
  isSelf(consenter: Consenter): boolean;
};

type Listing = { readonly consenters: readonly Consenter[] };

const noCounter: CounterStatus = { kind: 'unreachable', cause: 'this orderer has no counter' };

export class OwnCounter implements CounterPort {
  readonly #dependencies: OwnCounterDependencies;
  #isRenewing = false;

  constructor(dependencies: OwnCounterDependencies) {
    this.#dependencies = dependencies;
  }

  get status(): CounterStatus {
    return this.#dependencies.counter?.status ?? noCounter;
  }

  /** Undefined while the counter is unreachable, or is drawing a new instance. */
  get identity(): CounterIdentity | undefined {
    const { status } = this;
    return status.kind === 'reachable' && !this.#isRenewing ? status.identity : undefined;
  }

  call(call: CounterCall, done: (answer: CounterAnswer) => void): void {
    const { counter, metrics, onFatal } = this.#dependencies;
    const startMs = metrics.clockMs();
    metrics.count(`counterCalls.${call.kind}`);
    this.#isRenewing ||= call.kind === 'renew';
    counter?.call(call, (answer) => {
      metrics.counterSeconds.observe((metrics.clockMs() - startMs) / 1000);
      if (call.kind === 'renew') this.#isRenewing = false;
      try {
        done(answer);
      } catch (error) {
        onFatal(error as Error);
      }
    });
  }

  /** `<key>:<instance>` of this orderer's counter, if the config lists one. */
  #listedIn({ consenters }: Listing): string | undefined {
    const entry = consenters.find((consenter) => this.#dependencies.isSelf(consenter))?.counter;
    return entry && formatCounter(entry);
  }

  /**
   * Why this orderer could not vote with the counter that the next config lists for it. An entry that is
   * the same in `current` is not checked.
   */
  findMismatch(next: Listing, current?: Listing): string | undefined {
    const listed = this.#listedIn(next);
    if (listed === undefined || listed === (current && this.#listedIn(current))) return undefined;
    const { status, identity } = this;
    if (status.kind === 'unreachable')
      return `the counter of this orderer is unreachable: ${status.cause}`;
    if (identity === undefined) return 'the counter of this orderer is drawing a new instance';
    const running = `${identity.key}:${identity.instance}`;
    if (running === listed) return undefined;
    return `the config lists the counter ${listed} for this orderer, whose counter is ${running}`;
  }
}
