import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { CertificateCrypto, Crypto } from '../../../ledger/crypto-interface.ts';
import {
  encodeEnvelope,
  encodePayload,
  parseEnvelope,
  parseHeaders,
} from '../../../ledger/envelope.ts';
import { type FabricConfig, readFabricConfig } from '../../../ledger/fabric/config.ts';
import { type ConfigGroup, encodeConfig, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import {
  proposeUpdate,
  type ValidUpdate,
  validateWrappedConfig,
  wrapConfig,
} from '../../../ledger/fabric/update.ts';
import { concat, equalBytes, messageField, textField } from '../../../ledger/protobuf.ts';
import { principals } from '../../support/fabric/msp-config.ts';
import type { TestIdentity } from '../../support/fabric/organisation.ts';
import {
  applicationOrganisation,
  batchSize,
  changed,
  channelName,
  consenters,
  group,
  member,
  nOutOf,
  ordererOrg,
  org1,
  org2,
  policy,
  read,
  signaturePolicy,
  signedBy,
  testChannelGroup,
  value,
} from './test-channel.ts';
import { computeUpdate, updateEnvelope } from './test-update.ts';

const channel = testChannelGroup();
const current = read(channel);
const admins = [org1.admin, org2.admin, ordererOrg.admin];

const treeOf = ({ bytes }: Pick<FabricConfig, 'bytes'>) => parseConfig(bytes).channelGroup;

function propose(after: ConfigGroup, signers: readonly TestIdentity[], config = current) {
  const update = updateEnvelope(computeUpdate(treeOf(config), after), signers);
  return proposeUpdate(nodeCrypto, config, update);
}

function accepted(result: ReturnType<typeof propose>): ValidUpdate {
  if (result.kind === 'rejected') throw new Error(result.why);
  return result;
}

/** The content of a tree, without versions. */
function withoutVersions(root: ConfigGroup): unknown {
  const reset = <Item extends { readonly version: number }>(items: ReadonlyMap<string, Item>) =>
    new Map([...items].map(([name, item]) => [name, { ...item, version: 0 }]));
  return {
    ...root,
    version: 0,
    groups: new Map([...root.groups].map(([name, inner]) => [name, withoutVersions(inner)])),
    values: reset(root.values),
    policies: reset(root.policies),
  };
}

t.test('update: administrators change, add and remove elements', async (t) => {
  const org3 = member('Org3MSP');
  const changes: Readonly<Record<string, ConfigGroup>> = {
    'a value': changed(channel, 'Orderer/values/BatchSize', value(batchSize(7))),
    'a new organisation': changed(
      channel,
      'Application/groups/Org3',
      applicationOrganisation(org3),
    ),
    'one organisation less': changed(channel, 'Application/groups/Org2', undefined),
    'a policy': changed(
      channel,
      'Application/policies/Readers',
      policy(signaturePolicy(nOutOf(1, signedBy(0)), principals.role('Org1MSP', 'peer'))),
    ),
    'a new policy': changed(
      channel,
      'policies/Audit',
      policy(signaturePolicy(nOutOf(1, signedBy(0)), principals.role('Org1MSP', 'peer'))),
    ),
  };
  for (const [name, after] of Object.entries(changes)) {
    const { next, config } = accepted(propose(after, admins));
    t.equal(next.sequence, 1, name);
    t.ok(equalBytes(next.bytes, config), name);
    t.same(withoutVersions(treeOf(next)), withoutVersions(treeOf(read(after))), name);
  }
});

t.test('update: versions count the changes of an element and of the list of members', async (t) => {
  const first = accepted(
    propose(changed(channel, 'Application/groups/Org2', undefined), admins),
  ).next;
  const second = accepted(
    propose(
      changed(treeOf(first), 'Application/groups/Org2', applicationOrganisation(org2)),
      [org1.admin, ordererOrg.admin],
      first,
    ),
  ).next;
  t.equal(second.sequence, 2);
  const application = treeOf(second).groups.get('Application');
  t.equal(application?.version, 2);
  t.equal(application?.groups.get('Org1')?.version, 0);
  t.equal(application?.groups.get('Org2')?.version, 0, 'it begins again');
  t.equal(treeOf(second).version, 0);
});

t.test('update: each change needs the policy of its element', async (t) => {
  const prefix = `error applying config update to existing channel '${channelName}': error authorizing update: error validating DeltaSet: `;
  const anchor = value(textField(1, ''));
  const own = changed(channel, 'Application/Org1/values/AnchorPeers', anchor);
  accepted(propose(own, [org1.admin]));
  t.match(propose(own, [org2.admin, org1.client]), {
    kind: 'rejected',
    status: 400,
    why: `${prefix}policy for [Group]  /Channel/Application/Org1 not satisfied: signature set did not satisfy policy`,
  });
  // An absolute name, and a policy of a group below.
  for (const name of ['/Channel/Application/Org2/Admins', 'Org2/Admins']) {
    const before = changed(channel, 'Application/values/ACLs', value(new Uint8Array(), name));
    const after = changed(before, 'Application/values/ACLs', value(new Uint8Array(), 'Admins'));
    accepted(propose(after, [org2.admin], read(before)));
    t.match(propose(after, [org1.admin], read(before)), { kind: 'rejected' });
  }
  for (const [name, error] of [
    ['', 'mod_policy not set'],
    ['/', 'path element at 0 is invalid: config ID illegal, cannot be empty'],
    ['Org 1/Admins', "path element at 0 is invalid: config ID 'Org 1' contains illegal characters"],
    ['Org1/..', "path element at 1 is invalid: name '..' for config ID is not allowed"],
  ] as const) {
    const after = changed(channel, 'Orderer/values/BatchSize', value(batchSize(7), name));
    const why = `${prefix}invalid mod_policy for element [Value]  /Channel/Orderer/BatchSize: ${error}`;
    t.match(propose(after, admins), { why });
  }
  const before = changed(channel, 'Orderer/values/BatchSize', value(batchSize(7), 'Nobody'));
  t.match(propose(channel, admins, read(before)), {
    why: `${prefix}unexpected missing policy Nobody for item [Value]  /Channel/Orderer/BatchSize`,
  });
});

t.test('update: elements without a policy get one', async (t) => {
  const before = changed(channel, 'Application/values/ACLs', value(new Uint8Array(), ''));
  const after = changed(before, 'Orderer/values/BatchSize', value(batchSize(7)));
  const { next } = accepted(propose(after, admins, read(before)));
  const acls = treeOf(next).groups.get('Application')?.values.get('ACLs');
  t.equal(acls?.modPolicy, 'Admins');
});

t.test('update: an organisation keeps its MSP ID', async (t) => {
  const prefix = `error applying config update to existing channel '${channelName}': `;
  const { msp } = member('OtherMSP');
  for (const [path, kind, id] of [
    ['Application/Org1', 'application org Org1', 'Org1MSP'],
    ['Orderer/OrdererOrg', 'orderer org OrdererOrg', 'OrdererMSP'],
  ] as const) {
    t.match(propose(changed(channel, `${path}/values/MSP`, value(msp)), admins), {
      status: 400,
      why: `${prefix}${kind} attempted to change MSP ID from ${id} to OtherMSP`,
    });
  }
  t.match(propose(changed(channel, 'groups/Application', undefined), admins), {
    why: `${prefix}current config has application section, but new config does not`,
  });
  t.match(propose(changed(channel, 'groups/Consortiums', group), admins), {
    why: `${prefix}current config has no consortiums section, but new config does`,
  });
  t.match(propose(changed(channel, 'groups/Orderer', undefined), admins), {
    why: `${prefix}config update is not compatible: config does not contain orderer config`,
  });
});

const orderer = consenters[0]?.identity as TestIdentity;

function wrap(update: Uint8Array, config: Uint8Array, creator = orderer): Uint8Array {
  return wrapConfig({
    channel: channelName,
    config,
    lastUpdate: update,
    timestampMs: 1_700_000_000_123,
    nonce: new Uint8Array(24).fill(1),
    creator: creator.serialized,
    signer: creator.signer,
  });
}

t.test('update: a wrapped config is validated by all orderers', async (t) => {
  const after = changed(channel, 'Orderer/values/BatchSize', value(batchSize(7)));
  const update = updateEnvelope(computeUpdate(treeOf(current), after), admins);
  const { config } = accepted(proposeUpdate(nodeCrypto, current, update));
  const wrapped = wrap(update, config);
  const { next } = accepted(validateWrappedConfig(nodeCrypto, current, wrapped));
  t.ok(equalBytes(next.bytes, config));
  const { payload } = parseEnvelope(wrapped) ?? { payload: new Uint8Array() };
  const headers = parseHeaders(payload);
  t.match(headers, { type: 1, channel: channelName, txId: '', timestampMs: 1_700_000_000_000 });

  const context = 'config update for existing channel did not pass final checks: ';
  const refused = (envelope: Uint8Array, expected: object) =>
    t.match(validateWrappedConfig(nodeCrypto, current, envelope), {
      kind: 'rejected',
      ...expected,
    });
  refused(wrap(update, current.bytes), {
    status: 400,
    why: 'pending config does not match calculated expected config',
  });
  refused(wrap(update, config, { ...orderer, serialized: org1.admin.serialized }), {
    status: 403,
    why: /^config update for existing channel did not pass final checks: implicit policy .*: permission denied$/,
  });
  refused(update, { status: 400, why: 'invalid type CONFIG_UPDATE, expected CONFIG' });
  refused(concat([wrapped, textField(3, 'more')]), {
    why: /not encoded canonically/,
  });
  refused(new Uint8Array(), { status: 400, why: 'envelope must have a Header' });
  const signAgain = (change: object) => {
    const changedPayload = encodePayload({ ...headers, ...change } as Parameters<
      typeof encodePayload
    >[0]);
    return encodeEnvelope(changedPayload, orderer.signer.sign(changedPayload));
  };
  refused(signAgain({ channel: 'other' }), {
    why: `transaction is aimed at channel other but our channel is ${channelName}`,
  });
  refused(signAgain({ nonce: new Uint8Array() }), {
    why: /SignatureHeader .*a nonce/,
  });
  const small = read(
    changed(channel, 'Orderer/values/BatchSize', value(batchSize(1, 9_000, 9_000))),
  );
  t.match(validateWrappedConfig(nodeCrypto, small, wrapped), {
    status: 400,
    why: new RegExp(
      `^${context}message payload is \\d+ bytes and exceeds maximum allowed 9000 bytes$`,
    ),
  });
  t.match(validateWrappedConfig(nodeCrypto, next, wrapped), {
    status: 400,
    why: /attempt to set key \[Value\] {2}\/Channel\/Orderer\/BatchSize to version 1, but key is at version 1$/,
  });
});

t.test('update: too many signatures are refused before they are verified', async (t) => {
  const sets = computeUpdate(
    channel,
    changed(channel, 'values/Consortium', value(textField(1, 'c'))),
  );
  const signers = Array.from({ length: 1_001 }, () => ({
    ...org1.client,
    signer: { ...org1.client.signer, sign: () => new Uint8Array(70) },
  }));
  const result = proposeUpdate(nodeCrypto, current, updateEnvelope(sets, signers));
  t.match(result, { status: 400, why: /at most 1000 signatures$/ });
});

/** A copy in which one byte of a text is not valid UTF-8. */
function withoutUtf8(bytes: Uint8Array, text: string) {
  const copy = Buffer.from(bytes);
  const at = copy.indexOf(text);
  if (at < 0) throw new Error(`${text} is missing`);
  copy[at] = 0xff;
  return new Uint8Array(copy);
}

t.test('update: what peers cannot decode is refused, although it has no effect', async (t) => {
  const sets = computeUpdate(
    channel,
    changed(channel, 'Orderer/values/BatchSize', value(batchSize(7))),
  );
  const isolated = messageField(5, textField(1, 'data'), textField(2, 'x'));
  const update = (moreFields: Uint8Array) =>
    updateEnvelope(sets, admins, org1.admin, { txId: 'a-tx-id', moreFields });
  accepted(proposeUpdate(nodeCrypto, current, update(isolated)));
  const damaged = [withoutUtf8(update(isolated), 'a-tx-id'), update(withoutUtf8(isolated, 'data'))];
  for (const envelope of damaged) {
    const result = proposeUpdate(nodeCrypto, current, envelope);
    t.match(result, { status: 400, why: /proto: string field contains invalid UTF-8$/ });
  }
  const msp = withoutUtf8(org1.msp, 'orderer');
  t.match(propose(changed(channel, 'Application/Org1/values/MSP', value(msp)), admins), {
    status: 400,
    why: /failed unmarshalling fabric msp config: proto: string field contains invalid UTF-8$/,
  });
});

t.test('update: thousands of changes verify each signature once', async (t) => {
  const names = Array.from({ length: 3_000 }, (_, index) => `Policy${index}`);
  const withPolicies = (rule: 'ANY' | 'ALL') => {
    const application = channel.groups.get('Application') as ConfigGroup;
    const policies = new Map(application.policies);
    for (const name of names) policies.set(name, policy(metaPolicy(rule, 'Admins')));
    return changed(channel, 'groups/Application', { ...application, policies });
  };
  const before = encodeConfig({ sequence: 0, channelGroup: withPolicies('ANY') });
  let verifications = 0;
  const certificates = nodeCrypto.certificates as CertificateCrypto;
  const key: CertificateCrypto['key'] = (algorithm, bytes) => {
    const found = certificates.key(algorithm, bytes);
    const verify = (message: Uint8Array, signature: Uint8Array) => {
      verifications++;
      return found?.verify(message, signature) ?? false;
    };
    return found && { ...found, verify };
  };
  const countingCrypto: Crypto = { ...nodeCrypto, certificates: { ...certificates, key } };
  const config = readFabricConfig(countingCrypto, channelName, before);
  const sets = computeUpdate(treeOf(config), withPolicies('ALL'));
  verifications = 0;
  const result = proposeUpdate(countingCrypto, config, updateEnvelope(sets, admins));
  t.equal(accepted(result).next.sequence, 1);
  t.equal(verifications, admins.length);
});
