import t from 'tap';
import { readConfig } from '../../../ledger/config/config.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import {
  type ConfigGroup,
  emptyGroup,
  encodeConfig,
  encodeGroup,
  parseConfig,
} from '../../../ledger/fabric/config-tree.ts';
import { proposeUpdate, wrapConfig } from '../../../ledger/fabric/update.ts';
import { validateFabricUpdate } from '../../../ledger/fabric/updates/ordered-update.ts';
import { concat, empty, messageField, textField, uintField } from '../../../ledger/protobuf.ts';
import type { TestIdentity } from '../../support/fabric/organisation.ts';
import {
  applicationOrganisation,
  batchSize,
  changed,
  channelName,
  consenters,
  ordererOrg,
  org1,
  org2,
  read,
  testChannelGroup,
  value,
} from './test-channel.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';

const admins = [org1.admin, org2.admin, ordererOrg.admin];
const orderer = consenters[0]?.identity as TestIdentity;
const nonce = new Uint8Array(24).fill(1);

/** The verdict about an update by all administrators, whose config an orderer encodes with `encode`. */
function validate(
  before: ConfigGroup,
  after: ConfigGroup,
  encode: (config: Uint8Array) => Uint8Array = (config) => config,
) {
  const lastUpdate = updateEnvelope(computeUpdate(before, after), admins);
  const update = proposeUpdate(nodeCrypto, read(before), lastUpdate);
  if (update.kind === 'rejected') throw new Error(update.why);
  const options = { channel: channelName, timestampMs: 1_700_000_000_000, nonce };
  const wrapped = wrapConfig({
    ...options,
    config: encode(update.config),
    lastUpdate,
    creator: orderer.serialized,
    signer: orderer.signer,
  });
  const firstPayload = encodePayload({
    ...options,
    type: headerTypes.config,
    creator: empty,
    data: messageField(1, encodeConfig({ sequence: 0, channelGroup: before })),
  });
  const current = {
    ...readConfig(nodeCrypto, firstPayload, 0),
    block: 0,
    hash: empty,
    isOrderedByFabric: false,
  };
  return validateFabricUpdate(nodeCrypto, current, 0, wrapped, 20_000);
}

/** The same config, with the organisations of the orderers in a message of their own. */
function withSplitOrderer(config: Uint8Array): Uint8Array {
  const { sequence, channelGroup } = parseConfig(config);
  const groups = new Map(channelGroup.groups);
  const ordererGroup = groups.get('Orderer') as ConfigGroup;
  groups.delete('Orderer');
  const parts = [
    { ...emptyGroup, groups: ordererGroup.groups },
    { ...ordererGroup, groups: new Map() },
  ].map((part) => messageField(2, encodeGroup(part)));
  const entry = messageField(2, textField(1, 'Orderer'), ...parts);
  const root = concat([encodeGroup({ ...channelGroup, groups }), entry]);
  return concat([uintField(1, sequence), messageField(2, root)]);
}

t.test('config update: no encoding of a config takes a channel out of its rules', async (t) => {
  const before = testChannelGroup();
  const after = changed(before, 'Orderer/values/BatchSize', value(batchSize(7)));
  for (const encode of [undefined, withSplitOrderer]) {
    const verdict = validate(before, after, encode);
    t.match(verdict, { kind: 'update', config: { settings: { blockEnvelopesMax: 7 } } });
    t.ok(verdict.kind === 'update' && verdict.config.fabricConfig, 'the policies stay in force');
  }
});

t.test('config update: the orderers keep an organisation', async (t) => {
  const before = changed(
    testChannelGroup(),
    'Application/groups/OrdererOrg',
    applicationOrganisation(ordererOrg),
  );
  const after = changed(before, 'Orderer/groups/OrdererOrg', undefined);
  t.match(validate(before, after), { code: 'config-invalid', why: /no organisation/ });
});
