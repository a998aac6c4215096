/** Lets tests do what `status` advises. `cli/status/diagnosis.test.ts` checks that each advised command has such a test. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CommandResult } from '../support/programs.ts';

type Status = () => Promise<CommandResult>;

const attemptsMax = 40;

/**
 * The advised command that begins with `words`, as it is printed. It may be the next step, or the last resort that follows
 * it. Orderers need a moment to notice a failure, so this repeats `status`, and throws if the advice does not come.
 */
export async function advisedLine(status: Status, words: string): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    const { stdout, stderr } = await status();
    const steps = (stdout + stderr).matchAll(/^(?:Next step:|Only if) [^`\n]*`([^`]+)`/gm);
    const line = [...steps].find(([, command]) => command!.startsWith(words))?.[1];
    if (line !== undefined) return line;
    assert(attempt < attemptsMax, `status does not advise "${words}":\n${stdout}${stderr}`);
    await sleep(250);
  }
}

/** The arguments of an advised command of `verbatim`, without a redirection of its output. */
export async function advised(status: Status, words: string): Promise<string[]> {
  const line = await advisedLine(status, `verbatim ${words}`);
  return line.replace(/ > .*/, '').split(' ').slice(1);
}
