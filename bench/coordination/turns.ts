/**
 * The rounds of `verbatim bench coordination`. Each service and its load process start and warm up
 * once. Then all keep running, and one at a time has load.
 */
import { type LoadProcesses, startLoad } from '../harness/load-processes.ts';
import {
  figuresOf,
  type LoadFigures,
  measureLoad,
  runLoad,
  type Timing,
} from '../harness/measure.ts';
import { showProgress } from '../harness/report.ts';
import { measurePartsInTurns } from '../harness/rounds.ts';
import type { CoordinationService, Service } from './gateways.ts';
import { type LoadName, planLoads } from './loads.ts';
import { type LoneWriteFigures, measureLoneWrites } from './lone-writes.ts';

export type Run = Timing & { readonly dataBytes: number; readonly rounds: number };

type Contender = {
  readonly name: string;
  readonly running: CoordinationService;
  readonly load: LoadProcesses;
};

/** Load before each measurement, while queues fill. */
const leadInSeconds = 1;

/** A round has these loads, lone writes, and `measureMore`, which gets no warm-up. */
export async function measureRounds<Name extends LoadName, More extends object>(
  services: readonly Service[],
  names: readonly Name[],
  run: Run,
  measureMore: (running: CoordinationService) => Promise<More>,
) {
  const started: CoordinationService[] = [];
  const contenders: Contender[] = [];
  try {
    for (const { name, start } of services) {
      showProgress(`Starting ${name} …`);
      const running = await start(0);
      started.push(running);
      const load = await startLoad(planLoads(running.ports, run.dataBytes));
      contenders.push({ name, running, load });
    }
    for (const contender of contenders) await warmUp(contender, names, run);
    type Figures = Record<Name, LoadFigures> & { loneWrite: LoneWriteFigures } & More;
    return await measurePartsInTurns<Contender, Figures>(contenders, run.rounds, [
      ...names.map((variant) => (contender: Contender) => measureVariant(contender, variant, run)),
      (contender) => measureAlone(contender, run),
      ({ running }) => measureMore(running),
    ]);
  } finally {
    await Promise.all(contenders.map(({ load }) => load.close()));
    await Promise.all(started.map((running) => running.close()));
  }
}

async function warmUp(
  { name, running, load }: Contender,
  names: readonly LoadName[],
  { warmupSeconds, dataBytes }: Run,
): Promise<void> {
  for (const variant of names)
    await runLoad(load, variant, warmupSeconds, `${name}, ${variant}: warming up`);
  showProgress(`${name}, one write alone: warming up …`);
  await measureLoneWrites(running, { warmupSeconds, seconds: 0 }, dataBytes);
}

const timingOfTurn = ({ warmupSeconds, seconds }: Run): Timing => ({
  warmupSeconds: Math.min(leadInSeconds, warmupSeconds),
  seconds,
});

async function measureVariant({ name, running, load }: Contender, variant: LoadName, run: Run) {
  const options = {
    ...timingOfTurn(run),
    name: `${name}, ${variant}`,
    pids: running.pids,
    variant,
  };
  return { [variant]: figuresOf(await measureLoad(load, options)) };
}

async function measureAlone({ name, running }: Contender, run: Run) {
  showProgress(`${name}: one write alone …`);
  return { loneWrite: await measureLoneWrites(running, timingOfTurn(run), run.dataBytes) };
}
