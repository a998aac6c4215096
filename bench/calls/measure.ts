/**
 * Measures rows in turns. Each part of the chain is read just after it is written, and the rows that write come
 * last, because a faster build writes more. So all builds read equal chains.
 */
import { Failure } from '../../base/failure.ts';
import {
  leadInSecondsOf,
  measureContest,
  type Part,
  type Target,
  withServices,
} from '../harness/contest.ts';
import type { Timing } from '../harness/measure.ts';
import { showProgress } from '../harness/report.ts';
import { type Chain, type PartName, partNames, type Readable, titleOfPart } from './chain.ts';
import type { InterfaceName } from './interfaces/calls.ts';
import type { Turn } from './load.ts';
import { type Row, readsRange, referencesOf } from './rows.ts';
import { listServices, type Setup, type StartedInterface } from './services.ts';

export type Run = Setup & Timing & { readonly rounds: number };

/** The rate counts events, and the latencies are those of whole calls. */
export type Figures = {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
};

/** The medians of one contender, and its figures in each round. */
export type Result = Figures & {
  readonly kind: InterfaceName;
  readonly isOther: boolean;
  readonly rounds: readonly Figures[];
  /** What it has read from. */
  readonly events?: number | undefined;
  readonly blocks?: number | undefined;
};

type Contender = StartedInterface & Target;

/** The rows outside the group `manual` are many, and show large gaps. They get this share of each time. */
const otherRowsTimeShare = 1 / 3;

const kindsOf = (row: Row): InterfaceName[] => [...row.interfaces, ...referencesOf(row)];

export async function measureRows(rows: readonly Row[], run: Run): Promise<Map<Row, Result[]>> {
  const results = new Map<Row, Result[]>();
  // A gateway verifies every block of its network, which would slow down the other interfaces.
  for (const ofNetwork of Map.groupBy(rows, ({ group }) => group === 'gateways').values()) {
    const services = listServices(new Set(ofNetwork.flatMap(kindsOf)), run);
    await withServices(services, async (contenders) => {
      const warmCalls = new Set<string>();
      for (const name of [...partNames, undefined]) {
        const ofPart = ofNetwork.filter(({ part }) => part === name);
        if (ofPart.length === 0) continue;
        const readables = await appendPart(contenders, name);
        const parts = ofPart.map((row) => partOf(row, contenders, readables, warmCalls, run));
        for (const [index, ofRow] of (await measureContest(parts, run.rounds)).entries()) {
          const described = ofRow.map(({ service: _, ...figures }, position) => {
            const { kind, isOther, chain } = parts[index]!.contenders[position]!;
            const { range, blocks } = readables.get(chain) ?? {};
            return { kind, isOther, events: range?.count, blocks, ...figures };
          });
          results.set(ofPart[index]!, described);
        }
      }
    });
  }
  return results;
}

async function appendPart(contenders: readonly Contender[], name: PartName | undefined) {
  const readables = new Map<Chain, Readable>();
  if (name === undefined) return readables;
  showProgress(`Writing events: ${titleOfPart(name)} …`);
  const chains = [...new Set(contenders.map(({ chain }) => chain))];
  await Promise.all(chains.map(async (chain) => readables.set(chain, await chain.append(name))));
  return readables;
}

/** `warmCalls` has the calls that have had their warm-up at a contender. Another input needs only a short one. */
function partOf(
  row: Row,
  contenders: readonly Contender[],
  readables: ReadonlyMap<Chain, Readable>,
  warmCalls: Set<string>,
  run: Run,
): Part<Contender, Figures> {
  const isManual = row.group === 'manual';
  const share = isManual ? 1 : otherRowsTimeShare;
  const [seconds, warmupSeconds] = [share * run.seconds, share * run.warmupSeconds];
  const isCommand = row.group === 'commands';
  const runFor = (contender: Contender, seconds: number) =>
    runTurn(contender, { row, seconds, readable: readables.get(contender.chain) });
  return {
    name: row.title,
    // Of another build's orderers, only the rows of the manual are measured, to save time.
    contenders: kindsOf(row).flatMap((name) =>
      contenders.filter(
        ({ kind, isOther }) => kind === name && (!isOther || isManual || kind !== 'orderer'),
      ),
    ),
    async warmUp(contender) {
      if (isCommand) return; // A new process is always cold.
      const call = `${contender.name} ${row.call} ${share}`;
      await runFor(contender, warmCalls.has(call) ? seconds : warmupSeconds);
      warmCalls.add(call);
    },
    async measure(contender) {
      if (!isCommand && !readsRange(row)) await runFor(contender, leadInSecondsOf(seconds));
      return runFor(contender, seconds);
    },
  };
}

async function runTurn({ load, name }: Contender, turn: Turn): Promise<Figures> {
  await load.start(turn).catch(({ message }: Error) => {
    throw new Failure('failed', `${name}, ${turn.row.title}: ${message}`);
  });
  const [seconds] = (await load.stop()) as [number];
  const { transactions, latencies } = await load.take();
  const { p50Ms, p99Ms } = latencies.figures();
  return { perSecond: transactions / seconds, p50Ms, p99Ms };
}
