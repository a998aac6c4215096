/**
 * What a failing disk or a careless operator does to the files of an orderer. The files are those that the folder
 * has, so a new kind of file is damaged without a change here.
 */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Random } from './random.ts';

/** The folders of the channels of an orderer. */
export const channelFolders = (folder: string): readonly [main: string, second: string] => [
  folder,
  join(folder, 'channels/second'),
];

/** Only an operator can repair the first ones (`docs/backup.md`), and the others have no content that counts. */
const spared =
  /^(orderer\.json|key\.pem|joining|channels|replaced-|log|pid)|LOCK|LOG|reopening|aside/;
/** An orderer refuses these if they are of another channel, and leaves the choice to the operator. */
const neverSwapped = /^(journal|tip|boot|genesis)/;

/** Without the numbers and random parts of its name. */
export const kindOf = (file: string): string => file.replace(/[0-9a-f]{16,}|\d+/g, 'N');

export function filesIn(folder: string, below = ''): string[] {
  return (ifPresent(() => readdirSync(join(folder, below), { withFileTypes: true })) ?? [])
    .flatMap((entry) => {
      const file = join(below, entry.name);
      if (spared.test(file)) return [];
      return entry.isDirectory() ? filesIn(folder, file) : entry.isFile() ? file : [];
    })
    .sort();
}

/** Undefined if a running orderer has deleted or renamed the file. */
function ifPresent<T>(use: () => T): T | undefined {
  try {
    return use();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

const read = (path: string) => ifPresent(() => readFileSync(path));

export type Damage = { readonly name: string; apply(): void };

/**
 * Chooses a file of this kind and its damage, to be applied later: its present content is then an older version.
 * `other`: a folder whose file of that kind may take its place.
 */
export function planDamage(folder: string, kind: string, random: Random, other?: string): Damage {
  const filesOfKind = (home: string) => filesIn(home).filter((file) => kindOf(file) === kind);
  const share = random.between(0, 999) / 1000;
  const pick = (home: string): string => {
    const files = filesOfKind(home);
    return join(home, files[Math.floor(share * files.length)] ?? kind);
  };
  const chosen = pick(folder);
  const [older, foreign] = [read(chosen), other && !neverSwapped.test(kind) && read(pick(other))];
  /** In the written part: files of the journal and of blocks end with a filler. */
  const offsetIn = (bytes: Buffer): number =>
    random.between(
      0,
      Math.max(
        0,
        bytes.findLastIndex((byte) => byte !== 0 && byte !== 0xff),
      ),
    );
  const changes: Record<string, (bytes: Buffer, at: number) => Uint8Array | undefined> = {
    deleted: () => undefined,
    ...(older?.length && {
      flipped: (bytes, at) => bytes.fill(bytes[at]! ^ 1, at, Math.min(at + 1, bytes.length)),
      truncated: (bytes, at) => bytes.subarray(0, at),
      zeroed: (bytes, at) => bytes.fill(0, at),
      // A counter cannot notice an older state (`docs/backup.md`).
      ...(kind !== 'state' && { older: () => older }),
      ...(foreign && { swapped: () => foreign }),
    }),
  };
  const how = random.pick(Object.keys(changes));
  function apply(): void {
    const path = filesOfKind(folder).some((file) => basename(file) === basename(chosen))
      ? chosen
      : pick(folder);
    const bytes = read(path);
    const changed = bytes && changes[how]!(bytes, offsetIn(bytes));
    if (changed === undefined) rmSync(path, { force: true });
    else ifPresent(() => writeFileSync(path, changed));
  }
  return { name: `${kind} ${how}`, apply };
}

export const planLoss = (folder: string, part: string): Damage => ({
  name: `${part} missing`,
  apply: () => rmSync(join(folder, part), { recursive: true, force: true }),
});
