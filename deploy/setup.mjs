#!/usr/bin/env node
/**
 * Installs packages and compiles the addons, TypeScript and the dashboard. `npm start` and
 * `npm test` run it first; it is plain JavaScript, because nothing is compiled yet. A step is
 * skipped if its inputs and results have not changed since it last succeeded.
 *
 *     node deploy/setup.mjs [packages] [runner] [native] [pkcs11] [javascript] [packaged]
 *
 * Default: all steps but the last, which compiles the addons for `npm pack`.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { assetsFolder, buildDashboard } from '../dashboard/build.mjs';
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
import { productFolders, writeReleasedModules } from './build-layout.mjs';
import { bundleExecutables, bundlesFolder } from './bundles.mjs';
import { joinDeclarations } from './declarations.mjs';

const modules = join(root, 'node_modules');
const stampFolder = join(modules, '.verbatim');
const sourceFolders = [...productFolders, 'test'];

async function hashFiles(files, ...settings) {
  const hash = createHash('sha256').update(JSON.stringify(settings));
  for (const file of files) {
    const bytes = await readFile(file).catch(() => undefined);
    hash.update(`\n${relative(root, file)} ${bytes?.length ?? 'missing'}\n`).update(bytes ?? '');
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

/** Runs `work` unless the inputs and results are the same as after the last success. */
async function runIfChanged(name, title, { inputs, results, settings = [] }, work) {
  const stamp = join(stampFolder, name);
  // Taken before the work, so that a source that changes meanwhile is built again the next time.
  const inputsHash = await hashFiles(await inputs(), ...settings);
  const digest = async () => `${inputsHash} ${await hashFiles(await results())}`;
  if ((await readFile(stamp, 'utf8').catch(() => '')) === (await digest())) return;
  await step(title, async () => {
    const note = await work();
    // A note is a warning. Without a stamp, the step runs again next time and repeats it.
    if (note === undefined) {
      await mkdir(stampFolder, { recursive: true });
      await writeFile(stamp, await digest());
    }
    return note;
  });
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

async function javascript() {
  const out = join(root, 'out');
  const publicTypes = join(root, 'package/index.d.ts');
  const inputs = async () => {
    const files = await Promise.all(sourceFolders.map((folder) => listFiles(join(root, folder))));
    const sources = files.flat().filter((file) => file.endsWith('.ts') && file !== publicTypes);
    return [join(root, 'tsconfig.json'), join(root, 'deploy/bundles.mjs'), ...sources];
  };
  const listCompiled = async () =>
    (await listFiles(out)).filter((file) => !file.startsWith(`${assetsFolder(out)}/`));
  const results = async () => [...(await listCompiled()), publicTypes];
  await runIfChanged('javascript', 'Compiling TypeScript', { inputs, results }, async () => {
    for (const file of await listCompiled()) {
      // The executables need their bundles until the compiler has replaced them.
      if (file.startsWith(`${bundlesFolder(out)}/`)) continue;
      const source = join(root, relative(out, file).replace(/\.js(\.map)?$/, '.ts'));
      if (!existsSync(source)) await rm(file, { force: true });
    }
    const result = await run(join(modules, '.bin/tsc'), []);
    writeReleasedModules(out);
    // 2: there are type errors, but JavaScript was written. `npm run check` fails on them.
    if (result.code === 2) return `${result.output.trimEnd()}\n`;
    if (result.code !== 0) throw toSetupError('tsc', result);
    const types = await run(join(modules, '.bin/tsc'), ['-p', 'package']);
    if (types.code !== 0) throw toSetupError('tsc -p package', types);
    joinDeclarations(join(out, 'declarations'), 'package/node.d.ts', publicTypes);
    return bundleExecutables(out);
  });
  await dashboard(out);
}

async function dashboard(out) {
  const inputs = async () => {
    const folders = ['api', 'base', 'client', 'dashboard', 'ledger', 'proofs'];
    const files = await Promise.all(folders.map((name) => listFiles(join(root, name))));
    const sources = files.flat().filter((file) => /\.(ts|mjs|css)$/.test(file));
    return [join(root, 'package-lock.json'), ...sources];
  };
  const results = () => listFiles(assetsFolder(out));
  await runIfChanged('dashboard', 'Bundling the dashboard', { inputs, results }, () =>
    buildDashboard(out),
  );
}

async function main() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major < 20 || (major === 20 && minor < 19)) {
    throw new SetupError(
      `Verbatim requires Node.js 20.19 or newer; this is ${process.versions.node}.`,
    );
  }
  const steps = { packages, runner, native, pkcs11, javascript, packaged };
  const named = process.argv.slice(2);
  const unknown = named.find((name) => !Object.hasOwn(steps, name));
  if (unknown)
    throw new SetupError(`Unknown step "${unknown}". Steps: ${Object.keys(steps).join(', ')}.`);
  const lock = await acquireLock();
  for (const [name, work] of Object.entries(steps)) {
    if (named.length === 0 ? name !== 'packaged' : named.includes(name)) await work();
  }
  lock.close();
}

main().catch((error) => {
  if (error.code === 'ENOSPC') error = toSetupError('', { output: 'ENOSPC' });
  console.error(error instanceof SetupError ? error.message : error);
  process.exit(1);
});
