/**
 * Times in certificates, in ms since 1970. They are computed here, because code that must give the
 * same result on all orderers uses no `Date`.
 */
import { type DerReader, decodeLatin1, tags } from '../../der.ts';

const utcTime = /^(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/;
const generalizedTime = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(Z|[+-]\d{4})$/;
const monthDays = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
const dayMs = 86_400_000;

/** Undefined if the time is malformed. */
export function readTime(reader: DerReader): number | undefined {
  const isShort = reader.tag === tags.utcTime;
  const content = reader.read(isShort ? tags.utcTime : tags.generalizedTime);
  if (content === undefined) return undefined;
  const match = (isShort ? utcTime : generalizedTime).exec(decodeLatin1(content));
  if (match === null) return undefined;
  const [, years, month = 0, day = 0, hour = 0, minute = 0, second = 0] = match.map((part) =>
    Number(part ?? 0),
  );
  const year = (years as number) + (isShort ? ((years as number) < 50 ? 2000 : 1900) : 0);
  const zone = match[7] as string;
  const offsetHours = zone === 'Z' ? 0 : Number(zone.slice(1, 3));
  const offsetMinutes = zone === 'Z' ? 0 : Number(zone.slice(3));
  const isValid =
    month >= 1 &&
    month <= 12 &&
    day >= 1 &&
    day <= daysOf(year, month) &&
    hour < 24 &&
    minute < 60 &&
    second < 60 &&
    offsetHours <= 24 &&
    offsetMinutes < 60 &&
    // Without an offset, the only form is Z.
    (zone === 'Z' || offsetHours + offsetMinutes > 0);
  if (!isValid) return undefined;
  const offset = (offsetHours * 60 + offsetMinutes) * (zone.startsWith('-') ? -1 : 1);
  const minutes = hour * 60 + minute - offset;
  return daysSince1970(year, month, day) * dayMs + (minutes * 60 + second) * 1000;
}

function daysOf(year: number, month: number): number {
  const isLeapYear = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  return month === 2 && isLeapYear ? 29 : (monthDays[month - 1] as number);
}

/** Of a day in the Gregorian calendar. */
function daysSince1970(year: number, month: number, day: number): number {
  const leapDays = (before: number) =>
    Math.floor(before / 4) - Math.floor(before / 100) + Math.floor(before / 400);
  let days = (year - 1970) * 365 + leapDays(year - 1) - leapDays(1969) + day - 1;
  for (let earlier = 1; earlier < month; earlier++) days += daysOf(year, earlier);
  return days;
}

/** For example `2026-11-23T07:57:00Z`. */
export function formatTime(timeMs: number): string {
  let days = Math.floor(timeMs / dayMs);
  let year = 1970 + Math.floor(days / (days < 0 ? 365 : 366)); // or a few years less
  while (daysSince1970(year + 1, 1, 1) <= days) year++;
  days -= daysSince1970(year, 1, 1);
  let month = 1;
  while (days >= daysOf(year, month)) days -= daysOf(year, month++);
  const seconds = Math.floor(timeMs / 1000) - Math.floor(timeMs / dayMs) * 86_400;
  const two = (value: number) => String(Math.floor(value)).padStart(2, '0');
  const date = `${String(year).padStart(4, '0')}-${two(month)}-${two(days + 1)}`;
  return `${date}T${two(seconds / 3600)}:${two((seconds / 60) % 60)}:${two(seconds % 60)}Z`;
}
