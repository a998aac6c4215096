/**
 * CI leaves a part out while its triggers are unchanged, so they must include each file that it exercises. This test
 * starts from the commands of a part, and follows imports, started programs, and strings that are paths in the project.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readProjectFile } from '../support/programs.ts';
import { productFolders, root, sources } from '../support/sources.ts';
import { listProjectFiles } from './checkout.ts';

const skipReason = () => !existsSync(join(root, '.git')) && 'needs a git checkout';
const sourceByPath = new Map(sources([...productFolders, 'test']).map((each) => [each.path, each]));
const scripts: Record<string, string> = JSON.parse(readProjectFile('package.json')).scripts;

/** The output of a command that knows `.ci/parts.sh`. The parts print their commands instead of running them. */
function askParts(command: string): string[] {
  const script = `source .ci/parts.sh; step() { echo "\${*:2}"; }; tests() { step "$@"; }; ${command}`;
  return execFileSync('bash', ['-c', script], { cwd: root, encoding: 'utf8' })
    .split(/[\n\0]/)
    .filter((line) => line !== '');
}

/** The command with the text of its npm script in place of the script's name. */
function expand(command: string): string {
  const [, name, args] = /^npm (?:run (?:--silent )?)?(\S+)(?: --)?(.*)/.exec(command) ?? [];
  return name === undefined ? command : `${scripts[name]}${args}`;
}

/** The test files that a shell command, or a script of several, gives to the test runner. */
function testFilesOf(command: string): string[] {
  const calls = command.matchAll(/(VERBATIM_GUEST=1 )?node out\/test\/run\.js(.*)/g);
  return [...calls].flatMap(([, inVm, args = '']) => {
    const words = [join(root, 'out/test/run.js'), '--list', ...(args.match(/\S+/g) ?? [])];
    const env = { ...process.env, VERBATIM_GUEST: inVm ? '1' : '', VERBATIM_PORTABLE: '' };
    const listed = execFileSync(process.execPath, words, { env, encoding: 'utf8' });
    return (listed.match(/.+/g) ?? []).map((file) => join('test', file.replace(/js$/, 'ts')));
  });
}

/** The words of a text that are paths of these files. A compiled file stands for its source. */
function pathsIn(text: string, files: ReadonlySet<string>): string[] {
  return (text.match(/[\w@./-]+/g) ?? [])
    .map((word) =>
      word.replace(/^(\/opt\/verbatim)?\//, '').replace(/^(?:out\/)?(.*)\.js$/, '$1.ts'),
    )
    .filter((path) => files.has(path));
}

function filesUsedBy(path: string, files: ReadonlySet<string>): string[] {
  // The runner reads a list of long tests, which changes only their order in CI.
  if (path === 'test/run.ts')
    return sourceByPath.get(path)!.imports.flatMap(({ to }) => pathsIn(to, files));
  // The scripts in .ci/ name the files of all parts.
  if (path.endsWith('.sh') && !path.startsWith('.ci/')) {
    const script = readProjectFile(path).replace(/^\s*#.*/gm, '');
    return [...pathsIn(script, files), ...testFilesOf(script)];
  }
  const { imports = [], text = '' } = sourceByPath.get(path) ?? {};
  const imported = imports
    .filter(({ kind }) => kind !== 'type')
    .flatMap(({ to }) => pathsIn(to, files));
  // The product names pages only in its messages, and so do comments and the titles of tests.
  const code = text.replace(/^\s*(\/\/|\/?\*).*|\.test\(\s*'.*?'/gm, '');
  const named = pathsIn(code, files).filter(
    (to) => path.startsWith('test/') || !to.endsWith('.md'),
  );
  return [...imported, ...named];
}

/** Each file that a part exercises, with the first file or command that leads to it. */
function exercisedBy(part: string, files: ReadonlySet<string>): Map<string, string> {
  const found = new Map<string, string>();
  for (const command of askParts(`part_${part}`).map(expand)) {
    for (const path of [...pathsIn(command, files), ...testFilesOf(command)])
      found.set(path, 'its command');
  }
  // A loop over a map also visits the entries that it adds.
  for (const path of found.keys()) {
    for (const used of filesUsedBy(path, files)) if (!found.has(used)) found.set(used, path);
  }
  return found;
}

for (const part of askParts(`printf '%s\\n' "\${other_parts[@]}"`)) {
  t.test(`ci: the triggers of ${part} are what it exercises`, { skip: skipReason() }, async (t) => {
    const exercised = exercisedBy(part, new Set(listProjectFiles()));
    const triggers = new Set(askParts(`list_triggers ${part}`));
    t.ok([...exercised.keys()].some((path) => /^(orderer|rdma-binding)\//.test(path)));
    const missing = [...exercised].filter(([path]) => !triggers.has(path));
    t.strictSame(
      missing.map(([path, user]) => `${path}, used by ${user}`),
      [],
      'add these to triggers_of in .ci/parts.sh',
    );
    t.strictSame(
      [...triggers].filter((path) => path.endsWith('.md') && !exercised.has(path)),
      [],
      'a page is a trigger only of the parts that read it',
    );
  });
}

t.test('ci: each test file is run by a part', async (t) => {
  const commands = askParts(
    `for part in "\${constant_parts[@]}" "\${other_parts[@]}"; do part_$part; done`,
  );
  const run = new Set(commands.map(expand).flatMap(testFilesOf));
  t.strictSame(
    [...sourceByPath.keys()].filter((path) => path.endsWith('.test.ts') && !run.has(path)),
    [],
  );
});
