/**
 * Makes a release, installs its package like a user, and uses it: `npm run test:package`. If this machine
 * lacks a program that a release needs, the package comes from `npm pack`.
 *
 * Each installation is in an empty folder, with an empty home and without install scripts; by an
 * ordinary user if this runs as root. The package file is tried with Node 20 to 26, which come
 * from npm, and the last commit is installed from its git URL. Words after the command choose steps.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chownSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { version } from '../../out/base/version.js';
import { findFreeBasePort } from '../../out/cli/machine/ports.js';
import { skipReason, tryRelease } from '../../out/test/package/release.js';

const here = dirname(fileURLToPath(import.meta.url));
const root = join(here, '../..');
const folder = mkdtempSync(join(tmpdir(), 'verbatim-package-'));
const npm = execFileSync('npm', ['root', '--global'], { encoding: 'utf8' }).trim();
const npmProgram = join(npm, 'npm/bin/npm-cli.js');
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

/** The folder of the program `node` of this major version. */
function installNode(major) {
  const name = `node-linux-${process.arch}`;
  const prefix = join(folder, `node${major}`);
  run('npm', ['install', '--silent', '--prefix', prefix, `${name}@${major}`]);
  return join(prefix, 'node_modules', name, 'bin');
}

/** The program `esbuild`. */
function installBundler() {
  const prefix = join(folder, 'esbuild');
  run('npm', ['install', '--silent', '--prefix', prefix, 'esbuild']);
  return join(prefix, 'node_modules/.bin/esbuild');
}

async function tryPackage(title, source, nodeFolder) {
  const app = makeFolder(title, 'app');
  const home = makeFolder(title, 'home');
  const temporary = makeFolder(title, 'tmp');
  // Without the settings of this npm and of Verbatim. Certificates and proxies are kept.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(npm_|VERBATIM_|XDG_)/i.test(name),
  );
  const env = {
    ...Object.fromEntries(inherited),
    PATH: `${nodeFolder}:${process.env.PATH}`,
    HOME: home,
    TMPDIR: temporary,
    npm_config_ignore_scripts: 'true',
    npm_config_update_notifier: 'false',
    npm_config_cache: makeFolder('cache'),
    VERBATIM_BASE_PORT: String(await findFreeBasePort(4)),
  };
  const use = (command, args, input = '') => run(command, args, { cwd: app, env, input, ...user });
  const verbatim = (...args) =>
    use('node', [npmProgram, 'exec', '--no', '--', 'verbatim', ...args]);
  use('node', [npmProgram, 'install', source]);

  // Without addons that load, and without a compiler.
  const addons = join(app, 'node_modules/@verbatim-bft/verbatim/rdma-binding/build');
  if (existsSync(addons)) renameSync(addons, `${addons}.away`);
  env.CXX = 'none';
  const rejected = spawnSync(
    'node',
    [npmProgram, 'exec', '--no', '--', 'verbatim', 'network', 'up'],
    {
      cwd: app,
      env,
      encoding: 'utf8',
      ...user,
    },
  );
  expect(rejected.stderr, 'apt-get install g++');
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
    expect(use(installBundler(), bundlerArgs, page), 'Client = class');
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
  let file;
  const lacking = skipReason();
  if (lacking) console.log(`skipped: npm run release, ${lacking}\n1 skipped`);
  await step('npm pack, in a release if possible', async () => {
    if (!lacking) {
      file = await tryRelease(join(folder, 'checkout'));
      return;
    }
    process.stdout.write(run('node', ['deploy/setup.mjs', 'packaged'], { cwd: root }));
    const name = run('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: root });
    file = join(folder, name.trim().split('\n').at(-1));
  });
  for (const major of [20, 22, 24, 26]) {
    await step(`package file, Node ${major}`, async () => {
      if (file === undefined) throw new Error('The step `npm pack` has made no package.');
      await tryPackage(`file${major}`, file, installNode(major));
    });
  }
  await step('git URL, Node 20', async () => {
    // git reads no repository of another user.
    const clone = join(folder, 'verbatim.git');
    run('git', ['clone', '--quiet', '--bare', root, clone]);
    if (user.uid) run('chown', ['-R', `${user.uid}:${user.gid}`, clone]);
    await tryPackage('git', `git+file://${clone}`, installNode(20));
  });
} finally {
  rmSync(folder, { recursive: true, force: true });
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed > 0 ? 1 : 0;
