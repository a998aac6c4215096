/** The options that the command of a driver shares with `verbatim bench`. */
import { Option } from 'commander';
import { integerParser } from '../../cli/terminal/output.ts';

export const positiveInteger = integerParser(1, 1_000_000);

export const sizeOption = (about: string) =>
  new Option('--size <bytes>', about).argParser(positiveInteger);

export const writersOption = () =>
  new Option('--writers <policy>', 'anyone: signatures are not verified; listed: they are').choices(
    ['anyone', 'listed'],
  );

export const defaultWarmupSeconds = 20;
