/** When the selector leaves an orderer. The timers are real, because mocked ones cannot start again. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import {
  type OrdererConnection,
  OrdererSelector,
} from '../../coordination/chain/orderer-selector.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';

const createPort = () => ({
  height: () => 1,
  append: () => undefined,
  onLeft() {},
  isNextBlockAvailable: () => false,
});

t.test('orderer selector: each orderer is asked before any is asked again', async (t) => {
  const [chain, port] = [new MemoryChain(), createPort()];
  let asked = '';
  const orderers = [...'abcd'].map(
    (url): OrdererConnection => ({
      ...chain.connect(url),
      follow(_, { onEnd }) {
        asked += url;
        setImmediate(onEnd, new Error('failed'));
        return () => {};
      },
    }),
  );
  const selector = new OrdererSelector(orderers, port, () => {});
  t.teardown(() => selector.close());
  selector.start();
  await until(() => selector.isStuck);
  t.equal(asked.slice(0, 4), 'abcd');
});

t.test(
  'orderer selector: only an envelope that waits makes it leave, also after a pause',
  async (t) => {
    const submitted: string[] = [];
    const silentOrderer = (url: string): OrdererConnection => ({
      url,
      submit: async ([number]) => void submitted.push(`${number} to ${url}`),
      follow: () => () => {},
      blocks: async () => [],
      state: () => new Promise(() => {}),
      close: () => {},
    });
    const port = createPort();
    const selector = new OrdererSelector(['a', 'b'].map(silentOrderer), port, () => {});
    t.teardown(() => selector.close());
    selector.start();
    selector.submit(Uint8Array.of(1));
    selector.confirm();
    await sleep(350);
    t.equal(selector.lastFailure, '');
    selector.submit(Uint8Array.of(2));
    await until(() => submitted.length >= 3);
    t.strictSame(submitted.slice(0, 3), ['1 to a', '2 to a', '2 to b']);
    t.match(selector.lastFailure, /^a: .*no block .* 300 ms$/);
  },
);
