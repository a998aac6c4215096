/**
 * Node loads this into a command with `--import`. It kills the command at the first step at which no earlier run was
 * killed, and notes that step in the file that `VERBATIM_TEST_STEPS` names. A step is whatever shows outside the
 * process: the command is killed before it renames or removes a file, before it starts a program, and when an
 * orderer has answered a submission.
 */
import childProcess from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const stepsFile = process.env['VERBATIM_TEST_STEPS']!;
// The orderers that the command starts are not killed.
delete process.env['NODE_OPTIONS'];
const earlierSteps = new Set(fs.readFileSync(stepsFile, 'utf8').split('\n'));
const countsInThisRun = new Map<string, number>();

function reachStep(description: string): void {
  // The names of temporary files and folders differ between runs.
  const name = description.replaceAll(/[\da-f-]{16,}|(?<=new-)\w+/g, '*');
  const count = (countsInThisRun.get(name) ?? 0) + 1;
  countsInThisRun.set(name, count);
  // An unfinished folder is made again from the beginning, so one of its many steps stands for all.
  const step = /\.new(-\*)?\//.test(name) ? 'fill an unfinished folder' : `${name} #${count}`;
  if (earlierSteps.has(step)) return;
  fs.appendFileSync(stepsFile, `${step}\n`);
  process.kill(process.pid, 'SIGKILL');
}

/** `describe` gets the arguments of a call, and returns undefined if the call is no step. */
function watch(module: object, name: string, describe: (args: unknown[]) => string | undefined) {
  const original = Reflect.get(module, name);
  Reflect.set(module, name, (...args: unknown[]) => {
    const description = describe(args);
    if (description !== undefined) reachStep(description);
    return original(...args);
  });
}

const describeRename = ([, target]: unknown[]) => `rename to ${target}`;
const describeRemoval = ([path]: unknown[]) =>
  fs.existsSync(String(path)) && !String(path).endsWith('.new') ? `remove ${path}` : undefined;

watch(fs, 'renameSync', describeRename);
watch(fs.promises, 'rename', describeRename);
watch(fs, 'rmSync', describeRemoval);
watch(fs.promises, 'rm', describeRemoval);
for (const name of ['spawn', 'spawnSync', 'execFile'])
  watch(childProcess, name, ([program]) => `start ${program}`);
syncBuiltinESMExports();

subscribe('undici:request:headers', (message) => {
  const { method, path } = (message as { request: { method: string; path: string } }).request;
  if (method === 'POST' && path.includes('/transactions')) reachStep(`answer to ${path}`);
});
