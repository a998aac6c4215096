import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { toHex } from '../../../base/text.ts';
import type { Survey } from '../../../cli/channel/administration.ts';
import {
  addConsenter,
  removeConsenter,
  replaceConsenter,
} from '../../../cli/fabric/change-consenters.ts';
import {
  createModelChange,
  createUncheckedChange,
} from '../../../cli/fabric/change-fault-model.ts';
import {
  type ConsenterChange,
  createConsenterUpdate,
  signConfigUpdate,
} from '../../../cli/fabric/config-update.ts';
import { prepareCounter } from '../../../cli/fabric/counters.ts';
import { createFabricNetwork, createOrderer } from '../../../cli/fabric/create-network.ts';
import { administratorMspFolder } from '../../../cli/fabric/home.ts';
import { parseOrganisations } from '../../../cli/fabric/options.ts';
import type { ChannelState, ParticipationClient } from '../../../cli/fabric/participation.ts';
import { idsUpTo } from '../../../cli/machine/network-file.ts';
import { joinOrderer } from '../../../cli/members/members.ts';
import { blockFile } from '../../../cli/network/fabric-files.ts';
import { withImpliedSettings } from '../../../cli/network/versions.ts';
import { loadLocalMsp } from '../../../fabric/settings/local-msp.ts';
import type { CounterEntry } from '../../../ledger/counters.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { blockValidationPolicy } from '../../../ledger/fabric/block-validation.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { countersOf } from '../../../ledger/fabric/counters-in-force.ts';
import { parseConfigUpdate } from '../../../ledger/fabric/envelopes.ts';
import { hasFastPath } from '../../../ledger/fabric/fast-path-field.ts';
import { statedSwitch } from '../../../ledger/fabric/switch-policies.ts';
import { proposeUpdate } from '../../../ledger/fabric/update.ts';
import type { FabricConsenter } from '../../../ledger/fabric/values.ts';
import type { FaultModelName } from '../../../ledger/fault-model.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { vector } from '../../support/vectors.ts';

/** A network without orderers, and config changes by its administrator. */
async function createChannel(
  t: Test,
  peers: '3' | '2.5' = '3',
  faultModel: FaultModelName = 'byzantine',
) {
  const home = join(await makeTempFolder(t), 'home');
  const network = await createFabricNetwork(
    home,
    {
      channel: 'mychannel',
      basePort: 6050,
      orderers: [1, 2, 3, 4],
      peers,
      faultModel,
      organisations: parseOrganisations(['Org1']),
    },
    false,
  );
  const folder = administratorMspFolder(home);
  const administrator = loadLocalMsp({ id: 'OrdererMSP', folder }).identity;
  return {
    config: Object.assign(fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network))), {
      countersInForce: [] as CounterEntry[],
    }),
    createOrderer: (id: number): Promise<FabricConsenter> => createOrderer(home, network, id),
    createCounter: (id: number) => prepareCounter(join(home, `counter${id}`), 'mychannel', network),
    /** The config that orderers and peers compute. */
    apply(config: FabricConfig, change: ConsenterChange): FabricConfig {
      const update = createConsenterUpdate(config, change);
      const envelope = signConfigUpdate(config.channel, update!, [administrator]);
      const proposal = proposeUpdate(nodeCrypto, config, envelope);
      if (proposal.kind === 'rejected') throw new Error(proposal.why);
      return proposal.next;
    },
  };
}

const idsOf = ({ consenters }: FabricConfig): number[] => consenters.map(({ id }) => id);
const portsOf = ({ ordererEndpoints }: FabricConfig): string[] =>
  ordererEndpoints.flatMap(({ endpoints }) => endpoints.map((each) => each.split(':')[1] ?? ''));

/** The policy with which peers verify blocks must name the consenters. */
function checkBlockValidation(t: Test, config: FabricConfig): void {
  const orderer = parseConfig(config.bytes).channelGroup.groups.get('Orderer');
  t.same(
    orderer?.policies.get('BlockValidation')?.policy,
    blockValidationPolicy(config.consenters, config.faultModel.name),
    'BlockValidation names the consenters',
  );
}

for (const peers of ['3', '2.5'] as const) {
  t.test(`consenters: are added, replaced and removed, for peers ${peers}`, async (t) => {
    const channel = await createChannel(t, peers);
    const added = channel.apply(
      channel.config,
      addConsenter(channel.config, await channel.createOrderer(5)),
    );
    t.strictSame(idsOf(added), [1, 2, 3, 4, 5]);
    t.strictSame(portsOf(added), ['6050', '6051', '6052', '6053', '6054']);
    checkBlockValidation(t, added);

    const other = await channel.createOrderer(6);
    const replaced = channel.apply(added, replaceConsenter(added, 2, other));
    t.strictSame(idsOf(replaced), [1, 2, 3, 4, 5]);
    t.equal(replaced.consenters[1]?.identity, other.identity);
    t.equal(replaced.consenters[1]?.port, 6055);
    t.strictSame(portsOf(replaced), ['6050', '6052', '6053', '6054', '6055']);
    checkBlockValidation(t, replaced);

    const removed = channel.apply(replaced, removeConsenter(replaced, 5));
    t.strictSame(idsOf(removed), [1, 2, 3, 4]);
    t.strictSame(portsOf(removed), ['6050', '6052', '6053', '6055']);
    t.equal(removed.sequence, 3);
    checkBlockValidation(t, removed);
  });

  t.test(`fast path: is switched, and outlasts other changes, for peers ${peers}`, async (t) => {
    const { config, apply, createOrderer } = await createChannel(t, peers);
    t.notOk(hasFastPath(config.consensus.metadata));
    const on = apply(config, withImpliedSettings({ fastPath: true }));
    t.equal(createConsenterUpdate(on, withImpliedSettings({ fastPath: true })), undefined);
    const added = apply(on, addConsenter(on, await createOrderer(5)));
    t.ok(hasFastPath(added.consensus.metadata));
    t.same(apply(on, withImpliedSettings({ fastPath: false })).consensus, config.consensus);
  });

  t.test(
    `strict blocks: are on, outlast other changes, and are switched, for peers ${peers}`,
    async (t) => {
      const { config, apply, createOrderer } = await createChannel(t, peers);
      t.equal(
        createConsenterUpdate(config, withImpliedSettings({ strictBlocks: true })),
        undefined,
      );
      const added = apply(config, addConsenter(config, await createOrderer(5)));
      t.equal(statedSwitch(added.channelGroup, 'strictBlocks'), true);
      const off = apply(added, withImpliedSettings({ strictBlocks: false }));
      t.equal(statedSwitch(off.channelGroup, 'strictBlocks'), false);
      const on = apply(off, withImpliedSettings({ strictBlocks: true }));
      t.equal(statedSwitch(on.channelGroup, 'strictBlocks'), true);
    },
  );
}

t.test('consenters: a change that is in force needs no update', async (t) => {
  const { config, createOrderer } = await createChannel(t);
  const [first] = config.consenters;
  for (const change of [
    addConsenter(config, first!),
    replaceConsenter(config, 1, first!),
    removeConsenter(config, 9),
  ]) {
    t.equal(createConsenterUpdate(config, change), undefined);
  }
  const rekeyed = { ...(await createOrderer(5)), port: first!.port };
  const { endpoints } = replaceConsenter(config, 1, rekeyed);
  t.strictSame(endpoints, config.ordererEndpoints, 'the same address keeps its place');
});

t.test('consenters: changes that would harm the channel are refused', async (t) => {
  const { config, createOrderer } = await createChannel(t);
  const other = await createOrderer(5);
  t.throws(() => removeConsenter(config, 1), { message: /Fewer than 4/, exitCode: 7 });
  t.throws(() => replaceConsenter(config, 9, other), { message: /orderers: 1, 2, 3, 4/ });
  t.throws(() => addConsenter(config, { ...other, port: 6050 }), {
    message: /Orderer 1 has the address 127\.0\.0\.1:6050 already/,
  });
  t.throws(() => addConsenter(config, { ...other, mspId: 'BankMSP' }), {
    message: /no orderer organisation BankMSP/,
  });
});

t.test('consenters: a Raft channel of other tools keeps its policy for blocks', async (t) => {
  const config = fabricConfigOfBlock(
    nodeCrypto,
    vector('fabric/config-update-raft/configblock1.pb'),
  );
  const { createOrderer } = await createChannel(t);
  const [first] = config.consenters;
  const { mspId, endpoints: before } = config.ordererEndpoints[0]!;
  const change = addConsenter(config, { ...(await createOrderer(5)), mspId });
  const { writeSet } = parseConfigUpdate(createConsenterUpdate(config, change)!);
  const orderer = writeSet?.groups.get('Orderer');
  t.strictSame([...(orderer?.values.keys() ?? [])], ['ConsensusType']);
  t.equal(orderer?.policies.size, 0);

  const { endpoints = [] } = replaceConsenter(config, first!.id, { ...first!, mspId, port: 1 });
  const address = `${first!.host}:${first!.port}`;
  t.notOk(endpoints[0]?.endpoints.includes(address), 'the old address is removed');
  t.equal(endpoints[0]?.endpoints.length, before.length);
});

t.test('fault model: changes with BlockValidation, and outlasts other changes', async (t) => {
  const { config, apply, createOrderer } = await createChannel(t, '2.5');
  const [byzantine, crash] = (['byzantine', 'crash'] as const).map((name) => ({
    name,
    counters: [],
  }));
  t.equal(createConsenterUpdate(config, { faultModel: byzantine! }), undefined);
  const four = apply(config, { faultModel: crash! });
  const five = apply(four, addConsenter(four, await createOrderer(5)));
  t.match(five.faultModel, { name: 'crash', f: 2, quorum: 3 });
  checkBlockValidation(t, five);
  const back = apply(five, { faultModel: byzantine! });
  t.match(back.faultModel, { name: 'byzantine', quorum: 4 });
  checkBlockValidation(t, back);
  const three = apply(four, removeConsenter(four, 4));
  t.throws(() => removeConsenter(three, 3), { message: /Fewer than 3 orderers .* model crash/ });
});

t.test('fault model: counters stay with their consenters', async (t) => {
  const { config, apply, createOrderer, createCounter } = await createChannel(t, '3', 'hybrid');
  t.equal(config.consensus.type, 'BFT');
  const [, ...kept] = countersOf(config);
  const three = apply(config, removeConsenter(config, 1));
  t.same(countersOf(three), kept);
  const [entry, counter] = [await createOrderer(5), await createCounter(5)];
  t.throws(() => addConsenter(three, entry), { message: /Name the counter .* with --counter/ });
  const four = apply(three, addConsenter(three, { ...entry, counter }));
  t.same(countersOf(four), [...kept, counter]);
  const other = await createCounter(6);
  const replaced = apply(four, replaceConsenter(four, 5, { ...entry, counter: other }));
  t.same(countersOf(replaced), [...kept, other]);
  const fifth = { ...(await createOrderer(6)), counter };
  t.throws(() => apply(replaced, addConsenter(replaced, fifth)), /type etcdraft/);
});

t.test('fault model: each orderer is asked before a change', async (t) => {
  const { config, createCounter } = await createChannel(t);
  const counters = await Promise.all([1, 2, 3, 4].map(createCounter));
  const named = new Map(counters.map((counter, at) => [at + 1, counter]));
  const renewed = new Uint8Array(24).fill(7);
  const states = counters.map(({ key }, at) => ({
    consenter: at + 1,
    faultModel: config.faultModel,
    counter: { isReachable: true, key: toHex(key), instance: toHex(renewed) },
  }));
  let nowMs = 0;
  t.capture(performance, 'now', () => (nowMs += 60_000));
  const change = (reports: readonly (Partial<ChannelState> | undefined)[], isHybrid = true) => {
    const clients = reports.map((report) => ({ address: 'there', state: async () => report }));
    const [model, given] = isHybrid
      ? (['hybrid', named] as const)
      : (['crash', new Map()] as const);
    return createModelChange(config, model, given, clients as unknown as ParticipationClient[]);
  };
  const { faultModel } = await change(states.toReversed());
  t.same(
    faultModel?.counters,
    counters.map(({ key }) => ({ key, instance: renewed })),
  );
  const [first, second, third, fourth] = states;
  await t.rejects(
    change([
      first,
      { ...second, counter: third?.counter },
      { ...third, counter: undefined },
      fourth,
    ]),
    {
      message: /Orderer 2 at there .*with the key.*Orderer 3 at there cannot use/s,
    },
  );
  await t.rejects(
    change([{ consenter: 1 }, second, third, fourth], false),
    /run an earlier version: 1\./,
  );
  await t.rejects(change([first], false), /6051 has not reported/);
  t.throws(
    () => createUncheckedChange(config, 'hybrid', new Map()),
    /1 \(127.0.0.1:6050\).* --counter 1=/,
  );
  t.throws(() => createUncheckedChange(config, 'crash', named), /crash has no counters/);
});

t.test('fault model: a counter that a restart has put in force keeps its entry', async (t) => {
  const { config: first, createCounter } = await createChannel(t, '3', 'hybrid');
  const listed = countersOf(first);
  const config = Object.assign(first, { countersInForce: listed.with(2, await createCounter(3)) });
  const replace = (id: number, counter: CounterEntry) => {
    const clients = config.countersInForce.with(id - 1, counter).map(({ key, instance }, at) => ({
      state: async () => ({
        consenter: at + 1,
        faultModel: config.faultModel,
        counter: { isReachable: true, key: toHex(key), instance: toHex(instance) },
      }),
    }));
    const named = new Map([[id, counter]]);
    return createModelChange(config, 'hybrid', named, clients as unknown as ParticipationClient[]);
  };
  const second = await createCounter(2);
  t.same((await replace(2, second)).faultModel?.counters, listed.with(1, second));
  await t.rejects(replace(3, listed[2]!), { message: /verbatim server counter renew/ });
});

t.test('add: a 65th orderer is refused, for Fabric and for REST', async (t) => {
  const { config: first, createOrderer } = await createChannel(t);
  const config = Object.assign(first, {
    consenters: idsUpTo(64).map((id) => ({ ...first.consenters[0]!, id })),
  });
  const [entry, message] = [await createOrderer(5), /at most 64 .*Remove one/];
  t.throws(() => addConsenter(config, entry), { message });
  const survey = { home: await makeTempFolder(t), config, local: { orderers: idsUpTo(64) } };
  await t.rejects(joinOrderer(survey as unknown as Survey, {}), { message });
});
