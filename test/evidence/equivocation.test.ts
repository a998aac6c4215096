/**
 * A Byzantine orderer signs contradicting statements, and sends one of them to each peer (B19,
 * B28).
 */

import t from 'tap';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { ByteReader, ByteWriter } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { type Equivocation, EquivocationDetector } from '../../orderer/evidence/equivocation.ts';
import { TestCluster } from '../support/test-cluster.ts';

const cluster = new TestCluster(4);
const { signers } = cluster;
const keys = signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);

function statement(kind: string, text: string, signer = 3, place = 1) {
  const chainAndPlace = Buffer.alloc(kind === 'checkpoint' ? 40 : 36, place);
  const signed = Buffer.concat([
    Buffer.from(`verbatim/${kind}/1`),
    chainAndPlace,
    Buffer.from(text),
  ]);
  return { signed, signature: signers[signer]!.sign(signed) };
}

function createDetector() {
  const equivocations: Equivocation[] = [];
  const broadcasts: Uint8Array[] = [];
  const detector = new EquivocationDetector(keys, pbft.statementsMax, {
    areOfEpoch: () => true,
    onEquivocation: (equivocation) => equivocations.push(equivocation),
    broadcast: (frame) => broadcasts.push(frame),
  });
  const observe = ({ signed, signature }: ReturnType<typeof statement>, signer = 3): void =>
    detector.observe(signer, signed, signature);
  return { equivocations, broadcasts, detector, observe };
}

t.test('equivocation: contradicting statements are reported once, and broadcast', async (t) => {
  const here = createDetector();
  here.observe(statement('new-view', 'this'));
  here.observe(statement('new-view', 'that', 3, 2));
  here.observe(statement('new-view', 'this'));
  t.strictSame(here.equivocations, []);
  here.observe(statement('new-view', 'that'));
  here.observe(statement('new-view', 'more'));
  t.match(here.equivocations, [{ orderer: 3, kind: 'new-view' }], 'reported once');
  const there = createDetector();
  for (const frame of here.broadcasts) t.ok(there.detector.onStatementFrame(0, frame));
  t.match(there.equivocations, [{ orderer: 3, kind: 'new-view' }]);
});

t.test('equivocation: forged statements are not evidence, and do not hide real ones', async (t) => {
  const here = createDetector();
  here.observe(statement('new-view', 'forged', 0));
  here.observe(statement('new-view', 'this'));
  here.observe(statement('new-view', 'forged too', 0));
  t.strictSame(here.equivocations, []);
  here.observe(statement('new-view', 'that'));
  t.equal(here.equivocations.length, 1);
});

t.test('equivocation: different checkpoints of two orderers are broadcast', async (t) => {
  const [misled, informed] = [createDetector(), createDetector()];
  const [truth, lie] = [statement('checkpoint', 'this'), statement('checkpoint', 'that')];
  informed.observe(truth);
  misled.observe(statement('checkpoint', 'this', 0), 0);
  misled.observe(lie);
  t.equal(misled.broadcasts.length, 2);
  for (const frame of misled.broadcasts) t.ok(informed.detector.onStatementFrame(1, frame));
  t.match(informed.equivocations, [{ orderer: 3, kind: 'checkpoint' }]);
});

t.test('equivocation: forged statements cost little, and are not broadcast', async (t) => {
  let checks = 0;
  const counting = keys.map((key) => ({
    ...key,
    verify: (message: Uint8Array, signature: Uint8Array) => {
      checks++;
      return key.verify(message, signature);
    },
  }));
  const broadcasts: Uint8Array[] = [];
  const detector = new EquivocationDetector(counting, pbft.statementsMax, {
    areOfEpoch: () => true,
    onEquivocation: () => t.fail('no orderer equivocated'),
    broadcast: (frame) => broadcasts.push(frame),
  });
  const truth = statement('checkpoint', 'this');
  detector.observe(3, truth.signed, truth.signature);
  for (let i = 0; i < 1000; i++) {
    const { signed } = statement('checkpoint', `forged ${i}`, 0);
    detector.observe(i % 4, signed, truth.signature);
  }
  t.equal(broadcasts.length, 0);
  t.ok(checks <= 32, `${checks} checks`);
});

/** The same signature frame for another block, with a valid signature. */
function replaceBlock(frame: Uint8Array): Uint8Array {
  const reader = new ByteReader(frame);
  const head = reader.raw(9);
  const [identifier, , value, header] = [0, 1, 2, 3].map(() =>
    reader.lengthPrefixed(200).slice(),
  ) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  header[header.length - 1]! ^= 1;
  const signature = signers[3]!.sign(Buffer.concat([value, identifier, header]));
  const writer = new ByteWriter().raw(head).lengthPrefixed(identifier).lengthPrefixed(signature);
  return writer.lengthPrefixed(value).lengthPrefixed(header).finish();
}

t.test('equivocation: two signed blocks with the same parent are detected (B19)', async (t) => {
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2, 3]) await cluster.start(self);
  const { transport } = cluster.orderers[3]!;
  const { send } = transport;
  transport.send = (peer, kind, bytes) =>
    send.call(
      transport,
      peer,
      kind,
      peer === 0 && kind === frameKinds.blockSignature ? replaceBlock(bytes) : bytes,
    );
  const [first, ...others] = cluster.orderers;
  await first?.channel.admission.submit(cluster.list('x'), {
    wait: 'certified',
    timeoutMs: 60_000,
  });
  const isFound = (): boolean => others.some((orderer) => (orderer?.equivocations.length ?? 0) > 0);
  while (!isFound()) await new Promise(setImmediate);
  t.match(cluster.orderers.flatMap((orderer) => orderer?.equivocations ?? [])[0], {
    orderer: 3,
    kind: 'block',
  });
});
