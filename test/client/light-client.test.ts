/** The light client against orderers that lie, lag, hang, or run version 0.4. */
import t from 'tap';
import { configsUpTo, descendsFrom, readConfigBlocks, rootOf } from '../../client/light/configs.ts';
import { LightClient } from '../../client/light/light-client.ts';
import { isPruned, type Source } from '../../client/light/source.ts';
import type { Survey } from '../../client/light/survey.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { certificateMetadata, metadataValue } from '../../ledger/certificate.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { empty } from '../../ledger/protobuf.ts';
import { certifiedBlock } from '../support/certified-block.ts';
import { members } from '../support/model-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';
import { type ChainSource, sourceOf, VirtualRuntime } from './chain-sources.ts';

const runtime = new VirtualRuntime();
const open = ({ genesis }: TwinChain, sources: readonly Source[]) =>
  new LightClient({ crypto, root: rootOf(crypto, genesis), sources, runtime });
const at = (chain: TwinChain, ...ids: number[]) => ids.map((id) => sourceOf(chain, id));
const never = () => new Promise<never>(() => {});
const hanging = (id: number): Source => ({
  url: `${id}`,
  claim: never,
  state: never,
  blocks: never,
});
const earlier = (source: Source): Source => ({
  ...source,
  claim: async () => undefined,
  configs: async () => undefined,
});
const late = (source: ChainSource, ms = 1_000): ChainSource => ({
  ...source,
  claim: (nonce, signal) => runtime.sleep(ms).then(() => source.claim(nonce, signal)),
});
const hardened = () => new TwinChain({ hardened: true }).extend();
const hybrid = () => new TwinChain({ hardened: true, faultModel: 'hybrid', n: 3 }).extend();
const tooFew = { message: /^[01] of .* can show .* 2 must/ };

/** The block of the config that the light client takes. */
const inForce = async (chain: TwinChain, sources: readonly Source[]) =>
  Buffer.from((await open(chain, sources).current()).config.bytes);
const blockOf = ({ configBlock }: TwinChain) => Buffer.from(configBlock);

async function readAll(light: LightClient, survey: Survey, from: number) {
  const blocks: Uint8Array[] = [];
  for await (const { bytes } of light.blocks(survey, from)) blocks.push(bytes);
  return blocks;
}

t.test(
  'light client: a config that a restart has abandoned loses, although its number is higher',
  async (t) => {
    for (const chain of [hardened(), hybrid(), new TwinChain()]) {
      const abandoned = chain.fork().extend(3).reconfigure().reconfigure();
      chain.restart();
      const sources = [sourceOf(abandoned, 1), ...at(chain, 2, 3).map((each) => late(each))];
      t.same(await inForce(chain, sources), blockOf(chain));
      await t.rejects(inForce(chain, [...sources.slice(0, 2), hanging(3)]), tooFew);
      if (!chain.config.settings.hardened)
        t.same(await inForce(chain, sources.map(earlier)), blockOf(chain));
    }
  },
);

t.test(
  'light client: a restart that only the liar has does not count, whatever members it lists',
  async (t) => {
    for (const chain of [hardened(), hybrid()]) {
      for (const consenters of [members.slice(3), members.slice(6)]) {
        const forger = sourceOf(chain.fork().restart({ consenters }), 7);
        t.same(
          await inForce(chain, [forger, ...at(chain, 2, 3).map((each) => late(each, 5_000))]),
          blockOf(chain),
        );
        await t.rejects(inForce(chain, [forger, hanging(2), hanging(3)]), tooFew);
        await t.rejects(inForce(chain, [forger, hanging(2)]), tooFew);
      }
    }
  },
);

t.test(
  'light client: a forger cannot put a config of its own before the one in force',
  async (t) => {
    const chain = hardened();
    const forged = chain.fork().restart({ consenters: members.slice(3) });
    chain.reconfigure().extend().reconfigure();
    const options = { lastConfig: 4, epoch: forged.config.hash };
    const { data } = parseBlock(chain.configBlock)!;
    forged.blocks.push(
      chain.blocks[3]!,
      certifiedBlock(chain.blocks[3]!, data, members.slice(3), options),
    );
    const relay = { ...sourceOf(forged, 1), claim: sourceOf(chain, 2).claim };
    for (const liar of [sourceOf(forged, 1), relay]) {
      const { config, answers } = await open(chain, [
        liar,
        ...at(chain, 2, 3).map((each) => late(each)),
      ]).current();
      t.same(
        configsUpTo(config).map(({ isRestart }) => isRestart),
        [false, false, false],
      );
      t.equal(answers.length, liar === relay ? 2 : 3);
    }
  },
);

t.test('light client: counts consenters that prove their number, and not addresses', async (t) => {
  const chain = hardened();
  const [liar, other] = at(chain, 1, 2) as [ChainSource, ChainSource];
  const seconds: Record<string, ChainSource['claim']> = {
    'the same number': liar.claim,
    'another number': async (...request) => ({ ...(await liar.claim(...request))!, id: 2 }),
    'a replay': (_, signal) => other.claim('f'.repeat(64), signal),
    'no proof': async () => undefined,
  };
  for (const change of [
    { height: '9' },
    { oldest: '1' },
    { tip: 'f'.repeat(64) },
    { address: 'x' },
  ])
    seconds[`another ${Object.keys(change)}`] = async (...request) => ({
      ...(await other.claim(...request))!,
      ...change,
    });
  for (const [title, claim] of Object.entries(seconds))
    await t.rejects(
      inForce(chain, [liar, { ...liar, url: 'alias', claim }, hanging(3), hanging(4)]),
      tooFew,
      title,
    );
  const newer = chain.fork().reconfigure();
  const { history } = (await open(chain, at(newer, 1)).current()).config;
  const otherHistory: ChainSource['claim'] = async (...request) => ({
    ...(await sourceOf(chain.fork().restart(), 2).claim(...request))!,
    history,
  });
  await t.rejects(
    inForce(chain, [
      sourceOf(newer, 1),
      { ...sourceOf(newer, 2), claim: otherHistory },
      hanging(3),
    ]),
    tooFew,
  );
});

t.test(
  'light client: needs b+1 orderers of a large channel, of which it was given a few',
  async (t) => {
    const chain = new TwinChain({ n: 7 });
    await t.rejects(inForce(chain, [...at(chain, 1, 2), hanging(3)]), { message: /and 3 must/ });
  },
);

t.test(
  'light client: a liar and an orderer that lags do not hold it on an outdated config',
  async (t) => {
    const old = hardened();
    const chain = old.fork().reconfigure();
    t.same(
      await inForce(chain, [...at(old, 1, 2), ...at(chain, 3, 4).map((each) => late(each))]),
      blockOf(chain),
    );
    const lagging = hybrid();
    const ahead = lagging.fork().reconfigure();
    const sources = [sourceOf(lagging.fork(), 1), sourceOf(lagging, 2), late(sourceOf(ahead, 3))];
    await t.rejects(inForce(ahead, sources), tooFew);
    runtime.after(1_500, () => lagging.blocks.push(ahead.configBlock));
    t.same(
      await inForce(ahead, sources),
      blockOf(ahead),
      'it waits until that orderer has caught up',
    );
    t.same(
      await inForce(old, [sourceOf(chain, 1), ...at(old, 2, 3, 4)]),
      blockOf(old),
      'restored orderers',
    );
  },
);

t.test('light client: two chains that both have witnesses are an error', async (t) => {
  const chain = hardened();
  const sources = [...at(chain.fork().reconfigure(), 1, 2), ...at(chain.restart(), 3, 4)];
  await t.rejects(inForce(chain, sources), { message: /different chains/ });
});

t.test(
  'light client: works with one address, and with as many orderers down as the model allows',
  async (t) => {
    for (const chain of [hardened().reconfigure().restart().reconfigure(), hybrid()]) {
      t.same(await inForce(chain, at(chain, 7)), blockOf(chain), 'an orderer that only follows');
      const startMs = runtime.now();
      const others = chain.config.consenters.slice(1).map(({ id }) => id);
      t.same(await inForce(chain, [hanging(1), ...at(chain, ...others)]), blockOf(chain));
      t.equal(runtime.now() - startMs, others.length === 3 ? 200 : 2_000);
      for (const foreign of [sourceOf(hardened(), 1), earlier(sourceOf(hardened(), 1))])
        await t.rejects(inForce(chain, [foreign]), {
          message: /another chain .*trusted/,
        });
    }
  },
);

t.test('light client: notices a restart, and otherwise reads only the new configs', async (t) => {
  const chain = hardened();
  const restarted = chain.fork().restart();
  const source = sourceOf(chain.reconfigure(), 1);
  const requests = t.capture(source, 'configs', source.configs);
  const light = open(chain, [source]);
  await light.current();
  await light.current();
  chain.reconfigure();
  const { config } = await light.current();
  t.same(
    requests.args().map(([after]) => after),
    [0, 2],
  );
  chain.blocks.splice(0, Infinity, ...restarted.blocks);
  t.notOk(descendsFrom((await light.current()).config, config));
});

t.test('light client: begins at any root, and refuses what does not descend from it', async (t) => {
  const chain = hardened();
  const other = chain.fork().restart().reconfigure();
  const root = {
    ...(await open(chain, at(chain.reconfigure(), 1)).current()).config,
    previous: undefined,
  };
  const survey = (sources: Source[]) =>
    new LightClient({ crypto, root, sources, runtime }).current();
  t.same(
    configsUpTo((await survey(at(chain.reconfigure(), 1))).config).map(({ block }) => block),
    [2, 3],
  );
  await t.rejects(survey(at(other, 1)), AggregateError);
});

t.test(
  'light client: a source is left at the first config that is made up, left out or repeated',
  async (t) => {
    const chain = hardened().reconfigure().reconfigure();
    const [, plain, first, second] = chain.blocks as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const changed = encodeBlock({ ...parseBlock(first)!, data: parseBlock(second)!.data });
    for (const page of [
      [],
      [plain],
      [second],
      [first, first],
      [changed],
      [hardened().reconfigure().configBlock],
    ]) {
      const configs = t.captureFn(async () => page);
      await t.rejects(inForce(chain, [{ ...sourceOf(chain, 1), configs }]), AggregateError);
      t.equal(configs.calls.length, 1);
    }
  },
);

t.test('light client: one orderer neither raises nor lowers the height', async (t) => {
  const short = hardened();
  const chain = short.fork().extend(2);
  for (const lie of [short, chain.fork().extend(5)]) {
    const light = open(chain, [sourceOf(lie, 1), ...at(chain, 2, 3, 4)]);
    t.match(await light.head(await light.current()), { height: 4 });
  }
});

t.test('light client: reads no abandoned block, before or after the restart block', async (t) => {
  const chain = hardened();
  const abandoned = chain.fork().extend(5);
  chain.extend().restart().extend(2);
  for (const count of [1, 9]) {
    const blocks = async (from: number) => abandoned.blocks.slice(from, from + count);
    const liar = { ...sourceOf(chain, 1), blocks };
    const relay = { ...sourceOf(chain, 2), url: 'relay', blocks };
    const light = open(chain, [liar, relay, ...at(chain, 2, 3)]);
    const survey = await light.current();
    for (const from of [1, 2, 3, 4])
      t.same(await readAll(light, survey, from), chain.blocks.slice(from));
  }
});

t.test('light client: a block counts as pruned only if enough orderers say so', async (t) => {
  const chain = hardened().extend(3);
  for (const count of [1, 2]) {
    const sources = [1, 2, 3, 4].map((id) =>
      id <= count ? sourceOf(chain, id, 3) : { ...sourceOf(chain, id), blocks: never },
    );
    const light = open(chain, sources);
    t.equal(await readAll(light, await light.current(), 1).catch(isPruned), count === 2);
  }
});

t.test('light client: a source that drips or hangs is asked once', async (t) => {
  const chain = hardened().extend(20);
  const paced = (id: number, ms: number) => ({
    ...sourceOf(chain, id),
    blocks: t.captureFn((from: number) =>
      runtime.sleep(ms).then(() => chain.blocks.slice(from, from + 1)),
    ),
  });
  for (const ms of [1_900, 1e6]) {
    const slow = paced(1, ms);
    const light = open(chain, [slow, paced(2, 10), paced(3, 10)]);
    const startMs = runtime.now();
    t.same(await readAll(light, await light.current(), 1), chain.blocks.slice(1));
    t.equal(slow.blocks.calls.length, 1);
    t.ok(runtime.now() - startMs <= 2_000 + 21 * 10);
  }
});

t.test(
  'light client: reads any number of listed configs, and leaves an endless search backwards',
  async (t) => {
    const { header } = parseBlock(hardened().genesis)!;
    const configIn = (number: number) =>
      encodeBlock({
        header: { ...header, number, previousHash: header.dataHash },
        data: [Uint8Array.of(1)],
        metadata: certificateMetadata(metadataValue(number, empty), [], number),
      });
    const { signal } = new AbortController();
    const listing = { blocks: never, configs: async (after: number) => [configIn(after + 1)] };
    let count = 0;
    for await (const _ of readConfigBlocks(listing, 0, 10_100, signal)) count++;
    t.equal(count, 10_100);
    const inventing = { blocks: never, lastConfigAt: async (number: number) => number };
    await t.rejects(readConfigBlocks(inventing, 0, 1e15, signal).next(), {
      message: /more than 10000/,
    });
  },
);

t.test(
  'light client: reads no abandoned block before a config that a restart has kept',
  async (t) => {
    const chain = hardened();
    const abandoned = chain.fork().extend();
    chain.extend().reconfigure().restart();
    const light = open(chain, [sourceOf(abandoned, 1), ...at(chain, 2, 3)]);
    t.same(await readAll(light, await light.current(), 1), chain.blocks.slice(1));
  },
);

t.test('light client: reads the unchanged configs of version 0.4 only once', async (t) => {
  const chain = hardened().reconfigure().reconfigure();
  const restarted = chain.fork().restart();
  const source = earlier(sourceOf(chain.reconfigure().extend(), 1));
  const light = open(chain, [source]);
  await light.current();
  const requests = t.capture(source, 'blocks', source.blocks);
  await light.current();
  t.equal(requests.calls.length, 2);
  chain.blocks.splice(0, Infinity, ...restarted.blocks);
  t.ok((await light.current()).config.isRestart, 'another config in the same block');
});

t.test('light client: lets orderers finish that have begun to show later configs', async (t) => {
  const old = hardened();
  const chain = old.fork();
  for (let count = 0; count < 6; count++) chain.reconfigure();
  const slow = at(chain, 3, 4).map(
    (source): Source => ({
      ...source,
      configs: (...request) => runtime.sleep(1_500).then(() => source.configs(...request)),
    }),
  );
  t.same(await inForce(chain, [...at(old, 1, 2), ...slow]), blockOf(chain));
});

t.test('light client: an orderer that was too late for the survey is a witness', async (t) => {
  const chain = hardened();
  const liar = { ...sourceOf(chain, 1), blocks: never };
  const distant = at(chain.extend().restart(), 3, 4).map((source) => late(source, 3_000));
  const light = open(chain, [liar, sourceOf(chain, 2), ...distant]);
  const { previousHash } = parseBlock(chain.blocks[2]!)!.header;
  t.equal(await light.hashAt(await light.current(), 1), Buffer.from(previousHash).toString('hex'));
});

t.test('light client: reads pruned blocks from an orderer that was too late', async (t) => {
  const chain = hardened().extend(3);
  const pruning = [1, 2, 3].map((id) => sourceOf(chain, id, 3));
  const light = open(chain, [...pruning, late(sourceOf(chain, 4))]);
  t.same(await readAll(light, await light.current(), 1), chain.blocks.slice(1));
});

t.test(
  'light client: reads configs and blocks over a slow link that all sources share',
  async (t) => {
    const chain = hardened().reconfigure().extend();
    const slow = at(chain, 1, 2, 3, 4).map(
      (source): Source => ({
        ...source,
        configs: (...request) => runtime.sleep(4 * 10_000).then(() => source.configs(...request)),
        blocks: (...request) => runtime.sleep(4 * 60_000).then(() => source.blocks(...request)),
      }),
    );
    const light = open(chain, slow);
    t.same(await readAll(light, await light.current(), 1), chain.blocks.slice(1));
  },
);

t.test('light client: an error has the reason for which an answer is rejected', async (t) => {
  const chain = hardened();
  const [lost, madeUp] = [chain.fork().extend(5), chain.fork().restart().extend()];
  chain.extend().restart().extend(2);
  const reasonFor = async (from: number, block: Uint8Array, ofChain = chain) => {
    const light = open(ofChain, [{ ...sourceOf(ofChain, 1), blocks: async () => [block] }]);
    return readAll(light, await light.current(), from).catch((error) => error.reason);
  };
  const forged = encodeBlock({ ...parseBlock(chain.blocks[4]!)!, data: [empty] });
  t.equal(await reasonFor(4, forged), 'forged');
  t.equal(await reasonFor(4, chain.blocks[4]!.subarray(0, 99)), 'damaged');
  t.equal(await reasonFor(4, chain.blocks[5]!), 'unproven', 'a valid block in another place');
  for (const from of [3, 5]) t.equal(await reasonFor(from, lost.blocks[from]!), 'abandoned');
  t.equal(await reasonFor(2, madeUp.blocks[2]!), 'unproven', 'no consenter has signed a restart');

  const cutOff = { ...sourceOf(chain, 1), configs: async () => [chain.blocks[3]!.subarray(9)] };
  t.equal(
    await open(chain, [cutOff])
      .current()
      .catch(({ reason }) => reason),
    'damaged',
  );
  t.equal(
    await open(chain, [cutOff, hanging(2)])
      .current()
      .catch(({ reason }) => reason),
    'unproven',
  );
  const unanswered = open(chain, [hanging(1)]).current();
  t.equal(await unanswered.catch(({ reason }) => reason), undefined);
});

t.test(
  'light client: remembers the restarts of one branch, however many a liar shows',
  async (t) => {
    const chain = hardened();
    const [first, second] = [chain.fork().restart(), chain.fork().extend().restart()];
    const [source, named] = [sourceOf(first, 1), [] as number[]];
    const onRestart = ({ block }: { readonly block: number }) => void named.push(block);
    const root = rootOf(crypto, chain.genesis);
    const light = new LightClient({ crypto, root, sources: [source], runtime, onRestart });
    for (const shown of [first, first, chain, first, second, first]) {
      Object.assign(source, sourceOf(shown, 1));
      await light.current();
    }
    t.strictSame(named, [2, 3, 2]);
  },
);
