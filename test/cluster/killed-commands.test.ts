/** The commands that need no running network are killed at their steps and repeated, and so are those that run a server. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { findNodeProcesses, signalPid } from '../../cli/machine/processes.ts';
import { runTable } from '../killed-commands/run-table.ts';
import { createSite, type Site } from '../killed-commands/site.ts';
import { stoppedTables } from '../killed-commands/stopped.ts';

for (const table of stoppedTables)
  t.test(`killed commands: ${table.title}`, (t) => runTable(t, table));

/** Resolves when the command has printed this text. */
async function startServer(site: Site, line: string, text: string) {
  const { isRunning, stop } = await site.start(line, text);
  if (isRunning) return stop;
  throw new Error(`verbatim ${line} has ended: ${(await stop('SIGKILL')).stderr}`);
}

t.test('killed commands: a server in the foreground does not block its successor', async (t) => {
  const site = await createSite(t);
  const findProcesses = () => findNodeProcesses(site.home);
  t.teardown(() => {
    for (const pid of findProcesses()) signalPid(pid, 'SIGKILL');
  });
  await site.require('network init --orderers 1');
  await site.require('counter create --home @/home/counter');
  for (const [line, text] of [
    ['start --home @/home/orderer1', 'limits of the process'],
    ['counter run --home @/home/counter', 'counter started'],
  ] as const) {
    const stop = await startServer(site, line, text);
    // A server that hangs is the usual reason for SIGKILL.
    for (const pid of findProcesses()) signalPid(pid, 'SIGSTOP');
    await stop('SIGKILL');
    while (findProcesses().length > 0) await sleep(20);
    t.match(await (await startServer(site, line, text))('SIGINT'), { code: 0 }, line);
  }
  await (await startServer(site, 'network start', 'is ready'))('SIGKILL');
  const stop = await startServer(site, 'network start', 'is ready');
  t.equal(findProcesses().length, 1, 'the next command takes over the orderer');
  await stop('SIGINT');
  t.strictSame(findProcesses(), []);
});
