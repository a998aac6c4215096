/** The transport replaces each TCP connection after some hours. That is no cause to suspect the primary. */
import t from 'tap';
import { type RdmaOptions, withDefaults } from '../../orderer/transport/rdma-options.ts';
import { Scenario } from './scenario.ts';

const options: Partial<RdmaOptions> = { provider: 'tcp', peers: [] };
const { connectionMsMax } = withDefaults(options as RdmaOptions);

/** Interrupts the connection of a backup to the primary at this age. True if the backup suspects the primary for it. */
async function isSuspectedAt(ageMs: number): Promise<boolean> {
  let skippedMs = 0;
  const scenario = await Scenario.start({
    injectedBug: {
      environment: ({ timers, ...rest }) => ({
        ...rest,
        timers: { ...timers, nowMs: () => timers.nowMs() + skippedMs },
      }),
    },
  });
  skippedMs = ageMs;
  scenario.cluster.epochNetworks.disconnect(0, 1);
  scenario.submit(1);
  await scenario.advance(30);
  scenario.cluster.epochNetworks.connect(0, 1);
  await scenario.waitUntilCertified();
  return scenario.replicaOf(1).suspectedView === 0;
}

t.test('suspicion: only a connection that is due for renewal may end without one', async (t) => {
  t.notOk(await isSuspectedAt(connectionMsMax));
  t.ok(await isSuspectedAt(connectionMsMax / 2));
  t.ok(await isSuspectedAt(connectionMsMax * 2));
});
