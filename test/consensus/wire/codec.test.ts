import t from 'tap';
import { referenceBulk } from '../../../ledger/bulk/reference.ts';
import type { CodecContext } from '../../../orderer/consensus/interface.ts';
import {
  decodeFrame,
  decodePrePrepare,
  encodeFrame,
  encodePrePrepare,
  type FrameMessage,
} from '../../../orderer/consensus/pbft/wire/codec.ts';
import { decodeRecord, encodeRecord } from '../../../orderer/consensus/pbft/wire/records.ts';
import { signedBody } from '../../../orderer/consensus/pbft/wire/signed-messages.ts';
import { proposalDigest } from '../../../orderer/consensus/shared/wire/proposals.ts';
import type { Proposal } from '../../../orderer/consensus/types.ts';

const context: CodecContext = {
  epoch: new Uint8Array(32).fill(3),
  n: 4,
  window: 256,
  referencesMax: 64,
  sha256: referenceBulk.sha256,
};
const [a, b] = ['0a'.repeat(32), '0b'.repeat(32)];
const proof = 'cd'.repeat(64);
const reference = { origin: 1, incarnation: 2, number: 3, digest: a, count: 4, bytes: 5 };
const proposal: Proposal = {
  content: 'batches',
  sequence: 2 ** 40,
  time: 1_700_000_000_000,
  references: [reference, { ...reference, origin: 3 }],
};
const certificate = {
  sequence: 64,
  height: 60,
  tip: a,
  state: b,
  signatures: [
    { replica: 0, proof },
    { replica: 2, proof },
  ],
};
const entry = { sequence: 65, digest: a, view: 1 };

const messages: FrameMessage[] = [
  {
    kind: 'status',
    view: 1,
    requestedView: 2,
    suspectedView: -1,
    accepted: 5,
    decided: 4,
    certified: 3,
    stable: 2,
    recovering: true,
    isAwaitingPeerHistory: false,
    clock: 1_700_000_000_000,
    lastReceived: [0, 1, 2, 3].map((replica) => ({ view: replica, sequence: 10 * replica })),
  },
  { kind: 'checkpoint', sequence: 64, height: 60, tip: a, state: b, proof },
  {
    kind: 'view-change',
    view: 2,
    from: 3,
    checkpoint: certificate,
    prepared: [entry],
    prePrepared: [entry, { ...entry, digest: b }],
    proof,
  },
  {
    kind: 'new-view',
    view: 2,
    viewChanges: [
      { replica: 0, digest: a },
      { replica: 3, digest: b },
    ],
    choices: [{ sequence: 65, digest: a }],
    proof,
  },
  { kind: 'decided', sequence: 7, digest: a },
  { kind: 'proposal-request', sequence: 7, digest: a },
  { kind: 'proposal-response', proposal, digest: proposalDigest(context, proposal) },
  { kind: 'view-change-request', replica: 1, digest: a },
  { kind: 'stable-checkpoint', certificate },
];

const hash = (bytes: Uint8Array): string =>
  Buffer.from(context.sha256(bytes)).toString('hex').slice(0, 16);

t.test('codec: messages survive a round trip; other lengths are rejected (R61)', async (t) => {
  for (const message of messages) {
    const { kind, bytes } = encodeFrame(message);
    t.strictSame(decodeFrame(context, kind, bytes), message, message.kind);
    const longer = new Uint8Array(bytes.length + 1);
    longer.set(bytes);
    t.equal(decodeFrame(context, kind, longer), undefined);
    for (let length = 0; length < bytes.length; length++) {
      if (decodeFrame(context, kind, bytes.subarray(0, length)) !== undefined) {
        t.fail(`${message.kind} cut to ${length} bytes is accepted`);
      }
    }
  }
});

/**
 * Released orderers take other bytes for a violation of the protocol. A message with another layout
 * gets a kind of its own (docs/compatibility.md).
 */
t.test('codec: the layouts of released messages do not change', async (t) => {
  const frames = messages.map(encodeFrame);
  const kinds = {
    6: '8d6c57233dccd161',
    8: '0ed0e58f66a37c58',
    9: '1d97fe6ce81759f2',
    10: '66b594670e30695d',
    11: '466cbaded96350c8',
    12: '7e8c1110a1b266e5',
    19: '8ecaf09b48e083bd',
    22: '466cbaded96350c8',
    25: '3208c24e41516637',
  };
  t.strictSame(Object.fromEntries(frames.map(({ kind, bytes }) => [kind, hash(bytes)])), kinds);
  const digest = a;
  t.equal(
    hash(encodePrePrepare({ kind: 'pre-prepare', view: 3, proposal, digest })),
    '4952a284f49f8a3c',
  );
  t.match(proposalDigest(context, proposal), /^8ddc6bc942af763c/);
});

t.test('codec: the digest in a pre-prepare does not cover the view', async (t) => {
  const digest = proposalDigest(context, proposal);
  const read = (view: number) =>
    decodePrePrepare(context, encodePrePrepare({ kind: 'pre-prepare', view, proposal, digest }));
  t.strictSame(read(3), { kind: 'pre-prepare', view: 3, proposal, digest });
  t.equal(read(4)?.digest, digest);
});

t.test('codec: digests and signed bytes differ between epochs (M78)', async (t) => {
  const other = { ...context, epoch: new Uint8Array(32).fill(4) };
  t.not(proposalDigest(context, proposal), proposalDigest(other, proposal));
  for (const message of messages) {
    if ('proof' in message) t.notSame(signedBody(context, message), signedBody(other, message));
  }
});

t.test('codec: a null request has no content, and no other proposal is empty', async (t) => {
  const digest = a;
  const read = (changes: Partial<Proposal>) => {
    const changed = { ...proposal, ...changes };
    const bytes = encodePrePrepare({ kind: 'pre-prepare', view: 0, proposal: changed, digest });
    return decodePrePrepare(context, bytes);
  };
  t.ok(read({ content: 'null', references: [], time: 0 }));
  t.notOk(read({ content: 'null', references: [], time: 1 }));
  t.notOk(read({ content: 'null', time: 0 }));
  t.notOk(read({ references: [] }));
});

t.test('codec: decoding corrupted messages does not throw (R59)', async (t) => {
  let seed = 1;
  const random = () => {
    seed = (seed * 48271) % 2147483647;
    return seed;
  };
  for (const message of messages) {
    const { kind, bytes } = encodeFrame(message);
    for (let round = 0; round < 300; round++) {
      const changed = Uint8Array.from(bytes);
      changed[random() % bytes.length] = random() % 256;
      changed[random() % bytes.length] = random() % 256;
      decodeFrame(context, kind, changed);
    }
  }
  t.pass('no exception');
});

t.test('journal records: every record of the core survives a round trip', async (t) => {
  const digest = proposalDigest(context, proposal);
  const viewChange = messages[2] as Extract<FrameMessage, { kind: 'view-change' }>;
  const newView = messages[3] as Extract<FrameMessage, { kind: 'new-view' }>;
  for (const record of [
    { kind: 'pre-prepared', view: 5, proposal, digest },
    { kind: 'prepared', view: 5, sequence: 9, digest },
    { kind: 'view', message: viewChange },
    { kind: 'view', message: newView },
    { kind: 'stable', certificate },
    { kind: 'recovering' },
  ] as const) {
    t.strictSame(decodeRecord(context, encodeRecord(record)), record, record.kind);
  }
});
