/**
 * Completes an installed package when it is first used. Every command and application runs this file,
 * so it loads the code for that (`complete-package.mjs`) only when it is needed.
 */
import { existsSync } from 'node:fs';
import { requirePlatform, runChecked, SetupError } from './requirements.mjs';

const importCompilers = () => import('./complete-package.mjs');

/** False in a checkout, which `npm start` and `npm run build` compile. */
const isInstalled = import.meta.url.split('/').includes('node_modules');

/**
 * Runs a compiled program. An installed package is completed first: with addons if the program uses
 * them (`usesAddons`), which fails without a compiler only if it cannot do without (`needsAddons`).
 */
export function runProgram(file, { usesAddons, needsAddons }) {
  return runChecked(3, async () => {
    if (needsAddons) requirePlatform();
    if (isInstalled) {
      await compileJavaScript();
      if (usesAddons) await (await importCompilers()).compileMissingAddons(needsAddons);
    }
    const program = new URL(`../out/${file}`, import.meta.url);
    if (!existsSync(program))
      throw new SetupError('Verbatim is not built yet: run `npm start`, or `npm run build`.');
    await import(program);
  });
}

export const hasJavaScript = () => existsSync(new URL('../out/package/node.js', import.meta.url));

/** Compiles TypeScript, unless there is JavaScript already. */
export async function compileJavaScript() {
  if (!hasJavaScript()) (await importCompilers()).compileSources();
}
