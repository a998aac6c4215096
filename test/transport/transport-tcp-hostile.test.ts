/**
 * Tests a transport with a Byzantine orderer that authenticates, and then violates the protocol.
 */

import t, { type Test } from 'tap';
import { legacyVersion } from '../../orderer/encoding/protocol-versions.ts';
import { Handshake } from '../../orderer/transport/handshake.ts';
import { fullLinkSize } from '../../orderer/transport/memory-budget.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { recordBytesMax, registerBytes, rings, tokenBytes } from '../../rdma-binding/interface.ts';
import { encode, frameKinds, keyOf, RawPeer } from '../support/raw-tcp-peer.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { createProof } from '../support/signing.ts';
import { createTransportGroup } from '../support/transport-group.ts';
import { until } from '../support/until.ts';

type Member = { transport: Transport; recorder: RecordingReceiver };

async function start(t: Test, options: RdmaOptions): Promise<Member> {
  const transport = rdmaTransport(options);
  t.teardown(() => transport.close());
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  return { transport, recorder };
}

/** Starts orderers 1 and 2, and connects to the first of them as orderer 0 through a raw socket. */
async function connectRawPeer(t: Test): Promise<{ members: Member[]; raw: RawPeer; key: bigint }> {
  const { options, close } = createTransportGroup('tcp', 3, 64);
  t.teardown(close);
  const members = [await start(t, options[1]!), await start(t, options[2]!)];
  for (const { recorder } of members) await recorder.next('up');

  const { self, peers, signer, cluster, registerCount } = options[0]!;
  const identity = {
    self,
    keys: peers.map(({ key }) => key),
    signer,
    cluster,
    registerCount,
    version: legacyVersion,
  };
  const raw = new RawPeer(peers[1]!.address);
  t.teardown(() => raw.socket.destroy());
  const { handshake, hello } = Handshake.initiate(identity, 1);
  raw.send({ kind: frameKinds.message, body: hello });
  const [answer] = await raw.next(frameKinds.message);
  raw.send({ kind: frameKinds.message, body: createProof(identity, handshake, answer!.body)! });
  const keys = handshake.streamKeys();
  raw.protect(keys.sending, keys.receiving);

  const grants = await raw.next(frameKinds.grantWrite, 2);
  const [, region] = await raw.next(frameKinds.message, 2);
  const remoteTokens = handshake.decodeRegion(region!.body)!;
  t.equal(keyOf(remoteTokens), grants[0]!.key);
  const tokens = grants.map(({ amount }, i) => {
    raw.send({ kind: frameKinds.grantWrite, key: BigInt(i), amount });
    return createToken(BigInt(i), amount, 1);
  });
  raw.send({ kind: frameKinds.grantRead, key: 8n, amount: BigInt(fullLinkSize.rendezvousBytes) });
  tokens.push(createToken(8n, BigInt(fullLinkSize.rendezvousBytes), 2));
  raw.send({ kind: frameKinds.message, body: handshake.encodeRegion(Buffer.concat(tokens)) });
  await members[0]!.recorder.next('up', 2);
  return { members, raw, key: keyOf(remoteTokens) };
}

/** `rights`: 1 for writing, 2 for reading. */
function createToken(key: bigint, bytes: bigint, rights: number): Buffer {
  const encoded = Buffer.alloc(tokenBytes);
  encoded.writeBigUInt64LE(key);
  encoded.writeBigUInt64LE(bytes, 8);
  encoded[16] = rights;
  return encoded;
}

async function checkConnected([first, second]: Member[]): Promise<void> {
  second!.recorder.clear();
  first!.transport.sendProposal(2, Buffer.from('still connected'));
  first!.transport.flush();
  t.equal((await second!.recorder.next('proposal'))[0]!.peer, 1);
}

t.test(
  'tcp transport: a write with a wrong key is counted, and ends only this connection',
  async (t) => {
    const { members, raw, key } = await connectRawPeer(t);
    const { transport, recorder } = members[0]!;
    raw.send({ kind: frameKinds.write, key: key + 1n, body: Buffer.from('evil') });
    t.strictSame(await recorder.next('down'), [{ kind: 'down', peer: 0 }]);
    const { packetRule, 'offences.0': offences } = transport.counters();
    t.strictSame({ packetRule, offences }, { packetRule: 1, offences: 1 });
    await checkConnected(members);
  },
);

t.test('tcp transport: a record that arrives byte by byte is accepted', async (t) => {
  const { members, raw, key } = await connectRawPeer(t);
  const { transport, recorder } = members[0]!;
  const record = raw.seal(encode({ kind: frameKinds.write, key, body: Buffer.alloc(4000) }));
  for (let at = 0; at < record.length; at += 1) {
    raw.socket.write(record.subarray(at, at + 1));
    await new Promise(setImmediate);
  }
  // A message on an established connection is a violation. Its disconnect shows that the record
  // before it was processed.
  raw.send({ kind: frameKinds.message, body: Buffer.from('hello') });
  await recorder.next('down');
  const { noise, packetRule, 'offences.0': offences } = transport.counters();
  t.strictSame([noise, packetRule, offences], [undefined, undefined, 1]);
});

t.test('tcp transport: a vote overtakes queued payload', async (t) => {
  const { members, raw } = await connectRawPeer(t);
  const { transport } = members[0]!;
  raw.socket.pause();
  raw.received.length = 0;
  const batch = Buffer.alloc(recordBytesMax[rings.payload], 1);
  for (let count = 0; count < 3; count += 1) transport.broadcastPayload([batch], 0);
  transport.flush();
  transport.writeRegister(0, 5, Buffer.alloc(registerBytes, 1));
  transport.flush();
  raw.socket.resume();
  for (
    let count = 1;
    !raw.received.some(({ kind, key }) => kind === frameKinds.write && key === 0n);
  ) {
    count = (await raw.next(frameKinds.write, count)).length + 1;
  }
  const before = raw.received.filter(({ key }) => key === 1n);
  const bytes = before.reduce((sum, { body }) => sum + body.length, 0);
  t.ok(bytes > 0 && bytes < batch.length, `${bytes} bytes of payload were sent before it`);
});

t.test(
  'tcp transport: held payload appears at its release, and a slow reader is counted',
  async (t) => {
    const { members, raw } = await connectRawPeer(t);
    const [{ transport }, { recorder }] = [members[0]!, members[1]!];
    const gate = transport.payloadGate!;
    raw.socket.pause();
    gate.hold();
    for (let count = 0; count < 3; count += 1)
      transport.broadcastPayload([Buffer.alloc(recordBytesMax[rings.payload])], 0);
    await until(() => gate.countUnsent() === 1);
    // This frame follows the payload on the same connection.
    transport.send('all', 1, Buffer.alloc(1));
    transport.flush();
    await recorder.next('frame');
    t.notOk(recorder.arrivals.some(({ kind }) => kind === 'payload'));
    gate.release();
    transport.flush();
    await recorder.next('payload', 3);

    t.equal(gate.countUnsent(), 1);
    const counts: number[] = [];
    members[0]!.recorder.turn = () => void counts.push(gate.countUnsent());
    raw.socket.resume();
    await until(() => counts.includes(0));
  },
);

t.test(
  'tcp transport: a peer that neither reads nor completes a record is disconnected (X8 X9)',
  async (t) => {
    const { members, raw } = await connectRawPeer(t);
    const { transport, recorder } = members[0]!;
    raw.socket.pause();
    const record = raw.seal(Buffer.alloc(16 << 10));
    let sent = 0;
    const dripTimer = setInterval(() => raw.socket.write(record.subarray(sent, ++sent)), 10);
    t.teardown(() => clearInterval(dripTimer));
    const batch = Buffer.alloc(recordBytesMax[rings.payload], 1);
    for (let count = 1; count <= 20; count += 1) {
      transport.broadcastPayload([batch], 0);
      transport.flush();
      await members[1]!.recorder.next('payload', count);
    }
    t.ok(transport.counters()['payloadPassedOver']! > 10, 'most batches are not sent to it');
    t.strictSame(await recorder.next('down'), [{ kind: 'down', peer: 0 }]);
    t.equal(transport.counters()['silence'], 1);
    t.equal(transport.counters()['offences.0'], undefined);
    await checkConnected(members);
  },
);
