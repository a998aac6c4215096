/** Whose chain an idle orderer reads, while a quorum of its epoch is connected. */
import t from 'tap';
import { type FaultModelName, faultModelNames, faultModelOf } from '../../ledger/fault-model.ts';
import type { Channel } from '../../orderer/channel/channel.ts';
import type { ChainFollowerDependencies } from '../../orderer/reconfiguration/chain-follower.ts';
import { ObserverMode } from '../../orderer/reconfiguration/observer-mode.ts';

/** The events at the chains of the others, while the last of four is away and after its return. */
function observe(model: FaultModelName): string[] {
  const events: string[] = [];
  const config = {
    faultModel: faultModelOf(model, 4),
    consenters: [1, 2, 3, 4].map((id) => ({ id })),
  };
  const peers = [true, true, true, false].map((connected) => ({ connected }));
  const channel = { config, consensus: { self: 0, peers }, isBusy: false } as unknown as Channel;
  const mode = new ObserverMode({
    store: { height: 1 },
    configs: { at: () => config, unreadableBlocks: [] },
    port: {
      addressesOf: ({ id }: { id: number }) => [`orderer ${id}`],
      open(name: string) {
        events.push(`open ${name}`);
        return { name, height: async () => 1, close: () => events.push(`close ${name}`) };
      },
    },
  } as unknown as ChainFollowerDependencies);
  for (let tick = 0; tick < 200; tick++) mode.tick(channel);
  if (mode.isBusy || mode.isBehind(true)) events.push('busy or behind');
  peers[3]!.connected = true;
  mode.tick(channel);
  return events;
}

t.test('observer mode: it reads the chain of an absent consenter', async (t) => {
  for (const model of faultModelNames)
    t.strictSame(observe(model), ['open orderer 4', 'close orderer 4'], model);
});

t.test('observer mode: single blocks do not keep an isolated orderer from following', async (t) => {
  const config = { faultModel: faultModelOf('byzantine', 4), consenters: [] };
  const peers = [true, true, false, false].map((connected) => ({ connected }));
  const store = { height: 1 };
  let followedFrom = 0;
  const mode = new ObserverMode({
    store,
    configs: { at: () => config },
    port: {
      addresses() {
        followedFrom ||= store.height;
        return [];
      },
    },
  } as unknown as ChainFollowerDependencies);
  for (; store.height < 200; store.height++)
    mode.tick({ config, consensus: { self: 0, peers } } as unknown as Channel);
  t.equal(followedFrom, 100);
});
