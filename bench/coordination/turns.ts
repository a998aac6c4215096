/** The rounds of `verbatim bench coordination`. */
import type { LoadFigures, Timing } from '../harness/measure.ts';
import { showProgress } from '../harness/report.ts';
import { type Entry, measurePartsInTurns, type Parts } from '../harness/rounds.ts';
import { leadInSecondsOf, loadEntry, type Target, withServices } from '../harness/services.ts';
import type { CoordinationService, Service } from './gateways.ts';
import { type LoadName, planLoads } from './loads.ts';
import { type LoneWriteFigures, measureLoneWrites } from './lone-writes.ts';

/** The warm-up is that of each load. */
export type Run = Timing & { readonly dataBytes: number; readonly rounds: number };

type Running = CoordinationService & Target;

/** A round has these loads, lone writes, and the parts in `more`. */
export function measureRounds<Name extends LoadName, More>(
  services: readonly Service[],
  names: readonly Name[],
  run: Run,
  more: Parts<Running, More>,
) {
  const withPlans = services.map(({ name, start }) => ({
    name,
    async start() {
      const running = await start(0);
      return { ...running, plans: planLoads(running.ports, run.dataBytes) };
    },
  }));
  const loads = names.map((name) => [
    name,
    (each: Running) => loadEntry(each, name, { name }, run),
  ]);
  type Figures = Record<Name, LoadFigures> & { loneWrite: LoneWriteFigures } & More;
  const parts: Parts<Running, Figures> = {
    ...Object.fromEntries(loads),
    loneWrite: (each: Running) => loneWriteEntry(each, run),
    ...more,
  };
  return withServices(withPlans, (targets) => measurePartsInTurns(targets, run.rounds, parts));
}

function loneWriteEntry(running: Running, run: Run): Entry<LoneWriteFigures> {
  const name = `${running.name}, one write alone`;
  const write = (warmupSeconds: number, seconds: number) =>
    measureLoneWrites(running, { warmupSeconds, seconds }, run.dataBytes);
  return {
    name,
    async warmUp() {
      showProgress(`${name}: warming up …`);
      await write(run.warmupSeconds, 0);
    },
    measure: () => write(leadInSecondsOf(run.seconds), run.seconds),
  };
}
