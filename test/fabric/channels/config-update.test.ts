import t from 'tap';
import { submitConfigUpdate } from '../../../fabric/channels/config-update.ts';
import { findQuorumLoss } from '../../../fabric/channels/quorum-loss.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import { validateWrappedConfig } from '../../../ledger/fabric/update.ts';
import { type FaultModelName, faultModelOf } from '../../../ledger/fault-model.ts';
import {
  batchSize,
  changed,
  consenters,
  ordererOrg,
  org1,
  policy,
  read,
  type TestConsenter,
  testChannelGroup,
  value,
} from '../../ledger/fabric/test-channel.ts';
import { raft, raftMetadata, withType } from '../../ledger/fabric/test-consensus.ts';
import { computeUpdate, updateEnvelope } from '../../ledger/fabric/test-update.ts';
import { genesisConfig, updateVectors } from '../../ledger/fabric/vectors.ts';
import { type TestIdentity, TestOrganisation } from '../../support/fabric/organisation.ts';
import { MemoryChannel } from '../support/memory-channels.ts';

const { admin } = ordererOrg;
const { client } = org1;
const orderer = consenters[0]!.identity;
const channelGroup = testChannelGroup();

const options = { nowMs: Date.now(), hasExpirationChecks: true };

const createChannel = () => new MemoryChannel({ config: read(channelGroup) });

/** An update that allows `countMax` transactions in a block. */
function batchSizeUpdate(
  countMax: number,
  signer: TestIdentity,
  sender: TestIdentity,
  version = 1,
): Uint8Array {
  const path = 'Orderer/values/BatchSize';
  const before = { ...value(batchSize(500)), version: version - 1 };
  const sets = computeUpdate(
    changed(channelGroup, path, before),
    changed(channelGroup, path, value(batchSize(countMax))),
  );
  return updateEnvelope(sets, [signer], sender);
}

t.test('config update: the channel orders a config that this orderer signs', async (t) => {
  const channel = createChannel();
  const update = batchSizeUpdate(20, admin, client);
  t.same(await submitConfigUpdate(channel, update, orderer, options), {
    status: 200,
    info: '',
  });
  await new Promise(setImmediate);
  const [block = new Uint8Array(0)] = await channel.blocks(1, 1, 1);
  const [envelope = new Uint8Array(0)] = parseBlock(block)?.data ?? [];
  const result = validateWrappedConfig(nodeCrypto, channel.config, envelope);
  t.match(result, { kind: 'update', next: { sequence: 1, batchSize: { maxMessageCount: 20 } } });
});

t.test('config update: names the reason for a refusal', async (t) => {
  const channel = createChannel();
  const submit = (update: Uint8Array, identity = orderer) =>
    submitConfigUpdate(channel, update, identity, options);
  const stranger = new TestOrganisation('StrangerMSP').identity('x', { units: ['client'] });
  const unsatisfied = 'implicit policy evaluation failed - 0 sub-policies were satisfied';
  const cases = [
    [batchSizeUpdate(20, client, client), 400, /policy for \[Value\] {2}\/Channel\/Orderer\/Bat/],
    [batchSizeUpdate(20, admin, client, 2), 400, /to version 2, but key is at version 0$/],
    [batchSizeUpdate(0, admin, client), 400, /max message count to an invalid value: 0$/],
    [batchSizeUpdate(20, admin, stranger), 403, /did not pass initial checks: .*denied$/],
  ] as const;
  for (const [update, status, info] of cases) t.match(await submit(update), { status, info });
  t.match(await submit(batchSizeUpdate(20, admin, client), stranger), {
    status: 403,
    info: `config update for existing channel did not pass final checks: ${unsatisfied}`,
  });
  t.equal(channel.height, 1);
});

t.test('config update: a Raft channel refuses to lose its quorum', async (t) => {
  const [a, b, c, d] = consenters as [TestConsenter, TestConsenter, TestConsenter, TestConsenter];
  const rule = policy(metaPolicy('ANY', 'Writers'));
  const root = changed(raft, 'Orderer/policies/BlockValidation', rule);
  const groupOf = (list: readonly TestConsenter[]) =>
    withType(root, 'etcdraft', raftMetadata(list));
  const submit = async (before: TestConsenter[], active: boolean[], after: TestConsenter[]) => {
    const channel = new MemoryChannel({ config: read(groupOf(before)) });
    channel.consenters = { ...channel.consenters, active, hasLostLeader: !active.includes(true) };
    const update = updateEnvelope(computeUpdate(groupOf(before), groupOf(after)), [admin]);
    const next = read(groupOf(after), 1);
    channel.order = async () => {
      setImmediate(() => {
        channel.config = next;
        channel.append(update);
      });
      return { kind: 'accepted' };
    };
    const { status, info } = await submitConfigUpdate(channel, update, orderer, options);
    t.equal(channel.config === next, status === 200, 'the answer follows the new config');
    return { status, info };
  };
  const twoOfThree = [false, true, true];
  const loss = {
    status: 400,
    info: /invalid: 2 out of 3 nodes are alive, configuration will result in quorum loss$/,
  };
  t.match(await submit([a, b, c], twoOfThree, [a, c]), loss, 'removes a running one');
  t.match(await submit([a, b, c], twoOfThree, [a, b, c, d]), loss, 'adds one');
  t.match(await submit([a, b, c], twoOfThree, [a, b, d]), loss, 'replaces a running one');
  t.match(await submit([a, b, c], twoOfThree, [b, c]), { status: 200 });
  t.match(await submit([a, b, c], twoOfThree, [d, b, c]), { status: 200 });
  t.match(await submit([a, b, c], [true, true, true], [a, b, c, d]), { status: 200 });
  t.match(await submit([a], [true], [a, b]), { status: 200 });
  t.same(await submit([a, b], [false, false], [a]), { status: 503, info: 'no Raft leader' });
});

t.test(
  'config update: the quorum of hybrid does not count a consenter without its counter',
  async (t) => {
    const all = read(channelGroup);
    const configOf = (name: FaultModelName, ...positions: number[]) =>
      Object.assign(read(channelGroup), {
        consenters: positions.map((position) => all.consenters[position]!),
        faultModel: faultModelOf(name, positions.length),
      });
    const channel = {
      config: configOf('hybrid', 0, 1, 2),
      consenters: {
        ...createChannel().consenters,
        active: [true, true, true],
        withoutCounter: [2],
      },
    };
    const { host, port } = all.consenters[2]!;
    t.match(
      await findQuorumLoss(channel, configOf('hybrid', 0, 2)),
      new RegExp(`quorum loss: 2 of the 2 .*counters: ${host}:${port}`),
    );
    t.equal(await findQuorumLoss(channel, configOf('hybrid', 0, 1)), undefined);
    t.equal(await findQuorumLoss(channel, configOf('crash', 0, 2)), undefined);
  },
);

t.test('config update: refuses what Fabric refused, with its answers', async (t) => {
  const channel = new MemoryChannel({ config: genesisConfig });
  // The first is for another channel, the second for a later config.
  const others = ['env_wrong_channel', 'repeat_after_commit'];
  const refused = updateVectors().filter(
    ({ name, status }) => status !== 200 && !others.includes(name),
  );
  t.ok(refused.length > 10);
  for (const { name, envelope, status, info } of refused) {
    const result = await submitConfigUpdate(channel, envelope, orderer, options);
    t.same([result.status, result.info.slice(0, info.length)], [status, info], name);
  }
});
