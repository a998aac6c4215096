/** A local network of real orderer processes, which is operated by the command `verbatim` and by signals. */

import { execFile, spawn } from 'node:child_process';
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { closeSync, existsSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createOwner, reserveBasePort } from '../networks/ports.ts';
import type { Warning } from './history.ts';
import { Links, type Target } from './links.ts';

export type FaultModel = 'byzantine' | 'hybrid' | 'crash';

export type NetworkOptions = {
  /** A built checkout, whose orderers and commands run. */
  readonly build: string;
  readonly home: string;
  readonly faultModel: FaultModel;
  readonly isPruning: boolean;
};

export const channels = ['main', 'second'] as const;
export const duplicateWindow = 200;
/** Small, so that a fault of seconds outlasts the windows. */
const channelSettings = [
  'window=16',
  'checkpointInterval=4',
  'depth=4',
  'batchEnvelopesMax=20',
  'blockEnvelopesMax=50',
  `duplicateWindow=${duplicateWindow}`,
];
/** The folder of a removed orderer is deleted, so that its id is used again. */
export const ids = [1, 2, 3, 4, 5];
const commandMsMax = 240_000;

/** The start time tells a process from a later one with its pid. Undefined if it has exited. */
function startTimeOf(pid: string): string | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    // Its main thread is a zombie while other threads still hold its ports and files.
    return fields[0] === 'Z' && Number(fields[17]) <= 1 ? undefined : fields[19];
  } catch {
    return undefined;
  }
}

export class Network {
  readonly options: NetworkOptions;
  links!: Links;
  token = '';
  clientKey!: KeyObject;
  /** By orderer: see `Call.disk`. */
  readonly disks = new Map<number, number>();
  /** By line. They are read whenever an orderer ends, because its folder may be deleted afterwards. */
  readonly #warnings = new Map<string, Warning>();
  #basePort = 0;
  readonly #owner = createOwner();
  readonly #closing = new AbortController();

  constructor(options: NetworkOptions) {
    this.options = options;
  }

  async create(): Promise<void> {
    const { home, faultModel, isPruning } = this.options;
    this.#basePort = await reserveBasePort(this.#owner);
    await this.command(`network init --fault-model ${faultModel} --provider tcp --access clients`);
    const read = (file: string): string => readFileSync(join(home, file), 'utf8').trim();
    this.token = read('client/token');
    this.clientKey = createPrivateKey(read('client/key.pem'));
    this.links = await Links.open({
      ids,
      token: read('orderers.token'),
      apiOf: (id) => this.apiOf(id),
      transportOf: (id) => ({ ...this.apiOf(id), host: '127.0.0.2' }),
    });
    for (const id of this.members) this.start(id);
    await this.command('network up');
    await this.command('network channels add second');
    await this.command('network settings', ...channelSettings);
    const pruning = isPruning ? ['pruning=allowed'] : [];
    await this.command('network settings --channel second', ...channelSettings, ...pruning);
  }

  get members(): readonly number[] {
    return JSON.parse(readFileSync(join(this.options.home, 'network.json'), 'utf8')).orderers;
  }

  /** How many of the present members may be faulty. */
  get faultsMax(): number {
    const divisor = this.options.faultModel === 'byzantine' ? 3 : 2;
    return Math.floor((this.members.length - 1) / divisor);
  }

  apiOf(id: number): Target {
    return { host: '127.0.0.1', port: this.#basePort + id - 1 };
  }

  folderOf(id: number, program: 'orderer' | 'counter' = 'orderer'): string {
    return join(this.options.home, `${program}${id}`);
  }

  /** Pid and start time, as in its pid file. Undefined if it does not run. */
  processOf(id: number, program: 'orderer' | 'counter' = 'orderer'): string | undefined {
    try {
      const text = readFileSync(join(this.folderOf(id, program), 'pid'), 'utf8').trim();
      const [pid = '', startTime = 'none'] = text.split(' ');
      return startTimeOf(pid) === startTime ? text : undefined;
    } catch {
      return undefined;
    }
  }

  /** True if the orderer has ended by itself. Whatever else ends one removes its pid file. */
  hasExited(id: number): boolean {
    return this.processOf(id) === undefined && existsSync(join(this.folderOf(id), 'pid'));
  }

  /** Runs `verbatim`, and resolves to its output. `words` are split at spaces, and `more` are not. */
  command(words: string, ...more: readonly string[]): Promise<string> {
    const args = [join(this.options.build, 'out/deploy/cli.js'), ...words.split(' '), ...more];
    // With `--home`, the command would take the token of that orderer, which may only read blocks.
    const env = {
      ...this.#environment,
      ...(words.startsWith('scrub') && { VERBATIM_TOKEN: this.token }),
    };
    const options = { env, timeout: commandMsMax, signal: this.#closing.signal };
    return new Promise((resolve, reject) =>
      execFile(process.execPath, args, options, (error, output, errors) =>
        error ? reject(new Error(`verbatim ${words} failed: ${output}${errors}`)) : resolve(output),
      ),
    );
  }

  /** Without the user's variables, which could lead a command to other orderers. */
  get #environment(): NodeJS.ProcessEnv {
    return {
      PATH: process.env['PATH'],
      VERBATIM_HOME: this.options.home,
      VERBATIM_BASE_PORT: String(this.#basePort),
      VERBATIM_WORKERS: '0',
    };
  }

  /** Starts one orderer behind the proxies, unless it runs. `network up` would start them all. */
  start(id: number): void {
    if (this.processOf(id) !== undefined || this.#closing.signal.aborted) return;
    const folder = this.folderOf(id);
    this.#writeSettings(id);
    const log = openSync(join(folder, 'log'), 'a');
    const program = join(this.options.build, 'out/orderer/main.js');
    const child = spawn(process.execPath, ['--max-semi-space-size=4', program, '--home', folder], {
      env: { ...this.#environment, VERBATIM_API_TOKEN_FILE: join(folder, 'no-token') },
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    child.unref();
    writeFileSync(join(folder, 'pid'), `${child.pid} ${startTimeOf(String(child.pid))}\n`);
  }

  #writeSettings(id: number): void {
    const file = join(this.folderOf(id), 'orderer.json');
    const settings = JSON.parse(readFileSync(file, 'utf8'));
    const { port } = this.apiOf(id);
    const addresses = (kind: 'api' | 'transport', scheme: string, own: string) =>
      Object.fromEntries(
        ids.map((to) => [to, scheme + (to === id ? own : this.links.address(kind, id, to))]),
      );
    settings.api.endpoints = addresses('api', 'http://', `127.0.0.1:${port}`);
    settings.transport.addresses = addresses('transport', '', `127.0.0.2:${port}`);
    if (this.options.isPruning) settings.ledger = { keepGigabytes: 1e-9 };
    writeFileSync(file, JSON.stringify(settings, null, 2));
  }

  signal(id: number, signal: NodeJS.Signals, program: 'orderer' | 'counter' = 'orderer'): void {
    const running = this.processOf(id, program);
    try {
      if (running !== undefined) process.kill(Number.parseInt(running, 10), signal);
    } catch {
      // It has exited meanwhile.
    }
  }

  /** Sends the signal to all at once, and resolves when they have exited. */
  async end(
    targets: readonly number[],
    signal: 'SIGKILL' | 'SIGINT',
    program: 'orderer' | 'counter' = 'orderer',
  ): Promise<void> {
    const exited = targets.find((id) => program === 'orderer' && this.hasExited(id));
    if (exited !== undefined && !this.#closing.signal.aborted) throw this.describeExit(exited);
    for (const id of targets) this.signal(id, signal, program);
    const deadline = performance.now() + commandMsMax;
    while (targets.some((id) => this.processOf(id, program) !== undefined)) {
      if (performance.now() > deadline) throw new Error(`${program} ${targets} does not exit`);
      await sleep(10);
    }
    for (const id of targets) rmSync(join(this.folderOf(id, program), 'pid'), { force: true });
    for (const id of targets) this.#readWarnings(id);
  }

  get warnings(): Warning[] {
    return [...this.#warnings.values()];
  }

  #readWarnings(author: number): void {
    const file = join(this.folderOf(author), 'log');
    const log = existsSync(file) ? readFileSync(file, 'utf8') : '';
    for (const line of log.match(/^\{.*("level":"warn"|"message":"disconnected").*\}$/gm) ?? [])
      this.#warnings.set(line, { channel: channels[0], ...JSON.parse(line), author });
  }

  describeExit(id: number): Error {
    const log = readFileSync(join(this.folderOf(id), 'log'), 'utf8');
    return new Error(`orderer ${id} has exited by itself:\n${log.slice(-1_500)}`);
  }

  /** Call it while the orderer does not run, and before its files are changed. */
  onDiskChange(id: number): void {
    this.disks.set(id, (this.disks.get(id) ?? 0) + 1);
  }

  hasFolder(id: number): boolean {
    return existsSync(this.folderOf(id));
  }

  /** Ends all processes at once, so that it can be called when this one exits. */
  kill(): void {
    this.#closing.abort();
    for (const id of ids)
      for (const program of ['orderer', 'counter'] as const) this.signal(id, 'SIGKILL', program);
  }

  async close(): Promise<void> {
    this.kill();
    await Promise.all([this.end(ids, 'SIGKILL'), this.end(ids, 'SIGKILL', 'counter')]);
    this.links?.close();
    await this.#owner.close();
  }
}
