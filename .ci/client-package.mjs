/**
 * `node .ci/client-package.mjs FOLDER` writes the package `@verbatim-bft/client` into that folder, from the compiled
 * modules. The libraries of `@noble` are bundled, because as whole packages they would take it beyond 5 MB. It needs no others.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { joinDeclarations } from '../deploy/declarations.mjs';

const root = join(import.meta.dirname, '..');
const read = (path) => readFileSync(join(root, path), 'utf8');
const { version, license, engines, dependencies } = JSON.parse(read('package.json'));
const locked = JSON.parse(read('package-lock.json')).packages;
const versionsOf = (names) =>
  Object.fromEntries(names.map((name) => [name, locked[`node_modules/${name}`].version]));
const bundled = Object.keys(dependencies).filter((name) => name.startsWith('@noble/'));

const manifest = {
  name: '@verbatim-bft/client',
  version,
  description: 'The verifying client of Verbatim, for Node and browsers',
  license,
  type: 'module',
  engines,
  main: './node.js',
  types: './index.d.ts',
  exports: {
    '.': { types: './index.d.ts', browser: './browser.js', default: './node.js' },
    './package.json': './package.json',
  },
  devDependencies: versionsOf(bundled),
};

const folder = mkdtempSync(join(tmpdir(), 'verbatim-client-'));
try {
  for (const [platform, entry] of Object.entries({ node: 'client', browser: 'browser' }))
    await build({
      absWorkingDir: root,
      entryPoints: [`out/package/${entry}.js`],
      outfile: join(folder, `${platform}.js`),
      ...{ platform, bundle: true, format: 'esm' },
    });
  joinDeclarations(
    join(root, 'out/declarations'),
    ['package/client.d.ts'],
    join(folder, 'index.d.ts'),
  );
  const notices = bundled.map(
    (name) => `\n\nThis package contains ${name}:\n\n${read(`node_modules/${name}/LICENSE`)}`,
  );
  writeFileSync(join(folder, 'LICENSE'), read('LICENSE') + notices.join(''));
  writeFileSync(join(folder, 'README.md'), read('docs/applications.md'));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  execFileSync('npm', ['pack', '--silent', '--pack-destination', resolve(process.argv[2] ?? '.')], {
    cwd: folder,
    stdio: 'inherit',
  });
} finally {
  rmSync(folder, { recursive: true });
}
