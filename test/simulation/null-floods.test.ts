/** Null requests neither shield a faulty primary, nor count against a correct one. */
import t from 'tap';
import type { Protocol } from '../../orderer/consensus/interface.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import { selectProtocol } from '../../orderer/epoch/select-protocol.ts';
import type { Attack } from './byzantine/messages.ts';
import { forgeStatus } from './byzantine/status.ts';
import { Scenario } from './scenario.ts';
import { timedProfile } from './timed-run.ts';

/** Replica 0 ignores all batches. From the first one on, it fills every window with null requests. */
const withNullFlood = (protocol: Protocol): Protocol => ({
  ...protocol,
  restore: (config, ...rest) =>
    protocol.restore(config.self === 0 ? { ...config, depth: config.window } : config, ...rest),
  step(state, input) {
    const replica = state as SharedState;
    if (replica.config.self !== 0 || input.kind !== 'ready') return protocol.step(state, input);
    replica.nullRequestsTo = Number.MAX_SAFE_INTEGER;
    return [];
  },
});

t.test('null requests: a backup that they keep behind still notices a skipped batch', async (t) => {
  const leaveOutLastBackup: Attack = () => ({
    transformSent: (to, message) => (to === 2 && message.lane === 'proposal' ? [] : [message]),
  });
  const scenario = await Scenario.start({
    profile: { ...timedProfile('hybrid', 3), honestMs: 0 },
    attacks: new Map([[0, leaveOutLastBackup]]),
    injectedBug: {
      environment: (environment) => ({
        ...environment,
        selectProtocol: (config) => withNullFlood(selectProtocol(config)),
      }),
    },
  });
  scenario.submit(1);
  await scenario.advance(300);
  t.equal(scenario.height, 2);
});

for (const faultModel of ['byzantine', 'hybrid'] as const) {
  t.test(`null requests: a backup that causes them ends no view (${faultModel})`, async (t) => {
    const lagAtPrimaryOnly: Attack = (setup) =>
      forgeStatus(setup, (_, to) => ({ suspectedView: 0, ...(to === 0 && { decided: 0 }) }));
    const profile = timedProfile(faultModel, 4);
    const settings = { ...profile.settings, checkpointInterval: 128, depth: 2 };
    const scenario = await Scenario.start({
      profile: { ...profile, honestMs: 0, syncMs: 4, settings },
      attacks: new Map([[3, lagAtPrimaryOnly]]),
    });
    scenario.submit(1);
    await scenario.advance(2500);
    t.has(scenario.replicaOf(1), { view: 0, decided: 128 });
  });
}
