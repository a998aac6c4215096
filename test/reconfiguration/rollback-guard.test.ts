/** An orderer starts from a snapshot of an earlier epoch than that of the others. */
import t from 'tap';
import { encodeEnvelope } from '../../ledger/envelope.ts';
import { JournalReplay } from '../../orderer/recovery/journal-replay.ts';
import { nullTransport } from '../../orderer/transport/transport.ts';
import { certifiedBlock } from '../support/certified-block.ts';
import { startLoneOrderer } from '../support/lone-orderer.ts';
import { ModelChain, members } from '../support/model-chain.ts';

const consenters = members.slice(0, 3).map(({ counter: _, ...member }) => member);
const others = consenters.slice(1);
/** Without a quorum, the history check asks again after this many ticks. */
const retryTicks = 300;
const data = encodeEnvelope(Uint8Array.of(0x12, 0), Uint8Array.of(1));

/** The others sign the config in block 1, which lists all three. `signers` sign block 2. */
function createChain(
  first = consenters,
  signers = consenters.slice(0, 2),
  timeMs = Date.UTC(2024, 0),
): Uint8Array[] {
  const chain = new ModelChain('crash', first);
  const update = chain.update({ consenters, settings: { verify: 'all' } });
  const config = certifiedBlock(chain.configBlock, [update], others, { lastConfig: 1 });
  return [
    chain.configBlock,
    config,
    certifiedBlock(config, [data], signers, { lastConfig: 1, timeMs }),
  ];
}

for (const [role, first] of Object.entries({ 'a consenter': consenters, 'an observer': others })) {
  t.test(`rollback guard: ${role} journals that it has fetched a forgotten block`, async (t) => {
    const { epochs, store, journal, heights, tick } = await startLoneOrderer(t, createChain(first));
    heights.follower = 3;
    await tick(200, () => store.height === 3);
    await new Promise<void>((resolve) => journal.whenDurable(resolve));
    const replay = new JournalReplay();
    journal.reopen((record) => replay.visit(record));
    t.equal(epochs.channel.config.block, 0);
    t.ok(replay.hasAmnesia);
  });

  for (const [source, follower, check] of [
    ['fetches', 3, 0],
    ['reads', 2, 3],
  ] as const) {
    t.test(
      `rollback guard: ${role} that ${source} a forgotten block of a later epoch does not vote there`,
      async (t) => {
        const { epochs, heights, tick } = await startLoneOrderer(t, createChain(first));
        heights.follower = follower;
        await tick(200, () => epochs.channel.config.block === 1);
        heights.check = check;
        await tick(retryTicks);
        t.strictSame([epochs.self, epochs.channel.config.block], [0, 1]);
        t.ok(epochs.channel.consensus.recovering);
      },
    );
  }

  t.test(`rollback guard: ${role} that has only missed blocks passes`, async (t) => {
    const { epochs, heights, tick } = await startLoneOrderer(t, createChain(first, others));
    heights.follower = 3;
    await tick(200, () => epochs.channel.config.block === 1);
    t.ok(epochs.channel.consensus.isCheckingChains);
    heights.check = 3;
    await tick(retryTicks);
    t.notOk(epochs.channel.consensus.isCheckingChains);
    t.notOk(epochs.channel.consensus.recovering);
  });
}

t.test('rollback guard: a ledger that lags behind the journal is no old copy', async (t) => {
  const chain = new ModelChain('crash', consenters);
  chain.blocks.push(chain.certify(data, 2));
  chain.appendConfig(chain.update({ settings: { verify: 'all' } }));
  const replay = new JournalReplay();
  replay.epochBlock = chain.configBlock;
  const { epochs, store, heights, tick } = await startLoneOrderer(t, chain.blocks, {}, replay);
  Object.assign(heights, { follower: 3, check: 3 });
  await tick(150);
  t.equal(store.height, 3);
  t.notOk(epochs.channel.consensus.recovering);
});

t.test('rollback guard: a predecessor with the same id and another key is ignored', async (t) => {
  const orderer = await startLoneOrderer(t, createChain(), { signer: () => undefined });
  orderer.heights.follower = 3;
  await orderer.tick(150);
  const replay = new JournalReplay();
  orderer.journal.reopen((record) => replay.visit(record));
  t.strictSame([orderer.store.height, replay.hasAmnesia], [3, false]);
});

t.test(
  'rollback guard: what an orderer of Fabric has signed with the same key is ignored',
  async (t) => {
    // Its metadata has a small count in the place of the time.
    const orderer = await startLoneOrderer(t, createChain(consenters, consenters.slice(0, 2), 3));
    orderer.heights.follower = 3;
    await orderer.tick(150);
    t.strictSame([orderer.store.height, orderer.epochs.channel.consensus.recovering], [3, false]);
  },
);

t.test('rollback guard: a verdict between two epochs holds in the second', async (t) => {
  const closing: (() => void)[] = [];
  const close = () => new Promise<void>((resolve) => closing.push(resolve));
  const { epochs, heights, tick } = await startLoneOrderer(t, createChain(), {
    transport: ({ config }) => (config.block === 0 ? { ...nullTransport, close } : nullTransport),
  });
  heights.follower = 2;
  await tick(200, () => closing.length > 0);
  heights.check = 3;
  await tick(retryTicks);
  heights.check = 0;
  closing[0]!();
  await tick(5);
  t.equal(epochs.channel.config.block, 1);
  t.ok(epochs.channel.consensus.recovering);
});
