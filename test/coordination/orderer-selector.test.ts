/** When the selector leaves an orderer. The timers are real, because mocked ones cannot start again. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import {
  type OrdererConnection,
  OrdererSelector,
} from '../../coordination/chain/orderer-selector.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import { until } from '../support/test-api.ts';

const portOf = (model: FaultModelName, n: number, onLeft = () => {}) => ({
  height: () => 1,
  faultModel: () => faultModelOf(model, n),
  isOfOtherChain: () => false,
  append: () => undefined,
  onLeft,
});

t.test(
  'orderer selector: believes that a block is pruned when b + 1 orderers say so',
  async (t) => {
    async function isBelieved(model: FaultModelName, n: number, prunedCount: number) {
      const orderers = Array.from({ length: n }, (_, index): OrdererConnection => {
        const error = Object.assign(new Error('failed'), index < prunedCount && { code: 'pruned' });
        return {
          url: `${index}`,
          submit: async () => {},
          follow(_, { onEnd }) {
            const timer = setImmediate(() => onEnd(error));
            return () => clearImmediate(timer);
          },
          blocks: async () => [],
          state: () => Promise.reject(error),
          close: () => {},
        };
      });
      let leftCount = 0;
      const selector = new OrdererSelector(
        orderers,
        portOf(model, n, () => void leftCount++),
        () => {},
      );
      selector.start();
      await until(() => leftCount >= n);
      selector.close();
      return selector.isNextBlockPruned;
    }
    for (const [model, n, b] of [
      ['byzantine', 4, 1],
      ['hybrid', 3, 1],
      ['hybrid', 5, 2],
      ['crash', 5, 0],
    ] as const) {
      t.notOk(await isBelieved(model, n, b), `${model}: ${b} of ${n}`);
      t.ok(await isBelieved(model, n, b + 1), `${model}: ${b + 1} of ${n}`);
    }
  },
);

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
    const port = portOf('byzantine', 4);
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
    t.equal(selector.lastFailure, 'a: a transaction is in no block after 300 ms');
  },
);
