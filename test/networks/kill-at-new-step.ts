/**
 * Node loads this into a command with `--import`. It kills the command at the first step that no earlier run has
 * reached, and notes that step in the file that `VERBATIM_TEST_STEPS` names. A step is whatever shows outside the
 * process: the command is killed before it renames or removes a file, before it starts a program, and when an
 * orderer has answered a submission.
 *
 * `VERBATIM_TEST_STRIDE` adds finer steps: a file or folder is still empty, a link is made, or the command waits or
 * asks an orderer after it has changed a file. A value of n kills it at every n-th new step.
 */
import childProcess from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';

const stepsFile = process.env['VERBATIM_TEST_STEPS']!;
const stride = process.env['VERBATIM_TEST_STRIDE'];
// The orderers that the command starts are not killed.
delete process.env['NODE_OPTIONS'];
const lines = fs.readFileSync(stepsFile, 'utf8').split('\n').slice(0, -1);
const earlierSteps = new Set(lines.map((line) => line.replace(/^\w+ /, '')));
const stepsOutput = fs.openSync(stepsFile, 'a');
const countsInThisRun = new Map<string, number>();
/** The last change of a file, until the command has waited after it. */
let lastChange: string | undefined;

const unfinishedFolder = /\.new(-\*)?\/|\.unfinished[.\w]*\//;

function reachStep(description: string): void {
  // The names of temporary files and folders differ between runs.
  const name = description.replaceAll(/[\da-f-]{12,}|(?<=new-)[\w-]+/g, '*');
  const count = (countsInThisRun.get(name) ?? 0) + 1;
  countsInThisRun.set(name, count);
  // An unfinished folder is made again from the beginning, so one of its many steps stands for all.
  const step = unfinishedFolder.test(name) ? 'fill an unfinished folder' : `${name} #${count}`;
  if (earlierSteps.has(step)) return;
  const isKilled = earlierSteps.size % Number(stride ?? 1) === 0;
  earlierSteps.add(step);
  fs.writeSync(stepsOutput, `${isKilled ? 'killed' : 'passed'} ${step}\n`);
  if (isKilled) process.kill(process.pid, 'SIGKILL');
}

/** Gets the arguments of a call, and returns undefined if the call is no step. */
type Describe = (args: unknown[]) => string | undefined;

function watch(module: object, name: string, describe: Describe): void {
  const original = Reflect.get(module, name);
  Reflect.set(module, name, (...args: unknown[]) => {
    const description = describe(args);
    if (description !== undefined) reachStep(description);
    return original(...args);
  });
}

function watchChange(name: string, describe: Describe): void {
  const note: Describe = (args) => {
    const description = describe(args);
    lastChange = description ?? lastChange;
    return description;
  };
  watch(fs, `${name}Sync`, note);
  watch(fs.promises, name, note);
}

watchChange('rename', ([, target]) => `rename to ${target}`);
watchChange('rm', ([path]) =>
  fs.existsSync(String(path)) && !String(path).endsWith('.new') ? `remove ${path}` : undefined,
);
for (const name of ['spawn', 'spawnSync', 'execFile'])
  watch(childProcess, name, ([program]) => `start ${program}`);

subscribe('http.client.response.finish', (message) => {
  const { method, path } = (message as { request: { method: string; path: string } }).request;
  if (method === 'POST' && path.includes('/transactions')) reachStep(`answer to ${path}`);
});

/** A kill before the rename leaves such a file, too. */
const isTemporary = (path: string): boolean => /\.(new|unfinished)$/.test(path);

function watchFinerSteps(): void {
  for (const name of ['link', 'symlink']) watchChange(name, ([, target]) => `link to ${target}`);
  const { open, mkdir, writeFile } = fs.promises;
  const reachEmpty = (path: unknown): void => {
    if (typeof path === 'string' && !isTemporary(path)) reachStep(`empty ${path}`);
  };
  fs.promises.open = async (path, flags, mode) => {
    const file = await open(path, flags, mode);
    if (String(flags).startsWith('w')) reachEmpty(path);
    return file;
  };
  fs.promises.writeFile = async (file, content, options) => {
    if (typeof file !== 'string') return writeFile(file, content, options);
    await writeFile(file, '', options);
    reachEmpty(file);
    return writeFile(file, content);
  };
  Reflect.set(fs.promises, 'mkdir', async (...args: Parameters<typeof mkdir>) => {
    const isNew = !fs.existsSync(args[0]);
    const result = await mkdir(...args);
    if (isNew) reachEmpty(args[0]);
    return result;
  });
  const describeWait = (): string | undefined => {
    const change = lastChange;
    lastChange = undefined;
    return change && `wait after: ${change}`;
  };
  watch(timers, 'setTimeout', describeWait);
  subscribe('http.client.request.created', () => {
    const description = describeWait();
    if (description !== undefined) reachStep(description);
  });
}

if (stride !== undefined) watchFinerSteps();
syncBuiltinESMExports();
