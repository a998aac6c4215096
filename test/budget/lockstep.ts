/**
 * Lets real orderers run one at a time, each until it has nothing left to do, on a clock that only this file
 * advances (`probe.ts`). Which messages share a turn is then the same in each run, on a fast or a busy machine.
 */
import { closeSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { attempt } from '../../base/attempt.ts';
import type { ThreadCounts } from './probe.ts';

/** A round takes fewer passes unless it waits for a timer. No tick falls into them, and so none races with a write. */
const timelessPasses = 8;
const passMs = 0.5;
const passesMax = 2_000;
const stepMsMax = 60_000;
const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** The state of a thread, and how often it has left a core. Empty if it has ended meanwhile. */
function readThread(pid: number, thread: number | string): string {
  const status = attempt(() => readFileSync(`/proc/${pid}/task/${thread}/status`, 'latin1')) ?? '';
  return status.match(/(?<=^(State|voluntary_ctxt_switches):\s+)\w+/gm)?.join(' ') ?? '';
}

function waitUntil(pid: number, isDone: () => boolean): void {
  const deadlineMs = Date.now() + stepMsMax;
  while (!isDone()) {
    if (readThread(pid, pid).startsWith('Z') || Date.now() > deadlineMs)
      throw new Error(`the orderer with the pid ${pid} has ended, or does not come to rest`);
    Atomics.wait(sleeper, 0, 0, 0.3);
  }
}

/** Resumes a process until all its threads sleep, and none has run since the look before. */
function runUntilRest(pid: number): void {
  let last = '';
  process.kill(pid, 'SIGCONT');
  waitUntil(pid, () => {
    const before = last;
    last = readThread(pid, pid);
    if (!last.startsWith('S')) return false;
    const threads = readdirSync(`/proc/${pid}/task`).map((thread) => readThread(pid, thread));
    last = threads.join();
    return last === before && threads.every((thread) => thread.startsWith('S'));
  });
  stop(pid);
}

function stop(pid: number): void {
  process.kill(pid, 'SIGSTOP');
  waitUntil(pid, () => /^[Tt]/.test(readThread(pid, pid)));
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
    // While V8 marks in steps, it does not report all collections, and the probe would miss their bytes.
    return ['--no-incremental-marking', '--import', new URL('./probe.js', import.meta.url).href];
  }

  /** Stops the orderers, and brings their clock to a whole second, on which all their intervals begin. */
  async takeOver(pids: readonly number[]): Promise<void> {
    this.#pids = pids;
    for (const pid of pids) stop(pid);
    this.#timeMs = 10 * Math.ceil(Date.now() / 10);
    await this.#pass(0);
    do await this.#pass(10);
    while (this.#timeMs % 1000 !== 0);
  }

  /** Runs the orderers until the promise is settled, and then until the clock is at the next multiple of the period. */
  async runUntil(work: Promise<unknown>, periodMs: number): Promise<void> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    work.then(settle, settle);
    for (let passes = 0; !isSettled; passes++) {
      if (passes === passesMax) throw new Error(`no answer after ${passesMax} passes`);
      await this.#pass(passes < timelessPasses ? 0 : passMs);
    }
    await work;
    await this.#pass(periodMs - (this.#timeMs % periodMs));
  }

  /**
   * Lets the orderers finish what they have put off: they sign, certify and write all blocks. The clock advances
   * in a few leaps, because the number of ticks until an orderer is idle differs from run to run.
   */
  async settle(): Promise<void> {
    for (let leap = 0; leap < 4; leap++) {
      await this.#pass(50 - (this.#timeMs % 50));
      await this.#pass(0);
    }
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
      runUntilRest(pid);
    }
  }
}
