/** A channel whose orderers were all restored, while a liar has kept the later blocks. */
import { toHex } from '../../base/text.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { SimulatedAdministrator } from './operator-restart.ts';
import { ignore } from './restart-lies.ts';
import { startChannel } from './restart-scenario.ts';
import type { ProfileOverrides } from './run-profile.ts';

/** All orderers are restored to block 1. Orderer 0 has a copy of its folder with `count` later blocks. */
export async function restoreAll(
  faultModel: FaultModelName,
  count: number,
  changes: ProfileOverrides = {},
) {
  const started = await startChannel(faultModel, changes);
  const { scenario, answer } = started;
  const { cluster, orderers } = scenario;
  const backups = orderers.map(({ storage }) => storage.snapshot());
  for (let block = 0; block < count; block++) await answer(0, 'certified');
  await scenario.advance(500);
  const [abandoned] = await started.administrator.during(
    scenario.channelOf(0).services.store.blocks(2, 1, 1),
  );
  const laterBackups = orderers.map(({ storage }) => storage.snapshot());
  // The checker knows no abandoned blocks, so these tests compare the ledgers.
  for (const { id } of orderers) cluster.faultyIds.add(id);
  async function restore(...ids: number[]): Promise<void> {
    for (const id of ids) orderers[id]!.kill();
    for (const id of ids) backups[id]!('files');
    for (const id of ids) await scenario.startAndWait(id);
  }
  await restore(...orderers.map(({ id }) => id));
  return {
    ...started,
    restore,
    laterBackups,
    abandoned: abandoned!,
    tipOf: (id: number) => toHex(scenario.channelOf(id).services.store.tip),
    async bringBackCopy(): Promise<void> {
      orderers[0]!.kill();
      laterBackups[0]!('image');
      await scenario.startAndWait(0);
    },
  };
}

/** The orderers expect the restart block, and only the administrator's file and a liar have its signature. */
export async function interruptRestart(administrator: SimulatedAdministrator): Promise<Uint8Array> {
  for (const id of [0, 1, 2, 3]) administrator.lies.set(id, ignore('append'));
  await administrator.restart().catch(() => {});
  administrator.lies.clear();
  return administrator.signed!;
}
