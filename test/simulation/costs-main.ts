/** `npm run costs`: prints a table of the costs for 4 to 64 orderers. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { consentersMax } from '../../ledger/config/membership.ts';
import { faultModelNames } from '../../ledger/fault-model.ts';
import { type Costs, countCosts } from './costs.ts';

function parseCounts(text: string): number[] {
  const counts = text.split(',').map(Number);
  if (counts.every((n) => Number.isInteger(n) && n >= 4 && n <= consentersMax)) return counts;
  throw new InvalidArgumentError(`Each must be a whole number from 4 to ${consentersMax}.`);
}

const { orderers, faultModel } = new Command('npm run costs --')
  .description('Counts what one decision and one view change cost each simulated orderer.')
  .option('--orderers <numbers>', 'separated by commas', parseCounts, [4, 7, 16, 31, 64])
  .addOption(
    new Option('--fault-model <name>').choices(faultModelNames).default('byzantine' as const),
  )
  .parse()
  .opts();

const columns: Awaited<ReturnType<typeof countCosts>>[] = [];
for (const n of orderers) {
  console.error(`Simulating ${n} orderers …`);
  columns.push(await countCosts(n, faultModel));
}

const labels: Record<keyof Costs, string> = {
  messages: 'messages sent',
  bytes: 'bytes sent',
  bytesMax: 'bytes sent by the busiest',
  wakeups: 'wake-ups, at most',
  signatures: 'signatures made',
  verifications: 'signatures verified',
};

function printRow(label: string, values: readonly number[]): void {
  const cells = values.map((value) => value.toLocaleString('en', { maximumSignificantDigits: 3 }));
  console.log(`| ${label} | ${cells.join(' | ')} |`);
}

printRow('orderers', orderers);
console.log(`|${'---|'.repeat(1 + orderers.length)}`);
for (const [event, title] of [
  ['decision', 'decision'],
  ['viewChange', 'view change'],
] as const) {
  for (const [name, label] of Object.entries(labels))
    printRow(
      `${title}: ${label}`,
      columns.map((column) => column[event][name as keyof Costs]),
    );
}
printRow(
  'registered memory, MiB',
  columns.map(({ registeredBytes }) => registeredBytes / 2 ** 20),
);
printRow(
  'queue pairs',
  columns.map(({ queuePairs }) => queuePairs),
);
