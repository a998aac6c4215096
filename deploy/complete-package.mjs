/**
 * Compiles what an installed package lacks (`first-use.mjs`). A package file has compiled JavaScript, and
 * addons for common machines. A package that was installed from git without install scripts has
 * neither, and other machines need addons of their own. The package has no TypeScript compiler, and
 * Node 20 cannot remove types, so `@swc/wasm-typescript` does that.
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
  addonFile,
  addons,
  compileAddon,
  compilerFlags,
  findCompiler,
  requireCompiler,
  root,
  whileLocked,
} from './addons.mjs';
import { assetsFolder, productFolders, writeReleasedModules } from './build-layout.mjs';
import { isSuitablePlatform, SetupError } from './requirements.mjs';

const load = createRequire(import.meta.url);

/** Compiles TypeScript by removing the types, and bundles the dashboard. */
export function compileSources() {
  if (!canLoad('@swc/wasm-typescript'))
    throw new SetupError(
      'Verbatim was installed without its dependencies, as npm 12 does from a git URL with --ignore-scripts, so install it again without that flag.',
    );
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
      const warning = buildDashboard(assetsFolder(unfinished), 'esbuild-wasm');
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
 * Compiles the addons that cannot be loaded. Where that is impossible, it throws only if the command needs
 * them (`isRequired`).
 */
export async function compileMissingAddons(isRequired) {
  const platform = `linux-${process.arch}`;
  const isMissing = ({ name }) => !canLoad(`#${name}`) && !canLoad(`#${name}/${platform}`);
  if (!addons.some(isMissing)) return;
  if (!isRequired && !(isSuitablePlatform() && (await findCompiler()))) return;
  const compiler = await requireCompiler();
  console.error(`Compiling addons for this machine (${platform}), once. This takes two minutes …`);
  await whileLocked(async () => {
    // Another process may have been faster.
    for (const addon of addons.filter(isMissing))
      await compileAddon(addon, join(root, addonFile(addon)), compiler, compilerFlags());
  }).catch((error) => {
    throw explain(error);
  });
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
