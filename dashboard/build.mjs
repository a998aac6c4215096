/**
 * Bundles the scripts and styles of the dashboard, and compresses them. `deploy/build-steps.mjs` and
 * `deploy/complete-package.mjs` call it; it is plain JavaScript, because nothing is compiled yet.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';

/**
 * `bundler` is the package `esbuild`, or in an installed package `esbuild-wasm`, which is slower, but the same for all
 * processors. Returns a warning if it fails, because all else works without the dashboard.
 */
export function buildDashboard(folder, bundler) {
  try {
    // Loaded here, because this file is imported before the packages are installed.
    bundle(folder, createRequire(import.meta.url)(bundler));
  } catch (error) {
    return `The dashboard was not built: ${error.message}\n`;
  }
}

function bundle(folder, { buildSync }) {
  const options = {
    absWorkingDir: import.meta.dirname,
    bundle: true,
    minify: true,
    target: ['chrome140', 'firefox133', 'safari18.2'],
    tsconfigRaw: {},
    logLevel: 'silent',
    write: false,
  };
  const { outputFiles } = buildSync({
    ...options,
    entryPoints: { main: 'main.ts', style: 'styles/all.css' },
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    format: 'esm',
    splitting: true,
    outdir: folder,
  });
  const boot = buildSync({ ...options, entryPoints: ['boot.ts'], format: 'iife' });

  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const { path, contents } of outputFiles) {
    writeFileSync(path, contents);
    writeFileSync(`${path}.br`, brotliCompressSync(contents));
    writeFileSync(`${path}.gz`, gzipSync(contents, { level: 9 }));
  }
  const manifest = {
    files: outputFiles.map(({ path }) => basename(path)),
    bootScript: boot.outputFiles[0].text.trim(),
  };
  // Written last: without it, the dashboard counts as not built.
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify(manifest));
}
