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
  const qualityOf = parseQualities(accept);
  let best: string | undefined;
  let bestQuality = 0;
  for (const candidate of available) {
    const quality = qualityOf(candidate, `${candidate.slice(0, candidate.indexOf('/'))}/*`, '*/*');
    if (quality > bestQuality) [best, bestQuality] = [candidate, quality];
  }
  return best;
}

/** The smallest encoding that `Accept-Encoding` allows (RFC 9110 §12.5.3). */
export function selectEncoding(acceptEncoding: string) {
  const qualityOf = parseQualities(acceptEncoding);
  return (['br', 'gzip'] as const).find((name) => qualityOf(name, '*') > 0) ?? 'identity';
}

/** Returns a function that tells the quality of the first of some names that the header lists, or else 0. */
function parseQualities(header: string): (...names: readonly string[]) => number {
  const ranges = header
    .toLowerCase()
    .split(',')
    .map((item) => {
      const [name, ...parameters] = item.split(';').map((part) => part.trim());
      const quality = parameters.find((parameter) => parameter.startsWith('q='));
      return { name, quality: quality === undefined ? 1 : Number(quality.slice(2)) || 0 };
    });
  return (...names) =>
    names.flatMap((name) => ranges.find((range) => range.name === name) ?? [])[0]?.quality ?? 0;
}
