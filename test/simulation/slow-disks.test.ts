/** Disks on which a sync takes seconds. */
import t from 'tap';
import { Scenario } from './scenario.ts';

t.test('slow disks: no view change if the disks of all orderers are slow', async (t) => {
  const scenario = await Scenario.start({ profile: { syncMs: 20 } });
  scenario.submit(0);
  await scenario.waitUntilCertified();
  for (const { storage } of scenario.orderers) storage.syncMsMin = 2_000;
  for (let round = 0; round < 54; round++) {
    scenario.submit(round % 4);
    await scenario.advance(500);
  }
  t.equal(scenario.view, 0);
  t.ok(scenario.height > 2, `${scenario.height} blocks`);
  for (const { storage } of scenario.orderers) storage.syncMsMin = 0;
  await scenario.recover();
});

t.test('slow disks: a primary whose disk alone is slow is replaced', async (t) => {
  const scenario = await Scenario.start();
  for (const { id, storage } of scenario.orderers) storage.syncMsMin = id === 0 ? 20_000 : 0;
  scenario.submit(1);
  await scenario.waitUntilCertified();
  t.equal(scenario.view, 1);
  scenario.orderers[0]!.storage.syncMsMin = 0;
  await scenario.recover();
});

t.test('slow disks: a suspension during a write does not delay the next failover', async (t) => {
  const scenario = await Scenario.start({ profile: { faultModel: 'crash', n: 3 } });
  const [primary, backup] = scenario.orderers;
  backup!.storage.syncMsMin = 20;
  scenario.submit(0);
  await scenario.advance(10);
  backup!.freeze(3_000);
  await scenario.advance(3_100);
  // Of three orderers, both backups must suspect the primary.
  primary!.freeze(60_000);
  scenario.submit(2);
  await scenario.advance(3_000);
  t.equal(scenario.view, 1);
});
