/** Checks the structure of the repository: layers, pure code, unused files, and cross-references. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { problems } from '../api/http/errors.ts';
import { codeOf, root, type Source, sources } from './support/sources.ts';

const folders = [
  'orderer',
  'ledger',
  'rdma-binding',
  'api',
  'coordination',
  'deploy',
  'fabric',
  'cli',
  'bench',
  'package',
];

/** Path prefixes. One with `!` excludes files that an earlier one includes. */
type Paths = readonly string[];

/** The part of the ledger that has no I/O. It also runs in a browser. */
const pureLedger: Paths = [
  'ledger/',
  '!ledger/io/crc32.ts',
  '!ledger/io/disk.ts',
  '!ledger/io/direct-io.ts',
  '!ledger/io/urgent-writes.ts',
  '!ledger/store/',
  '!ledger/crypto/node.ts',
  '!ledger/crypto/sodium.ts',
  '!ledger/bulk/native.ts',
];

/** Formats and pure functions, for every layer above. */
const base: Paths = [...pureLedger, 'orderer/encoding/', 'node:assert'];

/** Types of the objects that a stage is given. It does not import their implementations. */
const services: Paths = [
  'ledger/store/store.ts',
  'orderer/consensus/',
  'orderer/evidence/',
  'orderer/journal/journal.ts',
  'orderer/observability/',
  'orderer/epoch/config-history.ts',
  'orderer/epoch/epoch.ts',
  'orderer/runtime/',
  'orderer/transport/transport.ts',
  'orderer/types.ts',
  'orderer/verification/',
];

/** The pure part of the coordination service. */
const coordinationBase: Paths = ['coordination/state/', 'coordination/wire/'];

type Rule = {
  /** Files and packages that may be imported, besides files of the same folder. */
  readonly imports: Paths;
  /** Files of which only types may be imported. */
  readonly types?: Paths;
  /** Programs and worker threads that may be started. */
  readonly starts?: Paths;
};

const stage: Rule = { imports: base, types: services };

/** The layers of `ARCHITECTURE.md`, from top to bottom. The longest matching prefix applies. */
const layers: Readonly<Record<string, Rule>> = {
  // Composition root
  'orderer/main.ts': {
    imports: [
      'orderer/host/orderer.ts',
      'orderer/settings/config.ts',
      'orderer/settings/settings-reader.ts',
      'orderer/observability/',
      'orderer/observability/log-output.ts',
      'orderer/runtime/optimise-early.ts',
      'orderer/files/stored-file.ts',
      'orderer/files/text-file.ts',
      'node:',
    ],
  },
  'orderer/host/open-channel.ts': {
    imports: ['orderer/', '!orderer/main.ts', '!orderer/host/orderer.ts', 'ledger/', 'node:'],
  },
  'orderer/host/orderer.ts': {
    imports: ['orderer/', '!orderer/main.ts', 'ledger/', 'api/client/remote-chain.ts', 'node:'],
  },
  'orderer/host/api-access.ts': {
    imports: [
      'api/client/',
      'api/access/',
      'orderer/runtime/',
      'rdma-binding/socket-owner.ts',
      'node:',
    ],
    types: [
      'api/http/tls-handshakes.ts',
      'orderer/settings/config.ts',
      'orderer/observability/log.ts',
    ],
  },
  'orderer/host/orderer-files.ts': {
    imports: ['orderer/host/api-access.ts', 'orderer/runtime/', 'orderer/settings/', 'node:'],
    types: [
      'api/port.ts',
      'orderer/api-adapter/local-status.ts',
      'orderer/settings/config.ts',
      'orderer/observability/log.ts',
    ],
  },
  'orderer/host/api-servers.ts': {
    imports: [
      'orderer/host/operations/operations-server.ts',
      'api/access/',
      'api/rest/server.ts',
      'ledger/crypto/sodium.ts',
      'orderer/settings/config.ts',
      'node:',
    ],
    types: ['api/port.ts', 'orderer/host/api-access.ts', 'orderer/observability/log.ts'],
  },
  'orderer/reconfiguration/epoch-manager.ts': {
    imports: [
      ...base,
      'orderer/channel/channel.ts',
      'orderer/reconfiguration/',
      'orderer/transport/null-transport.ts',
    ],
    types: [...services, 'orderer/channel/dependencies.ts', 'orderer/recovery/'],
  },

  // Interfaces
  'api/': { imports: pureLedger },
  'orderer/host/operations/operations-server.ts': {
    imports: ['api/rest/', '!api/rest/server.ts', 'node:crypto', 'node:http'],
    types: ['api/port.ts'],
  },
  'api/limits/': { imports: ['node:'] },
  'api/rest/': { imports: ['api/', '!api/client/', ...pureLedger, 'fastify', 'node:'] },
  'api/dashboard/': { imports: ['api/hidden-characters.ts', 'node:'] },
  'api/dashboard/browser/': {
    imports: ['api/dashboard/layout.ts', 'api/dashboard/markup.ts'],
    types: ['api/json-types.ts', 'ledger/verify/evidence.ts'],
  },
  // Loaded on demand: no other script of the dashboard may import the ledger.
  'api/dashboard/browser/ledger/': {
    imports: ['api/dashboard/browser/', ...pureLedger],
    types: ['api/json-types.ts'],
  },
  'api/client/': { imports: ['api/', '!api/rest/', ...pureLedger] },
  'api/client/node-connection.ts': { imports: ['api/client/', ...pureLedger, 'node:http'] },
  'api/client/credentials.ts': { imports: ['api/client/', 'undici'] },
  'api/client/post-socket.ts': {
    imports: ['api/client/credentials.ts', 'api/client/request.ts', 'node:net', 'node:tls'],
  },
  'package/': {
    imports: ['api/client/', 'coordination/client/', ...pureLedger, 'ledger/crypto/node.ts'],
    types: ['api/json-types.ts', 'coordination/wire/protocol.ts'],
  },
  'package/import.mjs': { imports: ['deploy/first-use.mjs', 'out/package/node.js'] },
  'orderer/api-adapter/': {
    imports: base,
    types: [
      ...services,
      'api/port.ts',
      'orderer/admission/types.ts',
      'orderer/channel/channel.ts',
      'orderer/reconfiguration/epoch-manager.ts',
    ],
  },
  'deploy/': {
    imports: [
      'api/client/',
      'api/dashboard/build.mjs',
      'api/hidden-characters.ts',
      'orderer/host/operations/operations-server.ts',
      'api/http/http-server.ts',
      'api/http/limits.ts',
      'api/access/client-list.ts',
      'api/access/roles.ts',
      'coordination/',
      'ledger/',
      'orderer/settings/config.ts',
      'orderer/journal/disk-journal.ts',
      'orderer/observability/log.ts',
      'orderer/files/certificate-check.ts',
      'ledger/io/durable-folder.ts',
      'orderer/files/identity.ts',
      'orderer/recovery/incarnation.ts',
      'orderer/files/live-files.ts',
      'orderer/runtime/optimise-early.ts',
      'orderer/files/stored-file.ts',
      'orderer/files/text-file.ts',
      'orderer/files/tls-files.ts',
      'orderer/runtime/version.ts',
      'orderer/settings/settings-reader.ts',
      'rdma-binding/nic.ts',
      'fabric/grpc/http2/',
      'cli/fabric/',
      'fabric/settings/',
      'commander',
      'node:',
    ],
    types: ['api/json-types.ts', 'api/port.ts'],
    starts: ['orderer/main.ts'],
  },
  // The coordination service: a client of the orderers
  'coordination/client/': { imports: ['coordination/wire/', 'node:'] },
  'coordination/gateway/': {
    imports: [
      'api/limits/',
      ...coordinationBase,
      'coordination/chain/',
      'api/client/request.ts',
      'node:',
    ],
  },
  'coordination/import/': { imports: [...coordinationBase, 'coordination/chain/', 'node:'] },
  'coordination/chain/': {
    imports: [...coordinationBase, ...pureLedger, 'node:'],
    types: ['api/client/'],
  },
  'coordination/state/': { imports: ['coordination/wire/', ...pureLedger] },
  'coordination/wire/': { imports: [] },
  // Composition root of the executable `orderer`, and its process
  'fabric/orderer.ts': {
    imports: ['fabric/', 'ledger/crypto/sodium.ts', 'node:'],
    types: ['orderer/observability/log.ts'],
  },
  'fabric/main.ts': {
    imports: [
      'fabric/',
      'orderer/observability/log-output.ts',
      'orderer/runtime/optimise-early.ts',
      'node:',
    ],
    types: ['orderer/observability/log.ts'],
  },
  'fabric/tls/': { imports: [...pureLedger, 'ledger/crypto/node.ts', 'node:'] },
  'fabric/settings/': {
    imports: [
      ...pureLedger,
      'ledger/crypto/node.ts',
      'orderer/files/certificate-check.ts',
      'yaml',
      'node:',
    ],
    types: ['fabric/channels/channel.ts'],
  },
  'fabric/operations/': {
    imports: [
      'fabric/tls/',
      'api/limits/',
      'orderer/observability/log.ts',
      'orderer/files/certificate-check.ts',
      'node:',
    ],
    types: [
      'api/port.ts',
      'fabric/channels/channel.ts',
      'fabric/settings/',
      'orderer/observability/metrics.ts',
    ],
  },
  'fabric/participation/': {
    imports: [
      'api/limits/',
      ...pureLedger,
      'api/http/browser-access.ts',
      'fabric/channels/channel.ts',
      'fabric/operations/',
      'node:',
    ],
    types: ['fabric/channels/', 'fabric/settings/', 'orderer/observability/log.ts'],
  },
  'fabric/grpc/': {
    imports: [
      'fabric/tls/',
      'api/limits/',
      ...pureLedger,
      'api/http/response-buffers.ts',
      'ledger/crypto/node.ts',
      'fabric/channels/',
      '@grpc/grpc-js',
      'node:',
    ],
    types: ['fabric/', 'orderer/observability/log.ts', 'orderer/reconfiguration/chain-follower.ts'],
  },
  'fabric/grpc/http2/': { imports: ['api/limits/', 'node:'] },
  'fabric/channels/': {
    imports: [
      'fabric/tls/',
      'api/limits/',
      'ledger/',
      'orderer/',
      '!orderer/main.ts',
      '!orderer/host/orderer.ts',
      'cli/machine/durable-files.ts',
      'fabric/grpc/deliver-client.ts',
      'fabric/rest/channel-rest.ts',
      'rdma-binding/sockets.ts',
      'node:',
    ],
    types: ['api/port.ts', 'api/http/browser-access.ts'],
    starts: ['fabric/channels/channel-thread.ts'],
  },
  'fabric/rest/': {
    imports: [
      'fabric/tls/',
      'api/limits/',
      ...pureLedger,
      'api/rest/',
      'orderer/api-adapter/',
      'fabric/channels/envelope-filters.ts',
      'orderer/host/operations/management-server.ts',
      'node:',
    ],
    types: ['fabric/channels/', 'fabric/settings/', 'orderer/observability/log.ts'],
  },
  'cli/fabric/': {
    imports: [
      ...pureLedger,
      'deploy/',
      '!cli/commands/',
      'fabric/grpc/deliver-client.ts',
      'fabric/grpc/orderer-connection.ts',
      'fabric/settings/',
      'ledger/crypto/node.ts',
      'ledger/io/durable-folder.ts',
      '@grpc/grpc-js',
      'node:',
    ],
    types: ['api/port.ts', 'fabric/channels/'],
    starts: ['fabric/main.ts'],
  },
  'bench/rdma/register-link.ts': { imports: ['rdma-binding/', 'node:crypto'] },
  'bench/rdma/lanes-replica.ts': {
    imports: [
      'bench/harness/histogram.ts',
      'ledger/crypto/',
      'orderer/transport/',
      'node:timers/promises',
    ],
    types: ['cli/network/home.ts'],
  },
  // Writes the ledger and the journal of orderers that never ran.
  'bench/ledger/long-chain.ts': { imports: ['deploy/', 'ledger/', 'orderer/', 'node:'] },

  // Orchestrator
  'orderer/channel/channel.ts': {
    imports: [
      'orderer/',
      '!orderer/api-adapter/',
      '!orderer/journal/',
      '!orderer/main.ts',
      '!orderer/host/open-channel.ts',
      '!orderer/host/orderer.ts',
      '!orderer/transport/',
      ...base,
    ],
    types: services,
  },

  // Stages: none imports another
  'orderer/admission/': stage,
  'orderer/payload/': stage,
  'orderer/consenter/': { ...stage, imports: [...base, 'orderer/consensus/'] },
  'orderer/blocks/': stage,
  'orderer/catch-up/': {
    ...stage,
    imports: [...base, 'orderer/verification/received-blocks.ts'],
  },
  'orderer/deliver/': stage,

  // Services
  'orderer/reconfiguration/': {
    imports: [
      ...base,
      'ledger/store/when-durable.ts',
      'orderer/catch-up/download.ts',
      'orderer/verification/received-blocks.ts',
    ],
    types: [...services, 'orderer/channel/channel.ts'],
  },
  'orderer/recovery/': {
    imports: [...base, 'orderer/consensus/'],
    types: [...services, 'orderer/blocks/channel-state.ts', 'orderer/channel/dependencies.ts'],
  },
  'orderer/evidence/': {
    imports: [...base, 'ledger/io/disk.ts'],
    types: ['orderer/consensus/types.ts'],
  },
  'orderer/observability/': {
    imports: ['orderer/consensus/pbft/suspicion.ts'],
    types: [...pureLedger, 'orderer/consensus/'],
  },
  'orderer/runtime/': {
    imports: [
      'ledger/x509/',
      'ledger/crypto/',
      'ledger/io/disk.ts',
      'ledger/io/dual-slot-file.ts',
      'node:assert',
      'node:crypto',
      'node:fs',
      'node:module',
      'node:path',
      'node:tls',
      'node:v8',
    ],
    types: ['ledger/io/disk.ts'],
  },
  'orderer/verification/': {
    imports: [
      ...base,
      'ledger/bulk/native.ts',
      'ledger/crypto/sodium.ts',
      'node:os',
      'node:worker_threads',
    ],
    types: ['ledger/store/store.ts', 'orderer/epoch/config-history.ts'],
    starts: ['orderer/verification/'],
  },
  'orderer/transport/': {
    imports: [
      ...pureLedger,
      'orderer/encoding/',
      'rdma-binding/',
      'node:assert',
      'node:crypto',
      'node:dns/promises',
      'node:net',
      'node:tls',
    ],
  },
  'orderer/journal/': {
    imports: ['ledger/bulk/native.ts', 'ledger/io/crc32.ts', 'ledger/io/disk.ts'],
  },
  'ledger/store/': {
    imports: [
      ...pureLedger,
      'ledger/bulk/native.ts',
      'ledger/io/crc32.ts',
      'ledger/io/disk.ts',
      'level',
    ],
  },
  'ledger/store/ledger-reader.ts': { imports: ['ledger/', 'node:'] },
  'rdma-binding/': { imports: ['node:'] },

  // Base
  'orderer/settings/config.ts': { imports: ['orderer/settings/', 'node:net', 'node:path'] },
  'orderer/settings/': {
    imports: ['ledger/json-fault.ts', 'node:net'],
    types: ['orderer/settings/config.ts'],
  },
  'orderer/channel/dependencies.ts': { imports: [], types: [...pureLedger, ...services] },
  'orderer/types.ts': { imports: [], types: ['orderer/consensus/types.ts'] },
  'orderer/encoding/': { imports: [], types: ['orderer/consensus/'] },
  'orderer/consensus/': { imports: [], types: ['ledger/types.ts'] },
  'ledger/': { imports: pureLedger },
  'ledger/io/crc32.ts': { imports: ['ledger/bulk/native.ts', 'node:zlib'] },
  'ledger/io/disk.ts': {
    imports: ['ledger/io/direct-io.ts', 'ledger/io/urgent-writes.ts', 'node:fs'],
  },
  'ledger/io/direct-io.ts': { imports: ['node:fs', 'node:fs/promises'] },
  'ledger/io/urgent-writes.ts': {
    imports: ['ledger/bulk/native.ts', 'node:perf_hooks', 'node:util'],
  },
  'ledger/bulk/native.ts': { imports: [...pureLedger, 'node:module'] },
  'ledger/crypto/node.ts': {
    imports: ['ledger/crypto/', 'ledger/bulk/block-data-reader.ts', 'node:crypto'],
  },
  'ledger/crypto/portable.ts': {
    imports: ['ledger/crypto/', 'ledger/bulk/block-data-reader.ts', '@noble/'],
  },
  'ledger/crypto/sodium.ts': {
    imports: ['ledger/crypto/', 'ledger/bulk/native.ts', 'node:module'],
  },
};

/** External packages, each with the only file that may import it. */
const packageFiles: Readonly<Record<string, string>> = {
  '@noble/curves/abstract/weierstrass.js': 'ledger/crypto/portable.ts',
  '@noble/curves/nist.js': 'ledger/crypto/portable.ts',
  '@noble/ed25519': 'ledger/crypto/portable.ts',
  '@noble/hashes/legacy.js': 'ledger/crypto/portable.ts',
  '@noble/hashes/sha2.js': 'ledger/crypto/portable.ts',
  '@noble/hashes/sha3.js': 'ledger/crypto/portable.ts',
  fastify: 'api/rest/server.ts',
  level: 'ledger/store/level-block-database.ts',
  undici: 'api/client/credentials.ts',
  yaml: 'fabric/settings/yaml-file.ts',
};

/** Programs and the client library: no other file imports them. */
const entries = [
  'api/answers.ts',
  'api/client/client.ts',
  'api/dashboard/browser/boot.ts',
  'api/dashboard/browser/main.ts',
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

/** The prefix in `layers` that applies to a file. */
function prefixOf({ path }: Source): string {
  const prefixes = Object.keys(layers).filter((prefix) => path.startsWith(prefix));
  return prefixes.sort((a, b) => b.length - a.length)[0] ?? '';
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

t.test('layers: a file imports only what its layer allows', async (t) => {
  const violations = all.flatMap((source) => {
    const prefix = prefixOf(source);
    const { imports = [], types = [], starts = [] } = layers[prefix] ?? {};
    const sameFolder = prefix.endsWith('/') ? [prefix] : [];
    const allowed = { value: [], type: types, start: starts };
    return source.imports
      .filter(({ to, kind }) => !fits(to, [...imports, ...sameFolder]) && !fits(to, allowed[kind]))
      .map(({ to, kind }) => `${source.path} → ${to} (${kind})`);
  });
  t.strictSame(violations, []);
  const used = new Set(all.map(prefixOf));
  t.strictSame(
    Object.keys(layers).filter((prefix) => !used.has(prefix)),
    [],
    'every row has files',
  );
});

t.test('layers: no circular imports, type imports included', async (t) => {
  const sourceByPath = new Map(all.map((source) => [source.path, source]));
  const finished = new Set<string>();
  const findCycle = (path: string, importers: readonly string[]): string[] => {
    if (importers.includes(path)) return [...importers.slice(importers.indexOf(path)), path];
    if (finished.has(path)) return [];
    for (const { to, kind } of sourceByPath.get(path)?.imports ?? []) {
      const cycle = kind === 'start' ? [] : findCycle(to, [...importers, path]);
      if (cycle.length > 0) return cycle;
    }
    finished.add(path);
    return [];
  };
  const cycles = all.map(({ path }) => findCycle(path, []));
  t.strictSame(
    cycles.filter((cycle) => cycle.length > 0),
    [],
  );
});

t.test('packages: each external package is imported by one file', async (t) => {
  for (const [name, file] of Object.entries(packageFiles)) {
    const importers = all.filter(({ imports }) => imports.some(({ to }) => to === name));
    t.strictSame(
      importers.map(({ path }) => path),
      [file],
      name,
    );
  }
});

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
      matchingLines(source, [/\b(skip|todo|only)\b\s*[:(](?! skipReason\()/]),
    ),
    [],
  );
});

/** True if the file has tests, or runs a conformance suite. */
function hasTest(source: Source): boolean {
  const usesSuite = source.imports.some(({ to }) => to.startsWith('test/conformance/'));
  return usesSuite || /\.test\(/.test(codeOf(source));
}

t.test('manuals: api/README.md lists every error code', async (t) => {
  const manual = readFileSync(join(root, 'api/README.md'), 'utf8');
  t.strictSame(
    Object.keys(problems).filter((code) => !manual.includes(`\`${code}\``)),
    [],
  );
});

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
  const protocol = readFileSync(join(root, 'orderer/consensus/pbft/protocol.md'), 'utf8');
  const cited = all.flatMap(({ text }) => text.match(/(?<=protocol\.md[^)]*§)\d+/g) ?? []);
  t.ok(cited.length > 0);
  t.strictSame(
    cited.filter((section) => !protocol.includes(`\n## ${section}. `)),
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
    .filter((name) => name !== 'node_modules' && name !== 'out');
  t.strictSame(
    topLevel.filter((name) => ![...folders, 'docs', 'test'].includes(name)),
    [],
  );
  for (const name of [...folders, 'test']) t.ok(existsSync(join(root, name, 'README.md')), name);
});
