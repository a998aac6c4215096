/** The static table of header compression (RFC 7541, appendix A), from index 1 on. */

export type Header = {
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

export const staticTable: readonly Header[] = [
  ...withValues.flatMap(([name, ...values]) => values.map((value) => ({ name, value }))),
  ...withoutValues.map((name) => ({ name, value: '' })),
];
