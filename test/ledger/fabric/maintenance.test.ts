import t from 'tap';
import { withFastPath } from '../../../ledger/fabric/fast-path-field.ts';
import { textField } from '../../../ledger/protobuf.ts';
import {
  bftOptions,
  capabilities,
  changed,
  consenter,
  consenters,
  ordererOrg,
  value,
} from './test-channel.ts';
import { bft, propose, raft, raftMetadata, withConsenters, withType } from './test-consensus.ts';

const maintenance =
  'config update for existing channel did not pass maintenance checks: config transaction inspection failed: ';

t.test('maintenance mode: a channel moves from Raft to BFT in three updates', async (t) => {
  const entered = withType(raft, 'etcdraft', raftMetadata(consenters), 1);
  t.match(propose(raft, entered), { next: { consensus: { state: 'maintenance' } } });
  const moved = withType(withConsenters(entered, consenters), 'BFT', bftOptions, 1);
  t.match(propose(entered, moved), { next: { consensus: { type: 'BFT', state: 'maintenance' } } });
  const left = withType(moved, 'BFT', bftOptions, 0);
  t.match(propose(moved, left), { next: { consensus: { type: 'BFT', state: 'normal' } } });
});

t.test('maintenance mode: an update may drop the fast path, as configtxlator does', async (t) => {
  const options = withFastPath(bftOptions, true);
  const fast = withType(bft, 'BFT', options, 0);
  for (const metadata of [options, bftOptions])
    t.match(propose(fast, withType(fast, 'BFT', metadata, 1)), {
      next: { consensus: { state: 'maintenance' } },
    });
  t.match(propose(bft, withType(bft, 'BFT', options, 1)), { why: /change ConsensusType.Metadata/ });
});

t.test('maintenance mode: other orders are refused', async (t) => {
  const metadata = raftMetadata(consenters);
  const entered = withType(raft, 'etcdraft', metadata, 1);
  const other = changed(raft, 'values/Consortium', value(textField(1, 'c')));
  const mapping = `${maintenance}invalid BFT consenter mapping configuration: `;
  for (const [before, after, why] of [
    [
      raft,
      withType(withConsenters(raft, consenters), 'BFT', bftOptions),
      `${maintenance}attempted to change consensus type from etcdraft to BFT, but current config ConsensusType.State is not in maintenance mode`,
    ],
    [
      entered,
      withType(withConsenters(entered, consenters), 'BFT', bftOptions),
      `${maintenance}config update contains changes to groups within the Orderer group`,
    ],
    [
      raft,
      withType(other, 'etcdraft', metadata, 1),
      `${maintenance}config update contains changes to values in group Channel`,
    ],
    [
      raft,
      withType(raft, 'BFT', metadata, 1),
      `${maintenance}attempted to change ConsensusType.Type from etcdraft to BFT, but ConsensusType.State is changing from STATE_NORMAL to STATE_MAINTENANCE`,
    ],
    [
      raft,
      withType(raft, 'etcdraft', raftMetadata([...consenters, consenter(ordererOrg, 5)]), 1),
      `${maintenance}attempted to change ConsensusType.Metadata, but ConsensusType.State is changing from STATE_NORMAL to STATE_MAINTENANCE`,
    ],
    [
      entered,
      withType(entered, 'BFT', bftOptions, 1),
      `${mapping}Invalid new config: bft consenters are missing`,
    ],
    [
      entered,
      withType(withConsenters(entered, consenters.slice(1)), 'BFT', bftOptions, 1),
      `${mapping}Invalid new config: the number of bft consenters: 3 is not equal to the number of raft consenters: 4`,
    ],
    [
      entered,
      withType(
        withConsenters(entered, [...consenters.slice(1), consenter(ordererOrg, 5)]),
        'BFT',
        bftOptions,
        1,
      ),
      `${mapping}No suitable BFT consenter for Raft consenter: host:"orderer1.example.com" port:7050`,
    ],
    [
      withType(bft, 'BFT', bftOptions, 1),
      withType(raft, 'etcdraft', metadata, 1),
      `${maintenance}attempted to change consensus type from BFT to etcdraft, transition not supported`,
    ],
  ] as const) {
    t.same(propose(before, after), { kind: 'rejected', status: 400, why });
  }
  const old = changed(bft, 'Orderer/values/Capabilities', value(capabilities('V1_1')));
  t.match(propose(old, withType(old, 'BFT', bftOptions, 1)), {
    why: `${maintenance}next config attempted to change ConsensusType.State to STATE_MAINTENANCE, but capability is disabled`,
  });
});
