/**
 * `npm run release` writes the files of a release to `release/`: the npm package with addons for both
 * processors, the package of the client, the Helm chart, the list of dependencies, and their checksums. It publishes nothing.
 *
 * It builds in a new copy of the last commit, so that no file that git ignores, and no result of an earlier
 * build, gets into the package. `release/` is replaced only when all files are complete.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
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
import { join } from 'node:path';
import {
  acquireLock,
  addons,
  findPlatformCompilers,
  root,
  SetupError,
  toSetupError,
} from '../deploy/addons.mjs';

const chartFolder = 'deploy/helm/verbatim';
const releaseFolder = join(root, 'release');
/** The work of a run. It is beside `release/`, because a rename cannot cross file systems. */
const scratchFolder = join(root, '.release');
const namedFilesMax = 5;

/** Runs a command, and returns its standard output. Throws if it fails. */
function outputOf(command, args, cwd = root) {
  const result = spawnSync(command, args, { cwd, encoding: 'utf8', maxBuffer: 64 << 20 });
  if (result.status === 0) return result.stdout;
  const output = result.error?.message ?? result.stdout + result.stderr;
  throw toSetupError(`${command} ${args[0]}`, { code: result.status ?? result.signal, output });
}

const linesOf = (text) => text.split('\n').filter((line) => line !== '');

/** The text of a file of the project; empty if it does not exist. */
const read = (path) => (existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : '');

function nameFiles(files) {
  const more = files.length > namedFilesMax ? ` and ${files.length - namedFilesMax} more` : '';
  return `${files.slice(0, namedFilesMax).join(', ')}${more}`;
}

// Each of the following checks returns its objections, as sentences with cause and remedy.

function checkCommitted() {
  const status = outputOf('git', ['status', '--porcelain', '--untracked-files']);
  const files = linesOf(status).map((line) => line.slice(3));
  return files.length === 0
    ? []
    : [`These files differ from the last commit: ${nameFiles(files)}. Commit or remove them.`];
}

function checkTested(commit) {
  const remedy = 'Run it until no test fails and none is skipped.';
  const tree = read('.ci/passed-tree').trim();
  const isKnown =
    /^[0-9a-f]{40,64}$/.test(tree) &&
    spawnSync('git', ['cat-file', '-e', tree], { cwd: root }).status === 0;
  if (!isKnown) return [`\`.ci/run all\` has not passed in this checkout. ${remedy}`];
  const files = linesOf(outputOf('git', ['diff', '--name-only', tree, commit]));
  return files.length === 0
    ? []
    : [`\`.ci/run all\` passed for a tree that differs in ${nameFiles(files)}. ${remedy}`];
}

function checkVersions(version) {
  const chart = read(`${chartFolder}/Chart.yaml`);
  const patterns = [
    [`\`version\` in ${chartFolder}/Chart.yaml`, chart, /^version: "?([^"\s]+)/m],
    [`\`appVersion\` in ${chartFolder}/Chart.yaml`, chart, /^appVersion: "?([^"\s]+)/m],
    ['the first heading `## VERSION` of CHANGELOG.md', read('CHANGELOG.md'), /^## (\S+)/m],
  ];
  return patterns.flatMap(([place, text, pattern]) => {
    const found = pattern.exec(text)?.[1] ?? 'missing';
    return found === version
      ? []
      : `package.json has the version ${version}, but ${place} is ${found}. Make them equal.`;
  });
}

function checkTools(platforms) {
  const missingHeaders = addons
    .flatMap(({ headers }) => headers)
    .filter((header) => !existsSync(header));
  return [
    ...platforms
      .filter(({ compiler }) => compiler === undefined)
      .map(
        ({ platform, debianPackage }) =>
          `The addons for ${platform} would be missing, because their compiler was not found. Install it (Debian: apt-get install ${debianPackage}).`,
      ),
    missingHeaders.length > 0 &&
      `The addons would lack RDMA, because these headers are missing: ${nameFiles(missingHeaders)}. Install them (Debian: apt-get install libibverbs-dev librdmacm-dev).`,
    spawnSync('helm', ['version']).status !== 0 &&
      'The chart cannot be packed, because `helm` was not found. Install Helm.',
  ].filter((objection) => objection !== false);
}

function packPackage(source, target, platforms) {
  // `prepack` does this, too, but npm leaves it out for a user who has set `ignore-scripts`.
  outputOf(
    'node',
    ['deploy/setup.mjs', 'packages', 'javascript', 'packaged', '--project=distribution'],
    source,
  );
  outputOf('npm', ['pack', '--ignore-scripts', '--pack-destination', target], source);
  const [file] = readdirSync(target);
  const packed = linesOf(outputOf('tar', ['--list', '--file', join(target, file)]));
  const missing = platforms
    .flatMap(({ platform }) =>
      addons.map(({ folder, name }) => `${folder}/${platform}/${name}.node`),
    )
    .filter((addon) => !packed.includes(`package/${addon}`));
  if (missing.length > 0)
    throw new SetupError(`The package lacks ${nameFiles(missing)}. Check "files" in package.json.`);
}

/**
 * In the format CycloneDX. This changes the copy: it removes the tools for development from the lock file, because
 * `npm sbom --omit=dev` also omits each dependency that the product shares with one of these tools.
 */
function listDependencies(source) {
  const npm = (...args) => outputOf('npm', [...args, '--loglevel=error'], source);
  npm('pkg', 'delete', 'devDependencies');
  npm('install', '--package-lock-only', '--ignore-scripts', '--prefer-offline');
  return npm('sbom', '--package-lock-only', '--sbom-format=cyclonedx');
}

function writeChecksums(folder) {
  const lines = readdirSync(folder)
    .sort()
    .map((name) => {
      const hash = createHash('sha256').update(readFileSync(join(folder, name)));
      return `${hash.digest('hex')}  ${name}\n`;
    });
  writeFileSync(join(folder, 'SHA256SUMS'), lines.join(''));
}

function build(commit, version, platforms) {
  // A folder with a new name, because a compiler of a run that was killed may still write to the last one.
  mkdirSync(scratchFolder, { recursive: true });
  const work = mkdtempSync(`${scratchFolder}/`);
  // In the list of dependencies, npm names the project after its folder.
  const [source, target] = [join(work, 'verbatim'), join(work, 'release')];
  for (const folder of [source, target]) mkdirSync(folder);
  outputOf('git', ['archive', '--output', join(work, 'source.tar'), commit]);
  outputOf('tar', ['--extract', '--no-same-owner', '--file', join(work, 'source.tar')], source);

  packPackage(source, target, platforms);
  outputOf('node', ['.ci/client-package.mjs', target], source);
  outputOf('helm', ['package', chartFolder, '--destination', target], source);
  writeFileSync(join(target, `verbatim-${version}.cdx.json`), listDependencies(source));
  writeChecksums(target);

  if (existsSync(releaseFolder)) renameSync(releaseFolder, join(work, 'replaced'));
  renameSync(target, releaseFolder);
}

async function main() {
  if (process.argv.length > 2) throw new SetupError('`npm run release` takes no arguments.');
  if (!existsSync(join(root, '.git')))
    throw new SetupError(`${root} is no git checkout. Make the release in a clone.`);
  const commit = outputOf('git', ['rev-parse', 'HEAD']).trim();
  const { version } = JSON.parse(read('package.json'));
  const platforms = await findPlatformCompilers();
  const objections = [
    ...checkCommitted(),
    ...checkVersions(version),
    ...checkTested(commit),
    ...checkTools(platforms),
  ];
  if (objections.length > 0)
    throw new SetupError(['No release was made.', ...objections].join('\n- '));

  const lock = await acquireLock();
  console.log(`Building version ${version} from commit ${commit.slice(0, 8)} …`);
  try {
    build(commit, version, platforms);
  } finally {
    rmSync(scratchFolder, { recursive: true, force: true, maxRetries: 10 });
    lock.close();
  }
  for (const name of readdirSync(releaseFolder).sort()) console.log(`release/${name}`);
}

main().catch((error) => {
  if (error.code === 'ENOSPC') error = toSetupError('', { output: 'ENOSPC' });
  console.error(error instanceof SetupError ? error.message : error);
  process.exit(1);
});
