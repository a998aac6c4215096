/** Blocks arrive while an orderer is between two epochs. */
import t from 'tap';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { nullTransport } from '../../orderer/transport/transport.ts';
import { startLoneOrderer } from '../support/lone-orderer.ts';
import { ModelChain, members } from '../support/model-chain.ts';
import { toNewBlock } from '../support/unsigned-chain.ts';

const consenters = members.slice(0, 3).map(({ counter: _, ...member }) => member);
const data = encodeEnvelope(Uint8Array.of(0x12, 0), Uint8Array.of(1));

t.test('handover: an epoch does not end before it has started', async (t) => {
  const chain = new ModelChain('crash', consenters);
  chain.appendConfig(chain.update({ settings: { verify: 'all' } }));
  chain.appendConfig(chain.update({ settings: { window: 64, checkpointInterval: 16 } }));
  const events: string[] = [];
  const starting: (() => void)[] = [];
  const { epochs, tick } = await startLoneOrderer(t, chain.blocks, {
    transport: ({ config: { block } }) => ({
      ...nullTransport,
      async start() {
        if (block === 1) await new Promise<void>((resolve) => starting.push(resolve));
        events.push(`start ${block}`);
      },
      close: async () => void events.push(`close ${block}`),
    }),
  });
  for (const block of chain.blocks.slice(1)) {
    void epochs.restart.append([block]);
    await tick(20);
  }
  starting[0]!();
  await tick(20);
  t.strictSame(events, ['start 0', 'close 0', 'start 1', 'close 1', 'start 2']);
});

t.test('handover: no block of the old config is fetched after a decided config', async (t) => {
  const chain = new ModelChain('crash', consenters);
  chain.appendConfig(chain.update({ settings: { verify: 'all' } }));
  chain.blocks.push(chain.certify(data, 2, 0));
  const { epochs, store, heights, tick } = await startLoneOrderer(t, chain.blocks);
  // As after this orderer has decided and certified the block itself.
  store.append(toNewBlock(chain.configBlock));
  Object.assign(epochs.channel.state.chain, { height: 2, lastConfigBlock: 1 });
  heights.follower = 3;
  await tick(150);
  t.equal(store.height, 2);
});
