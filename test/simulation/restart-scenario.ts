/** The channel with which the tests of an operator's restart begin. */
import type { Test } from 'tap';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { SimulatedAdministrator } from './operator-restart.ts';
import type { Attack } from './pbft/messages.ts';
import type { ProfileOverrides } from './run-profile.ts';
import { Scenario } from './scenario.ts';

/** A channel with one block in all ledgers. Ledgers write a later one only after 100 ms. */
export async function startChannel(
  faultModel: FaultModelName,
  changes: ProfileOverrides = {},
  liar?: Attack,
) {
  const n = faultModel === 'byzantine' ? 4 : 3;
  const scenario = await Scenario.start({
    profile: { faultModel, n, ...changes },
    attacks: new Map(liar && [[0, liar]]),
  });
  const { cluster, clients, orderers } = scenario;
  const administrator = new SimulatedAdministrator(cluster);
  const answer = (id: number, wait: 'decided' | 'certified') =>
    administrator.during(clients.submitOne(orderers[id]!, wait));
  await answer(0, 'certified');
  await scenario.advance(500);
  function endAll(hasPower: boolean, intact: readonly number[]): void {
    for (const orderer of orderers) orderer.kill(hasPower);
    for (const orderer of orderers.filter(({ id }) => !intact.includes(id))) {
      orderer.mayHaveAmnesia = true;
      orderer.storage.wipe();
    }
    cluster.endFaults();
  }
  return {
    scenario,
    administrator,
    answer,
    /** Cuts the power of all orderers, and starts them again. Those that are not named have lost their disks. */
    killAllAndKeep: (...intact: number[]) => endAll(false, intact),
    /** The same, but the machines keep their power. */
    crashAllAndKeep: (...intact: number[]) => endAll(true, intact),
    /** Fails unless the restart goes through, and the checker then finds each answered place in all ledgers. */
    async expectKept(t: Test): Promise<void> {
      t.match(await administrator.restart(), { next: 'restart', losses: { length: 0 } });
      t.ok(cluster.eventCounts.has('voted blocks kept'));
      await scenario.recover();
    },
    lastAnswer: () => cluster.checker.answeredPlaces.at(-1)!.envelopeId,
  };
}
