/** Starts and controls the load processes of a benchmark. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Failure } from '../../base/failure.ts';
import { finishStart, withStarted } from './closing.ts';
import { type Counts, type LoadPlans, Results } from './load.ts';
import type { Call, Reply } from './load-generator.ts';
import { confineToOneCore } from './usage.ts';

export type LoadProcesses = Awaited<ReturnType<typeof startLoad>>;

function startProcess() {
  const child = fork(new URL('load-generator.js', import.meta.url), { serialization: 'advanced' });
  const exit = new Promise<[]>((resolve) => child.once('close', () => resolve([])));
  let failure = 'it has exited';
  child.on('error', () => {}); // `send` fails after an exit, which `call` reports
  child.on('message', (reply: Reply) => {
    failure = reply.failure?.replace(/\.$/, '') ?? failure;
  });
  return {
    pid: child.pid ?? 0,
    /** One call at a time. Throws a Failure if the process has failed, also before the call. */
    async call(name: Call['name'], argument?: unknown): Promise<unknown> {
      child.send({ name, argument });
      const [reply]: Reply[] = await Promise.race([once(child, 'message').catch(() => exit), exit]);
      if (reply !== undefined && reply.failure === undefined) return reply.result;
      throw new Failure('failed', `A process of the benchmark failed: ${failure}.`);
    },
    async close() {
      child.kill('SIGKILL');
      await exit;
    },
  };
}

/** Resolves when all processes have prepared their load. The caller must close them. */
export async function startLoad({ module, plans, isOnOneCore }: LoadPlans) {
  const children = plans.map(startProcess);
  const pids = children.map(({ pid }) => pid);
  const callAll = (name: Call['name'], argument?: unknown) =>
    Promise.all(children.map((child) => child.call(name, argument)));
  const close = () => Promise.all(children.map((child) => child.close()));
  await finishStart({ close }, async () => {
    await Promise.all(children.map((child, i) => child.call('open', { module, plan: plans[i] })));
    if (isOnOneCore) confineToOneCore(pids);
  });
  return {
    pids,
    start: (variant?: unknown) => callAll('prepare', variant).then(() => callAll('start', variant)),
    /** The results of all processes since the last call. */
    async take() {
      const all = new Results();
      for (const each of await callAll('take')) all.add(each as Counts);
      return all;
    },
    /** Returns what `Load.stop` returned in each process. */
    stop: () => callAll('stop'),
    close,
  };
}

/** Calls `use` when all processes have prepared their load, and ends them afterwards. */
export const withLoad = <T>(plans: LoadPlans, use: (load: LoadProcesses) => Promise<T>) =>
  withStarted(startLoad(plans), use);
