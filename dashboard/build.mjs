/**
 * Bundles the scripts and styles of the dashboard, and compresses them. `deploy/setup.mjs` and
 * `deploy/complete-package.mjs` call it; it is plain JavaScript, because nothing is compiled yet.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { brotliCompressSync, gzipSync } from 'node:zlib';

/** Returns a warning if it fails: esbuild's program is an optional package, and all else works without it. */
export function buildDashboard(folder) {
  try {
    bundle(folder);
  } catch (error) {
    return `The dashboard was not built: ${error.message}\n`;
  }
}

function bundle(folder) {
  // Loaded here, because this file is imported before the packages are installed.
  const { buildSync } = createRequire(import.meta.url)('esbuild');
  const options = {
    absWorkingDir: import.meta.dirname,
    bundle: true,
    minify: true,
    target: ['es2023', 'chrome123', 'firefox124', 'safari17.5'],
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
