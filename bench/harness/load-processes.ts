/** Starts and controls the load processes of a benchmark. */
import { Child } from './child.ts';
import { Results } from './load.ts';
import type { LoadGenerator } from './load-generator.ts';

export type LoadPlans = {
  /** The URL of a `LoadModule`. */
  readonly module: string;
  /** One for each process. */
  readonly plans: readonly unknown[];
};

export type LoadProcesses = {
  readonly pids: readonly number[];
  start(variant?: unknown): Promise<unknown>;
  /** The results of all processes since the last call. */
  take(): Promise<Results>;
  /** Returns what `Load.stop` returned in each process. */
  stop(): Promise<unknown[]>;
};

/** Calls `use` when all processes have prepared their load, and ends them afterwards. */
export async function withLoad<T>(
  { module, plans }: LoadPlans,
  use: (load: LoadProcesses) => Promise<T>,
): Promise<T> {
  const program = new URL('load-generator.js', import.meta.url);
  const children = plans.map(() => new Child<LoadGenerator>(program));
  try {
    await Promise.all(children.map((child, i) => child.call('open', { module, plan: plans[i] })));
    return await use({
      pids: children.map(({ pid }) => pid),
      start: (variant) => Promise.all(children.map((child) => child.call('start', variant))),
      async take() {
        const all = new Results();
        for (const each of await Promise.all(children.map((child) => child.call('take'))))
          all.add(each);
        return all;
      },
      stop: () => Promise.all(children.map((child) => child.call('stop'))),
    });
  } finally {
    await Promise.all(children.map((child) => child.close()));
  }
}
