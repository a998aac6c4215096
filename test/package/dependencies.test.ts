/** What makes an installed package equal to its list. `run.mjs` installs a release, and compares the two. */
import { createRequire } from 'node:module';
import t from 'tap';
import { readProjectFile } from '../support/programs.ts';

type Locked = {
  dev?: true;
  peer?: true;
  inBundle?: true;
  engines?: { node?: string };
  cpu?: string[];
};

const { satisfies, minVersion } = createRequire(import.meta.url)('semver');
const manifest = JSON.parse(readProjectFile('package.json'));
const lock = readProjectFile('package-lock.json');
const released = Object.entries<Locked>(JSON.parse(lock).packages).filter(
  ([place, { dev }]) => place !== '' && !dev,
);
const findPlaces = (isFound: (locked: Locked) => unknown): string[] =>
  released.filter(([, locked]) => isFound(locked)).map(([place]) => place);

t.test('package: contains all of its dependencies, the same for each processor', async (t) => {
  const names = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });
  t.strictSame(manifest.bundleDependencies, names.sort());
  // npm packs no package that others only name as their peer, so `package.json` must name these, too.
  t.strictSame(
    findPlaces(({ inBundle, peer, cpu }) => !inBundle || peer || cpu),
    [],
  );
});

t.test('package: each dependency runs on the oldest Node that the package accepts', async (t) => {
  const oldest = minVersion(manifest.engines.node);
  t.strictSame(
    findPlaces(({ engines }) => !satisfies(oldest, engines?.node ?? '*')),
    [],
  );
});

t.test('package: the lock file names no registry', async (t) => {
  t.notMatch(lock, '"resolved"');
});
