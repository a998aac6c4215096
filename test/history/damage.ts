/** What a failing disk or a careless operator does to the files of an orderer that does not run. */
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Random } from './random.ts';

type Segment = { readonly file: string; readonly bytes: Buffer; readonly usedLength: number };

/** The newest segment with content. Those of a journal are filled with zeros before their use. */
function findNewestSegment(folder: string): Segment | undefined {
  const names = existsSync(folder)
    ? readdirSync(folder).filter((name) => /^segment-/.test(name))
    : [];
  for (const name of names.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }))) {
    const bytes = readFileSync(join(folder, name));
    const usedLength = bytes.findLastIndex((byte) => byte !== 0) + 1;
    if (usedLength > 0) return { file: join(folder, name), bytes, usedLength };
  }
  return undefined;
}

function changeSegment(folder: string, change: (segment: Segment) => void): void {
  const segment = findNewestSegment(folder);
  if (segment !== undefined) change(segment);
}

const truncate = ({ file, usedLength }: Segment): void => truncateSync(file, usedLength >> 1);

function zeroSecondHalf({ file, bytes, usedLength }: Segment): void {
  writeFileSync(file, bytes.fill(0, usedLength >> 1));
}

function flipByte({ file, bytes, usedLength }: Segment, random: Random): void {
  bytes[Math.floor((usedLength * random.between(0, 999)) / 1000)]! ^= 0xff;
  writeFileSync(file, bytes);
}

type Damage = (channelFolder: string, random: Random) => void;

export const journalDamages: Readonly<Record<string, Damage>> = {
  'truncated journal': (folder) => changeSegment(join(folder, 'journal'), truncate),
  'zeroed journal': (folder) => changeSegment(join(folder, 'journal'), zeroSecondHalf),
  'missing journal': (folder) => rmSync(join(folder, 'journal'), { recursive: true }),
  'flipped byte in the journal': (folder, random) =>
    changeSegment(join(folder, 'journal'), (segment) => flipByte(segment, random)),
};

export const ledgerDamages: Readonly<Record<string, Damage>> = {
  'truncated block file': (folder) => changeSegment(join(folder, 'ledger/blocks'), truncate),
  'missing ledger': (folder) => rmSync(join(folder, 'ledger'), { recursive: true }),
  'flipped byte in a block file': (folder, random) =>
    changeSegment(join(folder, 'ledger/blocks'), (segment) => flipByte(segment, random)),
};

/** The folders of the channels of an orderer. */
export const channelFolders = (folder: string): readonly [main: string, second: string] => [
  folder,
  join(folder, 'channels/second'),
];
