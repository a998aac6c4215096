/** Media types of the REST interface, and content negotiation. */
import type { IncomingHttpHeaders } from 'node:http';

export const jsonType = 'application/json';
/** Lines of JSON, each the data of one transaction. The format has two common names. */
export const ndjsonType = 'application/x-ndjson';
export const jsonlType = 'application/jsonl';
/** One Envelope or one Block, in protobuf. */
export const octetStreamType = 'application/octet-stream';
/** A list of envelopes, each preceded by its length as a varint. The fastest way to submit. */
export const envelopesType = 'application/vnd.verbatim.envelopes';
/**
 * A list of stored blocks, each preceded by its length as a varint. The fastest way to copy the
 * chain.
 */
export const blocksType = 'application/vnd.verbatim.blocks';
export const textType = 'text/plain';
export const htmlType = 'text/html';
export const eventsType = 'text/event-stream';
export const problemType = 'application/problem+json';

/** The media type of a `Content-Type` header without parameters; empty if there is no header. */
export function mediaTypeOf(contentType: string | undefined): string {
  return contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
}

export const isGzipped = (headers: IncomingHttpHeaders): boolean =>
  /^(x-)?gzip$/i.test(headers['content-encoding'] ?? '');

/**
 * The encoding of a request body that cannot be decoded, such as `br`; undefined if there is none. Of the
 * transfer codings, Node decodes `chunked` only.
 */
export function bodyEncodingOf(headers: IncomingHttpHeaders): string | undefined {
  const codings = headers['transfer-encoding']?.split(',') ?? [];
  if (codings.at(-1)?.trim().toLowerCase() === 'chunked') codings.pop();
  const encodings = [isGzipped(headers) ? '' : headers['content-encoding'], codings.join(',')];
  return encodings.find((encoding) => encoding && !/^(identity)?$/i.test(encoding.trim()));
}

/**
 * Returns the media type of `available` with the highest quality in `Accept`, the first one on a
 * tie, and undefined if none is acceptable. The most specific matching range decides (RFC 9110
 * §12.5.1).
 */
export function negotiateMediaType(
  accept: string | undefined,
  available: readonly string[],
): string | undefined {
  if (accept === undefined || accept === '*/*') return available[0];
  const ranges = accept.toLowerCase().split(',').map(parseRange);
  let best: string | undefined;
  let bestQuality = 0;
  for (const candidate of available) {
    const patterns = [candidate, `${candidate.slice(0, candidate.indexOf('/'))}/*`, '*/*'];
    const matching = patterns.map((name) => ranges.find((range) => range.name === name));
    const quality = matching.find((range) => range !== undefined)?.quality ?? 0;
    if (quality > bestQuality) [best, bestQuality] = [candidate, quality];
  }
  return best;
}

function parseRange(text: string): { readonly name: string; readonly quality: number } {
  const [name = '', ...parameters] = text.split(';').map((part) => part.trim());
  const quality = parameters.find((parameter) => parameter.startsWith('q='));
  return { name, quality: quality === undefined ? 1 : Number(quality.slice(2)) || 0 };
}
