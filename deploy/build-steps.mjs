/** The steps of `setup.mjs`. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import {
  addonFile,
  addons,
  compileAddon,
  compilerFlags,
  compileUnits,
  findMissingHeaders,
  findPlatformCompilers,
  listFiles,
  requireCompiler,
  root,
  run,
  runOrFail,
  toSetupError,
  whileLocked,
} from './addons.mjs';
import { assetsFolder, productFolders, writeReleasedModules } from './build-layout.mjs';
import { bundles, leaveBundles, listModules, makeBundle, useBundle } from './bundles.mjs';
import { joinDeclarations } from './declarations.mjs';
import { requirePlatform, SetupError } from './requirements.mjs';

const modules = join(root, 'node_modules');
const stampFolder = join(modules, '.verbatim');
const out = join(root, 'out');
const compiledFolders = [...productFolders, 'test'];

const readJson = (file) => readFile(file, 'utf8').then(JSON.parse);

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
  const last = await readJson(file).catch(() => ({}));
  // Taken before the work, so that a source that changes meanwhile is built again the next time.
  const inputsHash = hashFiles(inputs(), ...settings);
  const areResultsIntact = hashFiles(results()) === last.resultsHash;
  const made = areResultsIntact && inputsHash === last.inputsHash ? last.made : [];
  if (targets.every((target) => made.includes(target))) return true;
  let warning;
  await step(title, async () => {
    warning = await work(areResultsIntact);
    if (warning === undefined) made.push(...targets);
    const resultsHash = hashFiles(results());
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
  const read = async (file) => (await readJson(file)).packages;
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
    await runOrFail('npm', ['ci', '--ignore-scripts', '--include=dev', ...retryFlags]);
  });
}

/**
 * tap generates its test class in node_modules on first use, and that run fails. So it is generated
 * here.
 */
async function runner() {
  const inputs = () => [join(modules, '@tapjs/test/package.json')];
  const results = () => [join(modules, '@tapjs/test/test-built/dist/esm/index.js')];
  const { tap } = await readJson(join(root, 'package.json'));
  await runIfChanged(
    'runner',
    'Preparing the test runner',
    { inputs, results, settings: tap.plugin },
    async () => {
      await runOrFail(join(modules, '.bin/tap'), ['build']);
    },
  );
}

async function native() {
  for (const addon of addons) await compileIfChanged(addon);
}

/**
 * Compiles the optional package with which Fabric's orderer reaches an HSM. Its install script would do that, but
 * needs Python, and downloads Node's headers.
 */
async function pkcs11() {
  const folder = createRequire(import.meta.url)
    .resolve.paths('pkcs11js')
    .map((parent) => join(parent, 'pkcs11js'))
    .find(existsSync);
  if (folder === undefined) {
    console.log(
      'Without an HSM: `npm install --ignore-scripts pkcs11js` adds the missing package.',
    );
    return;
  }
  const target = join(folder, 'build/Release/pkcs11.node');
  // These include the other sources.
  const units = ['dl', 'common', 'main'].map((name) => join(folder, `src/${name}.cpp`));
  const flags = [...compilerFlags(), '-w', '-fexceptions', '-I', join(folder, 'includes')];
  const files = {
    inputs: () => [join(folder, 'package.json')],
    results: () => [target],
    settings: [process.arch, ...flags],
  };
  await runIfChanged('pkcs11', 'Compiling pkcs11js', files, async () =>
    compileUnits('pkcs11js', units, target, await requireCompiler(), flags),
  );
}

/**
 * Compiles an addon for this machine, or with this compiler for a platform of the package. The latter has no symbols.
 * Its C++ library is not linked statically: that would need a newer C library than the addons do, and Node needs
 * the C++ library on every machine, too.
 */
async function compileIfChanged(addon, platform, compiler) {
  const target = join(root, addonFile(addon, platform));
  const stamp = platform ? `${addon.name}-${platform}` : addon.name;
  const inputs = () => {
    const files = listFiles(join(root, addon.sources));
    return [...files.filter((file) => /\.(cc|h)$/.test(file)), ...addon.headers];
  };
  const flags = [...compilerFlags(), ...(platform ? ['-s'] : [])];
  const settings = [process.arch, ...flags];
  const title = `Compiling ${relative(join(root, addon.folder), target)}`;
  await runIfChanged(stamp, title, { inputs, results: () => [target], settings }, async () =>
    compileAddon(addon, target, compiler ?? (await requireCompiler()), flags),
  );
}

/** Compiles the addons that a package contains. It is complete without them, but starts slower. */
async function packaged() {
  for (const header of findMissingHeaders()) console.log(`Without RDMA: ${header} is missing.`);
  for (const { platform, compiler, debianPackage } of await findPlatformCompilers()) {
    if (compiler === undefined) {
      console.log(`Without addons for ${platform}: the compiler ${debianPackage} was not found.`);
      continue;
    }
    for (const addon of addons) await compileIfChanged(addon, platform, compiler);
  }
}

/** The files of these projects, and of all to which they refer. */
async function withReferences(files) {
  const all = new Set(files);
  for (const file of all) {
    const { references = [] } = await readJson(file);
    for (const { path } of references) all.add(join(dirname(file), path));
  }
  return all;
}

/** Lists the files of these folders whose names match the pattern. */
const listSources = (folders, pattern) =>
  folders.flatMap((folder) => listFiles(join(root, folder))).filter((file) => pattern.test(file));

async function javascript(names) {
  const fileOf = (name) => join(root, 'projects', `${name}.json`);
  const unknown = names.find((name) => !existsSync(fileOf(name)));
  if (unknown) throw new SetupError(`There is no project "${unknown}" in projects/.`);
  const projects = await withReferences(names.map(fileOf));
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
  const inputs = () => [
    join(root, 'package-lock.json'),
    ...listSources(['projects'], /\.json$/),
    ...listSources([...compiledFolders, 'dashboard'], /(?<!\.d)\.ts$/),
  ];
  const results = () => listModules(out, compiledFolders);
  const targets = projects.map((file) => relative(root, file));
  const build = async (areResultsIntact) => {
    leaveBundles(out);
    for (const file of results()) {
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
  const inputs = () => [
    join(root, 'deploy/bundles.mjs'),
    join(root, 'deploy/requirements.mjs'),
    ...listModules(out, bundles[name].folders),
  ];
  const results = () => listFiles(join(out, 'bundles', name));
  const make = () => makeBundle(out, name);
  if (await runIfChanged(name, `Bundling the ${name}`, { inputs, results }, make))
    useBundle(out, name);
}

async function dashboard() {
  const folders = ['api/formats', 'api/pages', 'base', 'client', 'dashboard', 'ledger', 'proofs'];
  const inputs = () => [
    join(root, 'package-lock.json'),
    ...listSources(folders, /\.(ts|mjs|css)$/),
  ];
  const results = () => listFiles(assetsFolder(out));
  await runIfChanged('dashboard', 'Bundling the dashboard', { inputs, results }, async () =>
    (await import('../dashboard/build.mjs')).buildDashboard(assetsFolder(out), 'esbuild'),
  );
}

export async function runSteps() {
  const { positionals: named, values } = parseArgs({
    allowPositionals: true,
    // The tests of the distribution refer to all other projects.
    options: { project: { type: 'string', multiple: true, default: ['tests/distribution'] } },
  });
  const steps = { packages, runner, native, pkcs11, javascript, packaged };
  const unknown = named.find((name) => !Object.hasOwn(steps, name));
  if (unknown)
    throw new SetupError(`Unknown step "${unknown}". Steps: ${Object.keys(steps).join(', ')}.`);
  const chosen = Object.keys(steps).filter((name) =>
    named.length === 0 ? name !== 'packaged' : named.includes(name),
  );
  if (chosen.includes('native') || chosen.includes('packaged')) requirePlatform();
  await whileLocked(async () => {
    for (const name of chosen) await steps[name](values.project);
  });
}
