/** Writes numbers, times and bytes for the pages, and reads what users paste. */

const whole = new Intl.NumberFormat('en');
const rounded = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** Takes the decimal strings of the API, too. */
export const formatCount = (value: number | string): string => whole.format(Number(value));

export function formatRate(value: number): string {
  return value < 100 ? rounded.format(value) : whole.format(Math.round(value));
}

export function formatMs(ms: number): string {
  return ms < 1000 ? `${rounded.format(ms)} ms` : `${rounded.format(ms / 1000)} s`;
}

export function formatSize(bytes: number | string): string {
  const size = Number(bytes);
  if (size < 1000) return `${size} B`;
  const power = [1, 2, 3].find((power) => size < 999.5 * 1000 ** power) ?? 4;
  return `${rounded.format(size / 1000 ** power)} ${' kMGT'[power]}B`;
}

/** Such as "45 s", "2 min" and "2 min 5 s". */
export function formatSeconds(seconds: number): string {
  const parts = [
    seconds >= 60 && `${Math.floor(seconds / 60)} min`,
    seconds % 60 > 0 && `${seconds % 60} s`,
  ];
  return parts.filter(Boolean).join(' ');
}

/** Such as "1 block" and "2 blocks". */
export function plural(count: number | string, noun: string): string {
  return `${formatCount(count)} ${noun}${Number(count) === 1 ? '' : 's'}`;
}

/** In UTC, as in the API and the logs. */
export const formatTime = (time: string): string => time.replace('T', ' ').replace('Z', ' UTC');
export const formatClock = (ms: number): string => new Date(ms).toISOString().slice(11, 19);

export function formatAge(time: string): string {
  const seconds = Math.max(0, Math.floor((Date.now() - Date.parse(time)) / 1000));
  if (seconds < 60) return seconds === 0 ? 'now' : `${seconds} s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 2 * 86_400) return `${Math.floor(seconds / 3600)} h ago`;
  return `${Math.floor(seconds / 86_400)} days ago`;
}

export const shorten = (hash: string): string => `${hash.slice(0, 8)}…${hash.slice(-6)}`;

export const isDigest = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);
export const isBlockNumber = (text: string): boolean => /^(0|[1-9]\d{0,14})$/.test(text);

/**
 * Reduces pasted text to a hash, an id or a block number, if it is one: without white space, quotes,
 * `0x`, `#`, separators of digits, or the URL before it, and in lower case.
 */
export function cleanPasted(text: string): string {
  const bare = text
    .toLowerCase()
    .replace(/[\s\p{Cf}"'`]/gu, '')
    .replace(/^https?:.*\/(?:blocks?|transactions?)\/([^/?]+).*$/, '$1')
    .replace(/^(block)?#?|[,.;]$/g, '');
  const digest = bare.replace(/^0x/, '');
  if (isDigest(digest)) return digest;
  return /^\d{1,3}([,_]?\d{3})*$/.test(bare) ? bare.replace(/[,_]|^0+(?=\d)/g, '') : bare;
}

/** A pasted date or time in RFC 3339. Without a zone it is in UTC, as on the pages. */
export function readTime(text: string): string | undefined {
  const pattern =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)?)? ?(?:Z|UTC|([+-]\d\d:\d\d))?$/i;
  const [, day, minute = '00:00', second = ':00', zone = 'Z'] = pattern.exec(text.trim()) ?? [];
  return day && `${day}T${minute}${second}${zone}`;
}

/** `encodeURIComponent` alone throws on half of a surrogate pair. */
export const encodeName = (text: string): string =>
  encodeURIComponent(text.replace(/\p{Cs}/gu, '\ufffd'));
