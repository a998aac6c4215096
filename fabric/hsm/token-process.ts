/**
 * Runs `token-main.ts` as a process. The library of an HSM is foreign code whose calls block. In the orderer, it
 * would take the threads that write to the disk, and a call that hangs could never be ended. A process can be
 * killed, and the next one initialises the library anew.
 */
import { type ChildProcess, fork } from 'node:child_process';
import type { TokenSettings } from './sessions.ts';
import { sessionsMax } from './shares.ts';
import type { Failure, SignAnswer, SignRequest } from './token-main.ts';

/** The first answer includes the connection to the HSM, and the login. */
const answerSecondsMax = { first: 30, later: 5 };
export const laterAnswerMsMax = 1_000 * answerSecondsMax.later;
const exitMsMax = 1_500;

type OpenRequest = { readonly resolve: (result: SignAnswer['result']) => void; seconds: number };

export class TokenProcess {
  readonly #child: ChildProcess;
  readonly #open = new Map<number, OpenRequest>();
  readonly #exited: Promise<unknown>;
  #nextId = 0;
  #hasAnswered = false;
  /** Why the process has ended. */
  failure: Failure | undefined;

  constructor(settings: TokenSettings) {
    this.#child = fork(new URL('./token-main.js', import.meta.url), {
      execArgv: [],
      // Each signature blocks a thread of that pool.
      env: { ...process.env, UV_THREADPOOL_SIZE: String(sessionsMax) },
      // A library may print the PIN.
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
    });
    this.#exited = new Promise((resolve) =>
      this.#child.once('exit', resolve).once('error', resolve),
    );
    this.#child.on('error', ({ message }) =>
      this.kill(`the process of its library has failed (${message})`),
    );
    this.#child.on('exit', (code, signal) =>
      this.kill(`the process of its library has ended (${signal ?? code})`),
    );
    this.#child.on('message', ({ id, result }: SignAnswer) => {
      this.#hasAnswered = true;
      this.#open.get(id)?.resolve(result);
      this.#open.delete(id);
    });
    this.#send(settings);
  }

  sign(key: string, message: Uint8Array): Promise<SignAnswer['result']> {
    if (this.failure !== undefined) return Promise.resolve(this.failure);
    const id = this.#nextId++;
    this.#send({ id, key, message });
    return new Promise((resolve) => this.#open.set(id, { resolve, seconds: 0 }));
  }

  #send(message: TokenSettings | SignRequest): void {
    // Without file descriptors there is no channel. An event follows, as for every failure of the process.
    if (this.#child.connected) this.#child.send(message, () => {});
  }

  /** Call it each second. Calls are counted, so that a suspension of the orderer is no timeout. */
  countSecond(): void {
    const secondsMax = answerSecondsMax[this.#hasAnswered ? 'later' : 'first'];
    for (const request of this.#open.values())
      if (++request.seconds > secondsMax) this.kill(`it has not answered for ${secondsMax} s`);
  }

  /** All open and further requests fail for this reason. */
  kill(why: string): void {
    this.failure ??= { why };
    this.#child.kill('SIGKILL');
    for (const { resolve } of this.#open.values()) resolve(this.failure);
    this.#open.clear();
  }

  /** Lets the library close its sessions, and resolves when the process has ended. */
  async close(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect();
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), exitMsMax);
    await this.#exited;
    clearTimeout(timer);
  }
}
