/**
 * Joins the compiled modules of the executables into a few files in `out/bundles/`, because Node takes
 * longer to find and link hundreds of modules than to run them. Other packages are not included: they
 * stay in `node_modules/`, where tools can compare them with the list of dependencies.
 *
 * The compiled file of an executable is kept as `<name>.unbundled.js`, and its path gets a module that
 * checks the version of Node, and imports the bundle. All other compiled modules stay, for the library, the tests and the benchmarks.
 */
import { copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { listFiles } from './addons.mjs';
import { productFolders } from './build-layout.mjs';

const onlyInCommands = ['bench', 'cli', 'coordination', 'deploy', 'package'];

/**
 * Each is made on its own: code that entries share is split into further files, and each command is an entry.
 * `folders` have all modules that the bundle can contain.
 */
export const bundles = {
  orderers: {
    executables: ['orderer/main.js', 'fabric/main.js'],
    folders: productFolders.filter((folder) => !onlyInCommands.includes(folder)),
  },
  commands: { executables: ['deploy/cli.js'], folders: productFolders },
};

const executables = Object.values(bundles).flatMap((each) => each.executables);

/** The form in which orderers name a module that another thread loads. */
const threadModuleUrl = /new URL\('(\.[\w./-]+\.js)', import\.meta\.url\)/g;

/** `orderer/main.js` becomes `orderer-main`. */
const bundleNameOf = (module) => module.replace(/\.js$/, '').replaceAll('/', '-');
const unbundledOf = (file) => file.replace(/\.js$/, '.unbundled.js');

/** Where the compiled text of a module is. The compiler may have replaced the import of a bundle by a newer module. */
const moduleFileOf = (file) =>
  existsSync(unbundledOf(file)) &&
  existsSync(file) &&
  readFileSync(file, 'utf8').includes("'../bundles/")
    ? unbundledOf(file)
    : file;

/** The modules that the compiler has written to these folders of `out`. */
export function listModules(out, folders) {
  const files = folders.flatMap((name) => listFiles(join(out, name)));
  return files.filter((file) => /(?<!\.unbundled)\.js$/.test(file)).map(moduleFileOf);
}

/** Lets the executables load the single modules again, so that none runs a bundle of earlier code. */
export function leaveBundles(out) {
  for (const file of executables.map((module) => join(out, module))) {
    if (moduleFileOf(file) !== file) renameSync(unbundledOf(file), file);
    rmSync(unbundledOf(file), { force: true });
  }
}

export function useBundle(out, name) {
  for (const module of bundles[name].executables) {
    const file = join(out, module);
    if (moduleFileOf(file) !== file) continue;
    renameSync(file, unbundledOf(file));
    const [check, bundle] = ['requirements', bundleNameOf(module)].map(
      (each) => `'../bundles/${name}/${each}.js'`,
    );
    const lines = [
      `import { runChecked } from ${check};`,
      `runChecked(3, () => import(${bundle}));`,
    ];
    writeFileSync(file, `${lines.join('\n')}\n`);
  }
}

/** Returns a warning if it fails: esbuild's program is an optional package, and all works without it. */
export async function makeBundle(out, name) {
  const folder = join(out, 'bundles', name);
  rmSync(folder, { recursive: true, force: true });
  try {
    const threadModules = findThreadModules(out);
    const modules = [...bundles[name].executables, ...(name === 'orderers' ? threadModules : [])];
    await bundle(out, folder, modules, threadModules);
    // An image has only `out/`.
    copyFileSync(join(import.meta.dirname, 'requirements.mjs'), join(folder, 'requirements.js'));
  } catch (error) {
    return `The ${name} were not bundled, and start more slowly: ${error.message}\n`;
  }
}

function findThreadModules(out) {
  const modules = new Set();
  for (const file of listModules(out, bundles.orderers.executables.map(dirname))) {
    for (const [, path] of readFileSync(file, 'utf8').matchAll(threadModuleUrl))
      modules.add(relative(out, join(dirname(file), path)));
  }
  return modules;
}

function bundle(out, folder, modules, threadModules) {
  // Loaded here, because this file is imported before the packages are installed.
  const { build } = createRequire(import.meta.url)('esbuild');
  const load = ({ path }) => {
    const code = readFileSync(moduleFileOf(path), 'utf8');
    return { contents: relocate(relative(out, path), code, threadModules) };
  };
  return build({
    absWorkingDir: out,
    entryPoints: modules.map((module) => ({ in: `./${module}`, out: bundleNameOf(module) })),
    outdir: folder,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    // With these maps, stack traces name the lines of the TypeScript files.
    sourcemap: true,
    sourcesContent: false,
    tsconfigRaw: {},
    logLevel: 'silent',
    plugins: [{ name: 'relocate', setup: ({ onLoad }) => onLoad({ filter: /\.js$/ }, load) }],
  });
}

/**
 * In a bundle, `import.meta` describes the bundle. The result names the compiled module again, so that
 * it finds its files, and starts threads from their bundles.
 */
function relocate(module, code, threadModules) {
  const folder = dirname(module);
  // With brackets, so that the replacement of `import.meta.url` below leaves it as it is.
  const relocateThread = (text, path) =>
    threadModules.has(join(folder, path))
      ? `new URL('../orderers/${bundleNameOf(join(folder, path))}.js', import.meta['url'])`
      : text;
  return code
    .replaceAll(threadModuleUrl, relocateThread)
    .replaceAll('import.meta.url', `new URL('../../${module}', import.meta.url).href`)
    .replaceAll('import.meta.dirname', `(import.meta.dirname + '/../../${folder}')`);
}
