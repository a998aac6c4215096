/**
 * Crashes between any two disk operations while one envelope is ordered: of one orderer, or of all.
 * (P1, D1, H5)
 */
import t from 'tap';
import { type FaultModelName, faultModelNames } from '../../ledger/fault-model.ts';
import { Scenario } from './scenario.ts';

const victimSets = {
  'the primary': (id: number) => id === 0,
  'a backup': (id: number) => id === 1,
  'all orderers': () => true,
};

/** Kills the orderers after this many disk operations. Returns false if there were fewer. */
async function crashAfterSteps(
  faultModel: FaultModelName,
  steps: number,
  isVictim: (id: number) => boolean,
  hasPower: boolean,
): Promise<boolean> {
  const scenario = await Scenario.start({
    profile: { faultModel, n: faultModel === 'byzantine' ? 4 : 3 },
  });
  const victims = scenario.orderers.filter(({ id }) => isVictim(id));
  let stepsLeft = steps;
  const onStep = (): void => {
    if (stepsLeft-- === 0) for (const victim of victims) victim.kill(hasPower);
  };
  for (const { storage } of victims) storage.disk.onStep = onStep;
  scenario.submit(0);
  await scenario.advance(400);
  for (const { storage } of victims) storage.disk.onStep = () => {};
  for (const victim of victims) victim.start();
  await scenario.recoverWithoutClients();
  await scenario.recover();
  return stepsLeft < 0;
}

for (const faultModel of faultModelNames) {
  for (const [victimName, isVictim] of Object.entries(victimSets)) {
    t.test(
      `recovery: in ${faultModel}, ${victimName} may crash between any two disk operations (P1, D1, H5)`,
      async (t) => {
        for (const hasPower of victimName === 'all orderers' ? [false] : [true, false]) {
          let steps = 0;
          while (await crashAfterSteps(faultModel, steps, isVictim, hasPower)) steps++;
          t.ok(steps > 3, `${steps} steps`);
        }
      },
    );
  }
}
