/**
 * The losses that a survivor has accepted since the last restart of a chain. Once a kept block has taken the place of
 * another, no journal reports that one. The statement comes turns later, and perhaps in another proposal.
 */
import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { toHex } from '../../base/text.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { writeDurably } from '../machine/durable-files.ts';

export type LossNotes = {
  read(): string;
  write(text: string): Promise<void>;
  forget(): Promise<void>;
};

/** Signers are shown less than this. */
const charactersMax = 1 << 16;

export function openLossNotes(home: string, config: VerifiedConfig): LossNotes {
  const { hash } = configsUpTo(config).findLast(
    ({ isRestart, block }) => isRestart || block === 0,
  )!;
  const file = join(home, `accepted-losses.${toHex(hash).slice(0, 16)}.txt`);
  return {
    read: () => (existsSync(file) ? readFileSync(file, 'utf8') : ''),
    write: (text) => writeDurably(file, text),
    forget: () => rm(file, { force: true }),
  };
}

export async function noteLoss(notes: LossNotes, text: string): Promise<void> {
  const earlier = notes.read();
  if (!earlier.includes(text))
    await notes.write([earlier, text].filter(Boolean).join('\n').slice(0, charactersMax));
}
