/** Orderers and their gateways, as the processes that users start. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Test } from 'tap';
import { type Network, openNetwork } from '../../cli/network/home.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { commandLine, verbatim } from '../networks/command-line.ts';
import { reserveBasePort } from '../networks/ports.ts';
import type { CommandResult } from '../support/programs.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

export type GatewayProcess = {
  readonly process: ChildProcess;
  readonly port: number;
  readonly address: string;
  /** Its log so far. */
  readonly log: () => string;
};

export type ServiceProcesses = {
  readonly network: Network;
  readonly environment: Readonly<Record<string, string>>;
  /** Runs `verbatim` with these arguments for this network. */
  run(...args: readonly string[]): Promise<CommandResult>;
  /** Resolves when it is ready. It listens at a free port, unless the arguments have `--listen`. */
  startGateway(
    args?: readonly string[],
    environment?: Record<string, string>,
    /** A command that runs it, such as `prlimit`. */
    wrapper?: readonly string[],
  ): Promise<GatewayProcess>;
};

/** All processes end after the test. */
export async function startNetwork(
  t: Test,
  faultModel: FaultModelName = 'byzantine',
): Promise<ServiceProcesses> {
  const folder = await makeTempFolder(t);
  const environment = {
    VERBATIM_HOME: join(folder, 'home'),
    VERBATIM_BASE_PORT: String(await reserveBasePort(t)),
  };
  const run = (...args: readonly string[]) => verbatim(args, environment);
  const gateways: ChildProcess[] = [];
  t.teardown(async () => {
    for (const gateway of gateways) gateway.kill('SIGKILL');
    await run('network', 'down');
  });
  const { code, stderr } = await run('network', 'up', '--fault-model', faultModel);
  if (code !== 0) throw new Error(`the network has not started: ${stderr}`);
  const startGateway: ServiceProcesses['startGateway'] = async (
    args = [],
    more = {},
    wrapper = [],
  ) => {
    const command = [commandLine, 'coordination', 'start', '--listen', '127.0.0.1:0', ...args];
    const [program, ...programArgs] = [...wrapper, process.execPath, ...command];
    const child = spawn(program!, programArgs, {
      env: { ...process.env, ...environment, ...more },
    });
    gateways.push(child);
    let log = '';
    child.stderr.on('data', (chunk) => {
      log += chunk;
    });
    const [line] = await Promise.race([once(child.stdout, 'data'), once(child, 'close')]);
    const [, address, port] = /ready at (\S+:(\d+)):/.exec(String(line)) ?? [];
    if (address === undefined) throw new Error(`the gateway has not started: ${log}`);
    return { process: child, port: Number(port), address, log: () => log };
  };
  return { network: openNetwork(environment.VERBATIM_HOME), environment, run, startGateway };
}
