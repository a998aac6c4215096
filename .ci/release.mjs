/**
 * `npm run release` writes the files of a release to `release/`: the npm package with addons for both
 * processors, the package of the client, a list of dependencies for each, the Helm chart, and their checksums. It publishes nothing.
 *
 * It builds in a new copy of the last commit, so that no file that git ignores, and no result of an earlier
 * build, gets into the package. `release/` is replaced only when all files are complete.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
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
  addonFile,
  addons,
  findMissingHeaders,
  findPlatformCompilers,
  root,
  runOrFail,
  whileLocked,
} from '../deploy/addons.mjs';
import { runChecked, SetupError } from '../deploy/requirements.mjs';

const chartFolder = 'deploy/helm/verbatim';
const releaseFolder = join(root, 'release');
/** The work of a run. It is beside `release/`, because a rename cannot cross file systems. */
const scratchFolder = join(root, '.release');
const namedFilesMax = 5;

const linesOf = (text) => text.split('\n').filter((line) => line !== '');

/** The text of a file of the project; empty if it does not exist. */
const read = (path) => (existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : '');

function nameFiles(files) {
  const more = files.length > namedFilesMax ? ` and ${files.length - namedFilesMax} more` : '';
  return `${files.slice(0, namedFilesMax).join(', ')}${more}`;
}

// Each of the following checks returns its objections, as sentences with cause and remedy.

async function checkCommitted() {
  const status = await runOrFail('git', ['status', '--porcelain', '--untracked-files']);
  const files = linesOf(status).map((line) => line.slice(3));
  return files.length === 0
    ? []
    : [`These files differ from the last commit: ${nameFiles(files)}. Commit or remove them.`];
}

async function checkTested(commit) {
  const remedy = 'Run it until no test fails and none is skipped.';
  const tree = read('.ci/passed-tree').trim();
  const isKnown =
    /^[0-9a-f]{40,64}$/.test(tree) &&
    spawnSync('git', ['cat-file', '-e', tree], { cwd: root }).status === 0;
  if (!isKnown) return [`\`.ci/run all\` has not passed in this checkout. ${remedy}`];
  const files = linesOf(await runOrFail('git', ['diff', '--name-only', tree, commit]));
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
  const missingHeaders = findMissingHeaders();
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

async function packPackage(source, target, platforms) {
  // `prepack` does this, too, but npm leaves it out for a user who has set `ignore-scripts`.
  const steps = ['packages', 'javascript', 'packaged', '--project=distribution'];
  await runOrFail('node', ['deploy/setup.mjs', ...steps], source);
  await runOrFail('npm', ['pack', '--ignore-scripts', '--pack-destination', target], source);
  const [file] = readdirSync(target);
  const packed = linesOf(await runOrFail('tar', ['--list', '--file', join(target, file)]));
  const missing = platforms
    .flatMap(({ platform }) => addons.map((addon) => addonFile(addon, platform)))
    .filter((addon) => !packed.includes(`package/${addon}`));
  if (missing.length > 0)
    throw new SetupError(`The package lacks ${nameFiles(missing)}. Check "files" in package.json.`);
}

/**
 * The list, in the format CycloneDX, of what the lock file has for a package with this manifest. npm gets a project
 * without tools for development, because `npm sbom --omit=dev` also omits each dependency that the product shares
 * with one of these tools.
 */
async function listDependencies(source, { devDependencies, ...manifest }) {
  // In the list, npm names the project after its folder.
  const folder = join(source, '../lists', manifest.name);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  for (const name of ['package-lock.json', '.npmrc'])
    copyFileSync(join(source, name), join(folder, name));
  const npm = (...args) => runOrFail('npm', [...args, '--package-lock-only'], folder);
  await npm('install', '--ignore-scripts', '--offline');
  return npm('sbom', '--sbom-format=cyclonedx');
}

/** Its `devDependencies` are compiled into the client's files, so its list must name them, too. */
async function readClientManifest(folder, { version }) {
  const file = join(folder, `verbatim-bft-client-${version}.tgz`);
  const args = ['--extract', '--to-stdout', '--file', file, 'package/package.json'];
  const manifest = JSON.parse(await runOrFail('tar', args));
  return { ...manifest, dependencies: manifest.devDependencies };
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

async function build(commit, manifest, platforms) {
  // A folder with a new name, because a compiler of a run that was killed may still write to the last one.
  mkdirSync(scratchFolder, { recursive: true });
  const work = mkdtempSync(`${scratchFolder}/`);
  const [source, target] = [join(work, 'verbatim'), join(work, 'release')];
  for (const folder of [source, target]) mkdirSync(folder);
  const archive = join(work, 'source.tar');
  await runOrFail('git', ['archive', '--output', archive, commit]);
  await runOrFail('tar', ['--extract', '--no-same-owner', '--file', archive], source);

  await packPackage(source, target, platforms);
  await runOrFail('node', ['.ci/client-package.mjs', target], source);
  await runOrFail('helm', ['package', chartFolder, '--destination', target], source);
  const lists = {
    verbatim: manifest,
    'verbatim-client': await readClientManifest(target, manifest),
  };
  for (const [name, each] of Object.entries(lists)) {
    const file = join(target, `${name}-${manifest.version}.cdx.json`);
    writeFileSync(file, await listDependencies(source, each));
  }
  writeChecksums(target);

  if (existsSync(releaseFolder)) renameSync(releaseFolder, join(work, 'replaced'));
  renameSync(target, releaseFolder);
}

async function main() {
  if (process.argv.length > 2) throw new SetupError('`npm run release` takes no arguments.');
  if (!existsSync(join(root, '.git')))
    throw new SetupError(`${root} is no git checkout. Make the release in a clone.`);
  const commit = (await runOrFail('git', ['rev-parse', 'HEAD'])).trim();
  const manifest = JSON.parse(read('package.json'));
  const { version } = manifest;
  const platforms = await findPlatformCompilers();
  const objections = [
    ...(await checkCommitted()),
    ...checkVersions(version),
    ...(await checkTested(commit)),
    ...checkTools(platforms),
  ];
  if (objections.length > 0)
    throw new SetupError(['No release was made.', ...objections].join('\n- '));

  await whileLocked(async () => {
    console.log(`Building version ${version} from commit ${commit.slice(0, 8)} …`);
    try {
      await build(commit, manifest, platforms);
    } finally {
      rmSync(scratchFolder, { recursive: true, force: true, maxRetries: 10 });
    }
  });
  for (const name of readdirSync(releaseFolder).sort()) console.log(`release/${name}`);
}

await runChecked(1, main);
