/** When the calls of an epoch reach the trusted counter. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { identityOf } from '../../counter/interface.ts';
import type { Journal } from '../../orderer/journal/journal.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { EpochCounter } from '../../orderer/reconfiguration/epoch-counter.ts';
import { OwnCounter } from '../../orderer/reconfiguration/own-counter.ts';
import { CounterSocket, createCounter } from '../support/memory-counter.ts';

/** Replica 0 with a call that waits. `number`: that of the config block. */
function beginEpoch(socket: CounterSocket, number: number) {
  const members = [identityOf(socket.counter!.call({ kind: 'identify' }))];
  const events: string[] = [];
  const writes: (() => void)[] = [];
  const counter = new EpochCounter({
    counter: new OwnCounter({
      counter: socket.connect(),
      metrics: new Metrics(),
      isSelf: () => true,
      onFatal: (error) => t.error(error),
    }),
    epoch: { channel: 'main', number, id: 'ab'.repeat(32), sequence: 0, members },
    self: 0,
    journal: { whenDurable: (done: () => void) => writes.push(done) } as unknown as Journal,
    log: () => {},
    onLost: () => events.push('lost'),
  });
  counter.start();
  counter.call({ kind: 'leave', view: 1 }, ({ kind }) => events.push(kind));
  const run = async (): Promise<void> => {
    for (let tick = 0; tick < 4; tick++) await nextTurn(counter.tick());
  };
  return { counter, events, run, endWrite: () => writes.shift()!() };
}

t.test('epoch counter: an epoch is opened when its config block is on disk', async (t) => {
  const socket = new CounterSocket(createCounter('main'));
  const { events, run, endWrite } = beginEpoch(socket, 5);
  await run();
  t.strictSame(socket.calls, []);
  endWrite();
  await run();
  t.strictSame([socket.calls, events], [['open', 'leave'], ['report']]);

  const earlier = beginEpoch(socket, 4);
  earlier.endWrite();
  await earlier.run();
  t.strictSame(earlier.events, ['lost']);
  t.match(earlier.counter.problem, /has opened a later epoch/);
});

t.test('epoch counter: a call that waits is dropped at the end of its epoch', async (t) => {
  const socket = new CounterSocket(createCounter('main'));
  const { counter, run, endWrite } = beginEpoch(socket, 5);
  endWrite();
  counter.close();
  await run();
  t.strictSame(socket.calls, ['open']);
});
