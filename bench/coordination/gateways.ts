/** Gateways on the network of a bench. They end when its folder is removed. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logFileIn } from '../../cli/machine/launch.ts';
import { findFreeBasePort } from '../../cli/machine/ports.ts';
import type { Network } from '../../cli/network/home.ts';
import { Failure } from '../../cli/terminal/failure.ts';
import { environmentWithout, launchExecutable, requirePid } from '../harness/servers.ts';

export type BenchGateway = {
  readonly port: number;
  readonly pid: number;
  /** From the start of the process until it served clients. */
  readonly readySeconds: number;
};

const program = join(import.meta.dirname, '../../deploy/cli.js');
const waitMsMax = 600_000;
const pollIntervalMs = 20;

/** All gateways of a network share it. */
const snapshotFolderOf = ({ home }: Network): string => join(home, 'snapshots');

/** Runs `verbatim coordination start`. Resolves when the gateway is ready. */
export async function startGateway(network: Network, id: number): Promise<BenchGateway> {
  const name = `Gateway ${id}`;
  const folder = join(network.home, `gateway${id}`);
  mkdirSync(folder);
  const port = await findFreeBasePort(1, undefined, (basePort) => [basePort]);
  // The cleanup finds the process by the home folder in its arguments.
  const args = ['--listen', `127.0.0.1:${port}`, '--snapshots', snapshotFolderOf(network)];
  const startMs = performance.now();
  launchExecutable({
    name,
    command: [process.execPath, program, 'coordination', 'start', ...args],
    folder,
    environment: { ...environmentWithout('VERBATIM_API'), VERBATIM_HOME: network.home },
  });
  await waitUntil(`${name} is not ready.`, () => {
    requirePid(name, folder);
    return readFileSync(logFileIn(folder), 'utf8').includes('Gateway ready');
  });
  const readySeconds = (performance.now() - startMs) / 1000;
  return { port, pid: requirePid(name, folder), readySeconds };
}

/** Resolves when no snapshot is being written, with true if there is one. */
export async function waitForSnapshots(network: Network): Promise<boolean> {
  const hasFile = (ending: string): boolean =>
    readdirSync(snapshotFolderOf(network)).some((name) => name.endsWith(ending));
  await waitUntil('The gateway has not finished its snapshot.', () => !hasFile('.unfinished'));
  return hasFile('.snapshot');
}

async function waitUntil(timeoutMessage: string, isDone: () => boolean): Promise<void> {
  const deadline = performance.now() + waitMsMax;
  while (!isDone()) {
    if (performance.now() > deadline) throw new Failure('timeout', timeoutMessage);
    await sleep(pollIntervalMs);
  }
}
