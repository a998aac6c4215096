/**
 * Reads forms of the type `multipart/form-data` (RFC 7578), in which clients upload files. Node's `formData` has one
 * error for all faults and no limit on the parts, and `osnadmin` shows the texts of Go's reader, which these repeat.
 */

type FormPart = {
  readonly name: string;
  /** True if the part has a file name. */
  readonly isFile: boolean;
  /** A view of the body. */
  readonly data: Buffer;
};

const partsMax = 100;
/** RFC 2046 allows 70 characters. Searching for a longer one can cost its length at each byte. */
const boundaryLengthMax = 256;
const headerBytesMax = 10_000;
/** Parameters of a header: `; name="value"` or `; name=value`. */
const parameterPattern = /;\s*([\w-]+\*?)=(?:"((?:[^"\\]|\\.)*)"|([^\s;"]*))/g;

/** Throws an Error unless the body is a complete form with the boundary that `contentType` names. */
export function readForm(contentType: string, body: Buffer): FormPart[] {
  const boundary = readParameters(contentType).get('boundary') ?? '';
  if (boundary === '') throw new Error('multipart: boundary is empty');
  if (boundary.length > boundaryLengthMax) throw new Error('multipart: boundary is too long');
  const delimiter = Buffer.from(`\r\n--${boundary}`, 'latin1');
  // The first delimiter may be at the start, without a line break.
  const isAtStart = body.subarray(0, delimiter.length - 2).equals(delimiter.subarray(2));
  let found = isAtStart ? { start: 0, end: delimiter.length - 2 } : find(body, delimiter, 0);
  if (found === undefined) throw new Error('multipart: NextPart: EOF');
  const parts: FormPart[] = [];
  while (body.toString('latin1', found.end, found.end + 2) !== '--') {
    if (parts.length === partsMax) throw new Error('multipart: message too large');
    const { headers, end: start } = readHeaders(body, found.end);
    // The line break after the headers can be the one of the delimiter, if there is no data.
    found = find(body, delimiter, start - 2);
    if (found === undefined) throw new Error('multipart: NextPart: unexpected EOF');
    const disposition = /^content-disposition:\s*form-data(.*)$/im.exec(headers)?.[1] ?? '';
    const parameters = readParameters(disposition);
    parts.push({
      name: parameters.get('name') ?? '',
      isFile: Boolean(parameters.get('filename') || parameters.get('filename*')),
      data: body.subarray(start, Math.max(start, found.start)),
    });
  }
  return parts;
}

/** The next delimiter. The same bytes within a longer line are data. */
function find(
  body: Buffer,
  delimiter: Buffer,
  from: number,
): { readonly start: number; readonly end: number } | undefined {
  for (let start = from; ; start += 1) {
    start = body.indexOf(delimiter, start);
    if (start < 0) return undefined;
    const end = start + delimiter.length;
    if (/^(?:--|[ \t]*\r\n)/.test(body.toString('latin1', end, end + 100))) return { start, end };
  }
}

/** The headers of a part, and the offset of its data. `at`: the end of the delimiter. */
function readHeaders(body: Buffer, at: number): { readonly headers: string; readonly end: number } {
  const text = body.toString('latin1', at, at + headerBytesMax);
  const length = text.indexOf('\r\n\r\n');
  if (length < 0) throw new Error('multipart: NextPart: headers are incomplete or too long');
  return { headers: text.slice(0, length).replaceAll('\r', ''), end: at + length + 4 };
}

function readParameters(header: string): ReadonlyMap<string, string> {
  const parameters = [...header.matchAll(parameterPattern)].map(
    ([, name = '', quoted, token = '']) =>
      [name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? token] as const,
  );
  return new Map(parameters);
}
