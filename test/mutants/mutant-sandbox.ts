/** A copy of the compiled project, to which mutants are applied and in which tests are run. */
import { execFile, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { leaveBundles } from '../support/bundles.ts';
import { root } from '../support/sources.ts';

/** Folders that are needed to compile the addon with a mutant. All others are linked. */
const copiedFolders = ['out', 'rdma-binding', 'native', 'deploy'];
export type RunResult = {
  readonly hasPassed: boolean;
  readonly cpuSeconds: number;
  readonly output: string;
};

export class MutantSandbox {
  readonly home = mkdtempSync(join(tmpdir(), 'verbatim-mutants-'));
  /** True if the addon must be compiled before each run. */
  shouldRebuildAddon = false;
  /** Kills the current run. */
  #kill: () => void = () => undefined;

  constructor() {
    mkdirSync(join(this.home, 'node_modules'));
    for (const name of readdirSync(join(root, 'node_modules'))) this.#link(`node_modules/${name}`);
    for (const name of readdirSync(root)) {
      if (copiedFolders.includes(name))
        cpSync(join(root, name), join(this.home, name), { recursive: true });
      else if (name !== 'node_modules') this.#link(name);
    }
    leaveBundles(join(this.home, 'out'));
  }

  /** Links a file or folder. Hidden files are left out: they record the state of the original. */
  #link(name: string): void {
    if (!name.split('/').at(-1)?.startsWith('.'))
      symlinkSync(join(root, name), join(this.home, name));
  }

  /** Runs a program until it exits, its first assertion fails, or its CPU time is used up. */
  async run(program: string, args: readonly string[], cpuSecondsMax: number): Promise<RunResult> {
    const setup = [join(this.home, 'deploy/setup.mjs'), 'native'];
    if (this.shouldRebuildAddon) await promisify(execFile)(process.execPath, setup);
    const cpuMeter = join(this.home, 'out/test/mutants/cpu-meter.js');
    // A process can also hang without using CPU time.
    const wallSecondsMax = 2 * cpuSecondsMax;
    const command = [process.execPath, cpuMeter, join(this.home, 'out', program), ...args];
    const child = spawn('sh', ['-c', `ulimit -t ${cpuSecondsMax}; exec "$0" "$@"`, ...command], {
      cwd: this.home,
      detached: true,
      env: { ...process.env, TMPDIR: this.home, TAP_BAIL: '1', TAP_TIMEOUT: `${wallSecondsMax}` },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    const output = ['', '', '', ''];
    for (const file of [1, 2, 3]) {
      child.stdio[file]?.on('data', (bytes) => {
        output[file] += String(bytes);
      });
    }
    this.#kill = () => {
      try {
        process.kill(-(child.pid as number), 'SIGKILL');
      } catch {
        // The group has no processes left.
      }
    };
    const killTimer = setTimeout(this.#kill, wallSecondsMax * 1000);
    const status = await new Promise((resolve) => {
      child.on('exit', this.#kill);
      child.on('close', resolve);
    });
    clearTimeout(killTimer);
    const cpuSeconds = output[3] === '' ? cpuSecondsMax : Number(output[3]);
    return { hasPassed: status === 0, cpuSeconds, output: `${output[1]}${output[2]}` };
  }

  close(): void {
    this.#kill();
    rmSync(this.home, { recursive: true, force: true });
  }
}
