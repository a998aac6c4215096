/** Checks the structure of the repository: pure code, unused files, and cross-references. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import {
  codeOf,
  productFolders as folders,
  root,
  type Source,
  sources,
} from './support/sources.ts';

/** Path prefixes. One with `!` excludes files that an earlier one includes. */
type Paths = readonly string[];

/** The part of the ledger that has no I/O. It also runs in a browser. */
const pureLedger: Paths = [
  'ledger/',
  '!ledger/store/',
  '!ledger/store-interface.ts',
  '!ledger/bulk/native.ts',
  'base/text.ts',
  'base/big-endian.ts',
];

/** The pure part of the coordination service. */
const coordinationBase: Paths = ['coordination/state/', 'coordination/wire/'];

/** Programs and the client library: no other file imports them. */
const entries = [
  'client/transport/browser-platform.ts',
  'api/answers.ts',
  'client/client.ts',
  'dashboard/boot.ts',
  'dashboard/main.ts',
  'package/browser.ts',
  'package/import.mjs',
  'package/index.d.ts',
  'package/node.ts',
  'bench/rdma/busy-polling.ts',
  'deploy/cli.ts',
  'deploy/orderer.mjs',
  'deploy/setup.mjs',
  'deploy/verbatim.mjs',
  'fabric/main.ts',
  'orderer/main.ts',
];

/** Forbidden in code whose result must be equal on all orderers. */
const nondeterministic = [
  /\b(Date|performance|Intl|process|setTimeout|setInterval|setImmediate|queueMicrotask)\b/,
  /\bMath\.random\b/,
  /\b(async|await|Promise)\b/,
  /\.(localeCompare|toLocale\w*|toSorted\(\)|sort\(\))/,
];
/** Forbidden in the consensus core, besides. It may count envelopes. */
const outsideTheCore = /\b(Buffer|console|crypto|envelope|journal|ledger|rdma|socket)\b/;

const all = sources(folders);

function fits(path: string, paths: Paths): boolean {
  const last = paths.findLast((each) => path.startsWith(each.replace('!', '')));
  return last !== undefined && !last.startsWith('!');
}

/** The lines of code that match one of the patterns. */
function matchingLines(source: Source, patterns: readonly RegExp[]): string[] {
  return codeOf(source)
    .split('\n')
    .flatMap((line, index) =>
      patterns.some((pattern) => pattern.test(line))
        ? [`${source.path}:${index + 1}: ${line.trim()}`]
        : [],
    );
}

t.test('consensus: the core is deterministic, and knows nothing outside of it', async (t) => {
  const core = all.filter(({ path }) => path.startsWith('orderer/consensus/'));
  t.ok(core.length > 0);
  t.strictSame(
    core.flatMap((source) => matchingLines(source, [...nondeterministic, outsideTheCore])),
    [],
  );
});

t.test('determinism: blocks and encodings depend on no clock, locale or randomness', async (t) => {
  const shared = all.filter(({ path }) =>
    fits(path, [
      ...pureLedger,
      'orderer/blocks/assembler.ts',
      'orderer/consensus/pbft/wire/codec.ts',
    ]),
  );
  t.strictSame(
    shared.flatMap((source) => matchingLines(source, nondeterministic)),
    [],
  );
});

t.test('coordination: the state machine depends on no clock, locale or randomness', async (t) => {
  const pure = all.filter(({ path }) => fits(path, coordinationBase));
  t.ok(pure.length > 0);
  t.strictSame(
    pure.flatMap((source) => matchingLines(source, [...nondeterministic, /\b(console|crypto)\b/])),
    [],
  );
});

t.test('counter: the rules depend on no clock, locale or randomness', async (t) => {
  const pure = all.filter(({ path }) =>
    fits(path, ['counter/', '!counter/client', '!counter/process/']),
  );
  t.ok(pure.length > 0);
  t.strictSame(
    pure.flatMap((source) => matchingLines(source, [...nondeterministic, /\b(Buffer|crypto)\b/])),
    [],
  );
});

t.test(
  'signals: code for Node combines them only in `base/signals.ts`, which loses no timeout',
  async (t) => {
    const others = all.filter(({ path }) => !fits(path, ['base/signals.ts', 'dashboard/']));
    t.strictSame(
      others.flatMap((source) => matchingLines(source, [/\bAbortSignal\.any\b/])),
      [],
    );
  },
);

t.test('files: every source file is imported or started', async (t) => {
  const imported = new Set([
    ...entries,
    ...all.flatMap(({ imports }) => imports.map(({ to }) => to)),
  ]);
  t.strictSame(
    all.map(({ path }) => path).filter((path) => !imported.has(path)),
    [],
  );
});

t.test('tests: every test file has a test, and none is skipped', async (t) => {
  const tests = sources(['test']).filter(({ path }) => path.endsWith('.test.ts'));
  t.ok(tests.length > 0);
  t.strictSame(
    tests.filter((source) => !hasTest(source)).map(({ path }) => path),
    [],
  );
  // Exception: tests that need root, a device or another program. `skipReason` tells if they can run.
  t.strictSame(
    tests.flatMap((source) =>
      matchingLines(source, [/\b(skip|todo|only)\b\s*[:(](?! (skip|sshSkip)Reason\()/]),
    ),
    [],
  );
});

/** True if the file has tests, or runs a suite of tests. */
function hasTest(source: Source): boolean {
  const usesSuite = source.imports.some(
    ({ to }) => to.startsWith('test/conformance/') || to.endsWith('-suite.ts'),
  );
  return usesSuite || /\.test\(/.test(codeOf(source));
}

t.test('manuals: named files and cited sections exist', async (t) => {
  const files = [...folders, 'docs', 'test', '.'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: folder !== '.', encoding: 'utf8' }).map(
      (file) => `/${folder}/${file}`,
    ),
  );
  const manuals = files.filter((file) => file.endsWith('.md'));
  const missing = manuals.flatMap((manual) =>
    [...readFileSync(join(root, manual), 'utf8').matchAll(/`([\w./-]+\.(?:ts|md|mjs|cc|h|txt))`/g)]
      .filter(([, name]) => !files.some((file) => file.endsWith(`/${name}`)))
      .map(([, name]) => `${manual}: ${name}`),
  );
  t.strictSame(missing, []);
  const cited = all.flatMap(({ path, text }) => {
    const folder = path.startsWith('orderer/consensus/two-phase/') ? 'two-phase' : 'pbft';
    const sections = text.match(/(?<=protocol\.md[^)]*§)\d+/g) ?? [];
    return sections.map((section) => ({ path, folder, section }));
  });
  const rulesOf = (folder: string): string =>
    readFileSync(join(root, 'orderer/consensus', folder, 'protocol.md'), 'utf8');
  t.ok(cited.length > 0);
  t.strictSame(
    cited.filter(({ folder, section }) => !rulesOf(folder).includes(`\n## ${section}. `)),
    [],
  );
});

/** The rows of `ids.tsv`: ID, description, and the tests that carry the ID. */
const idRows = readFileSync(join(root, 'test/ids.tsv'), 'utf8')
  .trimEnd()
  .split('\n')
  .slice(1)
  .map((row) => row.split('\t'));

t.test('manuals: test IDs stand in the files that ids.tsv names', async (t) => {
  t.ok(idRows.length > 0);
  const missing = idRows.flatMap(([id = '', , places = '']) =>
    [...places.matchAll(/`(\w[\w-]*\/[\w/-]+)`/g)]
      .filter(([, place = '']) => !new RegExp(`\\b${id}\\b`).test(testText(place)))
      .map(([, place]) => `${id}: ${place}`),
  );
  t.strictSame(missing, []);
});

t.test('manuals: ids.tsv defines the IDs in test titles', async (t) => {
  const defined = new Set(idRows.map(([id]) => id));
  const titles = sources(['test']).flatMap(({ path, text }) =>
    [...text.matchAll(/\.test\(\s*(['"`])(.*?)\1/g)].map(([, , title]) => `${path}: ${title}`),
  );
  // The title of a transcript ends with the IDs of its first paragraph.
  const transcripts = testText('consensus/transcripts').match(/\([A-Z]\d[^)]*\)$/gm) ?? [];
  t.ok(titles.length > 0 && transcripts.length > 0);
  t.strictSame(
    [...titles, ...transcripts].filter((title) =>
      title.match(/\b[A-Z]\d+\b/g)?.some((id) => !defined.has(id)),
    ),
    [],
  );
});

/** The text of a test file and of the suite with the same name, or of all files in a folder. */
function testText(place: string): string {
  const path = join(root, 'test', place);
  const files = [`${path}.test.ts`, `${path}.ts`].filter(existsSync);
  if (files.length > 0 && place !== 'consensus/transcripts')
    return files.map((file) => readFileSync(file, 'utf8')).join('\n');
  return readdirSync(path)
    .map((name) => readFileSync(join(path, name), 'utf8'))
    .join('\n');
}

t.test('folders: the top level has only known folders, each with a README', async (t) => {
  const topLevel = readdirSync(root, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'))
    .map(({ name }) => name)
    .filter((name) => !['node_modules', 'out', 'release'].includes(name));
  t.strictSame(
    topLevel.filter((name) => ![...folders, 'docs', 'projects', 'test'].includes(name)),
    [],
  );
  for (const name of [...folders, 'test']) t.ok(existsSync(join(root, name, 'README.md')), name);
});
