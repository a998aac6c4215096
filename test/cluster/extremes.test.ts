/**
 * Whatever validation accepts, runs. With `EXTREME_SEEDS`, each pair of extremes gets a channel of its own, so many random
 * combinations follow, and networks of the largest sizes.
 */
import t from 'tap';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { channelsMax } from '../../ledger/config/limits.ts';
import { consentersMax } from '../../ledger/config/membership.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { ExtremeChannel } from '../extremes/channel.ts';
import { type Run, runCases, runLargestConsortium } from '../extremes/network.ts';
import {
  allHighest,
  allLowest,
  type Case,
  numberNames,
  pairs,
  pairsTogether,
  randomCase,
  singles,
} from '../extremes/settings.ts';
import { members } from '../support/model-chain.ts';

const seedCount = Number(process.env['EXTREME_SEEDS'] ?? 0);
const randomCases = (from: number, length: number) =>
  Array.from({ length }, (_, index) => randomCase(from + index));
const largeBatches: Case = { envelopeBytesMax: 1, batchEnvelopesMax: 1 };

const lowestOwn = {
  VERBATIM_TICK_MS: '1',
  VERBATIM_VIEW_TIMEOUT_MS: '10',
  VERBATIM_PACE_MS: '0',
  VERBATIM_SEAL_MS: '0',
  VERBATIM_POOL_BYTES: `${4 << 20}`,
  VERBATIM_CHANNEL_THREADS: '1',
  VERBATIM_WORKERS: '0',
  VERBATIM_LEDGER_KEEP_GIGABYTES: '0.000000001',
};
const highestOwn = {
  VERBATIM_VIEW_TIMEOUT_MS: '600000',
  VERBATIM_POOL_BYTES: `${2 ** 32}`,
  VERBATIM_CHANNEL_THREADS: '64',
  VERBATIM_WORKERS: '16',
  VERBATIM_TRANSPORT_POLL_US: '10000',
  VERBATIM_API_REQUESTS_PER_SECOND: '1000000000',
  VERBATIM_DRAIN_SECONDS: '600',
  VERBATIM_LEDGER_KEEP_GIGABYTES: '1000000',
};
const slowestOwn = {
  ...highestOwn,
  VERBATIM_TICK_MS: '1000',
  VERBATIM_PACE_MS: '10000',
  VERBATIM_SEAL_MS: '10000',
};

const usualRuns: Record<string, Run> = {
  'each setting': { cases: singles },
  'all pairs of settings, several in each channel': { cases: pairsTogether },
  'random settings, in hybrid': { cases: randomCases(0, 3), faultModel: 'hybrid', orderers: 3 },
  "the orderer's lowest settings": { cases: [allLowest], variables: lowestOwn, provider: 'tcp' },
  "the orderer's highest settings": { cases: [allLowest], variables: highestOwn, hasMembers: true },
};

/** So many processes on one machine need longer than the default for a decision. */
const mostOrderers = {
  orderers: consentersMax,
  variables: { VERBATIM_TICK_MS: '500', VERBATIM_VIEW_TIMEOUT_MS: '60000' },
};

/** The channels of one network. */
const groupSize = 24;

function* longRuns(): Generator<[string, Run]> {
  // Neighbours share a setting, which may be a costly one.
  for (let group = 0, count = Math.ceil(pairs.length / groupSize); group < count; group++)
    yield [`pairs, group ${group}`, { cases: pairs.filter((_, at) => at % count === group) }];
  for (let group = 0; group * groupSize < seedCount; group++) {
    const first = group * groupSize;
    const faultModel = (['byzantine', 'hybrid', 'crash'] as const)[group % 3]!;
    const cases = randomCases(first, Math.min(groupSize, seedCount - first));
    const provider = group % 2 === 0 ? 'shm' : 'tcp';
    yield [`the seeds from ${first} on`, { cases, faultModel, provider }];
  }
  const prunedWindowMax = Number.POSITIVE_INFINITY;
  yield ['pruning with the largest window', { cases: [allHighest], prunedWindowMax }];
  for (const orderers of [1, 2]) yield [`${orderers} orderers`, { cases: pairsTogether, orderers }];
  yield ['large batches in a small pool', { cases: [largeBatches], variables: lowestOwn }];
  yield ["the orderer's slowest settings", { cases: [{}, allLowest], variables: slowestOwn }];
  yield [
    'the most channels',
    { cases: [{}, allLowest], idleChannels: channelsMax - 2, orderers: 2 },
  ];
  yield ['the most orderers', { ...mostOrderers, cases: [allLowest] }];
}

t.setTimeout(0);

t.test('extremes: validation accepts the ends of each range, and nothing beyond', async (t) => {
  const { signer } = generateSigner('ed25519');
  const administrator = { identity: serializedIdentity('admin', signer.publicKeyPem), signer };
  const genesis = makeGenesis({
    channel: 'main',
    consenters: members.slice(0, 4).map(({ signer, ...entry }) => entry),
    writers: 'anyone',
    administrators: [administrator.identity],
    timestampMs: 0,
    nonce: new Uint8Array(24),
  });
  const keys = { administrator, client: { msp: 'client', signer }, members: [] };
  const channel = new ExtremeChannel(genesis, [], keys);
  for (const name of numberNames)
    for (const place of [0, 1]) {
      const usual = { ...channel.config.settings, pruning: 'allowed' } as const;
      const end = channel.settingsOf({ [name]: place }, usual);
      t.equal(channel.findRefusal(end), undefined, `${name}=${end[name]}`);
      const beyond =
        name === 'window' ? end[name] * 2 ** (2 * place - 1) : end[name] + 2 * place - 1;
      t.ok(channel.findRefusal({ ...end, [name]: beyond }), `${name}=${beyond}`);
    }
});

for (const [name, run] of [...Object.entries(usualRuns), ...(seedCount > 0 ? longRuns() : [])])
  t.test(`extremes: ${name}`, { timeout: 0 }, (t) => runCases(t, run));

if (seedCount > 0)
  t.test('extremes: the most members', { timeout: 0 }, (t) =>
    runLargestConsortium(t, { ...mostOrderers, cases: [{ window: 0 }], hasMembers: true }),
  );
