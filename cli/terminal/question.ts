/** Asks the person who runs a command. */
import { createInterface } from 'node:readline';

/** Undefined if the input ends without an answer, as after Ctrl-C or Ctrl-D. */
export async function askYesOrNo(question: string): Promise<boolean | undefined> {
  const prompt = `${question} [y/N] `;
  const terminal = createInterface({ input: process.stdin, output: process.stdout, prompt });
  try {
    terminal.prompt();
    for await (const line of terminal) return /^y(es)?$/i.test(line.trim());
    return undefined;
  } finally {
    terminal.close();
    if (!process.stdin.isTTY) console.log();
  }
}
