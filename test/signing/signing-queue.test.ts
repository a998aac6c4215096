import t from 'tap';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { createManualDevice, queueOf } from '../support/signing.ts';

function createQueue(count: number, isNeeded = (_: number) => true) {
  const { signer, device, open } = createManualDevice();
  const events: (number | string)[] = [];
  const queue = queueOf(signer, () => events.push('turn'));
  for (let number = 0; number < count; number++)
    queue.sign(
      Uint8Array.of(number),
      ([signed]) => events.push(signed!),
      () => isNeeded(number),
    );
  return { queue, device, open, events, asked: () => open.map(({ message }) => message[0]) };
}

t.test('signing queue: a key in a file signs within the call, and causes no turn', async (t) => {
  const queue = queueOf(generateSigner('ed25519').signer, () => t.fail('a further turn'));
  const lengths: number[] = [];
  queue.sign(Uint8Array.of(1), ({ length }) => lengths.push(length));
  queue.afterEarlier(() => lengths.push(0));
  t.strictSame([lengths, queue.isBusy], [[64, 0], false]);
});

t.test('signing queue: signatures keep the order of the requests', async (t) => {
  const { queue, open, events } = createQueue(3);
  queue.afterEarlier(() => events.push('after'));
  await open[2]!.answer();
  await open[1]!.answer();
  t.strictSame(events, []);
  await open[0]!.answer();
  t.strictSame(events, [0, 1, 2, 'after', 'turn']);
});

t.test(
  'signing queue: a device gets four requests, and none that has become needless',
  async (t) => {
    const { open, asked } = createQueue(9, (number) => number > 6);
    t.strictSame(asked(), [0, 1, 2, 3]);
    await open[0]!.answer();
    t.strictSame(asked(), [0, 1, 2, 3, 7]);
  },
);

t.test('signing queue: a failed request is repeated when the device is back', async (t) => {
  const { queue, device, open, events, asked } = createQueue(2);
  t.strictSame([queue.tick(), queue.tick()], [1, 2], 'the ticks that the device has taken');
  device.problem = 'lost';
  await open[0]!.answer(false);
  await open[1]!.answer();
  t.strictSame([queue.tick(), asked(), events], [0, [0, 1], []]);
  device.problem = undefined;
  queue.tick();
  await open[2]!.answer();
  t.strictSame(events, [0, 1, 'turn']);
});

t.test('signing queue: nothing is passed on after a close', async (t) => {
  const { queue, open, events } = createQueue(1);
  queue.close();
  queue.afterEarlier(() => events.push('after'));
  await open[0]!.answer();
  t.strictSame(events, []);
});
