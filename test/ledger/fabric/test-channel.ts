/** Builds channel configs of organisations, with the keys of their members. */

import { createConfigBlock } from '../../../ledger/config/fabric-genesis.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import {
  type FabricConfig,
  fabricConfigOfBlock,
  readFabricConfig,
} from '../../../ledger/fabric/config.ts';
import {
  type ConfigGroup,
  capability,
  encodeConfig,
  newGroup,
  type Policy,
  parseConfig,
  policyTypes,
} from '../../../ledger/fabric/config-tree.ts';
import { rolePolicy } from '../../../ledger/fabric/encode-policy.ts';
import type { FabricConsenter } from '../../../ledger/fabric/values.ts';
import {
  bytesField,
  concat,
  messageField,
  textField,
  uintField,
} from '../../../ledger/protobuf.ts';
import { type TestIdentity, TestOrganisation } from '../../support/fabric/organisation.ts';

export const channelName = 'test-channel';

/** An organisation with one identity for each role. */
export type Member = {
  readonly organisation: TestOrganisation;
  readonly admin: TestIdentity;
  readonly client: TestIdentity;
  readonly msp: Uint8Array;
};

export function member(mspId: string): Member {
  const organisation = new TestOrganisation(mspId);
  const identity = (role: string) => organisation.identity(`${role}.${mspId}`, { units: [role] });
  return {
    organisation,
    admin: identity('admin'),
    client: identity('client'),
    msp: organisation.msp,
  };
}

export const value = (bytes: Uint8Array, modPolicy = 'Admins') => ({
  version: 0,
  value: bytes,
  modPolicy,
});
export const policy = (content: Policy, modPolicy = 'Admins') => ({
  version: 0,
  policy: content,
  modPolicy,
});

/** A group without content. */
export const group = newGroup({ values: {}, policies: {} });

export const record = <Item>(items: Readonly<Record<string, Item>>): ReadonlyMap<string, Item> =>
  new Map(Object.entries(items).sort(([a], [b]) => (a < b ? -1 : 1)));

/** Rules of common.SignaturePolicy. */
export const signedBy = (index: number) => concat([Uint8Array.of(8), Uint8Array.of(index)]);
export const nOutOf = (count: number, ...rules: readonly Uint8Array[]) =>
  messageField(2, uintField(1, count), ...rules.map((rule) => messageField(2, rule)));

/** common.SignaturePolicyEnvelope */
export function signaturePolicy(rule: Uint8Array, ...identities: readonly Uint8Array[]): Policy {
  const fields = identities.map((principal) => messageField(3, principal));
  return { type: policyTypes.signature, value: concat([messageField(2, rule), ...fields]) };
}

export const capabilities = (...names: readonly string[]) => concat(names.map(capability));

export const batchSize = (count: number, absolute = 10 << 20, preferred = 2 << 20) =>
  concat([uintField(1, count), uintField(2, absolute), uintField(3, preferred)]);

export const consensusType = (type: string, metadata: Uint8Array, state: 0 | 1 = 0) =>
  concat([textField(1, type), bytesField(2, metadata), uintField(3, state)]);

/** smartbft.Options as in the channel below. */
export const bftOptions = concat([
  ...[100, 10 << 20].map((count, index) => uintField(index + 1, count)),
  textField(3, '50ms'),
  uintField(4, 200),
  uintField(5, 400),
  ...['2s', '20s', '3m0s'].map((timeout, index) => textField(index + 6, timeout)),
  ...['5s', '20s', '1m0s'].map((timeout, index) => textField(index + 10, timeout)),
  uintField(13, 10),
  textField(14, '1s'),
]);

export type TestConsenter = { readonly entry: FabricConsenter; readonly identity: TestIdentity };

export function consenter({ organisation }: Member, id: number): TestConsenter {
  const host = `orderer${id}.example.com`;
  const identity = organisation.identity(host, { units: ['orderer'] });
  const { certificate } = organisation.tlsAuthority.issue({ name: host, hosts: [host] });
  const tls = { clientTlsCertificate: certificate, serverTlsCertificate: certificate };
  const { mspId } = identity;
  return {
    identity,
    entry: { id, host, port: 7050, mspId, identity: identity.certificate, ...tls },
  };
}

export const ordererOrg = member('OrdererMSP');
export const org1 = member('Org1MSP');
export const org2 = member('Org2MSP');
export const consenters = [1, 2, 3, 4].map((id) => consenter(ordererOrg, id));

export const applicationOrganisation = ({ msp, organisation: { mspId } }: Member) =>
  newGroup({
    values: { MSP: msp },
    policies: {
      Readers: rolePolicy(mspId, 'member'),
      Writers: rolePolicy(mspId, 'member'),
      Admins: rolePolicy(mspId, 'admin'),
    },
  });

/** A BFT channel of one orderer organisation and two others. */
export function testChannelGroup(): ConfigGroup {
  const describe = (name: string, { msp, organisation: { mspId } }: Member) => ({
    ...{ name, mspId, msp },
    anchorPeers: [],
  });
  const block = createConfigBlock({
    channel: channelName,
    peers: '3',
    ordererOrganisation: describe('OrdererOrg', ordererOrg),
    consenters: consenters.map(({ entry }) => entry),
    peerOrganisations: [describe('Org1', org1), describe('Org2', org2)],
    timestampMs: 0,
    nonce: new Uint8Array(24),
  });
  const { channelGroup } = parseConfig(fabricConfigOfBlock(nodeCrypto, block).bytes);
  const endpoints = value(textField(1, 'localhost:7050'));
  return changed(channelGroup, 'Orderer/OrdererOrg/values/Endpoints', endpoints);
}

export const readAs = (name: string, channelGroup: ConfigGroup, sequence = 0): FabricConfig =>
  readFabricConfig(nodeCrypto, name, encodeConfig({ sequence, channelGroup }));

export const read = (channelGroup: ConfigGroup, sequence = 0): FabricConfig =>
  readAs(channelName, channelGroup, sequence);

/**
 * A copy of the config in which the element at the path is another one, or is missing. The last part
 * of a path names a value, a policy or a group: `Orderer/values/BatchSize`.
 */
export function changed(root: ConfigGroup, path: string, element: unknown): ConfigGroup {
  const names = path.split('/');
  const [first, second] = names as [string, string];
  if (names.length > 2 || !['groups', 'values', 'policies'].includes(first)) {
    const inner = root.groups.get(first);
    if (inner === undefined) throw new Error(`the group ${first} does not exist`);
    const groups = new Map(root.groups).set(
      first,
      changed(inner, names.slice(1).join('/'), element),
    );
    return { ...root, groups };
  }
  const members = new Map<string, unknown>(root[first as 'groups']);
  if (element === undefined) members.delete(second);
  else members.set(second, element);
  return { ...root, [first]: record(Object.fromEntries(members)) };
}
