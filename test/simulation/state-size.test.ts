/** The measurement of an orderer's state, and that the state does not grow with the chain. */
import t from 'tap';
import { Scenario } from './scenario.ts';
import { measureState } from './state-size.ts';

t.test('state size: counts what private fields hold, and names the largest part', async (t) => {
  class Stage {
    readonly #requests = new Map<string, { bytes: Uint8Array }>();
    readonly #ledger: object;
    constructor(ledger: object) {
      this.#ledger = ledger;
    }
    add(key: string): object {
      this.#requests.set(key, { bytes: new Uint8Array(100) });
      return this.#ledger;
    }
  }
  const ledger = new Array(10_000).fill(0);
  const channel = { stage: new Stage(ledger) };
  const empty = measureState(channel, [ledger]);
  for (let i = 10; i < 60; i++) channel.stage.add(`${i}`);
  const { items, bytes, largestPart } = measureState(channel, [ledger]);
  t.equal(empty.items, 3);
  t.equal(items - empty.items, 50 * 3, 'an entry, an object and an array for each');
  t.equal(bytes - empty.bytes, 50 * (100 + 2));
  t.equal(largestPart, 'stage.requests');
});

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
] as const) {
  t.test(`state size: does not grow with the number of blocks in ${faultModel}`, async (t) => {
    const settings = { blockEnvelopesMax: 10, duplicateWindow: 20 };
    const scenario = await Scenario.start({
      profile: { faultModel, n, settings, writers: 'listed' },
    });
    const measureAfter = async (blocks: number): Promise<number> => {
      for (let i = 0; i < blocks; i++) {
        scenario.submitToAll(1);
        await scenario.advance(12);
      }
      await scenario.advance(1500);
      return scenario.orderers[2]!.measureState()!.items;
    };
    // The longest list of constant length has the statements about 256 batches.
    const [first, second] = [await measureAfter(288), await measureAfter(192)];
    t.ok(second - first < 192 / 4, `${first} items, and ${second} after 192 more blocks`);
  });
}
