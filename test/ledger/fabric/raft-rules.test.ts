import t from 'tap';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { checkJoinedRaftConfig } from '../../../ledger/fabric/raft-rules.ts';
import { messageField, textField, uintField } from '../../../ledger/protobuf.ts';
import {
  changed,
  channelName,
  consenter,
  consenters,
  member,
  ordererOrg,
  read,
} from './test-channel.ts';
import { bft, propose, raft, raftMetadata, withConsenters, withType } from './test-consensus.ts';

const prefix = `error applying config update to existing channel '${channelName}': `;

t.test('Raft: consenters have the identities that BlockValidation lists', async (t) => {
  t.same(
    read(raft).consenters,
    consenters.map(({ entry }) => entry),
  );
  const other = changed(raft, 'Orderer/policies/BlockValidation', bft.policies.get('Writers'));
  t.same(
    read(other).consenters.map(({ id, host, mspId, identity }) => [id, host, mspId, identity]),
    consenters.map(({ entry: { id, host, clientTlsCertificate } }) => [
      ...[id, host],
      ...['', clientTlsCertificate],
    ]),
    'the TLS certificates, if it lists none',
  );
});

t.test('Raft: metadata follows the rules of Fabric', async (t) => {
  const [fifth, sixth] = [consenter(ordererOrg, 5), consenter(ordererOrg, 6)] as const;
  const invalid = `${prefix}consensus metadata update for channel config update is invalid: `;
  const stranger = consenter(member('OrdererMSP'), 5);
  // As configtxgen writes it: any orderer may sign blocks.
  const writers = bft.policies.get('Writers');
  const usual = changed(raft, 'Orderer/policies/BlockValidation', writers);
  const metadata = (bytes: Uint8Array) => propose(usual, withType(usual, 'etcdraft', bytes));
  t.equal(metadata(raftMetadata([...consenters, fifth])).kind, 'update');
  t.equal(metadata(raftMetadata([...consenters.slice(1), fifth])).kind, 'update');
  for (const [bytes, why] of [
    [
      raftMetadata([...consenters, fifth, sixth]),
      /update of more than one consenter at a time is not supported, requested changes: add 2 node\(s\), remove 0 node\(s\)$/,
    ],
    [raftMetadata([]), /invalid new config metadata: empty consenter set$/],
    [raftMetadata(consenters, new Uint8Array()), /nil Raft config metadata options$/],
    [
      raftMetadata(consenters, messageField(2, uintField(2, 1))),
      /none of HeartbeatTick \(0\), ElectionTick \(1\) and MaxInflightBlocks \(0\) can be zero$/,
    ],
    [raftMetadata([...consenters, ...consenters.slice(0, 1)]), /duplicate consenter/],
    [
      raftMetadata([...consenters, stranger]),
      /consenter orderer5.example.com:7050 has invalid certificate: verifying tls client cert/,
    ],
  ] as const) {
    const result = metadata(bytes);
    t.match(result, { kind: 'rejected', status: 400, why });
    if (result.kind === 'rejected') t.equal(result.why.slice(0, invalid.length), invalid);
  }
});

t.test('Raft: metadata of a channel to join follows the same rules', async (t) => {
  const check = (ticks: number) => {
    const options = [textField(1, '500ms'), uintField(2, 10), uintField(3, ticks), uintField(4, 5)];
    const metadata = raftMetadata(consenters, messageField(2, ...options));
    checkJoinedRaftConfig(nodeCrypto, read(withType(raft, 'etcdraft', metadata)));
  };
  check(9);
  t.throws(() => check(10), {
    message:
      'failed to validate config metadata of ordering config: ElectionTick (10) must be greater than HeartbeatTick (10)',
  });
  checkJoinedRaftConfig(nodeCrypto, read(bft));
});

t.test('Raft: a channel whose consenters have certificates keeps them', async (t) => {
  const list = [...consenters, consenter(ordererOrg, 5)];
  const grown = withType(raft, 'etcdraft', raftMetadata(list));
  t.match(propose(raft, grown), { status: 400, why: /BlockValidation .*a quorum/ });
  const validation = withConsenters(bft, list)
    .groups.get('Orderer')
    ?.policies.get('BlockValidation');
  const result = propose(raft, changed(grown, 'Orderer/policies/BlockValidation', validation));
  t.match(result, { kind: 'update' });
});
