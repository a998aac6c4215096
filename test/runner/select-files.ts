/** Chooses the test files of a run. A file's name is its path in `test/`, without `.test.ts`. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { testProjects } from '../support/projects.ts';
import { root } from '../support/sources.ts';

/** The run has the files that any of the first five members asks for. If none does, it has those of the main job. */
export type Selection = {
  /** The files with one of these words in their path. */
  readonly words: readonly string[];
  /** The short files of these projects, or with `all` every file of theirs. */
  readonly project: readonly string[];
  /** The short files of all projects. */
  readonly short: boolean;
  /** The long files of all projects. */
  readonly long: boolean;
  readonly all: boolean;
  /** Leaves out the files with one of these words in their path. */
  readonly except: readonly string[];
  /** Leaves out the files of the main job, which CI has run before. */
  readonly 'except-main': boolean;
};

/** Tests that need the native addons. `npm run test:portable` skips them. */
const nativeTests = /^(rdma-binding|cluster|ledger\/bulk)\/|transport-(shm|tcp)|p256-verifier/;
const isPortable = process.env['VERBATIM_PORTABLE'] === '1';
/** True in the virtual machine with an RDMA device, which runs the files in `vm/`, and only those. */
const isInVm = process.env['VERBATIM_GUEST'] === '1';

/** A larger group would leave a core idle at the end of a run. */
const groupSecondsMax = 120;
/** What a file counts for if `long-tests.txt` does not list it. */
const shortSeconds = 3;

/** The words of each line that is no comment. */
const readList = (file: string): string[][] =>
  (readFileSync(join(root, 'test', file), 'utf8').match(/^[^#\s].*/gm) ?? []).map((line) =>
    line.split(' '),
  );

const longSeconds = new Map(
  readList('long-tests.txt').map(([file, time]) => [file!, Number(time)]),
);
const secondsOf = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + (longSeconds.get(file) ?? shortSeconds), 0);

export const longFiles = [...longSeconds.keys()];
export const mainJobEntries = readList('main-job.txt').flat();

export const allFiles = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.test.ts'))
  .map((path) => path.replace('.test.ts', ''))
  .sort();

export const projectOf = (file: string): string | undefined =>
  testProjects.find(({ has }) => has(`test/${file}.test.ts`))?.name;

const isShort = (file: string): boolean => !longSeconds.has(file);

const isOfMainJob = (file: string): boolean =>
  mainJobEntries.some((entry) =>
    entry.endsWith('/') ? file.startsWith(entry) && isShort(file) : file === entry,
  );

export function selectFiles(selection: Selection): string[] {
  const { words, project, short, long, all, except } = selection;
  const hasOneOf = (file: string, parts: readonly string[]) =>
    parts.some((word) => `${file}.test.js`.includes(word));
  const isAskedFor = (file: string): boolean => {
    if (hasOneOf(file, words)) return true;
    if (project.length > 0)
      return project.some((name) => projectOf(file) === `tests/${name}`) && (all || isShort(file));
    if (short || long) return isShort(file) ? short : long;
    return words.length === 0 && (all || isInVm || isOfMainJob(file));
  };
  // The files in `built/` download packages, so they run only if a word names their folder.
  const runsBuilt = words.some((word) => word.startsWith('built/'));
  return allFiles
    .filter((file) => file.startsWith('vm/') === isInVm)
    .filter((file) => runsBuilt || !file.startsWith('built/'))
    .filter((file) => !(isPortable && nativeTests.test(file)))
    .filter((file) => isAskedFor(file) && !hasOneOf(file, except))
    .filter((file) => !(selection['except-main'] && isOfMainJob(file)));
}

/**
 * A file that changes its process, or uses tap's root for more than tests, would disturb others. The tests of real
 * orderers mostly wait, so they gain more by running side by side.
 */
const needsOwnProcess = (file: string): boolean =>
  /^(built|cluster|vm)\//.test(file) ||
  /\bprocess\.(on|umask|memoryUsage)\b|\bprocess\.env\S* =|^t\.(?!test\b|teardown\b)/m.test(
    readFileSync(join(root, `test/${file}.test.ts`), 'utf8'),
  );

/**
 * Groups the files that share a process: those of one project, and the simulations apart from them. The longest group is
 * the first, so that no core is idle while the last one runs.
 */
export function groupFiles(files: readonly string[]): string[][] {
  const groups: string[][] = [];
  const openGroups = new Map<string | undefined, string[]>();
  for (const file of files) {
    const sharedKey = file.startsWith('simulation/') ? 'simulation' : projectOf(file);
    const key = needsOwnProcess(file) ? file : sharedKey;
    const group = openGroups.get(key);
    if (group !== undefined && secondsOf([...group, file]) <= groupSecondsMax) group.push(file);
    else {
      groups.push([file]);
      openGroups.set(key, groups.at(-1)!);
    }
  }
  return groups.sort((a, b) => secondsOf(b) - secondsOf(a));
}
