/** Blocks of text that have passed through mail and Windows. */
import { createHash } from 'node:crypto';
import t from 'tap';
import { armor, unarmor } from '../../base/armor.ts';

const bytesOf = (seed: number, outputLength: number) =>
  new Uint8Array(createHash('shake128', { outputLength }).update(`${seed}`).digest());
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const manglings: ((text: string) => string | Uint8Array)[] = [
  (text) => `\ufeff${text.replaceAll('\n', ' \r\n')}`,
  (text) => `Grüße!\n${text.replace(/^/gm, '>\u00a0> ')}\n-- \nAnna`,
  (text) => text.replaceAll('\n', ''),
  (text) => text.replace(/.{20}/g, '$&\n'),
  (text) => text.replaceAll('\n', ' ').replace(/.{75}/g, '$&=\r\n').replaceAll(' ', '=20'),
  utf16,
  (text) => utf16(text).swap16(),
];

t.test('armor: content of any length survives mail and Windows', async (t) => {
  const contents = Array.from({ length: 150 }, (_, length) => bytesOf(length, length));
  const text = contents.map((bytes) => armor('CARD', bytes) + armor('OTHER', bytes)).join('');
  for (const mangle of manglings) t.strictSame(unarmor(mangle(text), 'CARD', 50_000), contents);
});

t.test('armor: damage never gives other content', async (t) => {
  const wrong = Array.from({ length: 3_000 }, (_, seed) => seed).filter((seed) => {
    const [length = 0, at = 0, removed = 0, ...added] = bytesOf(seed, 3 + (seed % 3));
    const bytes = bytesOf(-seed, length);
    const damaged = [...Buffer.from(armor('CARD', bytes))].toSpliced(at, removed % 9, ...added);
    const result = unarmor(Uint8Array.from(damaged), 'CARD', 256);
    return typeof result !== 'string' && !Buffer.concat(result).equals(bytes);
  });
  t.strictSame(wrong, []);
});

t.test('armor: an error names its cause', async (t) => {
  const text = armor('CARD', bytesOf(1, 100));
  for (const [input, cause] of [
    ['', /no line .*BEGIN VERBATIM CARD/],
    [text.slice(0, 90) + text, /END is missing/],
    [text + text.slice(90), /BEGIN is missing/],
    [text.slice(0, 50) + text.slice(54), /damaged/],
    [text + text, /too large/],
    [' '.repeat(1 << 20), /too large/],
    [armor('ANCHOR', bytesOf(1, 1)), /an anchor.* no card/],
  ] as const)
    t.match(unarmor(input, 'CARD', 100), cause);
});
