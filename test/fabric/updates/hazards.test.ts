/** Updates and join blocks that Fabric's rules allow, and with which a channel could not go on. */
import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { metaPolicy, rolePolicy } from '../../../ledger/fabric/encode-policy.ts';
import { concat, uintField } from '../../../ledger/protobuf.ts';
import { checkProposedUpdate, findJoinHazard } from '../../../ledger/updates/proposed-update.ts';
import { validateUpdate } from '../../../ledger/updates/update.ts';
import {
  batchSize,
  bftOptions,
  consensusType,
  policy,
  value,
} from '../../ledger/fabric/test-channel.ts';
import { TestAuthority } from '../../support/fabric/certificates.ts';
import { genesisOf, wrapPlan } from './fabric-cluster.ts';
import {
  createMachine,
  organisation,
  type Plan,
  planOf,
  withConsenter,
  withElement,
  withOrdererMsp,
} from './fabric-plans.ts';

const [bft, raft] = [planOf('BFT', 4), planOf('raft', 3)];
const maintenance = { ...bft, isInMaintenance: true };
const nowMs = Date.now();
const tlsKey = (kind: 'rsa' | 'p384' | 'ed25519') => ({
  clientTlsCertificate: organisation.tlsAuthority.issueWithKey('a.test', kind),
});
const [rsa, p384] = [tlsKey('rsa'), tlsKey('p384')];
const broken = withConsenter(raft, 2, rsa);
const newIdentity = () => ({ identity: createMachine(9).entry.identity });
const withSize = (plan: Plan, bytes: number) =>
  withElement(plan, 'Orderer/values/BatchSize', value(batchSize(10, bytes, bytes)));
const withType = (plan: Plan, metadata: Uint8Array, modPolicy?: string) =>
  withElement(
    plan,
    'Orderer/values/ConsensusType',
    value(consensusType('BFT', metadata, plan.isInMaintenance ? 1 : 0), modPolicy),
  );
const revoking = (plan: Plan, position: number) =>
  withOrdererMsp(plan, { revoked: [plan.consenters[position]!.identity] });

function judge(before: Plan, after: Plan) {
  const genesis = genesisOf(before);
  const envelope = wrapPlan(fabricConfigOfBlock(nodeCrypto, genesis), after);
  return {
    ordered: validateUpdate(nodeCrypto, genesis, envelope, nowMs).kind,
    proposed: checkProposedUpdate(nodeCrypto, genesis, envelope, nowMs),
  };
}

t.test('hazards: keep a config from being proposed, and not from taking effect', async (t) => {
  for (const [before, after, why] of [
    [
      raft,
      withConsenter(raft, 2, rsa),
      /TLS certificate of consenter orderer3.test:7050 must have a P-256/,
    ],
    [raft, withConsenter(raft, 0, p384), /must have a P-256 or Ed25519 key/],
    [
      broken,
      withConsenter(broken, 1, {
        clientTlsCertificate: `${raft.consenters[0]!.clientTlsCertificate}\n`,
      }),
      /key of another/,
    ],
    [raft, withConsenter(raft, 1, { port: 0 }), /a port from 1 to 65535/],
    [bft, withConsenter(bft, 1, { host: '' }), /needs a host name/],
    [bft, withConsenter(bft, 1, { host: 'ORDERER1.test' }), /have the address/],
    [
      bft,
      withConsenter(withConsenter(bft, 1, newIdentity()), 2, newIdentity()),
      /2 of 4 .* fewer at a time/,
    ],
    [bft, revoking(bft, 3), /reject .*consenter orderer4.* revoked/],
    [bft, withOrdererMsp(bft, { root: new TestAuthority('other') }), /not a member .*OrdererMSP/],
    [raft, revoking(raft, 0), /Writers .*that received/],
    [
      bft,
      withElement(bft, 'policies/Writers', policy(rolePolicy('Org1MSP', 'member'))),
      /Writers .*the consenters/,
    ],
    [
      raft,
      withElement(raft, 'Orderer/policies/BlockValidation', policy(metaPolicy('ANY', 'Admins'))),
      /reject all blocks/,
    ],
    [bft, withSize(bft, 9_000), /AbsoluteMaxBytes .*too small.* 9000 bytes/],
    [bft, withType(bft, concat([bftOptions, uintField(1001, 4)])), /window .*at least 8/],
    [maintenance, withType(maintenance, bftOptions, 'Missing'), /leave maintenance/],
    [
      maintenance,
      withElement(
        maintenance,
        'Orderer/OrdererOrg/policies/Admins',
        policy(rolePolicy('Gone', 'admin')),
      ),
      /leave maintenance/,
    ],
  ] as const) {
    t.match(judge(before, after), {
      ordered: 'update',
      proposed: { code: 'config-invalid', isHazard: true, why },
    });
  }
});

t.test(
  'hazards: usual updates have none, and neither do those that leave one as it is',
  async (t) => {
    const leaving = { ...revoking(bft, 0), consenters: bft.consenters.slice(1) };
    const raftInMaintenance = { ...raft, isInMaintenance: true };
    for (const [name, before, after] of [
      ['an Ed25519 key', raft, withConsenter(raft, 2, tlsKey('ed25519'))],
      ['RSA for TLS only', bft, withConsenter(bft, 2, rsa)],
      ['a new identity', bft, withConsenter(bft, 1, newIdentity())],
      ['two new consenters', bft, planOf('BFT', 6)],
      ['removal with revocation', bft, leaving],
      ['a small limit', bft, withSize(bft, 40_000)],
      ['migration', raftInMaintenance, { ...raftInMaintenance, kind: 'BFT' }],
      ['a hazard stays', broken, withSize(broken, 1 << 20)],
      ['a hazard ends', broken, raft],
    ] as const) {
      t.strictSame(judge(before, after), { ordered: 'update', proposed: undefined }, name);
    }
  },
);

t.test('hazards: a join block needs consenters that can vote', async (t) => {
  const hazardOf = (plan: Plan) => findJoinHazard(nodeCrypto, genesisOf(plan));
  t.strictSame([raft, bft, planOf('raft', 1)].map(hazardOf), [undefined, undefined, undefined]);
  t.match(hazardOf(withConsenter(raft, 2, p384)), /must have a P-256 or Ed25519 key/);
  t.match(hazardOf(withConsenter(bft, 2, { port: 70_000 })), /a port from 1 to 65535/);
  t.match(
    hazardOf(withConsenter(bft, 2, { identity: bft.consenters[0]!.identity })),
    /a unique key/,
  );
});

t.test('hazards: a 65th consenter is one, also beside an unsupported key', async (t) => {
  const more = Array.from({ length: 62 }, (_, index) => createMachine(4 + index).entry);
  const consenters = [...broken.consenters, ...more];
  const withCount = (count: number) => ({ ...broken, consenters: consenters.slice(0, count) });
  t.equal(judge(withCount(63), withCount(64)).proposed, undefined);
  t.match(judge(withCount(64), withCount(65)), {
    ordered: 'update',
    proposed: { isHazard: true, why: /at most 64 consenters/ },
  });
});
