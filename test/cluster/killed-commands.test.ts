/**
 * Every command that changes files is killed at its steps, and repeated. The result must be that of one whole run,
 * without litter. The tables are in `killed-commands/`.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { findNodeProcesses, signalPid } from '../../cli/machine/processes.ts';
import { describeFiles, findLitter, listNames } from '../killed-commands/files.ts';
import { runningTables } from '../killed-commands/running.ts';
import { createSite, type Row, type Site } from '../killed-commands/site.ts';
import { stoppedTables } from '../killed-commands/stopped.ts';
import { commandLine } from '../support/command-line.ts';
import { repeatUntilUnkilled } from '../support/interruptions.ts';

async function killAndRepeat(t: Test, site: Site, { line, variables, stride = 1, refusal }: Row) {
  const last = await repeatUntilUnkilled(
    join(site.outer, 'steps'),
    (environment) => site.run(line, { ...variables, ...environment }),
    { VERBATIM_TEST_STRIDE: String(stride) },
  );
  const { code, stdout, stderr, kills, steps } = last;
  t.ok(kills > 0, `it was killed ${kills} times`);
  t.ok(code === 0 || refusal?.test(stderr), 'it finishes', { stdout, stderr, steps });
  t.strictSame(findLitter(site.folder), []);
  return last;
}

/** Runs the command once, describes the result, and puts the files back. */
async function describeWholeRun(site: Site, { line, variables }: Row): Promise<string[]> {
  const copy = join(site.outer, 'copy');
  execFileSync('cp', ['-a', site.folder, copy]);
  const { code, stderr } = await site.run(line, variables);
  if (code !== 0) throw new Error(`one whole run ended with ${code}: ${stderr}`);
  const files = await describeFiles(site.folder);
  rmSync(site.folder, { recursive: true });
  renameSync(copy, site.folder);
  return files;
}

const subtract = (names: readonly string[], others: readonly string[]): string[] =>
  names.filter((name) => !others.includes(name));

const listChanges = (before: readonly string[], after: readonly string[]): string[] => [
  ...subtract(after, before).map((name) => `+${name}`),
  ...subtract(before, after).map((name) => `-${name}`),
];

for (const { title, hasRunningOrderers, rows } of [...stoppedTables, ...runningTables]) {
  t.test(`killed commands: ${title}`, async (t) => {
    const site = await createSite(t);
    if (hasRunningOrderers)
      t.teardown(() =>
        Promise.all(['network down', 'fabric network down'].map((line) => site.run(line))),
      );
    for (const row of rows) {
      await t.test(row.line, async (t) => {
        await row.prepare?.(site);
        const before = hasRunningOrderers
          ? listNames(site.home)
          : await describeWholeRun(site, row);
        const last = await killAndRepeat(t, site, row);
        const after = hasRunningOrderers ? listNames(site.home) : await describeFiles(site.folder);
        t.strictSame(listChanges(before, after).sort(), (row.changes ?? []).toSorted());
        await row.check?.(t, site, last);
      });
    }
  });
}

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
