/** What the numbers and dates in the names of log files say about their order. */

export const compareNames: (a: string, b: string) => number = new Intl.Collator('en', {
  numeric: true,
}).compare;

export const schemeOf = (name: string): string => name.replace(/\d+/g, '#');

/** A day with any numbers that follow it, or the time since 1970 in seconds or milliseconds. */
const datePattern =
  /(?<!\d)(?:(20\d\d)[._-]?([01]\d)[._-]?([0-3]\d)((?:[._:T-]?\d+)*)|\d{10}(?:\d{3})?)(?!\d)/;

type DatedName = {
  readonly before: string;
  readonly after: string;
  /** Undefined unless the name has one file for each day or hour. `count`: of those since 1970. */
  readonly period: { readonly unit: 'day' | 'hour'; readonly count: number } | undefined;
};

/** Undefined if the name has no date. */
export function splitAtDate(name: string): DatedName | undefined {
  const match = datePattern.exec(name);
  if (match === null) return undefined;
  const [all, year, month, day, rest] = match;
  const days = Date.UTC(Number(year), Number(month) - 1, Number(day)) / 86_400_000;
  const hour = /^\D?([01]\d|2[0-3])$/.exec(rest ?? '')?.[1];
  const hourly =
    hour === undefined ? undefined : ({ unit: 'hour', count: 24 * days + Number(hour) } as const);
  return {
    before: name.slice(0, match.index),
    after: name.slice(match.index + all.length),
    period: rest === '' ? { unit: 'day', count: days } : hourly,
  };
}

/** True if the names differ only in their date or, without one, in their numbers. A number beside a date may be a port. */
export function isSameSeries(a: string, b: string): boolean {
  const [first, second] = [splitAtDate(a), splitAtDate(b)];
  if (first === undefined || second === undefined)
    return first === second && schemeOf(a) === schemeOf(b);
  return first.before === second.before && schemeOf(first.after) === schemeOf(second.after);
}

/** Whether a series that rises has no name between these two. Undefined if the names do not say. */
export function areConsecutive(a: string, b: string): boolean | undefined {
  if (!isSameSeries(a, b)) return undefined;
  const [first, second] = [splitAtDate(a), splitAtDate(b)];
  if (first === undefined || second === undefined)
    return (
      a.replace(/\d+(?=\D*$)/, (last) => `${Number(last) + 1}`.padStart(last.length, '0')) === b
    );
  // A number after the date counts the files of one day.
  if (!first.period || first.period.unit !== second.period?.unit || /\d/.test(first.after))
    return undefined;
  return second.period.count === first.period.count + 1;
}
