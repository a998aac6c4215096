/**
 * Lets real orderers run one at a time, each until it has nothing left to do, on a clock that only this file
 * advances (`probe.ts`). Which messages share a turn is then the same in each run, on a fast or a busy machine.
 */
import { closeSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import type { ThreadCounts } from './probe.ts';

/** A lone decision takes four passes, so this is a machine that decides in two milliseconds. */
const passMs = 0.5;
const passesMax = 2_000;
const stepMsMax = 60_000;
const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** The state of each thread, and how often it has got a core. A thread that ends meanwhile has an empty line. */
function readThreads(pid: number): string[] {
  return readdirSync(`/proc/${pid}/task`).map((thread) => {
    const read = (name: string) => readFileSync(`/proc/${pid}/task/${thread}/${name}`, 'latin1');
    const line = attempt(() => `${/\) (.)/.exec(read('stat'))![1]} ${read('schedstat')}`);
    return line ?? '';
  });
}

/** Waits until all threads have one of these states, and none has run since the look before. */
function waitForStates(pid: number, states: RegExp): void {
  const deadlineMs = Date.now() + stepMsMax;
  for (let last = ''; ; Atomics.wait(sleeper, 0, 0, 0.1)) {
    const threads = readThreads(pid);
    if (threads.join() === last && threads.every((thread) => states.test(thread))) return;
    last = threads.join();
    if (last.startsWith('Z') || Date.now() > deadlineMs)
      throw new Error(`the orderer with the pid ${pid} has ended, or does not come to rest`);
  }
}

export class Lockstep {
  readonly #commandFile: string;
  readonly #descriptor: number;
  #pids: readonly number[] = [];
  #timeMs = 0;
  #isCounting = false;

  /** The orderers must be started afterwards, with `environment` and `nodeOptions`. */
  constructor(folder: string) {
    this.#commandFile = join(folder, 'command');
    this.#descriptor = openSync(this.#commandFile, 'w');
  }

  get environment(): Record<string, string> {
    return { BUDGET_COMMAND_FILE: this.#commandFile };
  }

  get nodeOptions(): string[] {
    return ['--import', new URL('./probe.js', import.meta.url).href];
  }

  /** Stops the orderers, and brings their clock to a whole second, on which all their intervals begin. */
  async takeOver(pids: readonly number[]): Promise<void> {
    this.#pids = pids;
    for (const pid of pids) this.#stop(pid);
    this.#timeMs = 10 * Math.ceil(Date.now() / 10);
    await this.#pass(0);
    do await this.#pass(10);
    while (this.#timeMs % 1000 !== 0);
  }

  /** Runs the orderers until the promise is settled. */
  async runUntil(work: Promise<unknown>): Promise<void> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    work.then(settle, settle);
    for (let passes = 0; !isSettled; passes++) {
      if (passes === passesMax) throw new Error(`no answer after ${passesMax} passes`);
      await this.#pass(passMs);
    }
    await work;
  }

  /** Lets time pass in which no client sends anything. */
  async idle(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 5) await this.#pass(5);
  }

  /** Returns what each thread of each orderer has done during `run`. */
  async count(run: () => Promise<void>): Promise<ThreadCounts[]> {
    this.#isCounting = true;
    await this.#pass(0);
    await run();
    this.#isCounting = false;
    await this.#pass(0);
    const folder = dirname(this.#commandFile);
    return readdirSync(folder)
      .filter((name) => name.startsWith(`${basename(this.#commandFile)}.`))
      .map((name) => {
        const counts = JSON.parse(readFileSync(join(folder, name), 'utf8'));
        rmSync(join(folder, name));
        return counts;
      });
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  async #pass(ms: number): Promise<void> {
    this.#timeMs += ms;
    const command = Float64Array.of(this.#timeMs, Number(this.#isCounting));
    writeSync(this.#descriptor, command, 0, command.byteLength, 0);
    for (const pid of this.#pids) {
      // The clients of this process read their answers, and write the next requests.
      for (let turns = 0; turns < 3; turns++) await nextTurn();
      process.kill(pid, 'SIGCONT');
      waitForStates(pid, /^S/);
      this.#stop(pid);
    }
  }

  #stop(pid: number): void {
    process.kill(pid, 'SIGSTOP');
    waitForStates(pid, /^[Tt]/);
  }
}
