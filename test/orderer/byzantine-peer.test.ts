/**
 * One of four orderers violates the protocol. The others make progress and suspect only that one.
 */

import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { restartRequest } from '../../ledger/updates/update.ts';
import {
  encodeFrame,
  encodePrePrepare,
  pbftFrameKinds,
} from '../../orderer/consensus/pbft/wire/codec.ts';
import { signedBody } from '../../orderer/consensus/pbft/wire/signed-messages.ts';
import { proposalDigest } from '../../orderer/consensus/shared/wire/proposals.ts';
import type { Digest, Proposal } from '../../orderer/consensus/types.ts';
import { ByteWriter, toHex } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { type Batch, readBatch } from '../../orderer/payload/batch.ts';
import { ByzantinePeer } from '../support/byzantine-peer.ts';
import { pbftStateOf } from '../support/pbft.ts';
import { until } from '../support/until.ts';

const digest = 'ab'.repeat(32);
const zeros = '00'.repeat(32);
const checkpoint = { height: 2, tip: digest, state: digest } as const;
const nullProposal = { content: 'null', sequence: 9, time: 0, references: [] } as const;
const text = (value: string): Uint8Array => new TextEncoder().encode(value);
const prepare = { kind: 'prepare', view: 0, sequence: 200 } as const;

/** Violations, by the code that each of the other orderers must report. */
const violations: Readonly<Record<string, (byzantine: ByzantinePeer) => void>> = {
  'malformed-line': (byzantine) => byzantine.writeRegister(0, new Uint8Array(48).fill(255)),
  'conflicting-vote': (byzantine) => {
    byzantine.vote({ ...prepare, digest });
    byzantine.vote({ ...prepare, digest: zeros });
  },
  'malformed-pre-prepare': (byzantine) => byzantine.sendProposal(text('hello')),
  'bad-pre-prepare': (byzantine) =>
    byzantine.sendProposal(
      encodePrePrepare({ kind: 'pre-prepare', view: 0, proposal: nullProposal, digest }),
    ),
  'malformed-frame-99': (byzantine) => byzantine.sendFrame(99, text('hello')),
  'malformed-frame-8': (byzantine) => {
    const claim = { kind: 'checkpoint', sequence: 64, ...checkpoint, proof: digest } as const;
    byzantine.sendFrame(pbftFrameKinds.checkpoint, encodeFrame(claim).bytes);
  },
  'malformed-frame-25': (byzantine) => {
    const certificate = {
      sequence: 64,
      ...checkpoint,
      signatures: [{ replica: 1, proof: digest }],
    };
    const { kind, bytes } = encodeFrame({ kind: 'stable-checkpoint', certificate });
    byzantine.sendFrame(kind, bytes);
  },
  'malformed-batch': (byzantine) =>
    byzantine.push(byzantine.batch({ origin: 1 }, byzantine.cluster.envelope('x'))),
  'inadmissible-batch': (byzantine) => byzantine.push(byzantine.batch({}, text('no envelope'))),
};

t.test('byzantine peer: all others report each violation and continue (S11)', async (t) => {
  for (const [what, violate] of Object.entries(violations)) {
    const byzantine = await ByzantinePeer.join(t, 3);
    violate(byzantine);
    t.ok(await byzantine.canOthersCertifyAndSettle(), what);
    const expected = byzantine.peers.map((self) => ({ self, what, replica: byzantine.self }));
    t.match(byzantine.suspicions, expected, what);
  }
});

t.test('payload: a batch with a forged origin is dropped and counted', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  const batch = byzantine.batch({ origin: 1 }, byzantine.cluster.envelope('forged'));
  byzantine.attest(batch);
  const count = 'suspicions.unproven-batch.all';
  await until(() => byzantine.others.every(({ metrics }) => metrics.get(count) > 0));
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others) t.notOk(channel.duplicates.find(batch.envelopeIds));
});

t.test('payload: a batch with one invalid envelope is not ordered (S13, S15, S16)', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3, { writers: [] });
  const envelopes = Array.from({ length: 20 }, (_, i) => byzantine.cluster.envelope(`${i}`));
  const last = envelopes.at(-1)!;
  last[last.length - 1] = (last.at(-1) as number) ^ 1;
  const batch = byzantine.batch({}, ...envelopes);
  byzantine.push(batch);
  byzantine.attest(batch);
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others) {
    t.notOk(channel.duplicates.find(batch.envelopeIds.subarray(0, 32)));
    t.match(channel.consensus, { view: 0 });
  }
  t.ok(byzantine.suspicions.every(({ replica }) => replica === byzantine.self));
});

t.test('payload: a batch above the size limit is rejected', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3, {
    settings: { batchBytesMax: 4000, envelopeBytesMax: 2000 },
  });
  const envelopes = Array.from({ length: 5 }, () => byzantine.cluster.envelope('x'.repeat(1000)));
  byzantine.push(byzantine.batch({}, ...envelopes));
  t.ok(await byzantine.canOthersCertifyAndSettle());
  t.match(byzantine.suspicions, Array(3).fill({ what: 'malformed-batch', replica: 3 }));
});

t.test('payload: a batch whose number is too high is not ordered repeatedly', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  byzantine.push(byzantine.batch({ number: 5000 }, byzantine.cluster.envelope('far')));
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others)
    t.match(channel.consensus, { view: 0, suspectedView: -1 });
});

t.test('consensus: a primary that proposes a batch without payload is replaced (S4)', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 0);
  const references = [{ origin: 1, incarnation: 1, number: 1, digest, count: 1, bytes: 1 }];
  const proposal = { content: 'batches', sequence: 1, time: 0, references } as const;
  byzantine.sendProposal(encodePrePrepare({ kind: 'pre-prepare', view: 0, proposal, digest }));
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others) t.equal(channel.consensus.view, 1);
});

/**
 * The same batch with an invalid signature of its origin. The digest does not cover the signature.
 */
function withBadSignature(batch: Batch): Batch {
  const bytes = batch.bytes.slice();
  bytes.fill(1, batch.split - 78, batch.split - 14);
  return { ...batch, bytes };
}

t.test('payload: a well signed copy of a badly signed batch is accepted', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3, { writers: [] });
  const { network } = byzantine.cluster;
  const batch = byzantine.batch({}, byzantine.cluster.envelope('hello'));
  network.disconnect(3, 0);
  byzantine.push(batch);
  await until(() => byzantine.others.slice(1).every(({ bufferPool }) => bufferPool.usedBytes > 0));
  byzantine.cluster.heal(3);
  for (const peer of [1, 2]) network.disconnect(3, peer);
  byzantine.push(withBadSignature(batch));
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others) t.ok(channel.duplicates.find(batch.envelopeIds));
});

t.test(
  'payload: a badly signed batch bans its origin, and costs the primary no view',
  async (t) => {
    const byzantine = await ByzantinePeer.join(t, 3);
    for (const peer of [1, 2]) byzantine.cluster.network.disconnect(3, peer);
    const batch = withBadSignature(byzantine.batch({}, byzantine.cluster.envelope('hello')));
    byzantine.push(batch);
    t.ok(await byzantine.canOthersCertifyAndSettle());
    t.match(byzantine.suspicions, [{ self: 0, what: 'malformed-batch', replica: 3 }]);
    for (const { channel } of byzantine.others) {
      t.notOk(channel.duplicates.find(batch.envelopeIds));
      t.equal(channel.consensus.view, 0);
    }
  },
);

t.test('payload: a batch that its origin has skipped does not block others', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  for (const peer of [0, 1]) byzantine.cluster.network.disconnect(3, peer);
  const batch = (number: number): Batch =>
    byzantine.batch({ number }, byzantine.cluster.envelope('hello'));
  byzantine.push(batch(1));
  byzantine.cluster.heal(3);
  for (const number of [256, 512]) {
    const next = batch(number);
    byzantine.push(next);
    await until(() =>
      byzantine.others.every(
        ({ channel }) => channel.duplicates.find(next.envelopeIds) !== undefined,
      ),
    );
  }
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { channel } of byzantine.others)
    t.match(channel.consensus, { view: 0, suspectedView: -1 });
});

t.test('byzantine peer: repeated violations are counted, and seldom logged', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  for (let i = 0; i <= 500; i++)
    byzantine.vote({ ...prepare, digest: i % 2 === 0 ? zeros : digest });
  t.ok(await byzantine.canOthersCertifyAndSettle());
  for (const { metrics } of byzantine.others)
    t.equal(metrics.get('suspicions.conflicting-vote.4'), 250);
  t.equal(byzantine.suspicions.length, 3 * 8, 'the first, the second, the fourth …');
});

t.test('rate limit: signed messages of one peer', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  const { config } = byzantine.others[0]!.channel;
  const { key } = config.consenters[3]!;
  const { verify } = key;
  let checks = 0;
  const count: typeof verify = (...signed) => {
    checks++;
    return verify(...signed);
  };
  Object.assign(key, { verify: count });
  const claim = { kind: 'checkpoint', sequence: 64, ...checkpoint, proof: '' } as const;
  const body = signedBody(byzantine.context, claim);
  const proof = Buffer.from(byzantine.cluster.signers[3]!.sign(body)).toString('hex');
  for (let i = 0; i < 500; i++)
    byzantine.sendFrame(pbftFrameKinds.checkpoint, encodeFrame({ ...claim, proof }).bytes);
  t.ok(await byzantine.canOthersCertifyAndSettle());
  t.ok(checks > 0 && checks < 100, `${checks} checks`);
});

t.test('rate limit: signatures in certificates of one peer', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  const { channel } = byzantine.others[0]!;
  while (channel.consensus.lowWatermark === 0) await byzantine.canOthersCertifyAndSettle();
  const { stableCheckpoint } = channel.consensus;
  let checks = 0;
  for (const { key } of channel.config.consenters) {
    const { verify } = key;
    const count: typeof verify = (...signed) => {
      checks++;
      return verify.call(key, ...signed);
    };
    Object.assign(key, { verify: count });
  }
  const { ticks } = pbftStateOf(channel);
  const good = stableCheckpoint.signatures.filter(({ replica }) => replica !== byzantine.self);
  for (let i = 0; i < 200; i++) {
    const proof = randomBytes(64).toString('hex');
    const signatures = [...good, { replica: byzantine.self, proof }];
    const certificate = { ...stableCheckpoint, signatures };
    byzantine.sendFrame(
      pbftFrameKinds.stableCheckpoint,
      encodeFrame({ kind: 'stable-checkpoint', certificate }).bytes,
    );
  }
  await until(() => pbftStateOf(channel).ticks > ticks);
  const checksMax = 20 * (1 + pbftStateOf(channel).ticks - ticks);
  t.ok(checks > 0 && checks <= checksMax, `${checks} checks`);
});

t.test('rate limit: requests of one peer for blocks', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  const { channel, store } = byzantine.others[0]!;
  const read = store.block;
  let reads = 0;
  store.block = (number) => {
    reads++;
    return read(number);
  };
  const { ticks } = pbftStateOf(channel);
  for (let i = 0; i < 500; i++) {
    byzantine.sendFrame(frameKinds.blocksRequest, new ByteWriter(16).u64(0).u64(1).finish());
    await setImmediate();
  }
  t.ok(await byzantine.canOthersCertifyAndSettle());
  t.ok(reads > 0 && reads <= pbftStateOf(channel).ticks - ticks);
});

t.test('rate limit: requests of one peer for channel states', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3);
  const { channel, transport } = byzantine.others[0]!;
  const { ticks, lowWatermark } = pbftStateOf(channel);
  const { send } = transport;
  let answers = 0;
  transport.send = (peer, kind, bytes) => {
    if (kind === frameKinds.stateResponse) answers++;
    return send.call(transport, peer, kind, bytes);
  };
  for (let i = 0; i < 500; i++) {
    byzantine.sendFrame(frameKinds.stateRequest, new ByteWriter(8).u64(lowWatermark).finish());
    await setImmediate();
  }
  t.ok(await byzantine.canOthersCertifyAndSettle());
  t.ok(answers > 0 && answers <= 1 + pbftStateOf(channel).ticks - ticks, `${answers} answers`);
});

t.test('rate limit: requests of one peer for view-changes', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 0);
  t.ok(await byzantine.canOthersCertifyAndSettle(), 'without the first primary');
  const { channel, transport } = byzantine.others[0]!;
  const { ticks, viewChanges } = pbftStateOf(channel);
  const { digest } = viewChanges[1]!;
  const { send } = transport;
  let answers = 0;
  transport.send = (peer, kind, bytes) => {
    if (peer === byzantine.self && kind === pbftFrameKinds.viewChange) answers++;
    return send.call(transport, peer, kind, bytes);
  };
  const wanted = encodeFrame({ kind: 'view-change-request', replica: 1, digest });
  for (let i = 0; i < 500; i++) {
    byzantine.sendFrame(wanted.kind, wanted.bytes);
    await setImmediate();
  }
  t.ok(await byzantine.canOthersCertifyAndSettle());
  t.ok(answers > 0 && answers <= 4 + pbftStateOf(channel).ticks - ticks, `${answers} answers`);
});

t.test('payload: attested batches use no more memory than pushed ones', async (t) => {
  const byzantine = await ByzantinePeer.join(t, 3, { poolBytesMax: 2 ** 16 });
  const { network, orderers } = byzantine.cluster;
  for (const peer of [0, 1]) network.disconnect(2, peer);
  const envelope = byzantine.cluster.envelope('x'.repeat(10_000));
  for (let number = 1; number <= 40; number++)
    byzantine.attest(byzantine.batch({ number }, envelope));
  const { channel, bufferPool } = orderers[2]!;
  await until(() => bufferPool.usedBytes >= 2 ** 17);
  const { ticks } = pbftStateOf(channel);
  await until(() => pbftStateOf(channel).ticks > ticks + 20);
  t.equal(bufferPool.usedBytes, 2 ** 17, 'twice the pool');
});

/** Joins as the first primary, once the others vote. */
async function joinAsPrimary(
  t: Parameters<typeof ByzantinePeer.join>[0],
  options?: Parameters<typeof ByzantinePeer.join>[2],
): Promise<ByzantinePeer> {
  const byzantine = await ByzantinePeer.join(t, 0, options);
  await until(() =>
    byzantine.others.every(({ channel }) => !channel.consensus.isAwaitingPeerHistory),
  );
  return byzantine;
}

function propose(byzantine: ByzantinePeer, proposal: Proposal): Digest {
  const digest = proposalDigest(byzantine.context, proposal);
  byzantine.sendProposal(encodePrePrepare({ kind: 'pre-prepare', view: 0, proposal, digest }));
  return digest;
}

function vote(byzantine: ByzantinePeer, sequence: number, digest: Digest): void {
  for (const kind of ['prepare', 'commit'] as const)
    byzantine.vote({ kind, view: 0, sequence, digest });
}

const untilDecided = ({ cluster }: ByzantinePeer, peers: readonly number[], sequence: number) =>
  until(() =>
    peers.every((peer) => cluster.orderers[peer]!.channel.consensus.decided === sequence),
  );

t.test('consensus: an ID that took effect can be proposed again with other data', async (t) => {
  const byzantine = await joinAsPrimary(t);
  const { network } = byzantine.cluster;
  const [first, second] = ['one', 'two'].map((data) =>
    byzantine.batch({}, byzantine.cluster.envelope(data)),
  );
  for (const peer of [1, 2]) network.disconnect(0, peer);
  byzantine.push(second!);
  for (const peer of [1, 2]) network.connect(0, peer);
  byzantine.push(first!);
  const proposal = { content: 'batches', time: 0 } as const;
  vote(
    byzantine,
    1,
    propose(byzantine, { ...proposal, sequence: 1, references: [first!.reference] }),
  );
  await untilDecided(byzantine, [1, 2, 3], 1);
  const misnamed = { ...second!.reference, count: 2 };
  vote(byzantine, 2, propose(byzantine, { ...proposal, sequence: 2, references: [misnamed] }));
  await untilDecided(byzantine, [1, 2], 2);
  t.ok(await byzantine.canOthersCertifyAndSettle());
});

t.test('consensus: a config whose batch ID took effect before is not waited for', async (t) => {
  const byzantine = await joinAsPrimary(t);
  const { network, signers } = byzantine.cluster;
  const { configBlock } = byzantine.others[0]!.channel.epoch;
  const nonce = randomBytes(24);
  const restart = { id: 1, nonce, signer: signers[0]! };
  const request = restartRequest(nodeCrypto, configBlock, restart, {
    timestampMs: Date.now(),
    nonce,
  });
  const batch = byzantine.batch({}, byzantine.cluster.envelope('hello'));
  const config = byzantine.batch({}, request);
  byzantine.push(batch);
  await until(() => byzantine.others.every(({ bufferPool }) => bufferPool.usedBytes > 0));
  for (const peer of [0, 1, 2]) network.disconnect(3, peer);
  byzantine.push(config);
  const [one, two] = [
    { content: 'batches', sequence: 1, time: 0, references: [batch.reference] },
    { content: 'config', sequence: 2, time: 0, references: [config.reference] },
  ] as const;
  vote(byzantine, 1, propose(byzantine, one));
  vote(byzantine, 2, propose(byzantine, two));
  await untilDecided(byzantine, [1, 2], 2);
  for (const peer of [1, 2]) network.connect(3, peer);
  t.ok(await byzantine.canOthersCertifyAndSettle());
});

t.test('consensus: references that took effect do not displace a waiting batch', async (t) => {
  const byzantine = await joinAsPrimary(t);
  const { channel } = byzantine.others[0]!;
  const { settings } = channel.config;
  void channel.admission.submit(byzantine.cluster.list('hello'), {
    wait: 'certified',
    timeoutMs: 0,
  });
  await until(() => byzantine.lastReceived.has('payload 1'));
  const { bytes } = byzantine.lastReceived.get('payload 1')!;
  const limits = { ...settings, n: 4 };
  const { reference } = readBatch(referenceBulk, byzantine.context.epoch, bytes, limits)!;
  const proposal = { content: 'batches', time: 0 } as const;
  vote(byzantine, 1, propose(byzantine, { ...proposal, sequence: 1, references: [reference] }));
  await untilDecided(byzantine, [1, 2, 3], 1);
  // There is no proposal for sequence 2, so that all later ones wait.
  const places = Math.ceil((4 * settings.window) / settings.referencesMax);
  for (let sequence = 3; sequence < 3 + places; sequence++) {
    const references = Array.from({ length: settings.referencesMax }, () => ({
      ...{ ...reference, count: 1, bytes: 1 },
      digest: toHex(randomBytes(32)),
    }));
    propose(byzantine, { ...proposal, sequence, references });
  }
  await until(() =>
    byzantine.others.every(({ channel }) => pbftStateOf(channel).lastVoted === 2 + places),
  );
  t.ok(await byzantine.canOthersCertifyAndSettle());
});
