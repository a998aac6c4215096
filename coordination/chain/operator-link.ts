/** A follower without clients, through which a command of an operator reads and changes the state. */
import { randomBytes } from 'node:crypto';
import { JuteWriter, toBlob } from '../../ledger/coordination/jute.ts';
import type { BundleVerdict } from '../state/apply.ts';
import type { Result } from '../state/execute.ts';
import type { Operation } from '../state/operations.ts';
import type { State } from '../state/state.ts';
import { codes, type Identity, opcodes } from '../wire/protocol.ts';
import { Follower, type FollowerOptions } from './follower.ts';
import { OperatorError } from './operator-error.ts';
import type { Reopening } from './recovery.ts';
import type { Lane } from './sequencer.ts';

/** The link fails when a bundle waits, and no block has arrived for this long. */
const silenceMsMax = 20_000;
const checkIntervalMs = 100;

export class OperatorLink {
  /** Called for the bundles of all gateways. */
  onBundle: (verdict: BundleVerdict) => void = () => {};
  readonly #follower: Follower;
  readonly #lane: Lane = [];
  readonly #rejecters = new Set<(error: Error) => void>();
  #timer: NodeJS.Timeout | undefined;

  private constructor(follower: Follower) {
    this.#follower = follower;
  }

  /** Calls `work` when the state is that at the end of the chain, and closes the link afterwards. */
  static async use<T>(
    options: FollowerOptions,
    work: (link: OperatorLink) => Promise<T>,
  ): Promise<T> {
    for (let next = options; ;) {
      const link = new OperatorLink(await Follower.open(next));
      try {
        const reopening = await link.#start();
        if (reopening === undefined) return await work(link);
        next = { ...next, ...reopening };
      } finally {
        clearInterval(link.#timer);
        await link.#follower.close();
      }
    }
  }

  get state(): State {
    return this.#follower.appliedChain.state;
  }

  /** Resolves to undefined at the end of the chain, or else to what a new follower needs to get there. */
  #start(): Promise<Reopening | undefined> {
    const follower = this.#follower;
    let silentChecks = 0;
    this.#timer = setInterval(() => {
      const { selector, sequencer, recovery } = follower;
      const { obstacle, hasFailed } = recovery;
      silentChecks = sequencer.waitingMs > 0 && obstacle === undefined ? silentChecks + 1 : 0;
      // Once the work has begun, it cannot continue with another follower.
      if (obstacle !== undefined && (hasFailed || sequencer.hasCaughtUp)) this.#fail(obstacle);
      else if (silentChecks * checkIntervalMs >= silenceMsMax)
        this.#fail(
          `the orderers confirm nothing (${selector.lastFailure}), and the last change may still take effect`,
        );
    }, checkIntervalMs);
    return new Promise((resolve, reject) => {
      this.#rejecters.add(reject);
      void follower.recovery.prepared.then(resolve);
      follower.start({
        onEvent: (event) => {
          if (event.kind === 'bundle') this.onBundle(event);
        },
        onConfirmed: () => resolve(undefined),
        onBlockEnd: () => {
          silentChecks = 0;
        },
      });
    });
  }

  #fail(message: string): void {
    for (const reject of this.#rejecters) reject(new OperatorError(message));
    this.#rejecters.clear();
  }

  /** Rejects with an OperatorError if the orderers do not respond. */
  submit(operation: Operation): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#rejecters.add(reject);
      this.#follower.sequencer.submit(this.#lane, operation, (result) => {
        this.#rejecters.delete(reject);
        resolve(result);
      });
    });
  }

  /** Resolves to the ID of a new session. */
  async openSession(timeoutMs: number, identities: readonly Identity[]): Promise<number> {
    const passwordHash = toBlob(randomBytes(32));
    const operation = { kind: 'connect', session: 0, passwordHash, timeoutMs, identities } as const;
    const { code, session } = await this.submit(operation);
    if (code !== codes.ok) throw new OperatorError('the service has too many sessions');
    return session;
  }

  async closeSession(session: number): Promise<void> {
    const bytes = new JuteWriter().int(opcodes.closeSession).finish();
    await this.submit({ kind: 'request', session, bytes });
  }
}
