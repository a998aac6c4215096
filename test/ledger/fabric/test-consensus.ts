/** Config updates of the consensus type and of the consenters, in BFT and Raft channels. */

import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { blockValidationPolicy } from '../../../ledger/fabric/block-validation.ts';
import type { ConfigGroup } from '../../../ledger/fabric/config-tree.ts';
import { proposeUpdate } from '../../../ledger/fabric/update.ts';
import { concat, messageField, textField, uintField } from '../../../ledger/protobuf.ts';
import { encodeMessage } from '../../../ledger/protobuf-messages.ts';
import {
  changed,
  consensusType,
  consenters,
  ordererOrg,
  org1,
  org2,
  policy,
  read,
  type TestConsenter,
  testChannelGroup,
  value,
} from './test-channel.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';

const admins = [org1.admin, org2.admin, ordererOrg.admin];

/** All administrators sign the update that leads from one config to the other. */
export function propose(before: ConfigGroup, after: ConfigGroup) {
  const update = updateEnvelope(computeUpdate(before, after), admins);
  return proposeUpdate(nodeCrypto, read(before), update);
}

/** `listed`: the consenters that BlockValidation names. */
export function withConsenters(root: ConfigGroup, list: readonly TestConsenter[], listed = list) {
  const entries = (each: readonly TestConsenter[]) => each.map(({ entry }) => entry);
  const withValue = changed(
    root,
    'Orderer/values/Orderers',
    value(encodeMessage('Orderers', { consenterMapping: entries(list) })),
  );
  const validation = policy(blockValidationPolicy(entries(listed)));
  return changed(withValue, 'Orderer/policies/BlockValidation', validation);
}

export const withType = (root: ConfigGroup, type: string, metadata: Uint8Array, state: 0 | 1 = 0) =>
  changed(root, 'Orderer/values/ConsensusType', value(consensusType(type, metadata, state)));

const raftOptions = messageField(
  2,
  textField(1, '500ms'),
  uintField(2, 10),
  uintField(3, 1),
  uintField(4, 5),
);

/** etcdraft.ConfigMetadata */
export const raftMetadata = (list: readonly TestConsenter[], options = raftOptions) =>
  concat([encodeMessage('RaftMetadata', { consenters: list.map(({ entry }) => entry) }), options]);

export const bft = testChannelGroup();

/** The same channel with Raft consenters. */
export const raft = withType(
  changed(bft, 'Orderer/values/Orderers', undefined),
  'etcdraft',
  raftMetadata(consenters),
);
