/** Describes the files of a site, so that the results of two runs can be compared. */
import { existsSync, lstatSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readDurableHeight } from '../../ledger/store/ledger-reader.ts';

/** The paths below a folder. It does not look into folders with a name that `closed` matches. */
function listPaths(folder: string, closed?: RegExp): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    const isOpen = entry.isDirectory() && !closed?.test(entry.name);
    return [path, ...(isOpen ? listPaths(path, closed) : [])];
  });
}

export const listNames = (folder: string): string[] =>
  existsSync(folder) ? readdirSync(folder) : [];

/** Running orderers write temporary files into the folders that are left out. */
export const findLitter = (folder: string): string[] =>
  listPaths(folder, /^(ledger|journal|mark)$/).filter((path) =>
    /\.(new|next|[\da-f-]{36})$|unfinished|^joining$|^signed-restart/.test(basename(path)),
  );

/** A line for each file, with its rights and its content, but without keys, tokens and times. */
export async function describeFiles(folder: string): Promise<string[]> {
  const lines = new Set<string>();
  // A counter removes the socket of an abandoned lock when it starts.
  for (const path of listPaths(folder).filter((path) => !/\/lock-\w+$/.test(path))) {
    const name = path.slice(folder.length);
    const entry = lstatSync(path);
    const content = entry.isFile() ? await describeContent(path) : '';
    const line = `${name} ${(entry.mode & 0o777).toString(8)} ${content}`;
    // Some names have a random part, and LevelDB numbers its files anew whenever it is opened.
    lines.add(line.replaceAll(/-(?!0000)[\da-f]{16,}|\b0\d{5}\b/g, '*'));
  }
  return [...lines].sort();
}

async function describeContent(path: string): Promise<string> {
  if (basename(path) === 'tip') return `${await readDurableHeight(dirname(path))} blocks`;
  const text = readFileSync(path, 'latin1');
  // LevelDB logs times and threads.
  if (/[^\n -~]/.test(text) || /^LOG/.test(basename(path))) return 'bytes';
  // An earlier version may have made the first run.
  return text
    .replaceAll(/(?<=-----\n)[^-]+|(?<="version": ")[\d.]+|[\w:.-]{20,}/g, '*')
    .replaceAll(/\s+/g, ' ');
}
