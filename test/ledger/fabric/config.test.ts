import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { readFabricConfig } from '../../../ledger/fabric/config.ts';
import { type ConfigGroup, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import { concat, messageField, textField, uintField } from '../../../ledger/protobuf.ts';
import { vector } from '../../support/vectors.ts';
import {
  applicationOrganisation,
  batchSize,
  capabilities,
  changed,
  consenters,
  group,
  member,
  nOutOf,
  ordererOrg,
  policy,
  read,
  readAs,
  signaturePolicy,
  signedBy,
  testChannelGroup,
  value,
} from './test-channel.ts';
import { genesisConfig } from './vectors.ts';

const channel = testChannelGroup();

t.test('config: the settings of a channel are read', async (t) => {
  const config = read(channel, 7);
  t.match(config, {
    channel: 'test-channel',
    sequence: 7,
    capabilities: { channel: new Set(['V3_0']), orderer: new Set(['V2_0']) },
    consensus: { type: 'BFT', state: 'normal' },
    batchSize: { maxMessageCount: 500, absoluteMaxBytes: 10 << 20, preferredMaxBytes: 2 << 20 },
    batchTimeoutMs: 2_000,
    ordererEndpoints: [{ mspId: 'OrdererMSP', endpoints: ['localhost:7050'] }],
  });
  t.same(
    config.consenters,
    consenters.map(({ entry }) => entry),
  );
  t.same(config.msps.msps.map(({ id }) => id).sort(), ['Org1MSP', 'Org2MSP', 'OrdererMSP'].sort());
  t.equal(config.tlsRoots.length, 3);
});

t.test('config: block 0 of a real Fabric network is read', async (t) => {
  t.match(genesisConfig, {
    channel: 'mychannel',
    sequence: 0,
    consensus: { type: 'BFT', state: 'normal' },
    batchSize: { maxMessageCount: 10, absoluteMaxBytes: 99 << 20, preferredMaxBytes: 512 << 10 },
  });
  t.same(
    genesisConfig.consenters.map(({ id, mspId }) => [id, mspId]),
    [1, 2, 3, 4].map((id) => [id, 'OrdererMSP']),
  );
  const tlsRoot = vector(
    'fabric/crypto-config-bft/peerOrganizations/org1.example.com/msp/tlscacerts/tlsca.org1.example.com-cert.pem',
  );
  t.ok(genesisConfig.tlsRoots.some((root) => Buffer.from(tlsRoot).equals(root)));
});

const orderer =
  'initializing channelconfig failed: could not create channel Orderer sub-group config';
const application =
  'initializing channelconfig failed: could not create channel Application sub-group config';
const policies = 'initializing policymanager failed';

/** Path, element, error. */
const invalid: readonly (readonly [string, unknown, string])[] = [
  [
    'values/HashingAlgorithm',
    value(textField(1, 'MD5')),
    'initializing channelconfig failed: Unknown hashing algorithm type: MD5',
  ],
  [
    'values/BlockDataHashingStructure',
    value(uintField(1, 2)),
    'initializing channelconfig failed: BlockDataHashStructure width only supported at MaxUint32 in this version',
  ],
  [
    'values/OrdererAddresses',
    value(textField(1, 'localhost:7050')),
    'initializing channelconfig failed: global OrdererAddresses are not allowed with V3_0 capability, use org specific addresses only',
  ],
  [
    'values/Capabilities',
    value(capabilities()),
    'initializing channelconfig failed: Must set some OrdererAddresses',
  ],
  [
    'values/Capabilities',
    value(capabilities('V3_0', 'V9')),
    'config requires unsupported channel capabilities: Channel capability V9 is required but not supported: Channel capability V9 is required but not supported',
  ],
  [
    'values/Speed',
    value(uintField(1, 1)),
    'initializing channelconfig failed: failed to deserialize values: Unexpected key Speed',
  ],
  [
    'values/constructor',
    value(uintField(1, 1)),
    'initializing channelconfig failed: failed to deserialize values: Unexpected key constructor',
  ],
  [
    'values/Consortium',
    value(Uint8Array.of(0x0a, 9)),
    'initializing channelconfig failed: failed to deserialize values: proto: cannot parse invalid wire-format data',
  ],
  ['groups/Sales', group, 'initializing channelconfig failed: Disallowed channel group: Sales'],
  [
    'groups/Consortiums',
    group,
    'invalid config: contains consortiums: system channel not supported',
  ],
  ['groups/Application', undefined, 'invalid config: must contain application config'],
  ['groups/Orderer', undefined, 'config does not contain orderer config'],
  [
    'Orderer/values/Capabilities',
    undefined,
    'cannot enable channel capabilities without orderer support first',
  ],
  [
    'Orderer/values/Capabilities',
    value(capabilities('V3_0')),
    'config requires unsupported orderer capabilities: Orderer capability V3_0 is required but not supported: Orderer capability V3_0 is required but not supported',
  ],
  [
    'Orderer/values/BatchSize',
    undefined,
    `${orderer}: Attempted to set the batch size max message count to an invalid value: 0`,
  ],
  [
    'Orderer/values/BatchSize',
    value(batchSize(1, 0)),
    `${orderer}: Attempted to set the batch size absolute max bytes to an invalid value: 0`,
  ],
  [
    'Orderer/values/BatchSize',
    value(batchSize(1, 5, 0)),
    `${orderer}: Attempted to set the batch size preferred max bytes to an invalid value: 0`,
  ],
  [
    'Orderer/values/BatchSize',
    value(batchSize(1, 5, 6)),
    `${orderer}: Attempted to set the batch size preferred max bytes (6) greater than the absolute max bytes (5).`,
  ],
  [
    'Orderer/values/BatchTimeout',
    value(textField(1, '0s')),
    `${orderer}: Attempted to set the batch timeout to a non-positive value: 0s`,
  ],
  [
    'Orderer/values/BatchTimeout',
    value(textField(1, '5')),
    `${orderer}: Attempted to set the batch timeout to a invalid value: time: missing unit in duration "5"`,
  ],
  [
    'Orderer/OrdererOrg/values/Endpoints',
    undefined,
    `${orderer}: some orderer organizations endpoints are empty: [OrdererOrg]`,
  ],
  [
    'Orderer/OrdererOrg/groups/Team',
    group,
    `${orderer}: OrdererOrg config does not allow sub-groups`,
  ],
  [
    'Orderer/OrdererOrg/values/AnchorPeers',
    value(new Uint8Array()),
    `${orderer}: failed to deserialize values: Unexpected key AnchorPeers`,
  ],
  ['Orderer/OrdererOrg/values/MSP', undefined, `${orderer}: setting up the MSP manager failed: `],
  [
    'Application/Org1/groups/Team',
    group,
    `${application}: ApplicationOrg config does not allow sub-groups`,
  ],
  [
    'Application/Org1/values/AnchorPeers',
    value(Uint8Array.of(0x0a, 2, 0x0a, 9)),
    `${application}: failed to deserialize values: proto: cannot parse invalid wire-format data`,
  ],
  [
    'Application/values/ACLs',
    value(Uint8Array.of(0x0a, 3, 0x0a, 1, 0xff)),
    `${application}: failed to deserialize values: proto: string field contains invalid UTF-8`,
  ],
  [
    'policies/Odd',
    { version: 0, policy: undefined, modPolicy: 'Admins' },
    `${policies}: policy Odd at path Channel was nil`,
  ],
  [
    'policies/Odd',
    policy({ type: 2, value: new Uint8Array() }),
    `${policies}: policy Odd at path Channel has unknown policy type: 2`,
  ],
  [
    'Orderer/policies/Odd',
    policy(signaturePolicy(signedBy(1), new Uint8Array())),
    `${policies}: policy Odd at path Channel/Orderer did not compile: identity index out of range, requested 1, but identities length is 1`,
  ],
  [
    'Orderer/policies/Odd',
    policy({ type: 1, value: uintField(1, 1) }),
    `${policies}: policy Odd at path Channel/Orderer did not compile: This evaluator only understands messages of version 0, but version was 1`,
  ],
  [
    'Orderer/policies/Odd',
    policy({ type: 1, value: new Uint8Array() }),
    `${policies}: policy Odd at path Channel/Orderer did not compile: Empty policy element`,
  ],
  [
    'Orderer/policies/Odd',
    policy({ type: 3, value: uintField(2, 3) }),
    `${policies}: implicit policy Odd at path Channel/Orderer did not compile: the rule is none of ANY, ALL and MAJORITY`,
  ],
  [
    'policies/Fo o',
    policy(metaPolicy('ANY', 'Admins')),
    "initializing configtx manager failed: error converting config to map: illegal characters in key: [Policy] : config ID 'Fo o' contains illegal characters",
  ],
];

t.test('config: an invalid element is refused with the words of Fabric', async (t) => {
  for (const [path, element, message] of invalid) {
    try {
      read(changed(channel, path, element));
      t.fail(`${path} was accepted`);
    } catch (error) {
      t.equal((error as Error).message.slice(0, message.length), message);
    }
  }
});

t.test('config: one organisation has one definition', async (t) => {
  const same = applicationOrganisation(ordererOrg);
  const config = read(changed(channel, 'Application/groups/OrdererOrg', same));
  t.equal(config.msps.msps.length, 3);
  const other = applicationOrganisation(member('OrdererMSP'));
  t.throws(
    () => read(changed(channel, 'Application/groups/OrdererOrg', other)),
    /Attempted to define two different versions of MSP: OrdererMSP$/,
  );
});

t.test('config: names of channels follow the rule of Fabric', async (t) => {
  const { bytes } = read(channel);
  for (const name of ['a', 'my.channel-1', 'a'.repeat(249)]) {
    t.equal(readFabricConfig(nodeCrypto, name, bytes).channel, name);
  }
  for (const name of ['', 'A', '1a', 'my_channel', 'ä', 'a'.repeat(250)]) {
    t.throws(() => readFabricConfig(nodeCrypto, name, bytes), /bad channel ID/, name);
  }
});

t.test('config: policies are found by their absolute names', async (t) => {
  const withOwn: ConfigGroup = changed(
    channel,
    'Application/Org1/policies/Own',
    policy(signaturePolicy(nOutOf(0))),
  );
  const config = read(withOwn);
  t.equal(config.evaluate('/Channel/Application/Org1/Own', []), undefined);
  for (const name of [
    'Own',
    '/Channel/Own',
    '/Channel/Application/Org2/Own',
    '/Other/Own',
    '',
    '/',
  ]) {
    const expected = `could not find policy ${name}`;
    t.equal(config.evaluate(name, []), expected);
  }
});

t.test('config: too many elements or levels are refused', async (t) => {
  const element = messageField(3, textField(1, 'a'), messageField(2));
  const many = concat(Array.from({ length: 100_001 }, () => element));
  t.throws(() => parseConfig(messageField(2, many)), {
    message: /100000 elements/,
  });
  let deep: Uint8Array = new Uint8Array();
  for (let level = 0; level < 5_000; level++) {
    deep = messageField(2, textField(1, 'a'), messageField(2, deep));
  }
  t.throws(() => parseConfig(messageField(2, deep)), {
    message: /32 levels/,
  });
});

t.test('config: a system channel is recognised before its other groups are', async (t) => {
  const system = changed(
    changed(channel, 'groups/Consortiums', group),
    'groups/Orderer',
    undefined,
  );
  t.throws(() => read(system), { message: /^invalid config: contains consortiums/ });
});

t.test('config: channels with the same organisation read it once', async (t) => {
  const [first, second] = ['first', 'second'].map((name) => readAs(name, channel, 0).msps.msps);
  t.ok(first!.length > 0);
  for (const [index, msp] of first!.entries()) t.equal(second![index], msp);
  const earlierRules = changed(channel, 'values/Capabilities', value(capabilities('V2_0')));
  t.not(read(earlierRules).msps.msps[0], first![0], 'other capabilities have other rules');
});
