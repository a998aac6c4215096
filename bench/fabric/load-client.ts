/** Starts the load process of a bench, and requests measurements from it. */
import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { Failure } from '../../cli/terminal/failure.ts';
import type { LoadFigures, LoadPlan, LoadRequest, LoadResponse } from './load-process.ts';

export class LoadClient {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  /** Resolves when the process has signed its transactions. */
  static async open(plan: LoadPlan): Promise<LoadClient> {
    const child = fork(join(import.meta.dirname, 'load-process.js'), [JSON.stringify(plan)]);
    await nextResponse(child);
    return new LoadClient(child);
  }

  async measure(request: LoadRequest): Promise<LoadFigures> {
    const response = nextResponse(this.#child);
    this.#child.send(request, () => {}); // an error is reported by the exit of the process
    const received = await response;
    if (received.kind === 'measured') return received.figures;
    throw new Error(`the load process answered: ${received.kind}`);
  }

  close(): void {
    this.#child.disconnect();
  }
}

function nextResponse(child: ChildProcess): Promise<LoadResponse> {
  return new Promise((resolve, reject) => {
    const onExit = (): void => reject(new Failure('failed', 'The load process has exited.'));
    child.once('exit', onExit);
    child.once('message', (response: LoadResponse) => {
      child.off('exit', onExit);
      if (response.kind === 'failed')
        reject(new Failure('failed', `The load failed: ${response.why}.`));
      else resolve(response);
    });
  });
}
