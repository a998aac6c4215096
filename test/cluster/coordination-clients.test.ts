/** Clients of ZooKeeper, unchanged, on two gateways of four orderers. */
import t from 'tap';
import { call, connectNodeClient, creatorAcl } from '../coordination/clients/node-client.ts';
import { driverFile, startProgram } from '../coordination/clients/program.ts';
import { skipReason } from '../coordination/installed-zookeeper.ts';
import { startNetwork } from '../coordination/processes.ts';
import { connectClient } from '../coordination/service.ts';

const zkCli = '/usr/share/zookeeper/bin/zkCli.sh';
const cliMt = '/usr/lib/zookeeper/bin/cli_mt';
const python = '/usr/bin/python3';
const kazoo = '/usr/lib/python3/dist-packages/kazoo';
const jars = [
  ...['curator-client', 'curator-framework', 'curator-recipes', 'guava'],
  ...['slf4j-api', 'slf4j-nop', 'zookeeper', 'zookeeper-jute'],
].map((name) => `/usr/share/java/${name}.jar`);

const network = await startNetwork(t);
const startGateway = () => network.startGateway(['--reap-interval', '200']);
const [first, second] = await Promise.all([startGateway(), startGateway()]);
const addresses = [first.address, second.address];

t.test('gateway: serves the commands of zkCli.sh', { skip: skipReason(zkCli) }, async (t) => {
  const shell = startProgram(t, [zkCli, '-server', first.address], 'among');
  const dialogue: readonly (readonly [command: string, answer?: RegExp])[] = [
    ['create /shell one', /Created \/shell$/],
    ['create -s -e /shell/n', /Created \/shell\/n0000000000$/],
    ['create -c /shell/container', /Created \/shell\/container$/],
    ['create -t 600000 /shell/ttl', /Created \/shell\/ttl$/],
    ['ls /shell', /\[container, n0000000000, ttl\]$/],
    ['get -w /shell', /one$/],
    ['set /shell two', /type:NodeDataChanged path:\/shell$/],
    ['stat /shell', /dataVersion = 1$/],
    ['set -v 0 /shell three', /version No is not valid/],
    ['addWatch /shell'],
    ['set /shell/ttl x', /type:NodeDataChanged path:\/shell\/ttl$/],
    ['removewatches /shell -a', /type:PersistentWatchRemoved/],
    ['getEphemerals /shell', /\[\/shell\/n0000000000\]$/],
    ['getAllChildrenNumber /shell', /\b3$/],
    ['setquota -N 4 /shell'],
    ['listquota /shell', /Output stat for \/shell count=4,bytes=4/],
    ['create /shell/more', /Quota has exceeded/],
    ['delquota /shell'],
    ['addauth digest ann:one'],
    ['whoami', /digest: ann$/],
    ['setAcl /shell auth::cdrwa'],
    ['getAcl /shell', /'digest,'ann:/],
    ['sync /shell', /Sync is OK/],
    ['deleteall /shell'],
    ['get /shell', /Node does not exist: \/shell$/],
  ];
  for (const [command, answer] of dialogue) {
    shell.send(command);
    if (answer !== undefined) await t.resolves(shell.readUntil(answer), command);
  }
});

t.test('gateway: serves the C client', { skip: skipReason(cliMt) }, async (t) => {
  // Its output is buffered unless it goes to a terminal.
  const shell = startProgram(t, ['stdbuf', '-oL', cliMt, '-h', second.address], 'among');
  await shell.readUntil(/Got a new session id/);
  const dialogue = [
    ['create /c', /\[\/c\]: rc = 0/],
    ['create +se /c/n', /name = \/c\/n0000000000/],
    ['set /c one', /version = 1|version=1/],
    ['get /c', /value_len = 3/],
    ['ls2 /c', /\tn0000000000/],
    ['sync /c', /\[\/c\]: rc = 0/],
    ['delete /c', /rc = -111/],
    ['exists /none', /Error -101 for \/none/],
  ] as const;
  for (const [command, answer] of dialogue) {
    shell.send(command);
    await t.resolves(shell.readUntil(answer), command);
  }
});

t.test('gateway: serves node-zookeeper-client', async (t) => {
  const writer = await connectNodeClient(t, first.address);
  const reader = await connectNodeClient(t, second.address);
  await call(reader, 'mkdirp', '/npm/a');
  const events: string[] = [];
  await call(reader, 'getChildren', '/npm', (event: object) => events.push(String(event)));
  const ephemeralSequential = 3;
  const path = await call(writer, 'create', '/npm/n', Buffer.from('one'), ephemeralSequential);
  t.equal(path, '/npm/n0000000001');
  t.match(await call(reader, 'setData', path, Buffer.from('two'), 0), { version: 1 });
  t.strictSame(events, ['NODE_CHILDREN_CHANGED[4]@/npm']);
  await t.rejects(call(writer.transaction().create('/npm/b').check('/npm', 7), 'commit'), {
    code: -103,
  });
  t.equal(await call(writer, 'exists', '/npm/b'), null);
  writer.addAuthInfo('digest', Buffer.from('ann:one'));
  await call(writer, 'setACL', path, creatorAcl);
  t.equal(String(await call(writer, 'getData', path)), 'two');
  await call(reader, 'remove', '/npm/a');
  await t.rejects(call(reader, 'getData', path), { code: -102 });
});

t.test('gateway: serves the recipes of kazoo', { skip: skipReason(kazoo) }, async (t) => {
  const driver = startProgram(t, [python, driverFile('kazoo_recipes.py'), ...addresses]);
  t.strictSame(await driver.readUntil(/^acl/), [
    'lock: 20',
    'election: 2',
    'counter: 20',
    'queue: abc',
    'barrier: (False, True)',
    "data_watch: [None, b'1', b'2', None]",
    "children_watch: [[], ['a'], []]",
    "transaction: (['str', 'bool', 'ZnodeStat'], ['RolledBackError', 'BadVersionError', 'RuntimeInconsistency'], None)",
    "acl: ('refused', b'x')",
  ]);
});

t.test(
  'gateway: serves the recipes of Curator; its mutex and the TypeScript lock exclude each other',
  { skip: skipReason('/usr/bin/javac', ...jars) },
  async (t) => {
    const client = await connectClient(t, [second]);
    const path = '/curator/both';
    const held = await client.lock(path);
    const java = ['/usr/bin/java', '-XX:TieredStopAtLevel=1', '-XX:+PerfDisableSharedMem'];
    const source = driverFile('CuratorRecipes.java');
    const driver = startProgram(t, [...java, '-cp', jars.join(':'), source, ...addresses]);
    t.strictSame(await driver.readUntil(/^while/), [
      'mutex: 20',
      'read-write lock: [true, false, true]',
      'semaphore: [false, true]',
      'leader latch: [first, second]',
      'leader selector: [true, true]',
      'atomic long: 20',
      'double barrier: [true, true]',
      'queue: [a, b, c]',
      'cache: [NODE_CREATED /cache, NODE_CREATED /cache/a, NODE_CHANGED /cache/a, NODE_DELETED /cache/a]',
      'persistent node: restored, then deleted',
      'transaction: [1, BADVERSION, true]',
      'ttl and container: deleted',
      'while the test holds the lock: false',
    ]);
    await held.release();
    t.strictSame(await driver.readUntil(/^after/), ['after its release: true']);
    const signal = AbortSignal.timeout(300);
    await t.rejects(client.lock(path, { signal }), 'no lock while Curator holds the mutex');
    const next = client.lock(path);
    driver.send('release');
    t.ok((await next).token > held.token);
  },
);

t.test(
  'gateway: continues a session of kazoo, with its lock, when another gateway is killed',
  { skip: skipReason(kazoo) },
  async (t) => {
    const driver = startProgram(t, [python, driverFile('kazoo_move.py'), ...addresses]);
    await driver.readUntil(/^holding/);
    first.process.kill('SIGKILL');
    t.strictSame(await driver.readUntil(/^event/), [
      'states: SUSPENDED CONNECTED',
      'same session: True',
      "contenders: ['holder']",
      'event: CHILD',
    ]);
  },
);
