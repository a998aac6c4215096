import t from 'tap';
import { markHiddenCharacters } from '../../base/hidden-characters.ts';

const shown = (text: string): string => markHiddenCharacters(text, () => '¤');
const tags = (text: string): string =>
  String.fromCodePoint(...Array.from(text, (letter) => 0xe0000 + letter.charCodeAt(0)));

t.test('hidden characters: ordinary text and emoji stay as they are', async (t) => {
  for (const [what, text] of Object.entries({
    Persian: 'می\u200cخواهم کتاب\u200cها را بخوانم!\u200f',
    'Persian after a vowel sign, a digit and a Latin word': 'خانهٔ\u200cما ۱۰\u200cام PDF\u200cها',
    'a Persian abbreviation': 'ه\u200d.ش',
    Hebrew: '\u200fשלום.\u200f',
    'a verse number': '\u06dd١٢',
    Hindi: 'क्\u200dष क्\u200cष',
    Bengali: 'র\u200d্যাব',
    Malayalam: 'അവന്\u200d വന്നു',
    Sinhala: 'ශ්\u200dරී',
    Khmer: 'ខ្ញុំ\u200bទៅ',
    'a Japanese name': '葛\u{e0100}城',
    emoji: '❤\ufe0f ☺\ufe0e 1\ufe0f\u20e3 🇮🇷',
    'joined emoji': '👨\u200d👩\u200d👧 👩🏽\u200d💻 🏳\ufe0f\u200d🌈 🏃\u200d♀\ufe0f',
    'the flag of Wales': `🏴${tags('gbwls\x7f')}`,
    lines: 'a\tb\r\nc\n',
  })) {
    t.equal(shown(text), text, what);
  }
});

t.test('hidden characters: those that hide or reorder text are marked', async (t) => {
  for (const [what, text, expected] of [
    ['an override', 'سلام\u202egnp.exe', 'سلام¤gnp.exe'],
    ['an isolate', '\u2067سلام\u2069', '¤سلام¤'],
    ['joiners in a Latin word', 'ad\u200cmi\u200dn\u200b\u00ad', 'ad¤mi¤n¤¤'],
    ['direction marks between numbers', '10\u200f-\u061c\u061c20', '10¤-¤¤20'],
    ['a run of joiners', 'می\u200c\u200d\u200cخ', 'می\u200c¤¤خ'],
    ['selectors after a letter and a digit', 'a\ufe0f1\ufe0f', 'a¤1¤'],
    ['data in selectors', '😀\ufe0f\ufe0f\u{e0100}', '😀\ufe0f¤¤'],
    ['data in tags', `🏴${tags('pay\x7f')}`, '🏴¤¤¤¤'],
    ['a joiner after the last emoji', '👩\u200dx', '👩¤x'],
    ['controls and fillers', 'a\rb\x1b\u2028\u3164\ufeff', 'a¤b¤¤¤¤'],
  ] as const) {
    t.equal(shown(text), expected, what);
  }
});
