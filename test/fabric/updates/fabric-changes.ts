/** Random changes of a channel under Fabric's rules: usual ones, and an administrator's mistakes. */
import { metaPolicy, rolePolicy } from '../../../ledger/fabric/encode-policy.ts';
import { concat, messageField, textField, uintField } from '../../../ledger/protobuf.ts';
import {
  batchSize,
  bftOptions,
  capabilities,
  consensusType,
  nOutOf,
  policy,
  signaturePolicy,
  value,
} from '../../ledger/fabric/test-channel.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import {
  createMachine,
  machines,
  organisation,
  type Plan,
  withConsenter,
  withElement,
  withOrdererMsp,
} from './fabric-plans.ts';

type Change = (plan: Plan, random: SeededRandom) => Plan;

/** No orderer has these keys. */
const strangers = [7, 8, 9].map(createMachine);
const otherKeys = (['rsa', 'p384', 'p521', 'ed25519'] as const).map((kind) =>
  organisation.tlsAuthority.issueWithKey('orderer.test', kind),
);
const otherRoot = new TestAuthority('other root');

/** One or two consenters are all needed: a change of one pauses the channel until its orderer follows. */
const ofThreeOrMore =
  (change: (plan: Plan, random: SeededRandom, position: number) => Plan): Change =>
  (plan, random) =>
    plan.consenters.length < 3 ? plan : change(plan, random, random.below(plan.consenters.length));

export const changes: Readonly<Record<string, Change>> = {
  add(plan, random) {
    const unused = [...machines, ...strangers].filter(
      ({ entry }) => !plan.consenters.some(({ id }) => id === entry.id),
    );
    const entry =
      plan.consenters.length < 2
        ? unused[0]?.entry
        : unused.length > 0
          ? random.pick(unused).entry
          : undefined;
    return entry === undefined ? plan : { ...plan, consenters: [...plan.consenters, entry] };
  },
  remove: ofThreeOrMore((plan, _, position) => ({
    ...plan,
    consenters: plan.consenters.toSpliced(position, 1),
  })),
  reorder: (plan) => ({ ...plan, consenters: plan.consenters.toReversed() }),
  rekey: ofThreeOrMore((plan, random, position) => {
    const { identity, clientTlsCertificate, serverTlsCertificate } = random.pick(strangers).entry;
    return withConsenter(plan, position, { identity, clientTlsCertificate, serverTlsCertificate });
  }),
  keyKind: ofThreeOrMore((plan, random, position) => {
    const pem = random.pick(otherKeys);
    return withConsenter(
      plan,
      position,
      random.pick([
        { identity: pem },
        { clientTlsCertificate: pem },
        { clientTlsCertificate: pem, serverTlsCertificate: pem },
      ]),
    );
  }),
  duplicate: ofThreeOrMore((plan, random, position) => {
    const { id, host, identity, clientTlsCertificate } = random.pick(plan.consenters);
    return withConsenter(
      plan,
      position,
      random.pick([{ id }, { host }, { identity }, { clientTlsCertificate }]),
    );
  }),
  address: ofThreeOrMore((plan, random, position) =>
    withConsenter(
      plan,
      position,
      random.pick([
        { port: 0 },
        { port: 70_000 },
        { port: 7051 },
        { host: '' },
        { host: 'a b' },
        { host: 'typo.test' },
      ]),
    ),
  ),
  allPorts: ofThreeOrMore((plan) => ({
    ...plan,
    consenters: plan.consenters.map((entry) => ({ ...entry, port: 7051 })),
  })),
  rotateHosts: ofThreeOrMore((plan) => ({
    ...plan,
    consenters: plan.consenters.map((entry, at, all) => ({
      ...entry,
      host: all.at(at - 1)?.host ?? '',
    })),
  })),
  mspId: ofThreeOrMore((plan, random, position) =>
    withConsenter(plan, position, { mspId: random.pick(['', 'Org1MSP', 'None']) }),
  ),
  batchSize(plan, random) {
    const bytes = () => random.pick([1, 500, 5_000 + random.below(30_000), 1 << 20, 2 ** 32 - 1]);
    const size = batchSize(random.pick([1, 10, 200_000, 2 ** 32 - 1]), bytes(), bytes());
    return withElement(plan, 'Orderer/values/BatchSize', value(size));
  },
  batchTimeout: (plan, random) =>
    withElement(
      plan,
      'Orderer/values/BatchTimeout',
      value(textField(1, random.pick(['1ns', '0s', '-1s', '100000h', 'soon']))),
    ),
  policy(plan, random) {
    const group = random.pick(['', '', 'Orderer/', 'Orderer/OrdererOrg/']);
    const name = random.pick(
      group === 'Orderer/'
        ? ['Writers', 'Admins', 'BlockValidation']
        : ['Writers', 'Readers', 'Admins'],
    );
    const rule = random.pick([
      metaPolicy('ALL', 'Writers'),
      metaPolicy('ANY', 'Missing'),
      rolePolicy('Org1MSP', 'member'),
      rolePolicy('None', 'admin'),
      rolePolicy(organisation.mspId, random.pick(['orderer', 'admin', 'member'])),
      signaturePolicy(nOutOf(random.below(2))),
      undefined,
    ]);
    return withElement(plan, `${group}policies/${name}`, rule && policy(rule));
  },
  capabilities(plan, random) {
    const path = `${random.pick(['', 'Orderer/', 'Application/'])}values/Capabilities`;
    const name = random.pick(['V1_1', 'V1_3', 'V1_4_2', 'V2_0', 'V3_0', 'V9_9', undefined]);
    return withElement(plan, path, name && value(capabilities(name)));
  },
  revoke(plan, random) {
    const revoked = machines
      .filter(() => random.chance(0.3))
      .map(({ identity }) => identity.certificate);
    return withOrdererMsp(plan, { revoked });
  },
  otherRoot: (plan) => withOrdererMsp(plan, { root: otherRoot }),
  removeOrganisation: (plan, random) =>
    withElement(
      plan,
      random.pick(['Application/groups/Org2', 'Orderer/values/BatchSize', 'groups/Application']),
      undefined,
    ),
  maintenance: (plan) => ({ ...plan, isInMaintenance: !plan.isInMaintenance }),
  kind: (plan, random) => ({
    ...plan,
    kind: random.pick(['BFT', 'raft', 'raft with identities'] as const),
  }),
  consensusType(plan, random) {
    // From field 1001 on, the metadata has Verbatim's own settings.
    const own = concat([
      bftOptions,
      uintField(1001 + random.below(9), random.pick([1, 2, 4, 8, 2_000])),
    ]);
    const metadata = random.pick([own, own, new Uint8Array(0), messageField(2)]);
    const type = random.pick([plan.kind === 'BFT' ? 'BFT' : 'etcdraft', 'BFT', 'solo']);
    const element = value(
      consensusType(type, metadata, plan.isInMaintenance ? 1 : 0),
      random.pick(['Admins', 'Admins', 'Missing']),
    );
    return withElement(plan, 'Orderer/values/ConsensusType', element);
  },
};
