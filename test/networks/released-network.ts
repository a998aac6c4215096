/** Networks that released versions stored (`test/vectors/released/`). */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { root } from '../support/sources.ts';

export type ReleasedContents = {
  /** Null for a block that is not checked, such as a pruned one. */
  readonly blocks: readonly ({ readonly hash: string; readonly count: number } | null)[];
  readonly transactions: readonly {
    readonly id: string;
    readonly block: string;
    readonly index: number;
  }[];
  /** A checkpoint of its transparency log, which the chain must extend. */
  readonly checkpoint?: string;
  /** In Base64: an envelope of a pruned block, whose ID is in the summary. */
  readonly remembered?: string;
  /** Further channels, by their names. */
  readonly channels?: Readonly<Record<string, ReleasedContents>>;
};

const folder = join(root, 'test/vectors/released');

/** The names of the formats. */
export const releasedFormats: readonly string[] = readdirSync(folder)
  .filter((name) => name.endsWith('.tar.br'))
  .map((name) => name.replace('.tar.br', ''));

/** Unpacks a network into this folder. Returns what it contains. */
export async function unpackReleased(format: string, home: string): Promise<ReleasedContents> {
  const tar = spawn('tar', ['--extract', '--no-same-owner', '--directory', home], {
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  tar.stdin.end(brotliDecompressSync(readFileSync(join(folder, `${format}.tar.br`))));
  const [code] = await once(tar, 'exit');
  if (code !== 0) throw new Error(`tar ended with ${code}`);
  return JSON.parse(readFileSync(join(folder, `${format}.json`), 'utf8'));
}
