/** Orderers whose keys are in devices. `npm run sim -- --profile keys` has random runs of that kind. */
import t from 'tap';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { submitDuplicateWindow } from './reconfigure.ts';
import { createCase, runCase } from './regression-case.ts';
import type { RunProfile } from './run-profile.ts';
import { Scenario } from './scenario.ts';
import { timedProfile } from './timed-run.ts';

const devices = (n: number, signMs = 10) =>
  Array.from({ length: n }, () => ({ signMs, isSerial: true }));

/** Each orderer gets a transaction in every fourth millisecond, for a second. */
async function runLoad(
  faultModel: FaultModelName,
  n: number,
  keyDevices: RunProfile['keyDevices'],
) {
  const { settings, poolBytesMax } = timedProfile(faultModel, n);
  const profile = { faultModel, n, settings, poolBytesMax, keyDevices };
  const scenario = await Scenario.start({ profile });
  for (let step = 0; step < 250; step++) {
    for (let id = 0; id < n; id++) scenario.submit(id);
    await scenario.advance(4);
  }
  const { envelopes, height } = scenario.cluster.checker;
  await scenario.waitUntilCertified();
  return {
    certifiedShare: envelopes / (250 * n),
    perBlock: envelopes / height,
    view: scenario.view,
  };
}

for (const [faultModel, n] of [
  ['byzantine', 4],
  ['hybrid', 3],
  ['crash', 3],
] as const) {
  t.test(`key devices: with 100 signatures a second, blocks grow in ${faultModel}`, async (t) => {
    const { certifiedShare, perBlock, view } = await runLoad(faultModel, n, devices(n));
    t.equal(view, 0);
    t.ok(certifiedShare > 0.7, `${certifiedShare} of the load was certified in time`);
    t.ok(perBlock > 5, `${perBlock} transactions in a block`);
  });
}

t.test('key devices: a slow one among files delays no other orderer', async (t) => {
  const { certifiedShare, view } = await runLoad('byzantine', 4, devices(1, 50));
  t.equal(view, 0);
  t.ok(certifiedShare > 0.7, `${certifiedShare} of the load was certified in time`);
});

t.test(
  'key devices: a dead primary costs one view, even if a signature takes a view timeout',
  async (t) => {
    const scenario = await Scenario.start({ profile: { keyDevices: devices(4, 150) } });
    scenario.submit(1);
    await scenario.waitUntilCertified();
    t.equal(scenario.view, 0);
    scenario.orderers[0]!.kill();
    scenario.submit(1);
    await scenario.waitUntilCertified();
    t.equal(scenario.view, 1);
    await scenario.recover();
  },
);

t.test('key devices: what a lost one has refused is signed when it is back', async (t) => {
  const scenario = await Scenario.start({ profile: { keyDevices: devices(4) } });
  for (const id of [2, 3]) scenario.orderers[id]!.key.inject('lost', 3_000);
  for (const id of [0, 1, 2, 3]) scenario.submit(id);
  await scenario.advance(2_900);
  t.equal(scenario.height, 1, 'no block has a quorum');
  await scenario.waitUntilCertified();
  t.equal(scenario.cluster.checker.envelopes, 4);
  await scenario.recover();
});

t.test('key devices: a batch whose signature comes after its epoch is sealed again', async (t) => {
  const scenario = await Scenario.start({ profile: { keyDevices: devices(4) } });
  const { cluster } = scenario;
  for (const { key } of scenario.orderers.slice(3)) key.inject('hung', 2_000);
  scenario.submit(3);
  const hasNewEpoch = () => scenario.channelOf(3).config.block > 0;
  await scenario.waitUntil(
    'the next epoch',
    () => {
      if (!hasNewEpoch()) submitDuplicateWindow(cluster, 20_000);
      return hasNewEpoch();
    },
    300,
  );
  t.equal(scenario.clients.uncertifiedEnvelopes, 1);
  await scenario.waitUntilCertified();
  await scenario.recover();
});

t.test('key devices: no invariant is violated if they hang and fail among liars', async (t) => {
  for (const [index, faultModel] of (
    ['byzantine', 'byzantine', 'hybrid', 'crash'] as const
  ).entries()) {
    const { failures } = await runCase(createCase(BigInt(index + 1), 'keys', faultModel));
    t.strictSame(failures, [], `seed ${index + 1} in ${faultModel}`);
  }
});
