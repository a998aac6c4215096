/**
 * Durations such as `2s` and `1m30.5s`, as Go's package `time` parses and prints them. Peers refuse
 * a config with an invalid one, so the grammar and the rounding are exactly the same.
 */

import { attempt } from '../../base/attempt.ts';
import { toUtf8 } from '../protobuf.ts';
import { ConfigError } from './message.ts';

const units = new Map([
  ['ns', 1n],
  ['us', 1_000n],
  ['µs', 1_000n],
  ['μs', 1_000n], // another letter that looks the same
  ['ms', 1_000_000n],
  ['s', 1_000_000_000n],
  ['m', 60_000_000_000n],
  ['h', 3_600_000_000_000n],
]);

const int64Limit = 2n ** 63n;
/** Bounds the time of parsing. */
const charactersMax = 100;

/** Nanoseconds; undefined if the text is no duration. */
export function parseDuration(text: string): bigint | undefined {
  return attempt(() => readDuration(text));
}

/** Nanoseconds. Throws an error with Go's text if the text is no duration. */
export function readDuration(text: string): bigint {
  if (text.length > charactersMax) {
    throw new ConfigError(`time: invalid duration ${quote(text.slice(0, charactersMax))}…`);
  }
  const [, sign, rest] = /^([-+]?)(.*)$/s.exec(text) as unknown as [string, string, string];
  if (rest === '0') return 0n;
  const invalid = () => new ConfigError(`time: invalid duration ${quote(text)}`);
  if (rest === '') throw invalid();
  let total = 0n;
  for (let at = 0; at < rest.length;) {
    const part = /^([0-9]*)(?:\.([0-9]*))?([^.0-9]*)/.exec(rest.slice(at)) as RegExpExecArray;
    const [whole, integer = '', fraction = '', unitName = ''] = part;
    if (integer === '' && fraction === '') throw invalid();
    const value = BigInt(integer);
    if (value > int64Limit) throw invalid();
    if (unitName === '') {
      throw new ConfigError(`time: missing unit in duration ${quote(text)}`);
    }
    const unit = units.get(unitName);
    if (unit === undefined) {
      throw new ConfigError(`time: unknown unit ${quote(unitName)} in duration ${quote(text)}`);
    }
    total += value * unit + fractionOf(fraction, unit);
    if (total > int64Limit) throw invalid();
    at += whole.length;
  }
  if (sign === '-') return -total;
  if (total === int64Limit) throw invalid();
  return total;
}

/** Go computes this part in floating point, with the digits that fit 63 bits. */
function fractionOf(digits: string, unit: bigint): bigint {
  let value = 0n;
  let scale = 1;
  for (const digit of digits) {
    const next = value * 10n + BigInt(digit);
    if (value > (int64Limit - 1n) / 10n || next > int64Limit) break;
    value = next;
    scale *= 10;
  }
  return BigInt(Math.floor(Number(value) * (Number(unit) / scale)));
}

/** Prints nanoseconds as Go does: `1.5s`, `-20ms`, `1h0m0s`. */
export function formatDuration(nanoseconds: bigint): string {
  const sign = nanoseconds < 0n ? '-' : '';
  const value = nanoseconds < 0n ? -nanoseconds : nanoseconds;
  if (value === 0n) return '0s';
  for (const [limit, name] of [
    [1_000n, 'ns'],
    [1_000_000n, 'µs'],
    [1_000_000_000n, 'ms'],
  ] as const) {
    if (value < limit) return `${sign}${decimal(value, limit / 1_000n)}${name}`;
  }
  const minutes = value / 60_000_000_000n;
  const seconds = `${decimal(value % 60_000_000_000n, 1_000_000_000n)}s`;
  if (minutes === 0n) return sign + seconds;
  if (minutes < 60n) return `${sign}${minutes}m${seconds}`;
  return `${sign}${minutes / 60n}h${minutes % 60n}m${seconds}`;
}

function decimal(value: bigint, unit: bigint): string {
  const digits = String(unit).length - 1;
  const fraction = String(value % unit)
    .padStart(digits, '0')
    .replace(/0+$/, '');
  return fraction === '' || digits === 0 ? `${value / unit}` : `${value / unit}.${fraction}`;
}

/** In quotes, with control characters and bytes outside of ASCII escaped. */
function quote(text: string): string {
  let quoted = '';
  for (const byte of toUtf8(text)) {
    const character = String.fromCharCode(byte);
    if (character === '"' || character === '\\') quoted += `\\${character}`;
    else if (byte < 0x20 || byte >= 0x80) quoted += `\\x${byte.toString(16).padStart(2, '0')}`;
    else quoted += character;
  }
  return `"${quoted}"`;
}
