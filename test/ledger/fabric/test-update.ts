/** Makes config updates as administrators do, with the read and write sets of `configtxlator`. */

import { encodeEnvelope, encodePayload, headerTypes } from '../../../ledger/envelope.ts';
import {
  type ConfigGroup,
  type ConfigPolicy,
  type ConfigValue,
  encodeGroup,
  encodePolicy,
} from '../../../ledger/fabric/config-tree.ts';
import {
  bytesField,
  concat,
  empty,
  equalBytes,
  messageField,
  textField,
} from '../../../ledger/protobuf.ts';
import type { TestIdentity } from '../../support/fabric/organisation.ts';
import { channelName } from './test-channel.ts';

type Sets = {
  readonly readSet: ConfigGroup;
  readonly writeSet: ConfigGroup;
  readonly isChanged: boolean;
};

type Members<Item> = ReadonlyMap<string, Item>;

/** What a comparison of two maps found; `same` has the items to list if the members change. */
class Comparison<Item> {
  readonly read = new Map<string, Item>();
  readonly write = new Map<string, Item>();
  readonly same = new Map<string, Item>();
  readonly hasOtherMembers: boolean;

  constructor(
    before: Members<Item>,
    after: Members<Item>,
    compare: (before: Item, after: Item) => { read?: Item; write?: Item; same?: Item },
    add: (after: Item) => Item,
  ) {
    const names = new Set([...before.keys(), ...after.keys()]);
    this.hasOtherMembers = names.size > before.size || names.size > after.size;
    for (const name of names) {
      const [old, updated] = [before.get(name), after.get(name)];
      if (updated === undefined) continue;
      const found = old === undefined ? { write: add(updated) } : compare(old, updated);
      for (const set of ['read', 'write', 'same'] as const) {
        const item = (found as { [set]?: Item })[set];
        if (item !== undefined) this[set].set(name, item);
      }
    }
  }

  /** The members of a read or write set. */
  set(kind: 'read' | 'write', isWhole: boolean): Members<Item> {
    return isWhole ? new Map([...this[kind], ...this.same]) : this[kind];
  }
}

const stub = (version: number): ConfigGroup => ({
  version,
  groups: new Map(),
  values: new Map(),
  policies: new Map(),
  modPolicy: '',
});

/** The sets that change one config into the other. Versions in `after` do not matter. */
export function computeUpdate(before: ConfigGroup, after: ConfigGroup): Sets {
  const groups = new Comparison<ConfigGroup>(
    before.groups,
    after.groups,
    (old, updated) => {
      const { readSet, writeSet, isChanged } = computeUpdate(old, updated);
      return isChanged ? { read: readSet, write: writeSet } : { same: readSet };
    },
    (updated) => ({
      ...computeUpdate(stub(0), updated).writeSet,
      version: 0,
      modPolicy: updated.modPolicy,
    }),
  );
  const values = new Comparison<ConfigValue>(
    before.values,
    after.values,
    (old, updated) =>
      old.modPolicy === updated.modPolicy && equalBytes(old.value, updated.value)
        ? { same: { ...old, value: new Uint8Array(), modPolicy: '' } }
        : { write: { ...updated, version: old.version + 1 } },
    (updated) => ({ ...updated, version: 0 }),
  );
  const encoded = ({ policy }: ConfigPolicy) => (policy ? encodePolicy(policy) : new Uint8Array());
  const policies = new Comparison<ConfigPolicy>(
    before.policies,
    after.policies,
    (old, updated) =>
      old.modPolicy === updated.modPolicy && equalBytes(encoded(old), encoded(updated))
        ? { same: { version: old.version, policy: undefined, modPolicy: '' } }
        : { write: { ...updated, version: old.version + 1 } },
    (updated) => ({ ...updated, version: 0 }),
  );
  const all = [groups, values, policies];
  const isWhole =
    all.some(({ hasOtherMembers }) => hasOtherMembers) || before.modPolicy !== after.modPolicy;
  const isChanged = isWhole || all.some(({ read, write }) => read.size + write.size > 0);
  if (!isChanged)
    return { readSet: stub(before.version), writeSet: stub(before.version), isChanged };
  const set = (kind: 'read' | 'write') => ({
    version: before.version,
    groups: groups.set(kind, isWhole),
    values: values.set(kind, isWhole),
    policies: policies.set(kind, isWhole),
    modPolicy: '',
  });
  const writeSet = set('write');
  return {
    readSet: set('read'),
    writeSet: isWhole
      ? { ...writeSet, version: before.version + 1, modPolicy: after.modPolicy }
      : writeSet,
    isChanged,
  };
}

const nonce = new Uint8Array(24).fill(7);
const signatureHeader = ({ serialized }: TestIdentity) =>
  concat([bytesField(1, serialized), bytesField(2, nonce)]);

/** An envelope of type CONFIG_UPDATE. The first signer also sends it, unless another one does. */
export function updateEnvelope(
  { readSet, writeSet }: Pick<Sets, 'readSet' | 'writeSet'>,
  signers: readonly TestIdentity[],
  sender: TestIdentity = signers[0] as TestIdentity,
  /** The transaction ID in the header, and more fields of common.ConfigUpdate. */
  { txId = '', moreFields = empty }: { txId?: string; moreFields?: Uint8Array } = {},
): Uint8Array {
  const update = concat([
    textField(1, channelName),
    messageField(2, encodeGroup(readSet)),
    messageField(3, encodeGroup(writeSet)),
    moreFields,
  ]);
  const signatures = signers.map((identity) => {
    const header = signatureHeader(identity);
    const signature = identity.signer.sign(concat([header, update]));
    return messageField(2, bytesField(1, header), bytesField(2, signature));
  });
  const payload = encodePayload({
    type: headerTypes.configUpdate,
    channel: channelName,
    txId,
    timestampMs: 1_700_000_000_000,
    creator: sender.serialized,
    nonce,
    data: concat([bytesField(1, update), ...signatures]),
  });
  return encodeEnvelope(payload, sender.signer.sign(payload));
}
