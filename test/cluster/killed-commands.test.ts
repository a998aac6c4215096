/** The commands that need no running network are killed at their steps and repeated, and so are those that run a server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { findNodeProcesses, signalPid } from '../../cli/machine/processes.ts';
import { runTables } from '../killed-commands/run-tables.ts';
import { createSite, type Site } from '../killed-commands/site.ts';
import { stoppedTables } from '../killed-commands/stopped.ts';
import { commandLine } from '../support/command-line.ts';

runTables(stoppedTables);

/** Resolves when the command has printed this text. */
async function startServer(t: Test, site: Site, line: string, text: string) {
  const child = spawn(process.execPath, [commandLine, ...site.expand(line).split(' ')], {
    env: { ...process.env, ...site.environment },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => void child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  await new Promise((resolve, reject) => {
    let output = '';
    child.stdout.on('data', (chunk) => {
      output += chunk;
      if (output.includes(text)) resolve(undefined);
    });
    void exited.then(() => reject(new Error(`verbatim ${line} has ended: ${output}`)));
  });
  return (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exited;
  };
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
    const stop = await startServer(t, site, line, text);
    // A server that hangs is the usual reason for SIGKILL.
    for (const pid of findProcesses()) signalPid(pid, 'SIGSTOP');
    await stop('SIGKILL');
    while (findProcesses().length > 0) await sleep(20);
    t.strictSame(await (await startServer(t, site, line, text))('SIGINT'), [0, null], line);
  }
  await (await startServer(t, site, 'network start', 'is ready'))('SIGKILL');
  const stop = await startServer(t, site, 'network start', 'is ready');
  t.equal(findProcesses().length, 1, 'the next command takes over the orderer');
  await stop('SIGINT');
  t.strictSame(findProcesses(), []);
});
