/**
 * Joins the compiled modules of the executables into a few files in `out/bundles/`, because Node takes
 * longer to find and link hundreds of modules than to run them. Other packages are not included, so
 * that npm can update them.
 *
 * The compiled file of an executable is kept as `<name>.unbundled.js`, and its path gets an import of
 * the bundle. All other compiled modules stay, for the library, the tests and the benchmarks.
 */
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { listFiles } from './addons.mjs';

const orderers = ['orderer/main.js', 'fabric/main.js'];
const commandLine = 'deploy/cli.js';

/** The form in which orderers name a module that another thread loads. */
const threadModuleUrl = /new URL\('(\.[\w./-]+\.js)', import\.meta\.url\)/g;

/** `orderer/main.js` becomes `orderer-main`. */
const bundleNameOf = (module) => module.replace(/\.js$/, '').replaceAll('/', '-');

export const bundlesFolder = (out) => join(out, 'bundles');

/** Returns a warning if it fails: esbuild's program is an optional package, and all works without it. */
export async function bundleExecutables(out) {
  await rm(bundlesFolder(out), { recursive: true, force: true });
  try {
    const threadModules = await findThreadModules(out);
    // Separately: code that entries share is split into further files, and each command is an entry.
    await bundle(out, [...orderers, ...threadModules], threadModules);
    await bundle(out, [commandLine], threadModules);
  } catch (error) {
    return `The executables were not bundled, and start more slowly: ${error.message}\n`;
  }
  for (const module of [...orderers, commandLine]) {
    const file = join(out, module);
    await rename(file, file.replace(/\.js$/, '.unbundled.js'));
    await writeFile(file, `import '../bundles/${bundleNameOf(module)}.js';\n`);
  }
}

async function findThreadModules(out) {
  const modules = new Set();
  for (const folder of orderers.map(dirname)) {
    for (const file of await listFiles(join(out, folder))) {
      if (!file.endsWith('.js')) continue;
      for (const [, path] of (await readFile(file, 'utf8')).matchAll(threadModuleUrl))
        modules.add(relative(out, join(dirname(file), path)));
    }
  }
  return modules;
}

function bundle(out, modules, threadModules) {
  // Loaded here, because this file is imported before the packages are installed.
  const { build } = createRequire(import.meta.url)('esbuild');
  const load = async ({ path }) => ({
    contents: relocate(relative(out, path), await readFile(path, 'utf8'), threadModules),
  });
  return build({
    absWorkingDir: out,
    entryPoints: modules.map((module) => ({ in: `./${module}`, out: bundleNameOf(module) })),
    outdir: bundlesFolder(out),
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
      ? `new URL('./${bundleNameOf(join(folder, path))}.js', import.meta['url'])`
      : text;
  return code
    .replaceAll(threadModuleUrl, relocateThread)
    .replaceAll('import.meta.url', `new URL('../${module}', import.meta.url).href`)
    .replaceAll('import.meta.dirname', `(import.meta.dirname + '/../${folder}')`);
}
