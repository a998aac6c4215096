/**
 * The token that has the keys of this orderer, in the main thread. A key is usable while the token's last answer was a
 * valid signature. One that is idle or has failed is tried at intervals, so that a lost token is noticed without a
 * transaction, and used again when it is back.
 */
import { toUtf8 } from '../../ledger/protobuf.ts';
import type { Log } from '../../orderer/observability/log.ts';
import type { Purpose } from '../../orderer/signing/orderer-signer.ts';
import type { KeyDevice } from './key-device.ts';
import { adviseOnPin } from './refused-pin.ts';
import type { TokenSettings } from './sessions.ts';
import { Shares } from './shares.ts';
import type { SignAnswer } from './token-main.ts';
import { laterAnswerMsMax, TokenProcess } from './token-process.ts';

type KeyState = {
  problem: string | undefined;
  /** Since the last answer. */
  idleSeconds: number;
  trial: Promise<unknown> | undefined;
  hasSigned: boolean;
};

/** No other signed message begins with this. */
const trialMessage = toUtf8('verbatim/key-trial/1');
/**
 * While the token signs with another key, one that fails is `new` if it has never signed. Otherwise it is `missing`, and
 * has probably been deleted after a renewal.
 */
const trialSeconds = { usable: 5, lost: 2, new: 5, missing: 60 };
const untried = 'the HSM has not signed with this key yet';

export class Token implements KeyDevice {
  #settings: TokenSettings;
  readonly #log: Log;
  readonly #recordRefusal: () => Promise<void>;
  readonly #shares = new Shares();
  /** One for each key that `signcerts` has had since the start. */
  readonly #keys = new Map<string, KeyState>();
  readonly #listeners = new Set<() => void>();
  readonly #timer = setInterval(() => this.#countSecond(), 1_000).unref();
  #process: TokenProcess;
  /** Those that look for a new key, or finish their signatures after such a one has replaced them. */
  readonly #otherProcesses = new Set<TokenProcess>();
  /** True after the token has refused the PIN. */
  #isFinal = false;
  #isClosed = false;
  /** Defined while no key is usable. */
  problem: string | undefined = untried;

  constructor(settings: TokenSettings, log: Log, recordRefusal: () => Promise<void>) {
    this.#recordRefusal = recordRefusal;
    this.#settings = settings;
    this.#log = log;
    this.#process = new TokenProcess(settings);
  }

  /** The first question about a key starts its trial. */
  problemOf(key: string): string | undefined {
    return this.#stateOf(key).problem;
  }

  /** As `problemOf`, after the trial that is under way. */
  async findProblem(key: string): Promise<string | undefined> {
    await this.#stateOf(key).trial;
    return this.problemOf(key);
  }

  get problems(): ReadonlyMap<string, string | undefined> {
    return new Map([...this.#keys].map(([key, { problem }]) => [key, problem]));
  }

  /** Calls back when `problems` has changed. Returns the unsubscribe function. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async sign(key: string, message: Uint8Array, purpose: Purpose): Promise<Uint8Array | undefined> {
    const state = this.#stateOf(key);
    if (state.problem !== undefined) return undefined;
    return this.#shares.run(purpose, async () =>
      state.problem === undefined ? this.#sign(key, state, message) : undefined,
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    await Promise.all([this.#process, ...this.#otherProcesses].map((each) => each.close()));
  }

  #stateOf(key: string): KeyState {
    let state = this.#keys.get(key);
    if (state === undefined) {
      state = { problem: untried, idleSeconds: 0, trial: undefined, hasSigned: false };
      this.#keys.set(key, state);
      this.#try(key, state);
    }
    return state;
  }

  #try(key: string, state: KeyState, isNew = false): void {
    const trial = isNew ? this.#tryInNewProcess(key, state) : this.#sign(key, state, trialMessage);
    state.trial = trial.then(() => {
      state.trial = undefined;
    });
  }

  /** Some libraries see only the keys that existed at their start. The process that finds the key signs from then on. */
  async #tryInNewProcess(key: string, state: KeyState): Promise<void> {
    let spare = new TokenProcess(this.#settings);
    this.#otherProcesses.add(spare);
    const result = await spare.sign(key, trialMessage);
    if (result instanceof Uint8Array && !this.#isClosed) {
      this.#otherProcesses.delete(spare);
      [this.#process, spare] = [spare, this.#process];
      this.#otherProcesses.add(spare);
    }
    await this.#onResult(state, result);
    const close = () => spare.close().then(() => this.#otherProcesses.delete(spare));
    setTimeout(close, result instanceof Uint8Array ? laterAnswerMsMax : 0).unref();
  }

  async #sign(key: string, state: KeyState, message: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#onResult(state, await this.#process.sign(key, message));
  }

  async #onResult(state: KeyState, result: SignAnswer['result']): Promise<Uint8Array | undefined> {
    state.idleSeconds = 0;
    if (result instanceof Uint8Array) {
      if (!state.hasSigned) this.#settings = { ...this.#settings, isPinProved: true };
      state.hasSigned = true;
      this.#setProblem(state, undefined);
      return result;
    }
    if (result.isFinal && !this.#isFinal) {
      this.#isFinal = true;
      await this.#recordRefusal().catch(({ message: why }) =>
        this.#log({ level: 'error', message: 'refusal of the PIN is not recorded', why }),
      );
    }
    const remedy = result.isFinal ? `: ${adviseOnPin(this.#settings.pinAttempt)}` : '';
    this.#setProblem(
      state,
      `the HSM token "${this.#settings.label}" cannot sign: ${result.why}${remedy}`,
    );
    return undefined;
  }

  #setProblem(state: KeyState, problem: string | undefined): void {
    const previous = state.problem;
    if (problem === previous || this.#isClosed) return;
    state.problem = problem;
    const isUsable = [...this.#keys.values()].some((each) => each.problem === undefined);
    this.problem = isUsable ? undefined : problem;
    if (problem === undefined) this.#log({ level: 'info', message: 'key in the HSM is usable' });
    else if (previous === undefined)
      this.#log({ level: 'error', message: 'key in the HSM is lost', why: problem });
    for (const listener of this.#listeners) listener();
  }

  #countSecond(): void {
    this.#shares.countSecond();
    for (const each of [this.#process, ...this.#otherProcesses]) each.countSecond();
    const isLost = this.problem !== undefined || this.#process.failure !== undefined;
    const keys = [...this.#keys];
    for (const [, state] of keys) state.idleSeconds++;
    if (this.#isFinal || keys.some(([, { trial }]) => trial !== undefined)) return;
    const due = keys.filter(([, { problem, idleSeconds, hasSigned }]) => {
      const kind = problem === undefined ? 'usable' : hasSigned ? 'missing' : 'new';
      return idleSeconds >= trialSeconds[isLost ? 'lost' : kind];
    });
    if (isLost && due.length > 0) this.#restart();
    for (const [key, state] of isLost && due.length > 0 ? keys : due)
      this.#try(key, state, !isLost && !state.hasSigned);
  }

  /** Many libraries find a token that has returned only after a new initialisation. */
  #restart(): void {
    this.#process.kill('its library is loaded again');
    this.#process = new TokenProcess(this.#settings);
  }
}
