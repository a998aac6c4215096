/** Whole orderers reach one view again, whatever a liar has told each of them. */
import t from 'tap';
import { type AttackHooks, combineHooks } from './byzantine/interceptor.ts';
import type { AttackSetup } from './byzantine/messages.ts';
import { forgeStatus } from './byzantine/status.ts';
import {
  decodeControlMessage,
  encodeSigned,
  type AttackSetup as PbftSetup,
} from './pbft/messages.ts';
import { Scenario } from './scenario.ts';

/** Neither mend depends on the setting. */
const profile = { honestMs: 0, settings: { hardened: false } };

t.test(
  'view sync: the order goes on after a false new-view and the death of its signer',
  async (t) => {
    const [liar, favoured] = [1, 2];
    const attack = (setup: AttackSetup): AttackHooks => {
      const viewChanges = [0, 1, 2].map((replica) => ({ replica, digest: 'ab'.repeat(32) }));
      const decoy = encodeSigned(setup as PbftSetup, {
        kind: 'new-view',
        view: 5,
        viewChanges,
        choices: [],
        proof: '',
      });
      return {
        tick() {
          for (const peer of [0, 3]) setup.send(peer, decoy);
        },
        transformSent: (to, message) =>
          decodeControlMessage(setup as PbftSetup, message)?.kind === 'new-view' && to !== favoured
            ? []
            : [message],
      };
    };
    const scenario = await Scenario.start({ profile, attacks: new Map([[liar, attack]]) });
    scenario.submit(favoured);
    await scenario.advance(200);
    scenario.orderers[0]!.kill();
    await scenario.startAndWait(0);
    await scenario.waitUntil('one orderer enters the view of the liar', () => scenario.view > 0, 1);
    await scenario.advance(20);
    scenario.orderers[liar]!.endForGood('dead');
    const { height } = scenario;
    scenario.submit(0);
    await t.resolves(scenario.waitUntil('a block follows', () => scenario.height > height));
  },
);

t.test(
  'view sync: a restart of the orderer that suspected leaves no other one alone',
  async (t) => {
    const [primary, suspecting, leaving, liar] = [0, 1, 2, 3];
    let isLying = false;
    const attack = (setup: AttackSetup): AttackHooks =>
      combineHooks(
        forgeStatus(setup, (_, to) => ({ suspectedView: isLying && to === leaving ? 0 : -1 })),
        // Its own replica does not learn of the suspicions, and stays in the view.
        { shouldDeliver: (from, { lane }) => !isLying || from === primary || lane !== 'frame' },
      );
    const scenario = await Scenario.start({ profile, attacks: new Map([[liar, attack]]) });
    isLying = true;
    await scenario.advance(200);
    scenario.cluster.disconnect(primary, suspecting, 500);
    scenario.submit(suspecting);
    await scenario.waitUntil(
      'an orderer leaves',
      () => scenario.replicaOf(leaving).requestedView > 0,
      1,
    );
    scenario.orderers[suspecting]!.kill();
    await scenario.advance(600);
    await scenario.startAndWait(suspecting);
    await scenario.advance(2000);
    const view = scenario.replicaOf(leaving).requestedView;
    for (const id of [primary, suspecting, leaving]) t.equal(scenario.replicaOf(id).view, view);
  },
);
