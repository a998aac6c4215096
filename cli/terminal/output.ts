/** Output formats, and options that several commands share. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { escapeForTerminal } from '../../base/terminal-text.ts';
import { consenterIdMax } from '../../ledger/config/limits.ts';
import { type CounterEntry, parseCounter } from '../../ledger/counters.ts';
import { describeTolerance, type FaultModel, faultModelNames } from '../../ledger/fault-model.ts';
import {
  describeRestart,
  describeRestarts,
  type OperatorRestart,
  type Restarted,
} from '../../ledger/verify/restarts.ts';

/**
 * The flags that a command declares, or the command that a function returns. `projects/options.json` gives
 * commander the types of `@commander-js/extra-typings`, which infer them.
 */
export type FlagsOf<Declared> = Declared extends (...args: never) => infer Result
  ? FlagsOf<Result>
  : Readonly<Declared extends { opts(): infer Flags } ? Flags : never>;

/** The section `Example` at the end of a command's help. */
export function exampleHelp(...lines: readonly string[]): string {
  return `\nExample:\n${lines.map((line) => `  ${line}`).join('\n')}`;
}

/** What the help says of a command. Each example is one line. */
export type CommandTexts = [name: string, description: string, ...examples: string[]];

export function defineCommand(...[name, description, ...examples]: CommandTexts) {
  const command = new Command(name).description(description);
  return examples.length > 0 ? command.addHelpText('after', exampleHelp(...examples)) : command;
}

/** JSON for the standard output: indented on a terminal, and on one line otherwise. */
export const formatJson = (value: unknown): string =>
  JSON.stringify(value, null, process.stdout.isTTY ? 2 : undefined);

/** Prints what a program may read. A file or a pipe gets the exact bytes, and a terminal gets them escaped. */
export function printData(data: Uint8Array | string): void {
  if (!process.stdout.isTTY) return void process.stdout.write(data);
  const bytes = Buffer.from(data);
  const text = escapeForTerminal(bytes);
  console.log(text.replace(/\n$/, ''));
  if (Buffer.byteLength(text) > bytes.length)
    console.error(
      'Bytes that are not text are shown as \\xNN. A file or a pipe gets the exact data.',
    );
}

export const printJson = (value: unknown): void => printData(`${formatJson(value)}\n`);

/** Prints rows in columns. All rows have the same members, whose names are the header. */
export function printTable(rows: readonly object[]): void {
  const names = Object.keys(rows[0] ?? {});
  // A line break in a cell could pass for a row of its own.
  const toCell = (value: unknown): string => String(value).replaceAll('\n', ' ');
  const lines = [names, ...rows.map((row) => Object.values(row).map(toCell))];
  const widths = names.map((_, column) => Math.max(...lines.map((line) => line[column]!.length)));
  for (const line of lines) {
    const cells = line.map((cell, column) => cell.padEnd(widths[column]!));
    console.log(cells.join('  ').trimEnd());
  }
}

/** A line that names a fault model, and says what it tolerates. */
export const describeFaultModel = (model: Pick<FaultModel, 'name' | 'n' | 'f'>): string =>
  `Fault model: ${model.name}. ${describeTolerance(model)}`;

/** Returns a parser for an option that is a whole number within a range. */
export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (number >= min && number <= max) return number;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

export const parseWholeNumber = integerParser(0, Number.MAX_SAFE_INTEGER);

/** The number of an orderer. Whether it is a member is checked later. */
export const parseOrdererId = integerParser(1, consenterIdMax);

export function parseBoolean(text: string): boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  throw new InvalidArgumentError('It must be true or false.');
}

/** The option `--fast-path`. */
export function fastPathOption() {
  return new Option(
    '--fast-path <true|false>',
    'decide after one round of votes when all orderers vote alike; earlier versions cannot take part then',
  ).argParser(parseBoolean);
}

/** The option `--fault-model`. */
export function faultModelOption(usual = 'byzantine') {
  return new Option(
    '--fault-model <name>',
    `f faulty orderers are tolerated by 3f+1 (byzantine), by 2f+1 with trusted counters (hybrid), or by 2f+1 if they only crash (crash); default: ${usual}`,
  ).choices(faultModelNames);
}

export function parseCounterOption(text: string): CounterEntry {
  const counter = parseCounter(text);
  if (counter !== undefined) return counter;
  throw new InvalidArgumentError(
    'A counter is <key>:<instance>, with 64 and 48 hex digits, as `verbatim server counter show` prints it.',
  );
}

/** The option `--counter`, once for each orderer. */
export function countersOption(
  about = 'for hybrid on other machines: a counter that the config does not list yet; once for each orderer',
) {
  return new Option('--counter <orderer=key:instance>', about).argParser(
    (text, others: ReadonlyMap<number, CounterEntry> | undefined) => {
      const [, id, counter] = /^(\d{1,9})=(.*)$/.exec(text) ?? [];
      if (counter === undefined)
        throw new InvalidArgumentError('It must begin with the number of an orderer and =.');
      if (others?.has(Number(id))) throw new InvalidArgumentError(`Orderer ${id} is named twice.`);
      return new Map(others).set(Number(id), parseCounterOption(counter));
    },
  );
}

/** The option `--provider`. */
export function providerOption(usual = 'shm') {
  return new Option(
    '--provider <name>',
    `transport between orderers: shared memory (shm), tcp, or RDMA (verbs); default for a new network: ${usual}`,
  ).choices(['shm', 'tcp', 'verbs']);
}

/** The option `--durability`. */
export function durabilityOption() {
  const about = 'send votes after writing them to disk (sync), or at once (memory)';
  return new Option('--durability <mode>', about).choices(['sync', 'memory']).default('sync');
}

/** The option `--writers`. */
export function writersOption() {
  return new Option(
    '--writers <policy>',
    'listed, by default: only the client and the orderers may sign transactions. anyone: no signature is verified, so any creator can be forged',
  ).choices(['listed', 'anyone']);
}

export function printRestarts(verdict: Restarted, print = console.log): void {
  for (const line of describeRestarts(verdict)) print(line);
}

/** For commands whose standard output is data. */
export const printRestart = (restart: OperatorRestart): void =>
  console.error(describeRestart(restart));

/** Such as "1, 2 and 3". Each item is named once. */
export const enumerate = (items: readonly unknown[]): string =>
  new Intl.ListFormat('en-GB').format(new Set(items.map(String)));
