import { execFile } from 'node:child_process';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import t from 'tap';
import {
  anonymousConnectionsMax,
  createConnectionLimit,
  isExcessConnection,
  keepConnection,
} from '../../base/limits/connection-limit.ts';
import { descriptorsMax } from '../../base/limits/descriptors.ts';
import { EvictionOrder } from '../../base/limits/eviction-order.ts';
import { SeededRandom } from '../support/seeded-random.ts';

function connect(addConnection: (socket: Socket) => void, remoteAddress: string): Socket {
  const socket = Object.assign(new EventEmitter(), {
    remoteAddress,
    destroyed: false,
    destroy() {
      socket.destroyed = true;
      socket.emit('close');
    },
  });
  addConnection(socket as unknown as Socket);
  t.teardown(() => socket.destroy());
  return socket as unknown as Socket;
}

const openCount = (sockets: readonly Socket[]): number =>
  sockets.filter(({ destroyed }) => !destroyed).length;

t.test('eviction order: the first item is the oldest of a largest group', async (t) => {
  const random = new SeededRandom(1n, 'eviction');
  const order = new EvictionOrder<number, number>();
  const groups: number[][] = [[], [], [], []];
  let mistakes = 0;
  for (let item = 0; item < 5_000; item++) {
    const index = random.below(groups.length);
    const group = groups[index] as number[];
    if (random.chance(0.5)) order.add(group[group.push(item) - 1] as number, index);
    else order.delete(group.splice(random.below(group.length), 1)[0] ?? -1);
    const size = Math.max(...groups.map(({ length }) => length));
    if (!groups.some((each) => each.length === size && each[0] === order.first)) mistakes++;
  }
  t.strictSame([mistakes, order.size], [0, groups.flat().length]);
});

t.test(
  'connection limit: the address with the most anonymous connections loses them',
  async (t) => {
    const addConnection = createConnectionLimit({ countMax: 50 });
    const [early, kept] = [
      connect(addConnection, '192.0.2.1'),
      connect(addConnection, '2001:db8::1'),
    ];
    t.ok(keepConnection(kept));
    const flood = Array.from({ length: 200 }, (_, index) =>
      connect(addConnection, `2001:db8::${index}`),
    );
    t.strictSame([early.destroyed, kept.destroyed], [false, false]);
    t.strictSame([openCount(flood), openCount(flood.slice(-48))], [48, 48], 'the newest stay');
  },
);

t.test('connection limit: kept connections fill it, and a closed one makes room', async (t) => {
  const addConnection = createConnectionLimit({ countMax: 2 });
  const [first, second, third] = [1, 2, 3].map(() => connect(addConnection, '192.0.2.2')) as [
    Socket,
    Socket,
    Socket,
  ];
  t.strictSame([first, second, third].map(keepConnection), [true, true, false]);
  t.strictSame([first, third].map(isExcessConnection), [false, true]);
  first.destroy();
  t.ok(keepConnection(third));
});

t.test('connection limit: all servers share the limit of anonymous connections', async (t) => {
  const limits = [1, 2].map(() => createConnectionLimit({ countMax: 20_000 }));
  const sockets = limits.flatMap((addConnection) =>
    Array.from({ length: 1_500 }, () => connect(addConnection, '192.0.2.3')),
  );
  t.ok(openCount(sockets) <= Math.min(anonymousConnectionsMax, descriptorsMax / 2));
});

t.test(
  'connection limit: clients leave descriptors to a process that has many files',
  async (t) => {
    // Each accepted socket is a real descriptor, whose client has left.
    const program = `
    import { once } from 'node:events';
    import { openSync } from 'node:fs';
    import { connect, createServer } from 'node:net';
    import { createConnectionLimit } from '${new URL('../../base/limits/connection-limit.js', import.meta.url)}';
    import { takeSpareDescriptors } from '${new URL('../../base/limits/descriptors.js', import.meta.url)}';
    for (let count = 0; count < 300; count++) openSync('/dev/null');
    const addConnection = createConnectionLimit({ countMax: 20000 });
    const server = createServer({ pauseOnConnect: true }, (socket) => addConnection(socket));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    for (let count = 0; count < 400; count++) {
      const client = connect(server.address().port, '127.0.0.1');
      await once(server, 'connection');
      client.destroy();
    }
    const spare = [takeSpareDescriptors(10), takeSpareDescriptors(50)];
    for (let count = 0; count < 80; count++) openSync('/dev/null');
    console.log(spare.join());
    process.exit();`;
    const script = 'ulimit -n 512; exec "$0" --input-type=module -e "$1"';
    const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, program]);
    t.equal(stdout, 'true,false\n');
  },
);
