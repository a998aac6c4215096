/**
 * Parses the head of a POST request in its simplest form, which programs send: HTTP/1.1, a body of
 * known length, few headers, each once. Node's parser handles all others.
 */

export type SimpleHead = {
  readonly url: string;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>> & { readonly host: string };
  readonly contentLength: number;
};

/** Among them are all that curl and Node's `fetch` send by themselves. */
const headerNames = [
  'accept',
  'accept-encoding',
  'accept-language',
  'authorization',
  'connection',
  'content-length',
  'content-type',
  'host',
  'prefer',
  'sec-fetch-mode',
  'user-agent',
];

/** The characters of a host with its port (RFC 3986 §3.2.2). */
export const hostPattern = /^[\w.~%!$&'()*+,;=:[\]-]*$/;
/** Other parameters are left to fastify, which rejects malformed ones. */
const contentTypePattern = /^[\w.+-]+\/[\w.+-]+(?:; ?charset=[\w-]+)?$/i;

/** `text`: without the empty line at its end. Undefined if the head has another form. */
export function parseSimpleHead(text: string): SimpleHead | undefined {
  const [requestLine = '', ...lines] = text.split('\r\n');
  const [, url] = /^POST (\/[!-~]*) HTTP\/1\.1$/.exec(requestLine) ?? [];
  if (url === undefined) return undefined;
  const headers = new Map<string, string>();
  for (const line of lines) {
    // No two parts of this pattern match the same character, so it takes linear time. A line with
    // a tab is left to Node's parser, which accepts tabs around some values only.
    const [, name = '', value = ''] = /^([A-Za-z-]+):([ -~]*)$/.exec(line) ?? [];
    const key = name.toLowerCase();
    if (!headerNames.includes(key) || headers.has(key)) return undefined;
    headers.set(key, value.trim());
  }
  const { host, ...others } = Object.fromEntries(headers);
  const length = others['content-length'] ?? '';
  const isKept = /^(keep-alive)?$/i.test(others['connection'] ?? '');
  const type = others['content-type'];
  if (type !== undefined && !contentTypePattern.test(type)) return undefined;
  if (!host || !hostPattern.test(host) || !isKept || !/^[1-9]\d{0,8}$/.test(length))
    return undefined;
  return { url, headers: { ...others, host }, contentLength: Number(length) };
}
