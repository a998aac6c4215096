/** The options that the command of a driver shares with `verbatim bench`. */
import { InvalidArgumentError, Option } from 'commander';
import { integerParser } from '../../cli/terminal/output.ts';

export const positiveInteger = integerParser(1, 1_000_000);

const [secondsMin, secondsMax] = [0.1, 24 * 3600];

export function durationSeconds(text: string): number {
  const seconds = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (seconds >= secondsMin && seconds <= secondsMax) return seconds;
  throw new InvalidArgumentError(`It must be a number from ${secondsMin} to ${secondsMax}.`);
}

export const sizeOption = (about: string) =>
  new Option('--size <bytes>', about).argParser(positiveInteger);

export const writersOption = () =>
  new Option('--writers <policy>', 'anyone: signatures are not verified; listed: they are').choices(
    ['anyone', 'listed'],
  );

export const defaultWarmupSeconds = 20;
