/**
 * Calls for which a worker stops until the main thread has answered. With them, the members of `Port` that
 * answer at once are exact in every thread. They take up to one turn of the main thread, so submissions
 * cause one only to open a channel and to refresh the access rules.
 * The main thread never waits for a worker.
 */
import { MessageChannel, MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { describeError } from '../../observability/log-output.ts';

type Functions = Readonly<Record<string, (...args: never[]) => unknown>>;

/** `answered` counts the answers, in shared memory. */
export type BlockingLine = { readonly port: MessagePort; readonly answered: Int32Array };

/** Returns the end for the worker. The calls end with that thread. */
export function serveBlockingCalls(functions: Functions): BlockingLine {
  const { port1, port2 } = new MessageChannel();
  const answered = new Int32Array(new SharedArrayBuffer(4));
  port1.on('message', ([name, args]: [string, never[]]) => {
    try {
      port1.postMessage({ value: functions[name]!(...args) });
    } catch (error) {
      port1.postMessage({ why: describeError(error) });
    }
    Atomics.add(answered, 0, 1);
    Atomics.notify(answered, 0);
  });
  return { port: port2, answered };
}

/** Arguments that are ports are moved. */
export function createBlockingCaller<Served extends Functions>({ port, answered }: BlockingLine) {
  return <Name extends keyof Served>(
    name: Name,
    ...args: Parameters<Served[Name]>
  ): ReturnType<Served[Name]> => {
    const before = Atomics.load(answered, 0);
    port.postMessage(
      [name, args],
      (args as unknown[]).filter((each) => each instanceof MessagePort),
    );
    // The notification of the last answer can arrive late.
    while (Atomics.load(answered, 0) === before) Atomics.wait(answered, 0, before);
    const { value, why } = receiveMessageOnPort(port)!.message;
    if (why !== undefined) throw new Error(why);
    return value;
  };
}
