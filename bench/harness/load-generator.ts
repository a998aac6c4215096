/**
 * A process that runs the load of a driver, so that its CPU time can be told from that of the
 * benchmark. `load-processes.ts` starts it and calls its functions. It ends with the parent.
 */
import { type Load, type LoadModule, Results } from './load.ts';

const results = new Results();
let load: Load;

const handlers = {
  async open({ module, plan }: { readonly module: string; readonly plan: unknown }) {
    const { openLoad } = (await import(module)) as LoadModule;
    load = await openLoad(plan, results);
  },
  prepare: (variant: unknown) => load.prepare?.(variant),
  start: (variant: unknown) => load.start(variant),
  async take() {
    await load.settle?.();
    return results.take();
  },
  stop: () => load.stop?.(),
};

export type Call = { readonly name: keyof typeof handlers; readonly argument: unknown };
export type Reply = { readonly result?: unknown; readonly failure?: string };

process.once('disconnect', () => process.exit());
// Any error ends this process, because its figures are void.
process.on('uncaughtException', ({ message }) => {
  process.send?.({ failure: message }, undefined, undefined, () => process.exit(1));
});
process.on('message', async ({ name, argument }: Call) => {
  process.send?.({ result: await handlers[name](argument as never) });
});
