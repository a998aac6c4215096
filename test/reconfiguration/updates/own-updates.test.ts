/** No accepted update ends a channel with Verbatim's own rules. `seeds.ts` says how to try more. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import type { ChannelSettings } from '../../../ledger/config/settings.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodeList, serializedIdentity } from '../../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../../ledger/updates/update.ts';
import { Auditor } from '../../support/auditor.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { TestCluster, type TestOrderer } from '../../support/test-cluster.ts';
import { until } from '../../support/until.ts';
import { seeds } from './seeds.ts';

const certified = { wait: 'certified', timeoutMs: 20_000 } as const;
const mebibyte = 2 ** 20;
const counts = { accepted: 0, refused: 0 };

/** Settings at their limits. Those that depend on each other change together, and mostly fit. */
function randomSettings(random: SeededRandom): Partial<ChannelSettings> {
  const upTo = (max: number): number => random.pick([1, 2, max, max, 1 + random.below(max)]);
  const window = random.pick([2, 4, 8, 8, 16, 100, 1_024, 8_192, 16_384]);
  const blockEnvelopesMax = random.pick([1, 2, 7, 20_000, 131_072]);
  const batchBytesMax = random.pick([1_025, 2_000 + random.below(8_000), mebibyte, 7 * mebibyte]);
  return random.pick<Partial<ChannelSettings>>([
    { window, checkpointInterval: upTo(window / 2), depth: upTo(window) },
    {
      blockEnvelopesMax,
      batchEnvelopesMax: upTo(blockEnvelopesMax),
      duplicateWindow: blockEnvelopesMax * upTo(2),
    },
    {
      batchBytesMax,
      envelopeBytesMax: upTo(batchBytesMax - 1_024),
      blockBytesMax: random.pick([batchBytesMax, 2 ** 32 - 1]),
      blockBytesPreferred: upTo(batchBytesMax),
    },
    { referencesMax: upTo(1_024), uncertifiedBytesMax: upTo(4_096 * mebibyte) },
    { verify: random.pick(['all', 'weak-quorum']), pruning: random.pick(['allowed', 'forbidden']) },
  ]);
}

function randomChange(random: SeededRandom, cluster: TestCluster): ConfigChange {
  if (random.chance(0.7))
    return { settings: { ...randomSettings(random), ...randomSettings(random) } };
  const { creator } = cluster.client;
  const identities = [creator, creator, serializedIdentity('Other', 'no key')].filter(() =>
    random.chance(0.5),
  );
  const consenters = cluster.signers
    .map(({ publicKeyPem }, index) => ({
      id: random.chance(0.05) ? random.below(3) : index + 1,
      host: random.pick(['localhost', '']),
      port: random.pick([0, 8001, 70_000]),
      mspId: random.pick(['OrdererMSP', '']),
      identity: random.chance(0.1) ? random.pick(cluster.signers).publicKeyPem : publicKeyPem,
    }))
    .filter(() => random.chance(0.7));
  return random.pick<ConfigChange>([
    { consenters },
    { consenters },
    { administrators: identities },
    { writers: identities, settings: { writers: 'listed' } },
  ]);
}

/** The code with which the envelope is rejected. Throws if it is admitted and not ordered. */
async function order({ channel }: TestOrderer, envelope: Uint8Array): Promise<string | undefined> {
  const result = await channel.admission.submit(encodeList([envelope]), certified);
  const item = result?.item(0);
  if (item?.kind === 'rejected') return item.code;
  if (result?.isComplete !== true) throw new Error('an admitted envelope is not ordered');
  return undefined;
}

async function play(random: SeededRandom, story: unknown[]): Promise<void> {
  const cluster = new TestCluster(5, { consenters: random.pick([1, 3, 4]) });
  const orderers = cluster.orderers as TestOrderer[];
  const voter = (): TestOrderer => orderers.find(({ epochs }) => epochs.self >= 0) as TestOrderer;
  const update = async (change: ConfigChange): Promise<string | undefined> => {
    const { configBlock, config } = voter().channel.epoch;
    const approver = { identity: cluster.client.creator, signer: cluster.client.signer };
    const options = { timestampMs: 0, nonce: randomBytes(24) };
    const refusal = await order(
      voter(),
      configUpdate(nodeCrypto, configBlock, change, [approver], options),
    );
    const ids = [...config.consenters, ...(change.consenters ?? [])].map(({ id }) => id);
    const concerned = orderers.filter((_, self) => ids.includes(self + 1));
    if (refusal === undefined)
      await until(() =>
        concerned.every(({ channel }) => channel.config.sequence > config.sequence),
      );
    return refusal;
  };
  try {
    for (const self of orderers.keys()) await cluster.start(self);
    for (let attempt = 0; attempt < 5; attempt++) {
      const change = randomChange(random, cluster);
      const refusal = await update(change);
      story.push({ ...change, refusal });
      counts[refusal === undefined ? 'accepted' : 'refused']++;
      if (refusal !== undefined) continue;
      // More than a small window holds, and then a start from the newest checkpoint.
      for (let count = 0; count < 10; count++) {
        const code = await order(voter(), cluster.envelope('a'));
        if (code !== undefined && code !== 'not-a-writer')
          throw new Error(`a transaction is rejected: ${code}`);
      }
      const self = orderers.indexOf(voter());
      await cluster.start(self, cluster.crash(self));
      const next = await update({});
      if (next !== undefined) throw new Error(`the next update is rejected: ${next}`);
    }
    const auditor = new Auditor(nodeCrypto, cluster.genesisBlock);
    for (const block of await voter().store.blocks(1, 1_000, 2 ** 30)) {
      const fault = auditor.check(block);
      if (fault !== undefined) throw new Error(fault);
    }
  } finally {
    cluster.close();
  }
}

t.test('config updates: after each accepted one, a channel orders the next', async (t) => {
  for (const seed of seeds(4)) {
    const story: unknown[] = [];
    await play(new SeededRandom(BigInt(seed), 'updates'), story).catch((error) =>
      t.fail(`seed ${seed}: ${error.message}`, {
        story: story.map((step) => JSON.stringify(step)),
      }),
    );
  }
  t.ok(counts.accepted >= 5 && counts.refused >= 2, JSON.stringify(counts));
});
