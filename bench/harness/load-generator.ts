/**
 * A process that runs the load of a driver, so that its CPU time can be told from that of the
 * benchmark. `load-processes.ts` starts and controls it.
 */
import { serveParent } from './child.ts';
import { type Load, type LoadModule, Results } from './load.ts';

const results = new Results();
let load: Load;

const handlers = {
  async open({ module, plan }: { readonly module: string; readonly plan: unknown }) {
    const { openLoad } = (await import(module)) as LoadModule;
    load = await openLoad(plan, results);
  },
  start: (variant: unknown) => load.start(variant),
  async take() {
    await load.settle?.();
    return results.take();
  },
  stop: () => load.stop(),
};

export type LoadGenerator = typeof handlers;

serveParent(handlers);
