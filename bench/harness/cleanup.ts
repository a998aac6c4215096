/**
 * Removes the network of a bench. This process waits until its standard input ends, which also
 * happens when the bench crashes. Then it kills every process that uses the network's folder, and
 * removes the folder. Each line of the input names the pid file of another program to kill.
 *
 * node cleanup.js <home> remove|keep
 */
import { rmSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { findNodeProcesses, findRunningPid, signalPid } from '../../cli/machine/processes.ts';
import { socketFolder } from '../../cli/network/home.ts';

const [home, folderAction] = process.argv.slice(2);
if (home && folderAction) {
  const pidFiles = (await text(process.stdin)).split('\n').filter((line) => line !== '');
  const findProcesses = (): number[] => [
    ...findNodeProcesses(home),
    ...pidFiles.flatMap((file) => findRunningPid(file) ?? []),
  ];
  for (let pids = findProcesses(); pids.length > 0; pids = findProcesses()) {
    for (const pid of pids) signalPid(pid, 'SIGKILL');
    await sleep(10);
  }
  if (folderAction === 'remove')
    for (const folder of [home, `${home}.unfinished`, socketFolder(home)])
      rmSync(folder, { recursive: true, force: true });
}
