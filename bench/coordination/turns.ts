/**
 * `verbatim bench coordination --writes`: only the loads of clients that wait for each write. The
 * services start and warm up once, and one at a time has load.
 */
import { figuresOf, measurePlans, type Timing } from '../harness/measure.ts';
import { showProgress } from '../harness/report.ts';
import { measureInTurns } from '../harness/rounds.ts';
import type { CoordinationService, Service } from './gateways.ts';
import { planLoad } from './loads.ts';
import { measureLoneWrites } from './lone-writes.ts';

/** Load before each measurement, while the code of a new load process is compiled. */
const leadInSeconds = 0.5;

export async function measureWrites(services: readonly Service[], timing: Timing, rounds: number) {
  const started: { readonly name: string; readonly running: CoordinationService }[] = [];
  try {
    for (const { name, start } of services) {
      showProgress(`Starting ${name} …`);
      const running = await start(0);
      started.push({ name, running });
      await measureTurn(name, running, { ...timing, seconds: leadInSeconds });
    }
    return await measureInTurns(started, rounds, ({ name, running }) =>
      measureTurn(name, running, { ...timing, warmupSeconds: leadInSeconds }),
    );
  } finally {
    await Promise.all(started.map(({ running }) => running.close()));
  }
}

async function measureTurn(service: string, running: CoordinationService, timing: Timing) {
  const options = { ...timing, name: `${service}, writes`, pids: running.pids };
  const writes = figuresOf(await measurePlans(planLoad('writes', running.ports), options));
  showProgress(`${service}: one write alone …`);
  return { writes, loneWrite: await measureLoneWrites(running, timing) };
}
