/**
 * The first part of `npm run bench:rdma`: the providers between two processes that wait by
 * spinning, compared with bare shared memory, sockets and memcpy. run.sh starts it with the
 * compiled `busy-polling.cc`; it starts itself again as the second process.
 */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findFreeBasePort } from '../../cli/machine/addresses.ts';
import { runAndPrint } from '../harness/report.ts';
import { withHome } from '../harness/temporary-home.ts';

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

async function compare(folder: string) {
  const port = await findFreeBasePort(3);
  const [memcpyRate = 0] = addon.measure('copies', '', true, seconds);
  const [ring] = await measure('ring', join(folder, 'ring'));
  const [sockets, socketsSmall] = await measure('sockets', `${port}`);
  const [epoll] = await measure('epoll', `${port + 1}`);
  const [shmRound, shmSmall, shmLarge = 0] = await measure('shm', join(folder, 'shm'));
  const [tcpRound, tcpSmall] = await measure('tcp', `127.0.0.2:${port + 2}`);
  const micros = (time = 0): string => `${(time * 1e6).toFixed(2)} µs`;
  const rate = (count = 0): string => `${(count / 1e6).toFixed(2)} million/s`;
  const copies = `${((shmLarge * 65_536) / memcpyRate).toFixed(2)} × memcpy`;
  const rows = [
    ['shm: round trip of 64 bytes', micros(shmRound), '≤ 0.6 µs', `bare ring ${micros(ring)}`],
    ['shm: stream of 64 bytes', rate(shmSmall), '≥ 1.6 million/s', ''],
    ['shm: stream of 64 KiB', copies, '≥ 0.5 × memcpy', `${(memcpyRate / 1e9).toFixed(1)} GB/s`],
    ['tcp: round trip of 64 bytes', micros(tcpRound), '≤ 12 µs', `sockets ${micros(sockets)}`],
    [
      'tcp: stream of 64 bytes',
      rate(tcpSmall),
      '≥ 0.17 million/s',
      `sockets ${rate(socketsSmall)}`,
    ],
    ['sockets: round trip, both ends in epoll', micros(epoll), '', 'for the next table'],
  ];
  return rows.map(([measurement, result, target, reference]) => ({
    measurement,
    result,
    target,
    reference,
  }));
}

const [scenario, address] = scenarioArguments;
if (scenario === undefined || address === undefined)
  await runAndPrint(
    {},
    withHome(({ path }) => compare(path)),
    (table) => ({ table }),
  );
else addon.measure(scenario, address, false, seconds);
