/** Decodes the compressed headers of requests, and encodes those of responses (RFC 7541). */
import { decodeHuffman } from './huffman.ts';

type Header = {
  readonly name: string;
  readonly value: string;
  /** True if name or value has characters that HTTP/2 forbids (RFC 9113, section 8.2.1). */
  readonly hasBadName?: boolean;
  readonly hasBadValue?: boolean;
};

const withValues: readonly (readonly [string, ...string[]])[] = [
  [':authority', ''],
  [':method', 'GET', 'POST'],
  [':path', '/', '/index.html'],
  [':scheme', 'http', 'https'],
  [':status', '200', '204', '206', '304', '400', '404', '500'],
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
];

const withoutValues = [
  'accept-language',
  'accept-ranges',
  'accept',
  'access-control-allow-origin',
  'age',
  'allow',
  'authorization',
  'cache-control',
  'content-disposition',
  'content-encoding',
  'content-language',
  'content-length',
  'content-location',
  'content-range',
  'content-type',
  'cookie',
  'date',
  'etag',
  'expect',
  'expires',
  'from',
  'host',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'last-modified',
  'link',
  'location',
  'max-forwards',
  'proxy-authenticate',
  'proxy-authorization',
  'range',
  'referer',
  'refresh',
  'retry-after',
  'server',
  'set-cookie',
  'strict-transport-security',
  'transfer-encoding',
  'user-agent',
  'vary',
  'via',
  'www-authenticate',
];

/** The static table of header compression (RFC 7541, appendix A), from index 1 on. */
const staticTable: readonly Header[] = [
  ...withValues.flatMap(([name, ...values]) => values.map((value) => ({ name, value }))),
  ...withoutValues.map((name) => ({ name, value: '' })),
];

/** Size of the dynamic table: the default of HTTP/2, which we do not change. */
const tableBytesMax = 4_096;
/** What a header counts besides its name and value. */
const headerBytesExtra = 32;
/** Limit for the headers of one request, counted like the table. Clients are told of it. */
export const headerListBytesMax = 16_384;

/**
 * The headers by name; the last value of a repeated one. `tooLarge`: they exceed the limit, and were dropped.
 * `malformed`: they break a rule of RFC 9113, section 8.2 or 8.3, which ends their stream only.
 */
export type Headers = ReadonlyMap<string, string> | 'tooLarge' | 'malformed';

/** Sets the size of the table of a decoder to 0. */
export const emptyTableUpdate = Buffer.of(0x20);

/** They have a meaning in HTTP/1.1 only (RFC 9113, section 8.2.2). */
const connectionHeaders: ReadonlySet<string> = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);

export class HeaderDecoder {
  /** The newest last. */
  readonly #table: Header[] = [];
  #tableBytes = 0;
  /** The client may choose a smaller one. */
  #tableBytesMax = tableBytesMax;
  #input: Buffer = Buffer.alloc(0);
  #at = 0;

  /** Undefined if the block is malformed, which ends the connection. Must see all blocks in their order. */
  decode(block: Buffer): Headers | undefined {
    this.#input = block;
    this.#at = 0;
    const headers = new Map<string, string>();
    let bytes = 0;
    let isMalformed = false;
    let hasRegular = false;
    while (this.#at < block.length) {
      const first = block[this.#at] ?? 0;
      if (first >= 0x20 && first < 0x40) {
        const size = this.#integer(5);
        if (size === undefined || size > tableBytesMax || bytes > 0) return undefined;
        this.#tableBytesMax = size;
        this.#evict();
        continue;
      }
      const header = first >= 0x80 ? this.#header(this.#integer(7)) : this.#literal(first);
      if (header === undefined) return undefined;
      bytes += sizeOf(header);
      if (bytes > headerListBytesMax) continue;
      const isPseudo = header.name.startsWith(':');
      isMalformed ||= isForbidden(header) || (isPseudo && (hasRegular || headers.has(header.name)));
      hasRegular ||= !isPseudo;
      headers.set(header.name, header.value);
    }
    if (isMalformed) return 'malformed';
    return bytes > headerListBytesMax ? 'tooLarge' : headers;
  }

  #literal(first: number): Header | undefined {
    const isIndexed = first >= 0x40;
    const index = this.#integer(isIndexed ? 6 : 4);
    const known = this.#header(index);
    const name = index === 0 ? this.#text() : known?.name;
    const value = this.#text();
    if (name === undefined || value === undefined) return undefined;
    // Checked once, here: a single byte can refer to a long name or value in the table.
    const hasBadName = known ? known.hasBadName === true : !/^:?[!-9;-@[-~]+$/.test(name);
    const header = { name, value, hasBadName, hasBadValue: /[\0\n\r]|^[\t ]|[\t ]$/.test(value) };
    if (isIndexed) {
      this.#table.push(header);
      this.#tableBytes += sizeOf(header);
      this.#evict();
    }
    return header;
  }

  /** From the static table, and behind it the dynamic one, whose newest header is the first. */
  #header(index: number | undefined): Header | undefined {
    if (index === undefined || index === 0) return undefined;
    if (index <= staticTable.length) return staticTable[index - 1];
    return this.#table[this.#table.length - (index - staticTable.length)];
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) {
      const oldest = this.#table.shift();
      if (oldest === undefined) return;
      this.#tableBytes -= sizeOf(oldest);
    }
  }

  /** The value in the last bits of this byte, or in the following ones if these are all 1. */
  #integer(bits: number): number | undefined {
    const all = (1 << bits) - 1;
    let value = (this.#input[this.#at++] ?? 0) & all;
    if (value < all) return value;
    for (let scale = 1; scale <= 2 ** 21; scale *= 128) {
      const byte = this.#input[this.#at++];
      if (byte === undefined) return undefined;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return undefined;
  }

  #text(): string | undefined {
    const isHuffman = (this.#input[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(7);
    if (length === undefined || length > this.#input.length - this.#at) return undefined;
    const bytes = this.#input.subarray(this.#at, this.#at + length);
    this.#at += length;
    return isHuffman ? decodeHuffman(bytes) : bytes.toString('latin1');
  }
}

function isForbidden({ name, value, hasBadName = false, hasBadValue = false }: Header): boolean {
  if (hasBadName || hasBadValue) return true;
  return name === 'te' ? value !== 'trailers' : connectionHeaders.has(name);
}

function sizeOf({ name, value }: Header): number {
  return name.length + value.length + headerBytesExtra;
}

/** Encodes headers without the table, so that no state is needed. Names and values are ASCII. */
export function encodeHeaders(headers: Readonly<Record<string, string>>): Buffer {
  const text = (value: string): Buffer => {
    const bytes = Buffer.from(value, 'latin1');
    return Buffer.concat([encodeLength(bytes.length), bytes]);
  };
  return Buffer.concat(
    Object.entries(headers).flatMap(([name, value]) => [Buffer.of(0), text(name), text(value)]),
  );
}

/** An integer in seven bits, and in further bytes if it does not fit. */
function encodeLength(length: number): Buffer {
  if (length < 127) return Buffer.of(length);
  const bytes = [127];
  let rest = length - 127;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}
