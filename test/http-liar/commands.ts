/**
 * Runs commands one after the other in a child process, which loads their code only once. A command that does not
 * end, or that crashes the process, does not end the search. The child runs this file, too.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { commandGroups } from '../../cli/commands/command-groups.ts';
import { runCommand } from '../../cli/main.ts';
import type { CommandResult } from '../support/programs.ts';

type Order = { readonly args: readonly string[]; readonly environment: NodeJS.ProcessEnv };

export class Commands {
  #child: ChildProcess | undefined;

  /** Throws if the process ends. */
  async run(order: Order): Promise<CommandResult> {
    this.#child ??= fork(import.meta.filename, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    const child = this.#child;
    const ended = new AbortController();
    child.send(order);
    const [result] = await Promise.race(
      ['message', 'exit'].map((event) => once(child, event, ended)),
    );
    ended.abort();
    if (result instanceof Object) return result;
    if (child === this.#child) this.close();
    throw new Error(`the process of \`${order.args.join(' ')}\` has crashed`);
  }

  /** Ends the command that is running. The next one gets a new process. */
  close(): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}

async function carryOut({ args, environment }: Order): Promise<void> {
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    process[name].write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      output[name] += Buffer.from(chunk);
      rest.find((each) => typeof each === 'function')?.();
      return true;
    };
  Object.assign(process.env, environment);
  process.exitCode = undefined;
  const code = await runCommand(args, commandGroups);
  process.send!({ ...output, code: code ?? 0 });
}

if (process.argv[1] === import.meta.filename)
  process.on('message', carryOut).on('disconnect', () => process.exit());
