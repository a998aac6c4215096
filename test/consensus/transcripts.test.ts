/**
 * Runs every file in `transcripts/` and compares the output with the file. After an intended change
 * of the protocol, REWRITE=1 writes the new output to the files: review it with `git diff`.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { TranscriptPlayer } from './transcript-player.ts';

function projectRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) folder = dirname(folder);
  return folder;
}

/** The transcript with the current output of its commands. */
function play(text: string): string {
  const transcript = new TranscriptPlayer();
  const blocks = text.trimEnd().split('\n\n');
  const played = blocks.map((block) => {
    const [commands = ''] = block.split('\n----');
    const lines = commands.split('\n');
    if (lines.every((line) => line.startsWith('#'))) return block;
    const output = lines.flatMap((line) => (line.startsWith('#') ? [] : transcript.run(line)));
    return [...lines, '----', ...output].join('\n');
  });
  return `${played.join('\n\n')}\n`;
}

/**
 * The ids at the end of the first paragraph, such as `(S18 R20)`: `test/ids.tsv` defines them.
 */
function idsOf(text: string): string {
  const [first = ''] = text.split('\n\n');
  return /\([A-Z]\d[^)]*\)/.exec(first)?.[0] ?? '';
}

const folder = join(projectRoot(), 'test/consensus/transcripts');
for (const name of readdirSync(folder).sort()) {
  const path = join(folder, name);
  const text = readFileSync(path, 'utf8');
  const title = name.replace('.txt', '').replaceAll('-', ' ');
  t.test(`transcript: ${title} ${idsOf(text)}`.trim(), async (t) => {
    const played = play(text);
    if (process.env['REWRITE'] === '1') writeFileSync(path, played);
    else t.equal(played, text);
  });
}
