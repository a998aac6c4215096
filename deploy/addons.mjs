/**
 * Compiles the native addons by calling the compiler directly, without node-gyp, Python or downloaded
 * headers. Plain JavaScript: it runs before anything is compiled.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { availableParallelism } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { noCompilerError, SetupError } from './requirements.mjs';

export const root = join(import.meta.dirname, '..');

export const addons = [
  {
    name: 'rdma',
    sources: 'rdma-binding/native',
    folder: 'rdma-binding/build',
    // Without these headers, the addon is built without RDMA support. It is rebuilt when they
    // appear.
    headers: ['/usr/include/infiniband/verbs.h', '/usr/include/rdma/rdma_cma.h'],
  },
  {
    name: 'native',
    sources: 'native',
    folder: 'native/build',
    headers: ['binding.h', 'sha256.h'].map((name) => join(root, 'rdma-binding/native/addon', name)),
  },
];

/** The path in the project of an addon for this machine, or of that for a platform of the package. */
export const addonFile = ({ folder, name }, platform = '') =>
  join(folder, platform, `${name}.node`);

export const findMissingHeaders = () =>
  addons.flatMap(({ headers }) => headers).filter((header) => !existsSync(header));

/** All files below a folder, sorted; empty if the folder does not exist. */
export function listFiles(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/** Runs a command. Returns its exit code, its standard output, and the last 64 KiB of all its output. */
export function run(command, args, cwd = root) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    let [stdout, output] = ['', ''];
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (output = (output + text).slice(-65_536)));
    child.stdout.on('data', (text) => (stdout += text));
    child.on('error', (error) =>
      reject(
        error.code === 'ENOENT'
          ? new SetupError(`Install \`${command}\`, which was not found.`)
          : error,
      ),
    );
    child.on('close', (code, signal) => resolve({ code: code ?? signal, stdout, output }));
  });
}

/** Returns the standard output of a command, and throws a SetupError if it fails. */
export async function runOrFail(command, args, cwd) {
  const result = await run(command, args, cwd);
  if (result.code !== 0) throw toSetupError(`${basename(command)} ${args[0]}`, result);
  return result.stdout;
}

const fullDiskError = () =>
  new SetupError(`The disk is full. Free some space for ${root}, and try again.`);

/** Converts the output of a failed command to an error, with a short message for known causes. */
export function toSetupError(task, { code, output }) {
  if (/ENOSPC|No space left on device/.test(output)) return fullDiskError();
  if (
    /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ENETUNREACH|ETIMEDOUT|ERR_SOCKET_TIMEOUT/.test(
      output,
    )
  ) {
    return new SetupError(
      'npm cannot reach its registry. Check the network and `npm config get registry`, and try again.',
    );
  }
  return new SetupError(`${task} failed (${code}):\n${output.trimEnd()}`);
}

/** Returns the first of these compilers that runs, or undefined. */
export async function findCompiler(
  names = process.env.CXX ? [process.env.CXX] : ['c++', 'g++', 'clang++'],
) {
  for (const name of names) {
    if ((await run(name, ['--version']).catch(() => undefined))?.code === 0) return name;
  }
  return undefined;
}

export async function requireCompiler() {
  const compiler = await findCompiler();
  if (compiler === undefined) throw noCompilerError();
  return compiler;
}

/** The processors for which a package has built addons, with the names that GCC has for them. */
const packagedProcessors = { x64: 'x86_64', arm64: 'aarch64' };

/** For each platform of a package: its compiler, undefined if there is none, and Debian's package with one. */
export function findPlatformCompilers() {
  return Promise.all(
    Object.entries(packagedProcessors).map(async ([arch, name]) => {
      const isOwn = arch === process.arch;
      return {
        platform: `linux-${arch}`,
        compiler: await findCompiler(isOwn ? undefined : [`${name}-linux-gnu-g++`]),
        debianPackage: isOwn ? 'g++' : `g++-${name.replace('_', '-')}-linux-gnu`,
      };
    }),
  );
}

/** The flags of every compilation. The headers come from npm packages. */
export function compilerFlags() {
  const { resolve } = createRequire(import.meta.url);
  const packageFolder = (name) => dirname(resolve(`${name}/package.json`));
  return [
    ...'-std=c++20 -O2 -fPIC -pthread -fno-exceptions -fvisibility=hidden -Wall -Wextra'.split(' '),
    ...'-DNAPI_VERSION=9 -DNODE_ADDON_API_DISABLE_CPP_EXCEPTIONS'.split(' '),
    '-DNODE_ADDON_API_ENABLE_MAYBE',
    // A worker thread that is being terminated cannot throw exceptions.
    '-DNODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS',
    ...['-isystem', join(packageFolder('node-api-headers'), 'include')],
    ...['-isystem', packageFolder('node-addon-api')],
    ...(process.env.CXXFLAGS?.split(/\s+/).filter(Boolean) ?? []),
  ];
}

/** Compiles and links an addon. `target` is written once it is complete. */
export async function compileAddon({ sources }, target, compiler, flags) {
  const units = listFiles(join(root, sources)).filter((file) => file.endsWith('.cc'));
  await compileUnits(sources, units, target, compiler, flags);
}

/** As `compileAddon`, for these source files. `name` is for errors. */
export async function compileUnits(name, units, target, compiler, flags) {
  const runCompiler = async (...args) => {
    const result = await run(compiler, [...flags, ...args]);
    if (result.code !== 0) throw toSetupError(`Compiling ${name}`, result);
  };
  const unfinished = `${target}.unfinished`;
  await rm(unfinished, { recursive: true, force: true });
  await mkdir(unfinished, { recursive: true });
  const objects = units.map((_, index) => join(unfinished, `${index}.o`));
  const waiting = units.entries();
  const compileWaiting = async () => {
    for (const [index, unit] of waiting) await runCompiler('-c', unit, '-o', objects[index]);
  };
  // One compiler for each processor, as far as a container has memory for them.
  const compilersInMemory = Math.ceil((process.constrainedMemory() || Infinity) / (512 << 20));
  const length = Math.min(availableParallelism(), compilersInMemory);
  await Promise.all(Array.from({ length }, compileWaiting));
  await runCompiler('-shared', ...objects, '-o', join(unfinished, 'whole'));
  await rename(join(unfinished, 'whole'), target);
  await rm(unfinished, { recursive: true });
}

/**
 * Prevents two builds of this folder from running at the same time. The lock is an abstract Unix
 * socket, which the kernel removes when the process ends.
 */
export async function whileLocked(build) {
  const name = `\0verbatim-setup-${createHash('sha256').update(root).digest('hex').slice(0, 32)}`;
  const server = createServer();
  const listen = () =>
    new Promise((resolve) => server.once('error', resolve).listen(name, resolve));
  for (let waited = false; (await listen())?.code === 'EADDRINUSE'; waited = true) {
    if (!waited) console.log('Waiting for another setup in this folder …');
    server.removeAllListeners();
    await sleep(200);
  }
  try {
    await build();
  } catch (error) {
    throw error.code === 'ENOSPC' ? fullDiskError() : error;
  } finally {
    server.close();
  }
}
