/** Makes a release in a copy of this checkout, and checks its files. `run.mjs` installs the package. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../../base/version.ts';
import { listProjectFiles, makeCheckout } from '../ci/checkout.ts';
import { skipReason as toolsSkipReason } from '../support/programs.ts';
import { until } from '../support/until.ts';

export const skipReason = (): string | false =>
  toolsSkipReason('helm', `${process.arch === 'arm64' ? 'x86_64' : 'aarch64'}-linux-gnu-g++`);

const packageFile = `verbatim-bft-verbatim-${version}.tgz`;
const chartFile = `verbatim-${version}.tgz`;
const clientFile = `verbatim-bft-client-${version}.tgz`;
const dependenciesFile = `verbatim-${version}.cdx.json`;
const clientDependenciesFile = `verbatim-client-${version}.cdx.json`;
/** The field `e_machine` of an ELF file. */
const machines = { 'linux-x64': 62, 'linux-arm64': 183 };

/** Kills a release and its programs while npm installs the packages. */
async function killRelease(folder: string): Promise<void> {
  const child = spawn('node', ['.ci/release.mjs'], {
    cwd: folder,
    detached: true,
    stdio: 'inherit',
  });
  const exit = once(child, 'exit');
  const scratch = join(folder, '.release');
  const isInstalling = () =>
    existsSync(scratch) &&
    readdirSync(scratch).some((name) => existsSync(join(scratch, name, 'verbatim/node_modules')));
  await until(() => child.exitCode !== null || isInstalling());
  assert.equal(child.exitCode, null, 'the release has ended before it could be killed');
  process.kill(-child.pid!, 'SIGKILL');
  await exit;
}

/** Returns the path of each package, and the dependencies that its list names, as `name@version`. */
export async function tryRelease(folder: string) {
  const { run, write } = makeCheckout(folder, listProjectFiles());
  const outputOf = (command: string): string => {
    const { status, stdout, stderr } = run(command);
    assert.equal(status, 0, `${command} failed:\n${stdout}${stderr}`);
    return stdout;
  };
  const release = join(folder, 'release');
  outputOf('.ci/run all');
  write('release/earlier.tgz', '');
  write('docs/ignored.backup', '');

  await killRelease(folder);
  assert.deepEqual(readdirSync(release), ['earlier.tgz']);
  outputOf('npm run --silent release');
  const files = [
    chartFile,
    dependenciesFile,
    packageFile,
    clientFile,
    clientDependenciesFile,
  ].sort();
  assert.deepEqual(readdirSync(release).sort(), ['SHA256SUMS', ...files]);
  assert.equal(existsSync(join(folder, '.release')), false);
  assert.equal(outputOf('git status --porcelain'), '');

  const checked = outputOf('cd release && LC_ALL=C sha256sum --check --strict SHA256SUMS');
  assert.equal(checked, files.map((name) => `${name}: OK\n`).join(''));
  assert.ok(outputOf(`helm show chart release/${chartFile}`).includes(`\nversion: ${version}\n`));

  outputOf(`mkdir out && tar --extract --file release/${packageFile} --directory out`);
  const packed = join(folder, 'out/package');
  assert.equal(existsSync(join(packed, 'docs/ignored.backup')), false);
  for (const [platform, machine] of Object.entries(machines)) {
    for (const addon of [`native/build/${platform}/native`, `rdma-binding/build/${platform}/rdma`])
      assert.equal(readFileSync(join(packed, `${addon}.node`)).readUInt16LE(18), machine, addon);
  }

  const readList = (name: string): string[] => {
    const text = readFileSync(join(release, name), 'utf8');
    assert.doesNotMatch(text, /"distribution"|\.tgz/, `${name} names a registry`);
    const list = JSON.parse(text);
    assert.equal(list.bomFormat, 'CycloneDX');
    assert.equal(list.metadata.component.version, version);
    return list.components.map((each: Record<string, string>) => each['bom-ref']);
  };
  return {
    main: { file: join(release, packageFile), listed: readList(dependenciesFile) },
    client: { file: join(release, clientFile), listed: readList(clientDependenciesFile) },
  };
}
