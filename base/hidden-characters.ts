/**
 * Finds the characters that could hide or disguise text, for the dashboard and the command line.
 * Scripts and emoji need some invisible characters. Each is left alone in the place where it belongs,
 * and nowhere else.
 */

/** Some letters and marks are invisible themselves. They must not excuse what follows them. */
const visible = '(?!\\p{Default_Ignorable_Code_Point})';

function lettersOf(scripts: string): string {
  const properties = scripts.split(' ').map((name) => `\\p{Script=${name}}`);
  return `(?:${visible}(?=[\\p{L}\\p{M}])[${properties.join('')}])`;
}

const cursive = lettersOf('Arab Syrc Nkoo Mand Mong Adlm Rohg');
const indic = lettersOf('Deva Beng Guru Gujr Orya Taml Telu Knda Mlym Sinh Tibt Mymr Khmr');
const withoutSpaces = lettersOf('Thai Laoo Khmr Mymr');
const rightToLeft = lettersOf('Arab Hebr Syrc Thaa Nkoo Adlm');
const pictograph = '\\p{Extended_Pictographic}';
/** Vowel signs and accents. */
const marks = `(?:${visible}\\p{M}){0,3}`;

/** Every pattern looks at a bounded number of characters, so the work is linear in the text. */
const ordinary = [
  '[\\t\\n]|\\r\\n',
  // The non-joiner separates the parts of a Persian word, and the joiner selects a letter's form.
  `(?<=[\\p{L}\\p{N}]${marks})\\u200c(?=${cursive})`,
  `(?<=${cursive}${marks})[\\u200c\\u200d]`,
  // Both select how consonants combine.
  `(?<=${indic})[\\u200c\\u200d]`,
  // The zero width space separates words.
  `(?<=${withoutSpaces})\\u200b(?=${withoutSpaces})`,
  // A direction mark keeps punctuation with its word. Overrides and isolates are always marked.
  `(?<=${rightToLeft}${marks}[\\p{P} ]{0,3})[\\u200e\\u200f\\u061c]`,
  `[\\u200f\\u061c](?=${rightToLeft})`,
  // Visible signs of Arabic and Syriac, which Unicode counts as format characters.
  '[\\u0600-\\u0605\\u06dd\\u070f\\u0890\\u0891\\u08e2]',
  // Variants of Chinese and Mongolian letters.
  `(?<=${lettersOf('Hani Mong')})[\\p{Variation_Selector}\\u180e]`,
  // Emoji: text or picture, keycaps, joined ones, and the flags of England, Scotland and Wales.
  `(?<=${pictograph})[\\ufe0e\\ufe0f]`,
  '(?<=[0-9#*])\\ufe0f(?=\\u20e3)',
  `(?<=${pictograph}[\\ufe0f\\p{Emoji_Modifier}]?)\\u200d(?=${pictograph})`,
  `(?<=\\u{1f3f4})(?:${['gbeng', 'gbsct', 'gbwls'].map(toTags).join('|')})\\u{e007f}`,
];

function toTags(name: string): string {
  return String.fromCodePoint(...Array.from(name, (letter) => 0xe0000 + letter.charCodeAt(0)));
}

/** Control characters, and characters that are invisible or reorder text. */
const invisible = '[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}\\p{Default_Ignorable_Code_Point}]';
const pattern = new RegExp(`(?=${invisible})(?:(${ordinary.join('|')})|.)`, 'gsu');

/** Replaces each character that could hide or disguise text by what `mark` returns for it. */
export function markHiddenCharacters(text: string, mark: (character: string) => string): string {
  return text.replace(pattern, (character, kept: string | undefined) => kept ?? mark(character));
}
