/** A process of a benchmark whose functions the parent calls. It ends with the parent. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { Failure } from '../../cli/terminal/failure.ts';

type Handlers = Record<string, (argument: never) => unknown>;
type Reply = { readonly result?: unknown; readonly failure?: string };

export class Child<Functions extends Handlers> {
  readonly #process: ChildProcess;
  readonly #exit: Promise<unknown>;
  #failure = 'it has exited';

  /** `program` must call `serveParent`. */
  constructor(program: URL) {
    this.#process = fork(program, { serialization: 'advanced' });
    this.#process.on('error', () => {}); // `send` fails after an exit, which `call` reports
    this.#process.on('message', ({ failure }: Reply) => {
      if (failure !== undefined) this.#failure = failure;
    });
    this.#exit = new Promise((resolve) => this.#process.once('close', resolve));
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** One call at a time. Throws a Failure if the process has failed, also before the call. */
  async call<Name extends keyof Functions>(name: Name, ...args: Parameters<Functions[Name]>) {
    this.#process.send({ name, argument: args[0] });
    const replied = once(this.#process, 'message').catch(() => this.#exit.then(() => []));
    const [reply] = (await Promise.race([replied, this.#exit.then(() => [])])) as Reply[];
    if (reply === undefined || reply.failure !== undefined)
      throw new Failure('failed', `A process of the benchmark failed: ${this.#failure}.`);
    return reply.result as Awaited<ReturnType<Functions[Name]>>;
  }

  async close(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exit;
  }
}

/** Answers the calls of the parent. Any error ends this process, because its figures are void. */
export function serveParent(handlers: Handlers): void {
  process.once('disconnect', () => process.exit());
  process.on('uncaughtException', ({ message }) => {
    process.send?.({ failure: message }, undefined, undefined, () => process.exit(1));
  });
  process.on('message', async ({ name, argument }: { name: string; argument: never }) => {
    process.send?.({ result: await handlers[name]?.(argument) });
  });
}
