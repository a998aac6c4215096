import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { readFabricConfig } from '../../../ledger/fabric/config.ts';
import {
  type Config,
  type ConfigGroup,
  encodeConfig,
  parseConfig,
} from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import { ConfigError } from '../../../ledger/fabric/message.ts';
import { proposeUpdate, validateWrappedConfig } from '../../../ledger/fabric/update.ts';
import { equalBytes, textField } from '../../../ledger/protobuf.ts';
import { damage } from '../../support/damage.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import {
  applicationOrganisation,
  batchSize,
  changed,
  channelName,
  member,
  ordererOrg,
  org1,
  org2,
  policy,
  read,
  record,
  testChannelGroup,
  value,
} from './test-channel.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';
import { configEnvelope, genesisConfig, newestConfigBlock, updateVectors } from './vectors.ts';

function randomGroup(random: SeededRandom, depth: number): ConfigGroup {
  const items = <Item>(make: () => Item) =>
    record(
      Object.fromEntries(
        Array.from({ length: random.below(4) }, () => [`k${random.below(30)}`, make()]),
      ),
    );
  const version = () => random.pick([0, 1, 127, 128, 2 ** 32, Number.MAX_SAFE_INTEGER]);
  const modPolicy = () => random.pick(['', 'Admins', '/Channel/Admins', 'ä']);
  const bytes = () => random.bytes(random.below(200));
  return {
    version: version(),
    groups: depth === 0 ? new Map() : items(() => randomGroup(random, depth - 1)),
    values: items(() => ({ version: version(), value: bytes(), modPolicy: modPolicy() })),
    policies: items(() => ({
      version: version(),
      policy: random.chance(0.2) ? undefined : { type: random.below(5), value: bytes() },
      modPolicy: modPolicy(),
    })),
    modPolicy: modPolicy(),
  };
}

t.test('config tree: random trees survive encoding, and have one encoding', async (t) => {
  for (let seed = 0; seed < 300; seed++) {
    const random = new SeededRandom(BigInt(seed), 'trees');
    const config: Config = { sequence: random.below(9), channelGroup: randomGroup(random, 3) };
    const bytes = encodeConfig(config);
    const parsed = parseConfig(bytes);
    if (!equalBytes(encodeConfig(parsed), bytes)) t.fail(`seed ${seed}: another encoding`);
    if (seed < 5) t.same(parsed, config, `seed ${seed}`);
  }
});

t.test('config: damaged configs are refused with a reason, or have one encoding', async (t) => {
  let refused = 0;
  for (let seed = 0; seed < 400; seed++) {
    const random = new SeededRandom(BigInt(seed), 'configs');
    const bytes = damage(random, genesisConfig.bytes);
    try {
      const { bytes: accepted } = readFabricConfig(nodeCrypto, channelName, bytes);
      const encoded = encodeConfig(parseConfig(accepted));
      if (!equalBytes(encodeConfig(parseConfig(encoded)), encoded)) t.fail(`seed ${seed}`);
    } catch (error) {
      refused++;
      if (!(error instanceof ConfigError) || error.message === '') t.fail(`seed ${seed}: ${error}`);
    }
  }
  t.ok(refused > 200, `${refused} of 400`);
});

t.test('update: damaged envelopes are refused with a reason', async (t) => {
  const updates = updateVectors().map(({ envelope }) => envelope);
  const wrapped = configEnvelope(newestConfigBlock);
  for (let seed = 0; seed < 600; seed++) {
    const random = new SeededRandom(BigInt(seed), 'envelopes');
    const envelope = damage(random, random.pick(updates));
    // Damage outside of the signed part may leave an update valid.
    const result = proposeUpdate(nodeCrypto, genesisConfig, envelope);
    if (result.kind === 'rejected' && result.why === '') t.fail(`seed ${seed}`);
    const other = validateWrappedConfig(nodeCrypto, genesisConfig, damage(random, wrapped));
    if (other.kind !== 'rejected' || other.why === '') t.fail(`seed ${seed}: wrapped`);
  }
  t.pass('no exception');
});

t.test('update: random changes lead to the intended config', async (t) => {
  const admins = [org1.admin, org2.admin, ordererOrg.admin];
  const others = [3, 4].map((id) => member(`Org${id}MSP`));
  let current = read(testChannelGroup());
  for (let seed = 0; seed < 40; seed++) {
    const random = new SeededRandom(BigInt(seed), 'changes');
    const before = parseConfig(current.bytes).channelGroup;
    let after = before;
    for (let changes = 1 + random.below(3); changes > 0; changes--) {
      const [path, element] = random.pick<readonly [string, unknown]>([
        ['Orderer/values/BatchSize', value(batchSize(1 + random.below(500)))],
        ['Orderer/values/BatchTimeout', value(textField(1, `${1 + random.below(9)}s`))],
        ['values/Consortium', random.chance(0.5) ? value(textField(1, `c${seed}`)) : undefined],
        ['policies/Audit', random.chance(0.5) ? policy(metaPolicy('ANY', 'Admins')) : undefined],
        ...others.map((each, index) => {
          const group = random.chance(0.5) ? applicationOrganisation(each) : undefined;
          return [`Application/groups/New${index}`, group] as const;
        }),
      ]);
      after = changed(after, path, element);
    }
    const sets = computeUpdate(before, after);
    const signers = [...admins, ...others.map(({ admin }) => admin)];
    const result = proposeUpdate(nodeCrypto, current, updateEnvelope(sets, signers));
    if (!sets.isChanged) {
      t.match(result, { why: /delta set was empty/ });
      continue;
    }
    if (result.kind === 'rejected') throw new Error(`seed ${seed}: ${result.why}`);
    const reached = parseConfig(result.config).channelGroup;
    const { isChanged } = computeUpdate(reached, after);
    if (isChanged) t.fail(`seed ${seed}: another config`);
    current = result.next;
  }
  t.ok(current.sequence > 20, `sequence ${current.sequence}`);
});
