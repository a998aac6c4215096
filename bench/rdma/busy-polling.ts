/**
 * The first part of `npm run bench:rdma`: the providers between two processes that wait by
 * spinning, compared with bare shared memory, sockets and memcpy. run.sh starts it with the
 * compiled `busy-polling.cc`; it starts itself again as the second process.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { printTable } from '../../cli/terminal/output.ts';
import { describeMachine } from '../harness/usage.ts';

type Addon = {
  /** Runs one scenario. Both processes call it with the same address. */
  measure(scenario: string, address: string, isInitiator: boolean, seconds: number): Float64Array;
};

const seconds = 1;
const [addonFile = '', ...scenarioArguments] = process.argv.slice(2);
const addon = createRequire(import.meta.url)(addonFile) as Addon;

async function measure(scenario: string, address: string): Promise<number[]> {
  const peerProcess = fork(fileURLToPath(import.meta.url), [addonFile, scenario, address]);
  const numbers = addon.measure(scenario, address, true, seconds);
  await once(peerProcess, 'exit');
  return [...numbers];
}

async function compare(): Promise<void> {
  // First: later this process is bound to one core.
  const [hostName, load] = [describeMachine(), loadavg()[0] ?? 0];
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-bench-'));
  const port = 10_000 + (process.pid % 20_000);
  const [memcpyRate = 0] = addon.measure('copies', '', true, seconds);
  const [ring = 0] = await measure('ring', join(folder, 'ring'));
  const [sockets = 0, socketsSmall = 0] = await measure('sockets', `${port}`);
  const [epoll = 0] = await measure('epoll', `${port + 1}`);
  const [shmRound = 0, shmSmall = 0, shmLarge = 0] = await measure('shm', join(folder, 'shm'));
  const [tcpRound = 0, tcpSmall = 0] = await measure('tcp', `127.0.0.2:${port + 2}`);
  rmSync(folder, { recursive: true });

  const formatMicros = (time: number): string => `${(time * 1e6).toFixed(2)} µs`;
  const formatRate = (rate: number): string => `${(rate / 1e6).toFixed(2)} million/s`;
  const memcpyRatio = (shmLarge * 65_536) / memcpyRate;
  const row = (measurement: string, result: string, target: string, reference: string) => ({
    measurement,
    result,
    target,
    reference,
  });
  console.log(`${hostName}, load average ${load.toFixed(1)}; both ends poll`);
  printTable([
    row(
      'shm: round trip of 64 bytes',
      formatMicros(shmRound),
      '≤ 0.6 µs',
      `bare ring ${formatMicros(ring)}`,
    ),
    row('shm: stream of 64 bytes', formatRate(shmSmall), '≥ 1.6 million/s', ''),
    row(
      'shm: stream of 64 KiB',
      `${memcpyRatio.toFixed(2)} × memcpy`,
      '≥ 0.5 × memcpy',
      `memcpy ${(memcpyRate / 1e9).toFixed(1)} GB/s`,
    ),
    row(
      'tcp: round trip of 64 bytes',
      formatMicros(tcpRound),
      '≤ 12 µs',
      `sockets ${formatMicros(sockets)}`,
    ),
    row(
      'tcp: stream of 64 bytes',
      formatRate(tcpSmall),
      '≥ 0.17 million/s',
      `sockets ${formatRate(socketsSmall)}`,
    ),
    row('sockets: round trip, both ends in epoll', formatMicros(epoll), '', 'for the next table'),
  ]);
}

const [scenario, address] = scenarioArguments;
if (scenario === undefined || address === undefined) await compare();
else addon.measure(scenario, address, false, seconds);
