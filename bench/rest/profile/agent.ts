/**
 * Profiles a thread of an orderer. Node's option `--require` loads this file into each thread with
 * JavaScript, before the orderer itself. `profiler.ts` sends the commands.
 */
import { readdirSync, readlinkSync, stat } from 'node:fs';
import { Session } from 'node:inspector';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { isMainThread } from 'node:worker_threads';
import type { ProfileNode } from './stages.ts';

/** Name of the profiler's abstract socket. */
export const socketVariable = 'BENCH_PROFILE_SOCKET';

export type AgentHello = {
  readonly kind: 'hello';
  readonly pid: number;
  /** Of this thread. */
  readonly tid: number;
  /** Threads in which V8 compiles and collects garbage; empty in a worker thread. */
  readonly helperTids: readonly number[];
  /** Node's thread pool; empty in a worker thread. */
  readonly poolTids: readonly number[];
};

export type AgentMessage =
  | AgentHello
  | { readonly kind: 'started' }
  | { readonly kind: 'profile'; readonly nodes: readonly ProfileNode[] };

export type AgentCommand = 'start' | 'stop';

/** Half of V8's default rate, because four orderers are profiled on the same cores. */
const samplingIntervalMicros = 2_000;

const listThreads = (): number[] => readdirSync('/proc/self/task').map(Number);

/** Threads have no names in some versions of Node, but are started in a known order. */
function identifyThreads(): AgentHello {
  const [pid = 0, tid = 0] = readlinkSync('/proc/thread-self').split('/task/').map(Number);
  if (!isMainThread) return { kind: 'hello', pid, tid, helperTids: [], poolTids: [] };
  const before = listThreads();
  stat('/', () => {}); // starts the thread pool
  const poolTids = listThreads().filter((thread) => !before.includes(thread));
  const helperTids = before.filter((thread) => thread !== tid);
  return { kind: 'hello', pid, tid, helperTids, poolTids };
}

const socketName = process.env[socketVariable];
if (socketName !== undefined) {
  const hello = identifyThreads();
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.setSamplingInterval', { interval: samplingIntervalMicros });
  const socket = connect(`\0${socketName}`);
  const send = (message: AgentMessage): void => void socket.write(`${JSON.stringify(message)}\n`);
  // The orderer must run and stop as it does without a profiler.
  socket.unref();
  socket.on('error', () => {});
  createInterface(socket).on('line', (command: AgentCommand) => {
    if (command === 'start') session.post('Profiler.start', () => send({ kind: 'started' }));
    else {
      // An error, and no result, in a thread that was started after the profile.
      session.post('Profiler.stop', (error, result) =>
        send({ kind: 'profile', nodes: error === null ? result.profile.nodes : [] }),
      );
    }
  });
  send(hello);
}
