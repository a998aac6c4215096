/**
 * Makes a release, installs its package like a user, and uses it: `npm run test:package`. If this machine
 * lacks a program that a release needs, the package comes from `npm pack`.
 *
 * Each installation is in an empty folder, with an empty home and without install scripts; by an
 * ordinary user if this runs as root. It must have exactly the dependencies that the release lists.
 * The package file is tried with the oldest and the newest Node that it supports, which come from npm, and the last commit is installed
 * from its git URL. Words after the command choose steps.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { version } from '../../out/base/version.js';
import { findFreeBasePort } from '../../out/cli/machine/addresses.js';
import { skipReason, tryRelease } from '../../out/test/package/release.js';

const here = dirname(fileURLToPath(import.meta.url));
const root = join(here, '../..');
const folder = mkdtempSync(join(tmpdir(), 'verbatim-package-'));
/** The user and group `nobody`. */
const user = process.getuid() === 0 ? { uid: 65_534, gid: 65_534 } : {};

function makeFolder(...path) {
  const made = join(folder, ...path);
  mkdirSync(made, { recursive: true });
  if (user.uid) chownSync(made, user.uid, user.gid);
  return made;
}

/** Runs a command and returns its output. Throws, with the output, if it fails. */
function run(command, args, options) {
  const result = spawnSync(command, args, { encoding: 'utf8', ...options });
  if (result.status === 0) return result.stdout;
  const line = [command, ...args].join(' ');
  throw new Error(
    `${line}\nfailed (${result.status ?? result.signal ?? result.error}):\n${result.stdout}${result.stderr}`,
  );
}

/** The major version of npm that comes with each of Node. One has the newest npm instead. */
const npmOfNode = { 12: 6, 24: 11, 26.6: 12, 26: 11 };

/** The folder with the programs `node` and `npm` of this major version of Node. */
function installNode(major) {
  const prefix = join(folder, `node${major}`);
  const packages = [`node-linux-${process.arch}@${major}`, `npm@${npmOfNode[major]}`];
  if (!existsSync(prefix)) run('npm', ['install', '--silent', '--prefix', prefix, ...packages]);
  return join(prefix, 'node_modules/.bin');
}

/** The packages below a folder, as `name@version`. */
function listInstalled(parent) {
  const manifests = /(^|\/)node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/;
  return readdirSync(parent, { recursive: true })
    .filter((path) => manifests.test(path))
    .map((path) => JSON.parse(readFileSync(join(parent, path), 'utf8')))
    .map(({ name, version }) => `${name}@${version}`);
}

/** Installs a package in a new folder, and compares its dependencies with `listed`, unless there is no release. */
async function install(title, major, { file, listed }, ...options) {
  const app = makeFolder(title, 'app');
  const home = makeFolder(title, 'home');
  const temporary = makeFolder(title, 'tmp');
  // Without the settings of this npm and of Verbatim. Certificates and proxies are kept.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(npm_|VERBATIM_|XDG_)/i.test(name),
  );
  const env = {
    ...Object.fromEntries(inherited),
    PATH: `${installNode(major)}:${process.env.PATH}`,
    HOME: home,
    TMPDIR: temporary,
    npm_config_ignore_scripts: 'true',
    npm_config_update_notifier: 'false',
    npm_config_cache: makeFolder('cache'),
    VERBATIM_BASE_PORT: String(await findFreeBasePort(4)),
  };
  const asUser = { cwd: app, env, encoding: 'utf8', ...user };
  const { status, stderr } = spawnSync('npm', ['install', '--prefix=.', ...options, file], asUser);
  assert.equal(status, 0, stderr);
  assert.doesNotMatch(stderr, /engine/i);
  const installed = listInstalled(app).filter((name) => !name.startsWith('@verbatim-bft/'));
  if (listed) assert.deepEqual(new Set(installed), new Set(listed));
  const use = (command, args, input = '') => run(command, args, { ...asUser, input });
  return { app, home, env, asUser, use };
}

async function tryPackage(title, major, source) {
  const { app, home, env, asUser, use } = await install(title, major, source);
  const verbatim = (...args) => use('node_modules/.bin/verbatim', args);

  // Without addons that load, and without a compiler.
  const addons = join(app, 'node_modules/@verbatim-bft/verbatim/rdma-binding/build');
  if (existsSync(addons)) renameSync(addons, `${addons}.away`);
  env.CXX = 'none';
  const rejected = spawnSync('node_modules/.bin/verbatim', ['network', 'up'], asUser);
  assert.match(rejected.stderr, /^The addons .*, glibc [\d.]+\), .*apt-get install g\+\+.*\n$/);
  if (rejected.status !== 3 || existsSync(join(home, '.local'))) throw new Error('it continued');
  delete env.CXX;
  if (existsSync(`${addons}.away`)) renameSync(`${addons}.away`, addons);

  expect(verbatim('--version'), version);
  try {
    expect(verbatim('network', 'up'), 'Ready: 1, 2, 3, 4');
    expect(verbatim('network', 'status'), 'ready');
    const url = `http://127.0.0.1:${env.VERBATIM_BASE_PORT}`;
    copyFileSync(join(here, 'dashboard.mjs'), join(app, 'dashboard.mjs'));
    expect(use('node', ['dashboard.mjs', url]), 'the dashboard has its script');
    const network = join(home, '.local/share/verbatim');
    for (const file of ['application.mts', 'application.cjs'])
      copyFileSync(join(here, file), join(app, file));
    // With the settings of a strict application, and without skipping the package's declarations.
    const flags =
      '--strict --exactOptionalPropertyTypes --module nodenext --target es2022 --types node';
    const typeRoots = join(root, 'node_modules/@types');
    use('node', [
      join(root, 'node_modules/typescript/bin/tsc'),
      ...flags.split(' '),
      '--typeRoots',
      typeRoots,
      'application.mts',
    ]);
    expect(use('node', ['application.mjs', url, network]), 'verified: block');
    expect(use('node', ['application.cjs']), 'Client');
    // For a browser. Fails if the package needs Node there.
    const bundlerArgs = ['--bundle', '--platform=browser', '--format=esm'];
    const page = "import { Client } from '@verbatim-bft/verbatim'; new Client({ orderers: [] });";
    expect(use(join(root, 'node_modules/.bin/esbuild'), bundlerArgs, page), 'Client = class');
  } finally {
    verbatim('network', 'down');
  }
}

function expect(output, text) {
  if (!output.includes(text)) throw new Error(`"${text}" is missing in the output:\n${output}`);
}

let [passed, failed] = [0, 0];
async function step(title, work) {
  const words = process.argv.slice(2);
  if (words.length > 0 && !words.some((word) => title.includes(word))) return;
  const begin = performance.now();
  try {
    await work();
    passed += 1;
    console.log(`ok     ${title}, ${((performance.now() - begin) / 1000).toFixed(0)} s`);
  } catch (error) {
    failed += 1;
    console.log(`FAILED ${title}\n${error.message}`);
  }
}

try {
  chownSync(folder, user.uid ?? process.getuid(), user.gid ?? process.getgid());
  let release;
  const lacking = skipReason();
  if (lacking) console.log(`skipped: npm run release, ${lacking}\n1 skipped`);
  await step('npm pack, in a release if possible', async () => {
    if (!lacking) {
      release = await tryRelease(join(folder, 'checkout'));
      return;
    }
    process.stdout.write(run('node', ['deploy/setup.mjs', 'packaged'], { cwd: root }));
    const name = run('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: root });
    release = { main: { file: join(folder, name.trim().split('\n').at(-1)) } };
  });
  const packageOf = (name) => {
    assert.ok(release, 'The step `npm pack` has made no package.');
    return release[name];
  };
  for (const major of ['26.6', '26']) {
    await step(`package file, Node ${major}`, () =>
      tryPackage(`file${major}`, major, packageOf('main')),
    );
  }
  for (const major of ['26.6', '26']) {
    await step(`global installation without a registry, Node ${major}`, async () => {
      const flags = ['--global', '--offline', `--cache=${makeFolder(`cache${major}`)}`];
      const { use } = await install(`global${major}`, major, packageOf('main'), ...flags);
      expect(use('bin/verbatim', ['--version']), version);
      expect(use('bin/orderer', ['version']), 'Version:');
    });
    if (!lacking)
      await step(`client, Node ${major}`, async () => {
        const { file, listed } = packageOf('client');
        const isCompiledIn = (name) => name.startsWith('@noble/');
        const source = { file, listed: listed.filter((name) => !isCompiledIn(name)) };
        const { app, use } = await install(`client${major}`, major, source);
        // esbuild names the source of each part in a comment.
        const code = readFileSync(
          join(app, 'node_modules/@verbatim-bft/client/browser.js'),
          'utf8',
        );
        const compiledIn = code.match(/(?<=^\/\/ node_modules\/)(@[^/]+\/)?[^/]+/gm);
        const names = listed.filter(isCompiledIn).map((name) => name.replace(/@[\d.]+$/, ''));
        assert.deepEqual(new Set(compiledIn), new Set(names));
        expect(use('node', ['-p', "require('@verbatim-bft/client').Client.name"]), 'Client');
      });
  }
  const gitSource = () => {
    // git reads no repository of another user.
    const clone = join(folder, 'verbatim.git');
    if (!existsSync(clone)) run('git', ['clone', '--quiet', '--bare', root, clone]);
    if (user.uid) run('chown', ['-R', `${user.uid}:${user.gid}`, clone]);
    return { file: `git+file://${clone}`, listed: release?.main.listed };
  };
  await step('git URL', () => tryPackage('git', 26, gitSource()));
  await step('git URL, npm 12', async () => {
    const { file } = gitSource();
    const { use } = await install('git-bare', '26.6', { file }, '--allow-git=root');
    assert.throws(() => use('node_modules/.bin/verbatim', ['--version']), /without that flag\.\n$/);
    await install('git-scripts', '26.6', gitSource(), '--allow-git=root', '--no-ignore-scripts');
  });
  for (const major of [12, 24]) {
    await step(`too old: Node ${major}`, () => {
      const env = { ...process.env, PATH: `${installNode(major)}:${process.env.PATH}` };
      const sentence = new RegExp(
        `^Verbatim needs Node.js 26.6 or later, and this is ${major}.*\n$`,
      );
      for (const command of [
        'deploy/bin/verbatim --version',
        'deploy/bin/orderer version',
        'node out/orderer/main.js --help',
        'npm start --silent',
      ])
        assert.match(
          spawnSync('sh', ['-c', command], { cwd: root, env }).stderr.toString(),
          sentence,
        );
    });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;
