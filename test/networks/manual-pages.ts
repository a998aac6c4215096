/** Reads the shell blocks of a page of the manual, each with the machines that its text names. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../support/sources.ts';

export type ShellBlock = {
  readonly page: string;
  readonly heading: string;
  /** Its position among the blocks under this heading, from 1. */
  readonly position: number;
  /** Such as `the machine of each orderer`: the last bold "on …" before it. Undefined if its section has none. */
  readonly place: string | undefined;
  readonly script: string;
};

export function readShellBlocks(page: string): ShellBlock[] {
  const text = readFileSync(join(root, page), 'utf8');
  const tokens = /^#+ ([^\n]+)$|^```(\w*)\n(.*?)^```$|\*\*[Oo]n\s([^*]+?):?\*\*/gms;
  const blocks: ShellBlock[] = [];
  let [heading, position] = ['', 0];
  let place: string | undefined;
  for (const [, title, language, script, words] of text.matchAll(tokens)) {
    if (title !== undefined) [heading, position, place] = [title, 0, undefined];
    else if (words !== undefined) place = words.replaceAll('\n', ' ');
    else if (/^(sh|bash|shell|console)$/.test(language!))
      blocks.push({ page, heading, position: ++position, place, script: script! });
  }
  return blocks;
}

/** The numbers of the lines, from 1, whose comment says that they fail. */
export function linesThatFail({ script }: ShellBlock): number[] {
  return script
    .split('\n')
    .flatMap((line, index) => (/#.*exits with 1/.test(line) ? [index + 1] : []));
}
