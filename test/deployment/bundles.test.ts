/** The executables, as `deploy/bundles.mjs` leaves them in `out/`. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { version } from '../../base/version.ts';
import { root, sources } from '../support/sources.ts';

const executables = ['deploy/cli.js', 'orderer/main.js', 'fabric/main.js'];

/** A copy of the build that has the executables and their bundles, and no other module. */
function copyBundles(t: Test): string {
  const folder = t.testdir();
  mkdirSync(join(folder, 'out'));
  for (const name of ['node_modules', 'native', 'rdma-binding'])
    symlinkSync(join(root, name), join(folder, name));
  for (const path of ['package.json', 'out/bundles', ...executables.map((file) => `out/${file}`)])
    cpSync(join(root, path), join(folder, path), { recursive: true });
  return folder;
}

const run = (folder: string, ...args: string[]) =>
  spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8', input: '' });

t.test('bundles: the executables load none of the single modules', async (t) => {
  const folder = copyBundles(t);
  t.match(run(folder, 'out/deploy/cli.js', '--help').stdout, /^ {2}submit /m);
  t.match(run(folder, 'out/fabric/main.js', 'version').stdout, 'Version:');
  t.match(run(folder, 'out/orderer/main.js'), { status: 3, stderr: /orderer\.json/ });
});

t.test('bundles: each module that an orderer loads in another thread has one', async (t) => {
  const modules = sources(['orderer', 'fabric']).flatMap(({ imports }) =>
    imports.filter(({ kind }) => kind === 'start').map(({ to }) => to),
  );
  t.ok(modules.includes('orderer/host/channels/channel-worker.ts'));
  for (const module of modules) {
    const name = module.replaceAll('/', '-').replace(/\.ts$/, '.js');
    t.ok(readFileSync(join(root, 'out/bundles/orderers', name)).length > 0, module);
  }
});

t.test('bundles: --version loads no command, and not the code that compiles', async (t) => {
  const hooks = `export const load = (url, context, next) =>
    (process._rawDebug(url), next(url, context));`;
  const toUrl = (code: string) => `data:text/javascript,${encodeURIComponent(code)}`;
  const register = `(await import('node:module')).register(${JSON.stringify(toUrl(hooks))});`;
  const { stdout, stderr } = run(root, `--import=${toUrl(register)}`, 'deploy/verbatim.mjs', '-V');
  t.equal(stdout, `${version}\n`);
  t.match(stderr, '/out/bundles/commands/deploy-cli.js');
  t.notMatch(
    stderr,
    /complete-package|node:(crypto|http|net)|\/bundles\/(?!commands\/(chunk-|deploy-cli|requirements))/,
  );
});

t.test('bundles: the stack trace of a command names lines of source files', async (t) => {
  const folder = copyBundles(t);
  const breakOutput = "process.stdout.write = () => { throw new Error('no output'); };";
  writeFileSync(join(folder, 'break-output.cjs'), breakOutput);
  const args = ['--require=./break-output.cjs', 'out/deploy/cli.js', 'keygen', 'key.pem'];
  const { stderr } = run(folder, ...args);
  const [, file = '', line] = /(cli\/commands\/[\w-]+\.ts):(\d+)/.exec(stderr) ?? [];
  t.match(stderr, 'no output');
  const lines = readFileSync(join(root, file), 'utf8').split('\n');
  t.match(lines[Number(line) - 1], 'signer.publicKeyPem');
});
