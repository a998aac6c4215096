import t from 'tap';
import { ProviderNetwork } from '../fabric/support/provider-network.ts';
import { defaultHostSettings } from '../support/host-settings.ts';

t.test('Fabric on verbs: transactions are ordered while no TCP connection exists', async (t) => {
  // The channel config has `localhost`, so the orderers must tell each other this address.
  const verbs = { provider: 'verbs', nicAddress: '10.9.9.1' } as const;
  // An emulated machine is slow: a correct primary must not be replaced for that, and ticks must leave time for work.
  const settings = { ...defaultHostSettings, tickMs: 100, viewTimeoutMs: 10_000 };
  const network = await ProviderNetwork.start(t, [verbs, verbs, verbs, verbs], settings);
  // A thread that stalls for seconds loses its connections, and TCP stands in. Such a round is repeated.
  for (let round = 0, isClean = false; !isClean; round += 1) {
    await network.untilConnected(() => 'verbs');
    const before = network.history.length;
    for (const id of [1, 4]) await network.order(t, id, `round ${round} at orderer ${id}`);
    isClean = !network.history.slice(before).includes('tcp');
  }
});
