/**
 * Measures on what the orderers of a bench spend their CPU time. V8 samples the threads with
 * JavaScript, and the kernel counts the time of each thread.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { LaunchOptions } from '../../../cli/supervisor/supervisor.ts';
import { Failure } from '../../../cli/terminal/failure.ts';
import { readCpuTime } from '../../harness/usage.ts';
import { type AgentCommand, type AgentHello, type AgentMessage, socketVariable } from './agent.ts';
import { countSamples, type ProfileNode } from './stages.ts';

export type CpuProfile = {
  /** CPU µs of all orderers together, by stage. */
  readonly stages: ReadonlyMap<string, number>;
  /** CPU µs of system calls. They are part of the stages, too. */
  readonly kernelMicros: number;
};

const nativeStages = {
  helper: 'compilation, and garbage collection in the background',
  pool: "files (Node's thread pool)",
  other: 'LevelDB and other native threads',
};
/** The thread of V8's profiler itself, which an orderer has only here. */
const profilerThread = /^v8:Prof/;

type ThreadUsage = ReturnType<typeof readCpuTime> & { readonly name: string };

type Agent = {
  readonly hello: AgentHello;
  readonly socket: Socket;
  /** Takes the response to the last command; undefined if the thread has ended. */
  onResponse?: (response: AgentMessage | undefined) => void;
};

export class Profiler {
  readonly #server: Server;
  readonly #socketName: string;
  readonly #agents = new Set<Agent>();
  #threadsBefore: ReadonlyMap<number, ThreadUsage> = new Map();
  #pids: readonly number[] = [];

  private constructor(server: Server, socketName: string) {
    this.#server = server;
    this.#socketName = socketName;
    server.on('connection', (socket) => this.#accept(socket));
  }

  static async open(): Promise<Profiler> {
    if (!Reflect.get(process.features, 'require_module'))
      throw new Failure('failed', '--profile needs Node 20.19, 22.12 or a later version.');
    const socketName = `verbatim-profile-${randomBytes(16).toString('hex')}`;
    const server = createServer().listen(`\0${socketName}`);
    await once(server, 'listening');
    server.unref(); // the orderers end first
    return new Profiler(server, socketName);
  }

  /** For orderers that can be profiled. */
  get launchOptions(): Pick<LaunchOptions, 'moreNodeOptions' | 'environment'> {
    return {
      moreNodeOptions: ['--require', join(import.meta.dirname, 'agent.js')],
      environment: { ...process.env, [socketVariable]: this.#socketName },
    };
  }

  /** `pids`: those of the orderers. */
  async start(pids: readonly number[]): Promise<void> {
    const profiled = new Set([...this.#agents].map(({ hello }) => hello.pid));
    if (!pids.every((pid) => profiled.has(pid)))
      throw new Failure('failed', 'An orderer did not load the profiler.');
    await this.#request('start');
    this.#pids = pids;
  }

  /** The CPU time of the threads counts from here. */
  startClock(): void {
    this.#threadsBefore = readThreads(this.#pids);
  }

  async stop(): Promise<CpuProfile> {
    const threads = readThreads(this.#pids);
    const profiles = await this.#request('stop');
    const stages = new Map<string, number>();
    const add = (stage: string, micros: number) =>
      stages.set(stage, (stages.get(stage) ?? 0) + micros);
    let kernelMicros = 0;
    for (const [tid, { name, cpuMicros, systemMicros }] of threads) {
      if (profilerThread.test(name)) continue;
      const before = this.#threadsBefore.get(tid);
      const micros = cpuMicros - (before?.cpuMicros ?? 0);
      kernelMicros += systemMicros - (before?.systemMicros ?? 0);
      const nodes = profiles.get(tid);
      if (nodes === undefined) add(this.#nativeStageOf(tid), micros);
      else for (const [stage, share] of sharesOf(nodes)) add(stage, share * micros);
    }
    return { stages, kernelMicros };
  }

  close(): void {
    this.#server.close();
    for (const { socket } of this.#agents) socket.destroy();
  }

  #accept(socket: Socket): void {
    let agent: Agent | undefined;
    socket.on('error', () => {}); // `close` follows
    socket.on('close', () => {
      if (agent === undefined) return;
      this.#agents.delete(agent);
      agent.onResponse?.(undefined);
    });
    createInterface(socket).on('line', (line) => {
      const message = JSON.parse(line) as AgentMessage;
      if (message.kind !== 'hello') return agent?.onResponse?.(message);
      agent = { hello: message, socket };
      this.#agents.add(agent);
    });
  }

  /** Returns the profiles by thread. */
  async #request(command: AgentCommand): Promise<Map<number, readonly ProfileNode[]>> {
    const profiles = new Map<number, readonly ProfileNode[]>();
    const responses = [...this.#agents].map(async (agent) => {
      const response = await new Promise<AgentMessage | undefined>((resolve) => {
        agent.onResponse = resolve;
        agent.socket.write(`${command}\n`);
      });
      if (response?.kind === 'profile' && response.nodes.length > 0)
        profiles.set(agent.hello.tid, response.nodes);
    });
    await Promise.all(responses);
    return profiles;
  }

  #nativeStageOf(tid: number): string {
    const hellos = [...this.#agents].map(({ hello }) => hello);
    if (hellos.some(({ helperTids }) => helperTids.includes(tid))) return nativeStages.helper;
    if (hellos.some(({ poolTids }) => poolTids.includes(tid))) return nativeStages.pool;
    return nativeStages.other;
  }
}

/** The CPU time of each thread of these processes, by thread ID. */
function readThreads(pids: readonly number[]): Map<number, ThreadUsage> {
  const threads = new Map<number, ThreadUsage>();
  for (const pid of pids) {
    for (const tid of readdirSync(`/proc/${pid}/task`)) {
      try {
        const name = readFileSync(`/proc/${pid}/task/${tid}/comm`, 'utf8').trim();
        threads.set(Number(tid), { name, ...readCpuTime(`${pid}/task/${tid}`) });
      } catch {
        // The thread has ended.
      }
    }
  }
  return threads;
}

/** Share of each stage in the samples of a thread. */
function sharesOf(nodes: readonly ProfileNode[]): [stage: string, share: number][] {
  const counts = [...countSamples(nodes)];
  const total = counts.reduce((sum, [, count]) => sum + count, 0);
  return total === 0 ? [] : counts.map(([stage, count]) => [stage, count / total]);
}
