/** Undoes what mail programs, editors and terminals do to a text of ASCII words. */

/** A byte order mark that was decoded in a wrong encoding. */
const misreadMark = /^(\ufffd{2}|ï»¿|ÿþ|þÿ)/;
/** The zeros are left of UTF-16 that was read as UTF-8. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the colours of a terminal begin with one
const invisible = /\x1b\[[\d;]{0,20}m|[\0\p{Cf}]/gu;
/** Quoted-printable escapes the equals sign and the long dash. Neither escape can occur in base64. */
const quotedPrintable = /=(3D|E2=80=94)/;
const mailLengthMax = 32 << 20;

/** The lines without quoting, indentation and invisible characters, and with single spaces between their words. */
export function tidyLines(text: string): string[] {
  let plain = text.replace(misreadMark, '').replace(invisible, '').replace(/\r\n?/g, '\n');
  if (quotedPrintable.test(plain))
    plain = plain.replace(/=(\n|[\dA-F]{2})/g, (_, code) =>
      code === '\n' ? '' : String.fromCharCode(Number.parseInt(code, 16)),
    );
  return plain.split('\n').map((line) =>
    line
      .replace(/^[\s>|]+/, '')
      .replace(/\s+/g, ' ')
      .trimEnd(),
  );
}

/**
 * The one JSON object, or list of objects, in a text; undefined if there is none, or if there are several. Its strings
 * must have no spaces and no brackets, so that wrapped lines can be joined.
 */
export function findJson(text: string): string | undefined {
  if (text.length > mailLengthMax) return undefined;
  const joined = tidyLines(text).join('').replaceAll(' ', '').replace(/[“”„]/g, '"');
  const beginning = /\[?\{"/;
  const start = joined.search(beginning);
  for (let at = start, depth = 0; start >= 0 && at < joined.length; at++) {
    if ('{['.includes(joined[at]!)) depth++;
    else if ('}]'.includes(joined[at]!) && --depth === 0)
      return beginning.test(joined.slice(at)) ? undefined : joined.slice(start, at + 1);
  }
  return undefined;
}
