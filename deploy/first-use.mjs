/**
 * Completes an installed package when it is first used. Every command and application runs this file,
 * so it loads the code for that (`complete-package.mjs`) only when it is needed.
 */
import { existsSync } from 'node:fs';

const importCompilers = () => import('./complete-package.mjs');

/** False in a checkout, which `npm start` and `npm run build` compile. */
const isInstalled = import.meta.url.split('/').includes('node_modules');

/**
 * Runs a compiled program. An installed package is completed first: with addons if the program uses
 * them (`usesAddons`), which fails without a compiler only if it cannot do without (`needsAddons`).
 */
export async function runProgram(file, { usesAddons, needsAddons }) {
  // All programs need this property, so an older Node would end with a TypeError.
  if (import.meta.dirname === undefined) {
    console.error(`Verbatim needs Node.js 20.19 or later, and this is ${process.versions.node}.`);
    process.exit(3);
  }
  const program = new URL(`../out/${file}`, import.meta.url);
  try {
    if (isInstalled) {
      await compileJavaScript();
      if (usesAddons) await (await importCompilers()).compileMissingAddons(needsAddons);
    }
    if (existsSync(program)) await import(program);
    else {
      console.error('Verbatim is not built yet: run `npm start`, or `npm run build`.');
      process.exitCode = 3;
    }
  } catch (error) {
    const { SetupError } = await import('./addons.mjs');
    if (!(error instanceof SetupError)) throw error;
    console.error(error.message);
    process.exitCode = 3;
  }
}

export const hasJavaScript = () => existsSync(new URL('../out/package/node.js', import.meta.url));

/** Compiles TypeScript, unless there is JavaScript already. */
export async function compileJavaScript() {
  if (!hasJavaScript()) (await importCompilers()).compileSources();
}
