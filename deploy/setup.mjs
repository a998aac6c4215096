#!/usr/bin/env node
/**
 * Installs packages and compiles the addons, TypeScript and the dashboard. `npm start` and
 * `npm test` run it first; it is plain JavaScript, because nothing is compiled yet. A step is
 * skipped if its inputs and results have not changed since it last succeeded.
 *
 *     node deploy/setup.mjs [packages] [runner] [native] [pkcs11] [javascript] [packaged] [--project NAME]...
 *
 * Default: all steps but the last, which compiles the addons for `npm pack`. With `--project`, the step
 * `javascript` builds only those files of `projects/`, such as `core` or `tests/core`, and what they refer to.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import {
  acquireLock,
  addons,
  compileAddon,
  compilerFlags,
  compileUnits,
  findCompiler,
  findPlatformCompilers,
  listFiles,
  noCompiler,
  root,
  run,
  SetupError,
  toSetupError,
} from './addons.mjs';
import { assetsFolder, productFolders, writeReleasedModules } from './build-layout.mjs';
import { bundles, leaveBundles, listModules, makeBundle, useBundle } from './bundles.mjs';
import { joinDeclarations } from './declarations.mjs';

const modules = join(root, 'node_modules');
const stampFolder = join(modules, '.verbatim');
const out = join(root, 'out');
const compiledFolders = [...productFolders, 'test'];

function hashFiles(files, ...settings) {
  const hash = createHash('sha256').update(JSON.stringify(settings));
  for (const file of files) {
    const bytes = existsSync(file) ? readFileSync(file) : undefined;
    // A module is the same whether or not an executable's bundle stands in its place.
    const name = relative(root, file).replace('.unbundled.js', '.js');
    hash.update(`\n${name} ${bytes?.length ?? 'missing'}\n`).update(bytes ?? '');
  }
  return hash.digest('hex');
}

/**
 * Runs `work`, and prints its title and duration. On a terminal, the duration is updated while it
 * runs.
 */
async function step(title, work) {
  const begin = performance.now();
  const seconds = () => `${((performance.now() - begin) / 1000).toFixed(1)} s`;
  process.stdout.write(`${title} … `);
  const timer = process.stdout.isTTY
    ? setInterval(() => process.stdout.write(`\r${title} … ${seconds()} `), 500)
    : undefined;
  try {
    const note = await work();
    process.stdout.write(
      `${process.stdout.isTTY ? `\r${title} … ` : ''}${seconds()}\n${note ?? ''}`,
    );
  } catch (error) {
    process.stdout.write('\n');
    throw error;
  } finally {
    clearInterval(timer);
  }
}

/**
 * Runs `work` unless the inputs and results are the same as after its last run, and it has made these `targets` from
 * them. `work` learns whether the results are the same, and returns a warning if it does not succeed. Then this
 * function returns false, and the step is repeated the next time.
 */
async function runIfChanged(
  name,
  title,
  { inputs, results, settings = [], targets = [name] },
  work,
) {
  const file = join(stampFolder, `${name}.json`);
  const last = await readFile(file, 'utf8')
    .then(JSON.parse)
    .catch(() => ({}));
  // Taken before the work, so that a source that changes meanwhile is built again the next time.
  const inputsHash = hashFiles(await inputs(), ...settings);
  const areResultsIntact = hashFiles(await results()) === last.resultsHash;
  const made = areResultsIntact && inputsHash === last.inputsHash ? last.made : [];
  if (targets.every((target) => made.includes(target))) return true;
  let warning;
  await step(title, async () => {
    warning = await work(areResultsIntact);
    if (warning === undefined) made.push(...targets);
    const resultsHash = hashFiles(await results());
    await mkdir(stampFolder, { recursive: true });
    await writeFile(file, JSON.stringify({ inputsHash, resultsHash, made }));
    return warning;
  });
  return warning === undefined;
}

/**
 * True if the list of installed packages, which npm writes when it has finished, matches the lock
 * file.
 */
async function arePackagesInstalled() {
  const read = async (file) => JSON.parse(await readFile(file, 'utf8')).packages;
  const locked = await read(join(root, 'package-lock.json'));
  const installed = await read(join(modules, '.package-lock.json')).catch(() => ({}));
  return Object.entries(locked).every(([place, { version, integrity, optional }]) => {
    const found = installed[place];
    if (place === '' || (found === undefined && optional)) return true;
    return found?.version === version && found.integrity === integrity;
  });
}

async function packages() {
  if (await arePackagesInstalled()) return;
  // Four retries within 15 s. With its default settings, npm needs over a minute to report a
  // missing network.
  const retryFlags = [
    '--fetch-retries=4',
    '--fetch-retry-factor=2',
    '--fetch-retry-mintimeout=1000',
  ];
  await step('Installing npm packages', async () => {
    const args = ['ci', '--ignore-scripts', '--include=dev', ...retryFlags];
    const result = await run('npm', args).catch((error) => {
      throw error.code === 'ENOENT'
        ? new SetupError('npm was not found. Install Node.js with npm.')
        : error;
    });
    if (result.code !== 0) throw toSetupError('npm ci', result);
  });
}

/**
 * tap generates its test class in node_modules on first use, and that run fails. So it is generated
 * here.
 */
async function runner() {
  const inputs = async () => [join(modules, '@tapjs/test/package.json')];
  const results = async () => [join(modules, '@tapjs/test/test-built/dist/esm/index.js')];
  const { tap } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  await runIfChanged(
    'runner',
    'Preparing the test runner',
    { inputs, results, settings: tap.plugin },
    async () => {
      const result = await run(join(modules, '.bin/tap'), ['build']);
      if (result.code !== 0) throw toSetupError('tap build', result);
    },
  );
}

async function native() {
  for (const addon of addons) {
    const target = join(root, addon.folder, `${addon.name}.node`);
    await compileIfChanged(addon.name, addon, target, [], requireCompiler);
  }
}

async function requireCompiler() {
  const compiler = await findCompiler();
  if (compiler === undefined) throw new SetupError(noCompiler);
  return compiler;
}

/**
 * Compiles the optional package with which Fabric's orderer reaches an HSM. Its install script would do that, but
 * needs Python, and downloads Node's headers.
 */
async function pkcs11() {
  const manifest = findPackage('pkcs11js');
  if (manifest === undefined) {
    console.log(
      'Without an HSM: `npm install --ignore-scripts pkcs11js` adds the missing package.',
    );
    return;
  }
  const folder = dirname(manifest);
  const target = join(folder, 'build/Release/pkcs11.node');
  // These include the other sources.
  const units = ['dl', 'common', 'main'].map((name) => join(folder, `src/${name}.cpp`));
  const flags = [...compilerFlags(), '-w', '-fexceptions', '-I', join(folder, 'includes')];
  const files = {
    inputs: async () => [manifest],
    results: async () => [target],
    settings: [process.arch, ...flags],
  };
  await runIfChanged('pkcs11', 'Compiling pkcs11js', files, async () =>
    compileUnits('pkcs11js', units, target, await requireCompiler(), flags),
  );
}

/** The path of its `package.json`; undefined if the package is not installed. */
function findPackage(name) {
  try {
    return createRequire(import.meta.url).resolve(`${name}/package.json`);
  } catch {
    return undefined;
  }
}

/** Compiles an addon with the compiler that `selectCompiler` returns, unless nothing has changed. */
async function compileIfChanged(stamp, addon, target, extraFlags, selectCompiler) {
  const inputs = async () => {
    const files = await listFiles(join(root, addon.sources));
    return [...files.filter((file) => /\.(cc|h)$/.test(file)), ...addon.headers];
  };
  const flags = [...compilerFlags(), ...extraFlags];
  const settings = [process.arch, ...flags];
  const title = `Compiling ${relative(join(root, addon.folder), target)}`;
  await runIfChanged(stamp, title, { inputs, results: async () => [target], settings }, async () =>
    compileAddon(addon, target, await selectCompiler(), flags),
  );
}

/**
 * Without symbols. The C++ library is not linked statically: it would need a newer C library than the
 * addons do. Node needs it on every machine, too.
 */
const packageFlags = ['-s'];

/** Compiles the addons that a package contains. It is complete without them, but starts slower. */
async function packaged() {
  for (const header of addons.flatMap(({ headers }) => headers)) {
    if (!existsSync(header)) console.log(`Without RDMA: ${header} is missing.`);
  }
  for (const { platform, compiler, debianPackage } of await findPlatformCompilers()) {
    if (compiler === undefined) {
      console.log(`Without addons for ${platform}: the compiler ${debianPackage} was not found.`);
      continue;
    }
    for (const addon of addons) {
      const target = join(root, addon.folder, platform, `${addon.name}.node`);
      const stamp = `${addon.name}-${platform}`;
      await compileIfChanged(stamp, addon, target, packageFlags, () => compiler);
    }
  }
}

/** The files of these projects, and of all to which they refer. */
function withReferences(files) {
  const all = new Set(files);
  for (const file of all) {
    const { references = [] } = JSON.parse(readFileSync(file, 'utf8'));
    for (const { path } of references) all.add(join(dirname(file), path));
  }
  return all;
}

/** Lists the files of these folders whose names match the pattern. */
async function listSources(folders, pattern) {
  const files = await Promise.all(folders.map((folder) => listFiles(join(root, folder))));
  return files.flat().filter((file) => pattern.test(file));
}

async function javascript(names) {
  const fileOf = (name) => join(root, 'projects', `${name}.json`);
  const unknown = names.find((name) => !existsSync(fileOf(name)));
  if (unknown) throw new SetupError(`There is no project "${unknown}" in projects/.`);
  const projects = withReferences(names.map(fileOf));
  const isCompiled = await compile([...projects]);
  if (!projects.has(fileOf('distribution'))) return;
  if (isCompiled) {
    const types = join(root, 'package/index.d.ts');
    joinDeclarations(
      join(out, 'declarations'),
      ['package/client.d.ts', 'package/node.d.ts'],
      types,
    );
  }
  for (const name of Object.keys(bundles)) await bundle(name);
  await dashboard();
}

/** The compiler itself finds out which files depend on a change. It does not notice changes of its results. */
function compile(projects) {
  const inputs = async () => [
    join(root, 'package-lock.json'),
    ...(await listSources(['projects'], /(?<!ceilings)\.json$/)),
    ...(await listSources([...compiledFolders, 'dashboard'], /(?<!\.d)\.ts$/)),
  ];
  const results = () => listModules(out, compiledFolders);
  const targets = projects.map((file) => relative(root, file));
  const build = async (areResultsIntact) => {
    leaveBundles(out);
    for (const file of await results()) {
      if (existsSync(join(root, relative(out, file).replace(/js$/, 'ts')))) continue;
      for (const each of [file, `${file}.map`]) await rm(each, { force: true });
    }
    if (!areResultsIntact) await rm(join(out, 'projects'), { recursive: true, force: true });
    const result = await run(join(modules, '.bin/tsc'), ['--build', ...projects]);
    writeReleasedModules(out);
    if (result.code === 0) return;
    // JavaScript is written in spite of type errors. `npm run check` fails on them.
    if (/: error TS\d+: /.test(result.output)) return `${result.output.trimEnd()}\n`;
    throw toSetupError('tsc', result);
  };
  return runIfChanged('javascript', 'Compiling TypeScript', { inputs, results, targets }, build);
}

async function bundle(name) {
  const inputs = async () => [
    join(root, 'deploy/bundles.mjs'),
    ...(await listModules(out, bundles[name].folders)),
  ];
  const results = () => listFiles(join(out, 'bundles', name));
  const make = () => makeBundle(out, name);
  if (await runIfChanged(name, `Bundling the ${name}`, { inputs, results }, make))
    useBundle(out, name);
}

async function dashboard() {
  const folders = ['api/formats', 'api/pages', 'base', 'client', 'dashboard', 'ledger', 'proofs'];
  const inputs = async () => [
    join(root, 'package-lock.json'),
    ...(await listSources(folders, /\.(ts|mjs|css)$/)),
  ];
  const results = () => listFiles(assetsFolder(out));
  await runIfChanged('dashboard', 'Bundling the dashboard', { inputs, results }, async () =>
    (await import('../dashboard/build.mjs')).buildDashboard(assetsFolder(out)),
  );
}

async function main() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major < 20 || (major === 20 && minor < 19)) {
    throw new SetupError(
      `Verbatim requires Node.js 20.19 or newer; this is ${process.versions.node}.`,
    );
  }
  const { positionals: named, values } = parseArgs({
    allowPositionals: true,
    // The tests of the distribution refer to all other projects.
    options: { project: { type: 'string', multiple: true, default: ['tests/distribution'] } },
  });
  const steps = { packages, runner, native, pkcs11, javascript, packaged };
  const unknown = named.find((name) => !Object.hasOwn(steps, name));
  if (unknown)
    throw new SetupError(`Unknown step "${unknown}". Steps: ${Object.keys(steps).join(', ')}.`);
  const lock = await acquireLock();
  for (const [name, work] of Object.entries(steps)) {
    if (named.length === 0 ? name !== 'packaged' : named.includes(name)) await work(values.project);
  }
  lock.close();
}

main().catch((error) => {
  if (error.code === 'ENOSPC') error = toSetupError('', { output: 'ENOSPC' });
  console.error(error instanceof SetupError ? error.message : error);
  process.exit(1);
});
