/**
 * `remove-network.js FOLDER HOME` waits until its standard input ends, which also happens when its test is killed.
 * Then it kills the orderers, counters and commands that use the folder, and removes it.
 */
import { rmSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { findNodeProcesses, signalPid } from '../../cli/machine/processes.ts';
import { socketFolder } from '../../cli/network/home.ts';

const [folder, home] = process.argv.slice(2);
if (!folder || !home) throw new Error('usage: remove-network.js FOLDER HOME');
await text(process.stdin);
for (let pids = findNodeProcesses(folder); pids.length > 0; pids = findNodeProcesses(folder)) {
  for (const pid of pids) signalPid(pid, 'SIGKILL');
  await sleep(10);
}
for (const path of [folder, socketFolder(home)]) rmSync(path, { recursive: true, force: true });
