import t from 'tap';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { metaPolicy } from '../../../ledger/fabric/encode-policy.ts';
import type { Identity, MspManager } from '../../../ledger/fabric/msp/msp.ts';
import { readSignaturePolicy } from '../../../ledger/fabric/signature-policy.ts';
import { concat, toUtf8 } from '../../../ledger/protobuf.ts';
import { principals } from '../../support/fabric/msp-config.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import {
  changed,
  consenters,
  nOutOf,
  ordererOrg,
  org1,
  org2,
  policy,
  read,
  signaturePolicy,
  signedBy,
  testChannelGroup,
} from './test-channel.ts';

const message = toUtf8('a message');
type Signer = (typeof org1)['admin'];
const signed = (...signers: readonly Signer[]) =>
  signers.map(({ signer, serialized }) => ({
    data: message,
    identity: serialized,
    signature: signer.sign(message),
  }));

const channel = testChannelGroup();
const config = read(channel);

t.test('policies: an implicit policy counts the groups that are satisfied', async (t) => {
  const failure = (satisfied: number, required: number, name: string) =>
    `implicit policy evaluation failed - ${satisfied} sub-policies were satisfied, but this policy requires ${required} of the '${name}' sub-policies to be satisfied`;
  t.equal(config.evaluate('/Channel/Writers', signed(org1.client)), undefined);
  t.equal(config.evaluate('/Channel/Writers', []), failure(0, 1, 'Writers'));
  t.equal(
    config.evaluate('/Channel/Orderer/Writers', signed(org1.client)),
    failure(0, 1, 'Writers'),
  );
  const admins = '/Channel/Application/Admins';
  t.equal(config.evaluate(admins, signed(org1.admin)), failure(1, 2, 'Admins'));
  t.equal(config.evaluate(admins, signed(org1.admin, org2.client)), failure(1, 2, 'Admins'));
  t.equal(config.evaluate(admins, signed(org1.admin, org2.admin)), undefined);
  t.equal(
    config.evaluate('/Channel/Admins', signed(org1.admin, org2.admin, ordererOrg.admin)),
    undefined,
  );
});

t.test('policies: a group without the policy counts, and never satisfies it', async (t) => {
  const without = changed(channel, 'Application/Org2/policies/Admins', undefined);
  t.match(
    read(without).evaluate('/Channel/Application/Admins', signed(org1.admin, org2.admin)),
    /1 sub-policies/,
  );
});

t.test('policies: rules of an implicit policy', async (t) => {
  for (const [rule, one, two] of [
    ['ANY', true, true],
    ['ALL', false, true],
    ['MAJORITY', false, true],
  ] as const) {
    const path = 'Application/policies/Test';
    const changedConfig = read(changed(channel, path, policy(metaPolicy(rule, 'Writers'))));
    const verdict = (...signers: readonly Signer[]) =>
      changedConfig.evaluate('/Channel/Application/Test', signed(...signers)) === undefined;
    t.equal(verdict(org1.client), one, rule);
    t.equal(verdict(org1.client, org2.client), two, rule);
  }
  const path = 'Orderer/OrdererOrg/policies/Test';
  const inner = read(changed(channel, path, policy(metaPolicy('ALL', 'Writers'))));
  t.equal(inner.evaluate('/Channel/Orderer/OrdererOrg/Test', []), undefined, 'no groups');
});

t.test('policies: invalid signatures, unknown signers and repetitions do not count', async (t) => {
  const rule = nOutOf(2, signedBy(0), signedBy(0));
  const both = policy(signaturePolicy(rule, principals.role('Org1MSP', 'member')));
  const changedConfig = read(changed(channel, 'Application/Org1/policies/Two', both));
  const verdict = (items: ReturnType<typeof signed>) =>
    changedConfig.evaluate('/Channel/Application/Org1/Two', items);
  type Signature = ReturnType<typeof signed>[number];
  const two = signed(org1.client, org1.admin) as [Signature, Signature];
  const [client, admin] = two;
  t.equal(verdict([client, admin]), undefined);
  const failure = 'signature set did not satisfy policy';
  t.equal(verdict([client, client]), failure);
  t.equal(verdict([client, { ...admin, data: toUtf8('another message') }]), failure);
  t.equal(verdict([client, { ...admin, signature: client.signature }]), failure);
  t.equal(verdict([client, { ...admin, identity: org2.admin.serialized }]), failure);
  t.equal(verdict([client, { ...admin, identity: toUtf8('junk') }]), failure);
  t.equal(
    verdict([{ ...admin, signature: client.signature }, client, admin]),
    undefined,
    'an invalid signature does not hide a valid one',
  );
  const serialized = serializedIdentity('Org1MSP', `${org1.client.certificate}\n`);
  const [again] = signed({ ...org1.client, serialized }) as typeof two;
  t.equal(verdict([client, again]), failure, 'the same certificate in another text');
});

t.test('policies: BlockValidation needs a quorum of the consenters', async (t) => {
  const name = '/Channel/Orderer/BlockValidation';
  const signatures = signed(...consenters.map(({ identity }) => identity));
  t.equal(config.evaluate(name, signatures.slice(0, 3)), undefined);
  t.equal(config.evaluate(name, [...signatures].reverse()), undefined);
  t.equal(config.evaluate(name, signatures.slice(0, 2)), 'signature set did not satisfy policy');
  t.equal(
    config.evaluate(name, [...signatures.slice(0, 2), ...signed(ordererOrg.admin)]),
    'signature set did not satisfy policy',
    'another member of the same organisation',
  );
});

/** Identities that satisfy principals as a table says: principal i is the single byte i. */
function fakeIdentities(table: readonly (readonly boolean[])[], onCheck = () => {}): Identity[] {
  return table.map(
    (row, index) =>
      ({
        mspId: 'Org',
        certificate: Uint8Array.of(index),
        satisfies(principal: Uint8Array) {
          onCheck();
          return row[principal.at(-1) as number] ?? false;
        },
      }) as unknown as Identity,
  );
}
const noMsps = { identity: () => undefined } as unknown as MspManager;
/** A principal of class ANONYMITY, about which only the identity decides. */
const principal = (index: number) => Uint8Array.of(8, 3, 0x12, 1, index);

type Rule = number | { readonly count: number; readonly rules: readonly Rule[] };

const encodeRule = (rule: Rule): Uint8Array =>
  typeof rule === 'number' ? signedBy(rule) : nOutOf(rule.count, ...rule.rules.map(encodeRule));

/** The verdict as Fabric defines it: each rule works on a copy of the assignments. */
function expected(rule: Rule, table: readonly (readonly boolean[])[], used: boolean[]): boolean {
  if (typeof rule === 'number') {
    const index = table.findIndex((row, at) => !used[at] && row[rule]);
    if (index < 0) return false;
    used[index] = true;
    return true;
  }
  let satisfied = 0;
  for (const inner of rule.rules) {
    const copy = [...used];
    if (!expected(inner, table, copy)) continue;
    satisfied++;
    copy.forEach((isUsed, index) => {
      used[index] = isUsed;
    });
  }
  return satisfied >= rule.count;
}

t.test('policies: random rules have the verdict of the greedy assignment', async (t) => {
  let satisfied = 0;
  for (let seed = 0; seed < 2_000; seed++) {
    const random = new SeededRandom(BigInt(seed), 'policies');
    const rule = (depth: number): Rule => {
      if (depth === 0 || random.chance(0.4)) return random.below(4);
      const rules = Array.from({ length: 1 + random.below(4) }, () => rule(depth - 1));
      return { count: random.below(rules.length + 1), rules };
    };
    const root = rule(3);
    const table = Array.from({ length: random.below(5) }, () =>
      Array.from({ length: 4 }, () => random.chance(0.5)),
    );
    const { value } = signaturePolicy(encodeRule(root), ...[0, 1, 2, 3].map(principal));
    const verdict =
      readSignaturePolicy(noMsps, value).evaluate({ identities: fakeIdentities(table) }) ===
      undefined;
    if (verdict) satisfied++;
    if (verdict !== expected(root, table, [])) t.fail(`seed ${seed}`);
  }
  t.ok(satisfied > 500 && satisfied < 1_500, `${satisfied} of 2000 are satisfied`);
});

t.test('policies: an assignment is never revised', async (t) => {
  // The first identity is taken for principal 0, although only it satisfies principal 1.
  const table = [
    [true, true],
    [true, false],
  ];
  const verdict = (rule: Rule) => {
    const { value } = signaturePolicy(encodeRule(rule), principal(0), principal(1));
    return readSignaturePolicy(noMsps, value).evaluate({ identities: fakeIdentities(table) });
  };
  t.equal(verdict({ count: 2, rules: [0, 1] }), 'signature set did not satisfy policy');
  t.equal(verdict({ count: 2, rules: [1, 0] }), undefined);
});

t.test('policies: thousands of certificates cost one check for each signature', async (t) => {
  const certificates = Array.from({ length: 3_000 }, (_, index) =>
    Uint8Array.of(index, index >> 8),
  );
  let checks = 0;
  const identities = certificates.slice(0, 500).map(
    (certificate) =>
      ({
        mspId: 'Org',
        certificate,
        satisfies() {
          checks++;
          return true;
        },
      }) as unknown as Identity,
  );
  const byName = new Map(certificates.map((certificate, index) => [`${index}`, certificate]));
  const msps = {
    identity: (bytes: Uint8Array) => ({
      certificate: byName.get(new TextDecoder().decode(bytes.subarray(7))),
    }),
  } as unknown as MspManager;
  const identity = (index: number) =>
    concat([toUtf8('\n\u0003Org\u0012'), Uint8Array.of(`${index}`.length), toUtf8(`${index}`)]);
  const varints = certificates.map((_, index) =>
    index < 128 ? signedBy(index) : Uint8Array.of(8, (index & 127) | 128, index >> 7),
  );
  const { value } = signaturePolicy(
    nOutOf(500, ...varints),
    ...certificates.map((_, index) => principals.identity(identity(index))),
  );
  const policyOfAll = readSignaturePolicy(msps, value);
  t.equal(policyOfAll.evaluate({ identities }), undefined);
  t.equal(checks, 500);
  t.match(policyOfAll.evaluate({ identities: identities.slice(1) }), /did not satisfy/);
});

t.test('policies: too many rules or levels are refused', async (t) => {
  const many = Array.from({ length: 10_001 }, () => signedBy(0));
  const { value } = signaturePolicy(nOutOf(1, ...many), principal(0));
  t.throws(() => readSignaturePolicy(noMsps, value), /at most 10000 rules/);
  let deep = signedBy(0);
  for (let level = 0; level < 1_000; level++) deep = nOutOf(1, deep);
  const nested = signaturePolicy(deep, principal(0));
  t.throws(() => readSignaturePolicy(noMsps, nested.value), /32 levels/);
});
