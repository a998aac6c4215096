import t from 'tap';
import { escapeForTerminal } from '../../base/terminal-text.ts';

t.test('terminal text: control characters are escaped, and text is kept', async (t) => {
  const shown = (text: string): string => escapeForTerminal(Buffer.from(text));
  t.equal(shown('ü\t€\r\nb\n'), 'ü\t€\r\nb\n');
  t.equal(shown('\x1b[2J\ra\u009b\u202e'), '\\x1b[2J\\x0da\\xc2\\x9b\\xe2\\x80\\xae');
  t.equal(escapeForTerminal(Uint8Array.of(0x61, 0x9b, 0xff, 0)), 'a\\x9b\\xff\\x00');
});

t.test(
  'terminal text: Persian and emoji are kept, and hidden characters are escaped',
  async (t) => {
    const text = 'می\u200cروم.\u200f 👩\u200d💻 ';
    t.equal(escapeForTerminal(Buffer.from(`${text}ad\u200bmin`)), `${text}ad\\xe2\\x80\\x8bmin`);
  },
);
