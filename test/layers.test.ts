/** Checks that each folder imports only what its rule allows, and that the rules form no circle. */
import t from 'tap';
import { productFolders, type Source, sources } from './support/sources.ts';

/**
 * A name that ends in `/` stands for that folder with all its subfolders, and a name without it for the
 * files that lie directly in the folder. Other names are packages; `node:` is all modules of Node.
 */
type Rule = {
  readonly imports: readonly string[];
  /** Folders of which only types may be imported. */
  readonly types?: readonly string[];
};

/** The part of the ledger that has no I/O. It also runs in a browser. */
const pureLedger = [
  'ledger',
  'ledger/config/',
  'ledger/consortium/',
  'ledger/fabric/',
  'ledger/updates/',
  'ledger/verify/',
];

/** The API's interface to an orderer, and its formats. */
const apiTypes = ['api', 'api/formats/'];

/** The counter's rules and formats, without its process and its client. */
const pureCounter = ['counter', 'fields', 'interface', 'report'].map(
  (name) => `counter/${name}.ts`,
);

/** What the stages of a channel use. They are given these objects, and cannot create them. */
const services = [
  'ledger/store/',
  'orderer/epoch/',
  'orderer/evidence/',
  'orderer/journal/',
  'orderer/observability/',
  'orderer/recovery/',
  'orderer/runtime/',
  'orderer/services/',
  'orderer/signing/',
  'orderer/transport/',
  'orderer/verification/',
];

/** Formats and pure functions. */
const formats = [
  ...pureLedger,
  'ledger/bulk/',
  'orderer/encoding/',
  'orderer/consensus',
  ...pureCounter,
  'node:assert',
];

const protocol: Rule = {
  imports: [
    'orderer/consensus/shared/',
    'orderer/consensus',
    'orderer/encoding/',
    'ledger',
    ...pureCounter,
  ],
};

/** A stage does no I/O, and calls no other stage. Batches have the types of `payload/`. */
const stage: Rule = {
  imports: formats,
  types: [...services, 'orderer/payload/'],
};

const belowCli = [
  'fabric/',
  'orderer/',
  'proofs/',
  'coordination/',
  'counter/',
  'client/',
  'api/',
  'ledger/',
  'base/',
  'rdma-binding/',
  'node:',
];
const command: Rule = { imports: ['cli/', ...belowCli, 'commander'] };
const driver: Rule = { imports: ['bench/', ...command.imports] };
const forFabric = ['fabric/', 'orderer/', 'counter/', 'api/', 'ledger/', 'base/', 'node:'];
const ofHost = [
  'orderer/',
  'counter/',
  'client/',
  'api/',
  'proofs/',
  'ledger/',
  'base/',
  'rdma-binding/',
  'node:',
];
const wire = ['coordination/wire/', 'ledger/coordination/'];
const pureCoordination = ['coordination/state/', ...wire, ...pureLedger];

/** From top to bottom. Whatever a rule names, a folder may import only folders further down. */
const layers: Readonly<Record<string, Rule>> = {
  package: {
    imports: ['deploy', 'coordination/', 'client/', 'api/', 'proofs', 'ledger/', 'base/', 'out/'],
  },
  deploy: { imports: ['bench', 'cli', 'cli/commands/', 'dashboard/build.mjs', 'node:'] },

  bench: driver,
  'bench/calls/': { imports: [...driver.imports, 'etcd3'] },
  'bench/coordination/': driver,
  'bench/etcd/': driver,
  'bench/fabric/': { imports: [...driver.imports, '@grpc/grpc-js'] },
  'bench/ledger/': driver,
  'bench/rdma/': driver,
  'bench/rest/': driver,
  'bench/harness/': { imports: [...driver.imports, 'native/crypto.ts'] },

  cli: command,
  'cli/commands/': command,
  'cli/status/': { imports: [...command.imports, 'p-limit'] },
  'cli/sidecar/': { imports: [...command.imports, 'fastify', '@fastify/swagger', 'p-limit'] },
  'cli/ssh/': command,
  'cli/coordination/': command,
  'cli/consortium/': command,
  'cli/volume/': command,
  'cli/backup/': command,
  'cli/fabric/': {
    imports: [
      ...command.imports,
      '@grpc/grpc-js',
      '@peculiar/x509',
      'reflect-metadata',
      'undici',
      'yaml',
    ],
  },
  'cli/restart/': command,
  'cli/members/': command,
  'cli/channel/': command,
  'cli/client/': command,
  'cli/network/': command,
  'cli/supervisor/': command,
  'cli/machine/': command,
  'cli/terminal/': command,

  'dashboard/build.mjs': { imports: ['node:'] },
  'dashboard/': {
    imports: ['api/pages/', 'client/', ...apiTypes, 'proofs', ...pureLedger, 'ledger/crypto/'],
  },

  fabric: { imports: forFabric },
  'fabric/participation/': { imports: forFabric },
  'fabric/grpc/': { imports: [...forFabric, '@grpc/grpc-js', 'lru-cache', 'p-limit'] },
  'fabric/grpc/http2/': { imports: ['base/limits/', 'node:'] },
  'fabric/operations/': { imports: forFabric },
  'fabric/channels/': {
    imports: [
      ...forFabric,
      'client/light/',
      'client/transport/system-runtime.ts',
      '@grpc/grpc-js',
      'lru-cache',
    ],
  },
  'fabric/tls/': { imports: forFabric },
  'fabric/settings/': { imports: [...forFabric, 'yaml'] },
  'fabric/hsm/': { imports: [...forFabric, 'pkcs11js'] },

  orderer: { imports: ofHost },
  'orderer/host/rest/': { imports: ofHost },
  'orderer/host': { imports: ofHost },
  'orderer/host/channels/': { imports: ofHost },
  'orderer/host/operations/': { imports: [...ofHost, 'prom-client'] },
  'orderer/api-adapter/': {
    imports: [
      ...formats,
      'ledger/crypto/',
      'orderer/admission/chain-lookup.ts',
      'orderer/observability/',
      'orderer/restart/steps.ts',
      'orderer/runtime/',
      'orderer/signing/',
      ...apiTypes,
      'base/metrics/',
    ],
    types: ['orderer/', 'proofs', 'ledger/'],
  },
  'orderer/scrub/': {
    imports: ['orderer/', 'proofs/', 'ledger/', 'base/', 'node:'],
    types: [...apiTypes],
  },
  'orderer/reconfiguration/': {
    imports: ['orderer/', ...pureCounter, 'client/light/', 'proofs/', 'ledger/', 'node:assert'],
  },
  'orderer/pruning/': {
    imports: [
      ...formats,
      'orderer/blocks/',
      'ledger/coordination/',
      'client/light/',
      'proofs/',
      'base/io/',
      'p-limit',
      'node:',
    ],
    types: [...services, 'orderer/catch-up/'],
  },
  'orderer/restart/operator/': {
    imports: [...formats, 'ledger/crypto/', 'orderer/restart/', 'client/', 'api/formats/'],
  },
  'orderer/restart/': {
    imports: [...formats, 'orderer/blocks/', 'orderer/signing/'],
    types: [...services, 'orderer/channel/', ...apiTypes],
  },
  'orderer/channel/': { imports: ['orderer/', ...formats], types: services },
  'orderer/admission/': { ...stage, imports: [...stage.imports, ...apiTypes] },
  'orderer/replica/': stage,
  'orderer/blocks/': stage,
  'orderer/deliver/': stage,
  'orderer/payload/': stage,
  'orderer/catch-up/': {
    imports: [...formats, 'orderer/verification/', 'client/light/configs.ts'],
    types: services,
  },
  'orderer/services/': { imports: [], types: [...formats, ...services] },
  'orderer/transport/': { imports: ofHost },
  'orderer/verification/': {
    imports: [...formats, 'orderer/runtime/cores.ts', 'base/limits/', 'ledger/', 'node:'],
    types: services,
  },
  'orderer/recovery/': { imports: [...formats, 'base/io/', 'node:'], types: services },
  'orderer/journal/': { imports: ['node:assert', 'node:zlib', 'ledger/bulk/', 'base/io/'] },
  'orderer/evidence/': { imports: [...formats, 'base/io/', 'p-limit'] },
  // It chooses the protocol of an epoch.
  'orderer/epoch/': {
    imports: [...formats, 'orderer/consensus/'],
    types: [...services, 'client/light/'],
  },
  'orderer/observability/': {
    imports: [...formats, 'base/metrics/', 'node:'],
    types: [...apiTypes],
  },
  'orderer/consensus/pbft/': protocol,
  'orderer/consensus/two-phase/': protocol,
  'orderer/consensus/shared/': protocol,
  'orderer/consensus': { imports: [...pureLedger, ...pureCounter, 'orderer/encoding/'] },
  'orderer/signing/': { imports: ['ledger', 'node:assert'] },
  'orderer/encoding/': { imports: ['ledger'] },
  'orderer/settings/': {
    imports: ['base/limits/', 'ledger', 'ledger/config/', 'fastest-levenshtein', 'node:'],
  },
  'orderer/files/': { imports: ['ledger/', 'base/io/', 'node:'] },
  'orderer/runtime/': {
    imports: ['ledger', 'native', 'base/io/urgent-writes.ts', 'node:'],
  },

  'coordination/client/': { imports: ['coordination/sasl/', ...wire, 'node:'] },
  'coordination/gateway/': {
    imports: ['coordination/', ...wire, 'base/limits/', 'base/metrics/', 'ledger/der.ts', 'node:'],
  },
  'coordination/import/': { imports: ['coordination/', ...wire, 'base/io/', 'node:'] },
  'coordination/chain/': {
    imports: [
      ...pureCoordination,
      'base/io/',
      'client/light/',
      'client/transport/system-runtime.ts',
      'node:',
    ],
    types: ['coordination/connection/', 'client/'],
  },
  'coordination/connection/': { imports: ['client/', 'ledger', 'base', 'node:'] },
  'coordination/sasl/': { imports: ['node:crypto'] },
  'coordination/state/': { imports: pureCoordination },
  'coordination/wire/': { imports: ['ledger/coordination/'] },

  // The counter guards against a subverted orderer, so it shares no code and no package with one.
  'counter/client.ts': { imports: ['counter', 'counter/process/socket-path.ts', 'node:net'] },
  'counter/process/': { imports: ['counter', 'node:'] },
  counter: { imports: [] },

  'api/rest/': {
    imports: [
      'api/',
      'proofs',
      'base/limits/',
      ...pureLedger,
      'fastify',
      '@fastify/swagger',
      'ajv',
      'lru-cache',
      'p-limit',
      'node:',
    ],
  },
  'api/access/': { imports: ['api/', 'base/limits/', 'ledger', 'node:'] },
  'api/http/': { imports: ['api/', 'base/limits/', 'node:'] },
  'api/pages/': { imports: [...apiTypes, 'node:'] },
  'client/': {
    imports: ['client/light/', 'api/formats/', 'proofs', ...pureLedger, 'ledger/crypto/', 'node:'],
  },
  'client/light/': { imports: pureLedger },
  api: { imports: ['api/formats/'], types: ['proofs', ...pureLedger] },
  'api/formats/': { imports: pureLedger },

  'proofs/log/': { imports: ['proofs', 'ledger/', 'base/io/', 'native', 'lru-cache', 'node:zlib'] },
  // Formats and verifiers, which also run in a browser.
  proofs: { imports: pureLedger },

  'ledger/coordination/': { imports: [], types: pureLedger },
  'ledger/verify/': { imports: pureLedger },
  'ledger/store/': { imports: ['ledger/', 'base/io/', 'level', 'p-limit', 'node:'] },
  'ledger/updates/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/consortium/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/fabric/updates/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/config/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/fabric/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/fabric/msp/': { imports: [...pureLedger, 'ledger/crypto/'] },
  'ledger/fabric/x509/': { imports: ['ledger', 'ledger/crypto/'] },
  'ledger/crypto/': {
    imports: ['ledger', 'ledger/bulk/', 'native', '@noble/', 'node:crypto', 'node:module'],
  },
  'ledger/bulk/': { imports: ['ledger', 'native'] },
  ledger: { imports: ['@noble/'] },
  'base/io/': { imports: ['native', 'node:'] },
  'base/limits/': { imports: ['node:'] },
  'base/metrics/': { imports: [] },
  base: { imports: ['node:'] },
  native: { imports: ['node:module'] },
  'rdma-binding/': { imports: ['node:'] },
};

/** Small functions that any folder above them may use. */
const forAll = ['base'];

const all = sources(productFolders);
const order = Object.keys(layers);

function isIn(path: string, name: string): boolean {
  if (/[/:]$/.test(name)) return path.startsWith(name);
  return path === name || path.slice(0, path.lastIndexOf('/')) === name;
}

/** The most specific folder of `layers` that has this file; undefined for a package. */
const layerOf = (path: string): string | undefined =>
  order.filter((name) => isIn(path, name)).sort((a, b) => b.length - a.length)[0];

function violationsOf({ path, imports }: Source): string[] {
  const own = layerOf(path);
  if (own === undefined) return [`${path} is in a folder without a rule`];
  const { imports: values, types = [] } = layers[own]!;
  return imports.flatMap(({ to, kind }) => {
    const other = layerOf(to);
    // A program that is started shares no code with its parent.
    if (kind === 'start' || other === own) return [];
    if (other !== undefined && order.indexOf(other) < order.indexOf(own))
      return `${path} imports ${to} from above`;
    const allowed = [...forAll, ...values, ...(kind === 'type' ? types : [])];
    return allowed.some((name) => isIn(to, name)) ? [] : `${path} imports ${to} (${kind})`;
  });
}

t.test('layers: a folder imports only folders below it, and only those of its rule', async (t) => {
  t.strictSame(all.flatMap(violationsOf), []);
  const used = new Set(all.map(({ path }) => layerOf(path)));
  t.strictSame(
    order.filter((name) => !used.has(name)),
    [],
    'every rule has files',
  );
});

t.test('layers: no two top-level folders import each other', async (t) => {
  const topOf = (path: string): string => path.split('/')[0]!;
  const pairs = new Set(
    all.flatMap(({ path, imports }) =>
      imports.filter(({ kind }) => kind !== 'start').map(({ to }) => `${topOf(path)} ${topOf(to)}`),
    ),
  );
  t.ok(pairs.has('orderer ledger'));
  const isMutual = (pair: string): boolean => {
    const [from, to] = pair.split(' ');
    return from !== to && pairs.has(`${to} ${from}`);
  };
  t.strictSame([...pairs].filter(isMutual), []);
});

t.test('layers: no circular imports between files, type imports included', async (t) => {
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
  t.equal(
    cycles.find((cycle) => cycle.length > 0),
    undefined,
  );
});
