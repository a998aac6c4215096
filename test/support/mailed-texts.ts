/** What mail programs, editors and shells do to a text. */

const eachLine = (change: (line: string) => string) => (text: string) =>
  text.replace(/.+/g, change);

/** Breaks lines anywhere, as `fold` does. */
export const fold = (width: number) =>
  eachLine((line) => line.match(new RegExp(`.{1,${width}}`, 'g'))!.join('\n'));

/** Breaks lines at spaces, and words only if they are too long. */
const wrap = eachLine((line) => line.match(/\S.{0,71}(?= |$)|\S{72}/g)!.join('\n'));

const misread = (encoding: BufferEncoding, as: string) => (text: string) =>
  new TextDecoder(as, { ignoreBOM: true }).decode(Buffer.from(text, encoding));

/** These keep each line whole. */
export const lineKeepingChanges: Readonly<Record<string, (text: string) => string>> = {
  CRLF: (text) => text.replaceAll('\n', '\r\n'),
  CR: (text) => text.replaceAll('\n', '\r'),
  trimmed: (text) => text.trim(),
  'a byte order mark': (text) => `\ufeff${text}`,
  'blank lines around it': (text) => `\n \n${text}\n\n`,
  'double spacing': (text) => text.replaceAll('\n', '\n\n'),
  'trailing spaces': eachLine((line) => `${line}  `),
  'no-break spaces': (text) => text.replaceAll(' ', '\u00a0'),
  indented: eachLine((line) => `\t${line}`),
  quoted: (text) => text.replace(/^/gm, '> > '),
  'a block of code': (text) => `\`\`\`text\n${text}\`\`\`\n`,
  'a greeting and a footer': (text) =>
    `[EXTERNAL] Hello Bob - as promised:\n\n${text}\nBest regards\n-- \nAlice Smith | Audit — Zürich\n`,
  'colours of a terminal': eachLine((line) => `\x1b[32m${line}\x1b[0m`),
  'ANSI, read as UTF-8': (text) => text.replaceAll('—', '\ufffd'),
  'saved as ASCII': (text) => text.replaceAll('—', '?'),
  'UTF-8, read as ANSI': misread('utf8', 'windows-1252'),
  'UTF-16, read as UTF-8': (text) => misread('utf16le', 'utf-8')(`\ufeff${text}`),
};

export const mailChanges: Readonly<Record<string, (text: string) => string>> = {
  ...lineKeepingChanges,
  folded: fold(76),
  wrapped: wrap,
  'wrapped and quoted': (text) => wrap(text).replace(/^/gm, '> '),
  'quoted-printable': (text) =>
    eachLine((line) => line.match(/(=..|.){1,70}/g)!.join('=\r\n'))(
      text.replaceAll('=', '=3D').replaceAll('—', '=E2=80=94'),
    ),
};
