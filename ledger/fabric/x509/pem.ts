/**
 * Reads the first PEM block of a text, as Go's `pem.Decode` does: text around blocks, headers and
 * white space are allowed.
 */
import { fromBase64 } from '../../../base/text.ts';

type PemBlock = { readonly type: string; readonly bytes: Uint8Array };

const latin1 = new TextDecoder('latin1');
const begin = '-----BEGIN ';
const end = '\n-----END ';

/** Undefined if the text contains no valid block. */
export function readPem(bytes: Uint8Array): PemBlock | undefined {
  const text = latin1.decode(bytes);
  // Each candidate is the last BEGIN before an END.
  for (let from = 0; ;) {
    const endAt = text.indexOf(end, from);
    if (endAt < 0) return undefined;
    const beginAt = text.slice(from, endAt).lastIndexOf(begin);
    const isLineStart = beginAt === 0 || (beginAt > 0 && text[from + beginAt - 1] === '\n');
    const block = isLineStart ? readBlock(text, from + beginAt, endAt) : undefined;
    if (block !== undefined) return block;
    from = endAt + end.length;
  }
}

function readBlock(text: string, beginAt: number, endAt: number): PemBlock | undefined {
  const [first = '', ...lines] = text.slice(beginAt, endAt).split('\n');
  const type = /^-----BEGIN (.*)-----[ \t\r]*$/.exec(first)?.[1];
  if (type === undefined) return undefined;
  const lineEnd = text.indexOf('\n', endAt + 1);
  const endLine = text.slice(endAt + end.length, lineEnd < 0 ? undefined : lineEnd);
  const isEnded =
    endLine.startsWith(`${type}-----`) && /^[ \t\r]*$/.test(endLine.slice(type.length + 5));
  if (!isEnded) return undefined;
  const headers = lines.findIndex((line) => !line.includes(':'));
  const bytes = fromBase64(
    lines
      .slice(headers)
      .join('')
      .replace(/[ \t\r]/g, ''),
  );
  return bytes && { type, bytes };
}
