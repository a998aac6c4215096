/** Every kind of damage that a file of an orderer or of its counter can suffer, as changes of its content. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fillerByte } from '../../orderer/journal/segment-files.ts';
import { channelFiles } from '../../orderer/scrub/channel-files.ts';

export type Damage = { readonly name: string; apply(folder: string): void };

const [sectorBytes, pageBytes] = [512, 4096];

/** Paths relative to the folder, sorted. */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => statSync(join(folder, file), { throwIfNoEntry: false })?.isFile())
    .sort();
}

/** `orderer/scrub/steps.ts` checks these block by block. */
const blockFiles = /^ledger\/blocks\/(segment|copies)-/;

/** Nothing depends on the content of these, so they need no check. */
const disposableFiles: readonly RegExp[] = [
  /^ledger\/(reopening\/|(database|repaired)\/(LOCK|LOG|CHECKING))/,
  // Files that are being written, and damaged ones that are kept for examination.
  /\.(new|aside)$|^journal\/(unfinished|aside\/)/,
  // Torn and stale entries are normal there. A chain restart verifies each one that it uses.
  /^signatures$/,
];

export const isChecked = (file: string): boolean =>
  blockFiles.test(file) || channelFiles.some(({ paths }) => paths.test(file));

/** The files in the folder of a channel that `verbatim scrub` does not know. */
export const uncheckedFilesIn = (folder: string): string[] =>
  filesIn(folder).filter(
    (file) => !isChecked(file) && !disposableFiles.some((paths) => paths.test(file)),
  );

/** Offsets at which a file is cut or zeroed: near its ends, in the middle, and in its last write. */
function offsetsIn(bytes: Buffer): number[] {
  const used = bytes.findLastIndex((byte) => byte !== fillerByte) + 1;
  const pageBefore = (offset: number): number => offset - (offset % pageBytes);
  const offsets = [0, 30, pageBefore(used / 2), pageBefore(used - 1), used - sectorBytes, used - 1];
  return [...new Set(offsets)].filter((offset) => offset >= 0 && offset < bytes.length);
}

/** The file with this name in another folder. Where names are random, the one at the same position. */
function counterpartOf(file: string, folder: string, other: string): string | undefined {
  if (existsSync(join(other, file))) return join(other, file);
  const siblingsIn = (root: string) =>
    filesIn(root).filter((each) => dirname(each) === dirname(file));
  const found = siblingsIn(other)[siblingsIn(folder).indexOf(file)];
  return found && join(other, found);
}

/**
 * The damages of each file of `folder`. `others`: folders of the same kind, by a description, whose files
 * take the place of the own ones.
 */
export function damagesOf(folder: string, others: Readonly<Record<string, string>>): Damage[] {
  const files = filesIn(folder);
  return files.flatMap((file) => {
    const bytes = readFileSync(join(folder, file));
    const replace = (how: string, content: Uint8Array): Damage[] =>
      bytes.equals(content)
        ? []
        : [{ name: `${file} ${how}`, apply: (copy) => writeFileSync(join(copy, file), content) }];
    const zeroed = (from: number, to = bytes.length) => Buffer.from(bytes).fill(0, from, to);
    const swapWith = (sibling: string): Damage => ({
      name: `${file} swapped with ${sibling}`,
      apply(copy) {
        const [first, second] = [file, sibling].map((each) => readFileSync(join(copy, each)));
        writeFileSync(join(copy, file), second!);
        writeFileSync(join(copy, sibling), first!);
      },
    });
    return [
      { name: `${file} missing`, apply: (copy: string) => rmSync(join(copy, file)) },
      ...offsetsIn(bytes).flatMap((offset) => [
        ...replace(`truncated to ${offset} bytes`, bytes.subarray(0, offset)),
        ...replace(`zeroed from byte ${offset} on`, zeroed(offset)),
        ...replace(
          `zeroed for a sector at byte ${offset}`,
          zeroed(offset, Math.min(bytes.length, offset + sectorBytes)),
        ),
      ]),
      ...Object.entries(others).flatMap(([description, other]) => {
        const counterpart = counterpartOf(file, folder, other);
        return counterpart ? replace(`replaced by ${description}`, readFileSync(counterpart)) : [];
      }),
      ...files.filter((each) => each > file && dirname(each) === dirname(file)).map(swapWith),
    ];
  });
}
