/**
 * Compiles what an installed package lacks (`first-use.mjs`). A package file has compiled JavaScript, and
 * addons for common machines. A package that was installed from git without install scripts has
 * neither, and other machines need addons of their own. npm installs no compiler then, and Node 20
 * cannot remove types, so `@swc/wasm-typescript` does that.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { buildDashboard } from '../dashboard/build.mjs';
import {
  acquireLock,
  addons,
  compileAddon,
  compilerFlags,
  findCompiler,
  root,
  SetupError,
} from './addons.mjs';
import { assetsFolder, productFolders, writeReleasedModules } from './build-layout.mjs';

const load = createRequire(import.meta.url);

/** Compiles TypeScript by removing the types, and bundles the dashboard. */
export function compileSources() {
  const out = join(root, 'out');
  try {
    const unfinished = mkdtempSync(`${out}-`);
    try {
      for (const folder of productFolders) {
        for (const file of readdirSync(join(root, folder), { recursive: true })) {
          if (file.endsWith('.ts') && !file.endsWith('.d.ts'))
            removeTypes(join(root, folder, file), join(unfinished, folder, file));
        }
      }
      writeReleasedModules(unfinished);
      const warning = buildDashboard(assetsFolder(unfinished));
      if (warning) console.error(warning.trimEnd());
      renameSync(unfinished, out);
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
  } catch (error) {
    if (existsSync(join(out, 'package/node.js'))) return; // another process was faster
    throw explain(error);
  }
}

function removeTypes(source, target) {
  const { transformSync } = load('@swc/wasm-typescript');
  const { code } = transformSync(readFileSync(source, 'utf8'), {
    mode: 'strip-only',
    module: true,
  });
  const imports = /(\bfrom |\bimport |\bimport\()'(\.[^']*)\.ts'/g;
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target.replace(/\.ts$/, '.js'), code.replace(imports, "$1'$2.js'"));
}

/**
 * Compiles the addons that cannot be loaded. Without a compiler, throws if the command needs them
 * (`isRequired`).
 */
export async function compileMissingAddons(isRequired) {
  const platform = `linux-${process.arch}`;
  const missing = addons.filter(
    ({ name }) => !canLoad(`#${name}`) && !canLoad(`#${name}/${platform}`),
  );
  if (missing.length === 0) return;
  const compiler = await findCompiler();
  if (compiler === undefined) {
    if (!isRequired) return;
    throw new SetupError(
      `Orderers need native addons. This package has none that load on this machine (${describeMachine()}), and there is no C++ compiler to build them. Install one, and type the command again:
  Debian, Ubuntu   apt-get install g++
  Fedora, RHEL     dnf install gcc-c++
  Alpine           apk add g++
The client library, and commands for orderers on other machines, work without them.`,
    );
  }
  console.error(`Compiling addons for this machine (${platform}), once. This takes two minutes …`);
  const lock = await acquireLock();
  try {
    for (const addon of missing) {
      if (canLoad(`#${addon.name}`)) continue; // another process was faster
      const target = join(root, addon.folder, `${addon.name}.node`);
      await compileAddon(addon, target, compiler, compilerFlags());
    }
  } catch (error) {
    throw explain(error);
  } finally {
    lock.close();
  }
}

/** Such as `linux-x64, glibc 2.31`: the package's addons are for glibc 2.34 and later. */
function describeMachine() {
  const { glibcVersionRuntime } = process.report.getReport().header;
  const library = glibcVersionRuntime === undefined ? 'musl' : `glibc ${glibcVersionRuntime}`;
  return `${process.platform}-${process.arch}, ${library}`;
}

function canLoad(name) {
  try {
    load(name);
    return true;
  } catch {
    return false;
  }
}

function explain(error) {
  return ['EACCES', 'EPERM', 'EROFS'].includes(error.code)
    ? new SetupError(
        `Verbatim has to be compiled once, and this user cannot write to ${root}. Run \`verbatim network status\` as the owner of that folder.`,
      )
    : error;
}
