import t from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { ChannelState } from '../../orderer/blocks/channel-state.ts';
import type { CoreRecord } from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import { encodeRecord } from '../../orderer/consensus/pbft/wire/records.ts';
import { viewChangeDigest } from '../../orderer/consensus/pbft/wire/signed-messages.ts';
import { proposalDigest } from '../../orderer/consensus/shared/wire/proposals.ts';
import type { Proposal } from '../../orderer/consensus/types.ts';
import { toHex } from '../../orderer/encoding/bytes.ts';
import { recordKinds } from '../../orderer/encoding/record-kinds.ts';
import { JournalReplay } from '../../orderer/recovery/journal-replay.ts';

const window = 8;
const epoch = new Uint8Array(32);
const context = { epoch, n: 4, window, referencesMax: 4, sha256: nodeCrypto.sha256 };
const digest = toHex(epoch);

const certificate = (sequence: number) => ({
  sequence,
  height: 1,
  tip: digest,
  state: digest,
  signatures: [],
});

function voteFor(sequence: number): CoreRecord[] {
  const proposal: Proposal = { content: 'null', sequence, time: 0, references: [] };
  const proposalId = proposalDigest(context, proposal);
  return [
    { kind: 'pre-prepared', view: 0, proposal, digest: proposalId },
    { kind: 'prepared', view: 0, sequence, digest: proposalId },
  ];
}

t.test(
  'journal replay: votes above a checkpoint are kept if they precede its record',
  async (t) => {
    const replay = new JournalReplay();
    const journaled = [
      ...voteFor(8),
      ...voteFor(9),
      { kind: 'stable', certificate: certificate(8) } as const,
      ...voteFor(10),
    ];
    const state = new ChannelState(4, window, { height: 1, tip: digest, lastConfigBlock: 0 });
    replay.visit({ kind: recordKinds.state, sequence: 8, view: 0, bytes: state.encode() });
    for (const record of journaled) replay.visit(encodeRecord(record));
    const replica = restore(
      {
        ...byzantineFaultModel(4),
        self: 0,
        window,
        checkpointInterval: 4,
        depth: 4,
        referencesMax: 4,
        blockEnvelopesMax: 10,
        blockBytesMax: 1000,
        uncertifiedBytesMax: 1000,
        viewTimeoutTicks: 15,
        paceTicks: 1,
        statusTicks: 10,
        digests: {
          proposal: (proposal) => proposalDigest(context, proposal),
          viewChange: (message) => viewChangeDigest(context, message),
        },
      },
      replay.getState(pbft.records, context).core as CoreRecord[],
      { certificate: certificate(0) },
    );
    const prepared = replica.slots.flatMap((slot) => slot?.prepared?.sequence ?? []);
    t.same(
      prepared.sort((a, b) => a - b),
      [9, 10],
    );
    t.equal(replica.lowWatermark, 8);
  },
);
