/** The state machine, without a gateway. `VERBATIM_SEEDS` sets the number of random runs. */
import t from 'tap';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { apply, readBlockContent } from '../../coordination/state/apply.ts';
import type { Result } from '../../coordination/state/execute.ts';
import { type Operation, writeOperation } from '../../coordination/state/operations.ts';
import { limitNewQuotas } from '../../coordination/state/quota.ts';
import { addNodes, decodeState, encodeState } from '../../coordination/state/snapshot.ts';
import { createState, limits, type State } from '../../coordination/state/state.ts';
import { newNode, nodeBytes } from '../../coordination/state/tree.ts';
import { isValidPath, parentOf } from '../../coordination/wire/paths.ts';
import {
  codes,
  opcodes,
  writeAcl,
  writeEndOfParts,
  writePartHeader,
} from '../../coordination/wire/protocol.ts';
import {
  type BundleHeader,
  parseBundle,
  writeBundleHeader,
} from '../../ledger/coordination/bundle.ts';
import { JuteReader, type JuteWriter } from '../../ledger/coordination/jute.ts';
import { auditBlock, type CertifiedBlock, readGenesis } from '../../ledger/verify/audit.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { MemoryChain } from './memory-chain.ts';
import { createBody, jute } from './raw-client.ts';

class Machine {
  state = createState();
  block = 0;

  encode(operations: readonly Operation[], header: Partial<BundleHeader> = {}): Buffer {
    const next = this.block + 1;
    const writer = writeBundleHeader(jute(), {
      gateway: 1,
      number: next,
      height: next,
      clockMs: 0,
      ...header,
    });
    for (const operation of operations) writeOperation(writer, operation);
    return writer.finish();
  }

  /** Applies a block with this data. */
  apply(data: Uint8Array, creator = 'client'): Result[] {
    const bundle = parseBundle(data);
    const block = {
      number: ++this.block,
      timeMs: 10 * this.block,
      bundles: bundle ? [{ creator, bundle }] : [],
    };
    return [...apply(this.state, block)].filter((event) => event.kind === 'result');
  }

  run(operation: Operation, gateway = 1): Result {
    return this.apply(this.encode([operation], { gateway }))[0]!;
  }
}

const connect = (session = 0, scheme = 'ip'): Operation => ({
  kind: 'connect',
  session,
  passwordHash: 'p'.repeat(32),
  timeoutMs: 4_000,
  identities: [{ scheme, id: '' }],
});
const tagged = (opcode: number, body: JuteWriter) => jute().int(opcode).raw(body.finish());
const request = (session: number, bytes: JuteWriter): Operation => ({
  kind: 'request',
  session,
  bytes: bytes.finish(),
});
const createSequential = tagged(opcodes.create, createBody('/n', '', 2));
const once = (number: number, received: number, inner: JuteWriter) =>
  tagged(opcodes.once, jute().long(number).long(received).raw(inner.finish()));
const bytesOf = (state: State): Buffer => Buffer.concat([...encodeState(state)]);

t.test('state: a bundle takes effect once, also after its gateway was forgotten', async (t) => {
  const machine = new Machine();
  const bundle = machine.encode([
    connect(),
    request(1, createSequential),
    request(1, jute().int(opcodes.closeSession)),
  ]);
  t.equal(machine.apply(bundle).length, 3);
  t.strictSame(machine.apply(bundle), []);
  t.strictSame(machine.apply(machine.encode([connect()]), 'another writer'), []);
  const { session } = machine.run(connect(), 2);
  for (let gateway = 3; gateway < 2 * limits.gateways; gateway++)
    machine.apply(machine.encode([], { gateway }));
  t.ok(machine.state.gateways.size <= limits.gateways);
  t.notOk(machine.state.gateways.has(1));
  t.strictSame(machine.apply(bundle), []);
  t.equal(machine.run(request(session, createSequential), 2).body, '\0\0\0\x0c/n0000000001');
});

t.test(
  'state: bundles that an orderer has signed, and other transactions, are left out',
  async (t) => {
    const chain = new MemoryChain();
    const { crypto, genesis, signer } = chain.credentials;
    const data = new Machine().encode([connect()]);
    chain.append(
      createEnvelope({
        channel: 'main',
        msp: 'OrdererMSP',
        signer: chain.ordererCredentials.signer,
        data,
      }),
      createEnvelope({
        channel: 'main',
        signer,
        data: Buffer.from('VZK1 is a prefix of other data'),
      }),
      createEnvelope({ channel: 'main', signer, data }),
    );
    const { config } = readGenesis(crypto, genesis);
    const block = auditBlock(crypto, config, chain.blocks[1]!) as CertifiedBlock;
    const { bundles } = readBlockContent(config, block);
    t.strictSame(
      bundles.map(({ creator }) => creator.includes('ClientMSP')),
      [true],
    );
  },
);

t.test('state: only the gateway of the last connection acts for a session', async (t) => {
  const machine = new Machine();
  const { session } = machine.run(connect());
  machine.run(connect(session), 2);
  const lastBundle = machine.block;
  t.equal(machine.run(request(session, createSequential)).code, codes.sessionMoved);
  const expire = (connections: number, bundle: number) =>
    machine.run({ kind: 'expire', session, connections, lastBundle: bundle }).sessionEvent;
  t.equal(expire(1, lastBundle), undefined, 'the client has connected since');
  t.equal(expire(2, lastBundle - 1), undefined, 'its gateway was heard since');
  t.equal(expire(2, lastBundle), 'ended');
  t.equal(machine.run(connect(session), 2).code, codes.sessionExpired);
});

t.test(
  'state: a numbered write is answered from memory until its reply was received',
  async (t) => {
    const machine = new Machine();
    const { session } = machine.run(connect());
    const write = (number: number, received: number) =>
      machine.run(request(session, once(number, received, createSequential)));
    const { body } = write(1, 0);
    t.match(write(1, 0), { body, changes: { length: 0 } });
    t.not(write(2, 1).body, body);
    t.equal(write(1, 0).code, codes.connectionLoss);
    for (let number = 3; number < 4_000; number++) write(number, 1);
    t.ok(machine.state.replyBytes <= limits.replyBytesPerSession);
  },
);

t.test('state: a full tree takes no more, and can be emptied', async (t) => {
  const machine = new Machine();
  const { session } = machine.run(connect());
  const write = (opcode: number, body: JuteWriter) =>
    machine.run(request(session, tagged(opcode, body))).code;
  write(opcodes.create, createBody('/a', 'data'));
  machine.state.tree.bytes = machine.state.limits.treeBytes;
  t.equal(write(opcodes.create, createBody('/b')), codes.quotaExceeded);
  t.equal(write(opcodes.setData, jute().text('/a').text('longer').int(-1)), codes.quotaExceeded);
  t.equal(write(opcodes.delete, jute().text('/a').int(-1)), codes.ok);
  t.equal(write(opcodes.create, createBody('/b')), codes.ok);
});

function multiOf(count: number, opcode: number, bodyAt: (index: number) => JuteWriter): JuteWriter {
  const writer = jute().int(opcodes.multi);
  for (let index = 0; index < count; index++)
    writePartHeader(writer, opcode, -1).raw(bodyAt(index).finish());
  return writeEndOfParts(writer);
}

t.test(
  'state: a multi reads the ACL of a node once, however often it names the node',
  async (t) => {
    const machine = new Machine();
    const { session } = machine.run(connect());
    const acl = [{ permissions: 1, scheme: 'world', id: 'anyone' }];
    machine.run(
      request(session, writeAcl(jute().int(opcodes.create).text('/a').text(''), acl).int(0)),
    );
    const checks = multiOf(1_000, opcodes.check, () => jute().text('/a').int(-1));
    const lists = t.capture(JuteReader.prototype, 'list', JuteReader.prototype.list);
    t.equal(machine.run(request(session, checks)).code, codes.ok);
    t.equal(lists().length, 1);
  },
);

t.test(
  'state: a multi that would count subtrees again and again is not ordered whole',
  async (t) => {
    const quotas = (count: number) =>
      multiOf(count, opcodes.create, (at) => createBody(`/zookeeper/quota/${at}/zookeeper_stats`));
    const few = quotas(4).finish();
    t.equal(limitNewQuotas(few), few);
    const machine = new Machine();
    const { session } = machine.run(connect());
    const bytes = limitNewQuotas(quotas(5).finish());
    t.equal(machine.run({ kind: 'request', session, bytes }).code, codes.malformed);
  },
);

function randomOperation(random: SeededRandom, state: State): Operation {
  const session = random.pick([0, ...state.sessions.keys()]);
  const quota = '/zookeeper/quota/a';
  const paths = [
    '/',
    '/a',
    '/a/b',
    '/a/b/c',
    '/b',
    quota,
    `${quota}/zookeeper_limits`,
    `${quota}/zookeeper_stats`,
  ];
  const path = () => random.pick(paths);
  const part = (): [number, JuteWriter] =>
    random.pick<[number, JuteWriter]>([
      [opcodes.create, createBody(path(), 'data', random.below(4))],
      [opcodes.createContainer, createBody(path(), '', 4)],
      [opcodes.createTtl, createBody(path(), '', 5).long(30)],
      [opcodes.delete, jute().text(path()).int(-1)],
      [
        opcodes.setData,
        jute()
          .text(path())
          .text('countHardLimit=9')
          .int(random.below(3) - 1),
      ],
    ]);
  const multi = jute();
  for (const [opcode, body] of [part(), part(), part()])
    writePartHeader(multi, opcode, -1).raw(body.finish());
  const single = tagged(...part());
  return random.pick<Operation>([
    connect(session, random.pick(['ip', 'super'])),
    request(session, single),
    request(session, single),
    request(session, once(random.below(99), random.below(50), single)),
    request(session, tagged(opcodes.multi, writeEndOfParts(multi))),
    { kind: 'expire', session: random.below(4) === 0 ? session : 0, connections: 1, lastBundle: 0 },
    { kind: 'reap', session, path: path() },
    { kind: 'import', session, zxid: random.below(999), node: newNode(path(), null, 1, 1) },
    { kind: 'authenticate', session, identity: { scheme: 'digest', id: `${random.below(99)}:x` } },
    { kind: random.pick(['piece', 'lastPiece'] as const), session, bytes: single.finish() },
  ]);
}

function findViolation({ tree, sessions, gateways }: State): string | undefined {
  const nodes = tree.nodes();
  if (tree.bytes !== nodes.reduce((sum, node) => sum + nodeBytes(node), 0)) return 'bytes';
  if (tree.subtree('/').length !== nodes.length) return 'index of children';
  if (tree.expiring.size !== nodes.filter(({ ttlMs }) => ttlMs !== 0).length)
    return 'index of TTLs';
  if ([...sessions.values()].some(({ gateway }) => !gateways.has(gateway))) return 'gateway';
  return nodes.find(
    ({ path, owner }) =>
      !isValidPath(path) ||
      tree.get(parentOf(path))?.owner !== 0 ||
      (owner !== 0 && !(sessions.has(owner) && tree.ephemeralsOf(owner).has(path))),
  )?.path;
}

t.test(
  'state: random and damaged bundles keep the invariants, and a snapshot continues alike',
  async (t) => {
    const violations: string[] = [];
    let changeCount = 0;
    for (let seed = 1; seed <= Number(process.env['VERBATIM_SEEDS'] ?? 40); seed++) {
      const random = new SeededRandom(BigInt(seed), 'bundles');
      const [machine, restored] = [new Machine(), new Machine()];
      for (let round = 0; round < 200; round++) {
        const operations = [1, 2, 3].map(() => randomOperation(random, machine.state));
        const data = Buffer.from(
          machine.encode(operations, { gateway: 1 + Number(round % 9 === 0) }),
        );
        // Not the header: a gateway that has skipped to a high number is ignored for good.
        if (round % 3 === 0) data[36 + random.below(data.length - 36)] = random.below(256);
        const [first, ...chunks] = encodeState(restored.state);
        restored.state = decodeState(first!)!;
        for (const chunk of chunks) addNodes(restored.state, chunk);
        const results = machine.apply(data);
        changeCount += results.filter(({ changes }) => changes.length > 0).length;
        const isSame =
          JSON.stringify(results) === JSON.stringify(restored.apply(data)) &&
          bytesOf(machine.state).equals(bytesOf(restored.state));
        const violation = isSame ? findViolation(machine.state) : 'the replicas differ';
        if (violation !== undefined) violations.push(`seed ${seed}, round ${round}: ${violation}`);
      }
    }
    t.strictSame(violations.slice(0, 5), []);
    t.ok(changeCount > 500);
  },
);

t.test('state: a session is resumed only with its password', async (t) => {
  const machine = new Machine();
  const { session } = machine.run(connect());
  const guess = { ...connect(session), passwordHash: 'q'.repeat(32) } as Operation;
  t.equal(machine.run(guess).code, codes.sessionExpired);
  t.equal(machine.run(connect(session)).code, codes.ok);
});

t.test('state: only the super user imports nodes', async (t) => {
  const machine = new Machine();
  const importAs = (scheme: string): number => {
    const { session } = machine.run(connect(0, scheme));
    return machine.run({ kind: 'import', session, zxid: 9, node: newNode('/a', '', 1, 1) }).code;
  };
  t.equal(importAs('ip'), codes.noAuth);
  t.equal(importAs('super'), codes.ok);
});
