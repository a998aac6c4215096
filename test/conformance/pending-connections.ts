/** Tests how a transport handles connections that do not authenticate, or violate the handshake. */

import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { defaultSettings } from '../../ledger/config/settings.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import {
  legacyVersion,
  versionGateOf,
  versionOf,
} from '../../orderer/encoding/protocol-versions.ts';
import { Handshake, type Identity } from '../../orderer/transport/handshake.ts';
import { fullLinkSize } from '../../orderer/transport/memory-budget.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { linkTokensBytes, rings } from '../../rdma-binding/interface.ts';
import { RecordingDevice } from '../support/recording-device.ts';
import { RecordingReceiver } from '../support/recording-receiver.ts';
import { createProof } from '../support/signing.ts';
import { createTransportGroup, type Provider } from '../support/transport-group.ts';
import { until } from '../support/until.ts';

type Member = { transport: Transport; recorder: RecordingReceiver };

async function start(t: Test, options: RdmaOptions): Promise<Member> {
  const transport = rdmaTransport(options);
  t.teardown(() => transport.close());
  const recorder = new RecordingReceiver(transport);
  await transport.start(recorder);
  return { transport, recorder };
}

function createRecordingDevice(t: Test, provider: Provider): RecordingDevice {
  const recorder = new RecordingDevice(provider);
  t.teardown(() => recorder.device.close());
  return recorder;
}

/** The identity of a peer that speaks protocol 1. */
function identityOf({ self, peers, signer, cluster, registerCount }: RdmaOptions): Identity {
  const keys = peers.map(({ key }) => key);
  return { self, keys, signer, cluster, registerCount, version: legacyVersion };
}

/** Opens `count` connections to the address, and sends a first message on each. */
async function connectMany(
  recorder: RecordingDevice,
  address: string,
  count: number,
  message: (i: number) => Uint8Array,
): Promise<void> {
  for (let connected = 0; connected < count;) {
    // More connections at a time would wait in the system's accept queue, which is not tested here.
    await recorder.until(() => connected - recorder.disconnects.length <= 64);
    const peer = recorder.device.connect(address);
    if (peer === 0) await new Promise(setImmediate);
    else recorder.device.send(peer, message(connected++));
  }
}

export function pendingConnectionSuite(provider: Provider): void {
  t.test(
    `${provider} handshake: 1000 connections with random messages do not block a peer (X11)`,
    async (t) => {
      const { options, close } = createTransportGroup(provider, 3, 64);
      t.teardown(close);
      const first = await start(t, options[0]!);
      const reasons = new Set<string>();
      const trace: RdmaOptions['trace'] = (_message, _peer, { reason }) => reasons.add(reason);
      const second = await start(t, { ...options[1]!, trace });
      await Promise.all([first.recorder.next('up'), second.recorder.next('up')]);
      const messages = [0, 1, 2, 3, 4, 200].map((type) => randomBytes(60).fill(type, 0, 1));
      await connectMany(
        createRecordingDevice(t, provider),
        options[1]!.peers[1]!.address,
        1000,
        (i) => messages[i % 6]!,
      );
      const third = await start(t, options[2]!);
      await third.recorder.next('up', 2);
      t.notOk(second.recorder.arrivals.some(({ kind }) => kind === 'down'));
      t.ok(second.transport.counters()['strangersRefused']! > 900);
      t.match([...reasons].join(), /invalid hello/, 'the debug log has the reason');
    },
  );

  t.test(
    `${provider} handshake: of the silent incoming connections the newest 64 are kept`,
    async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const recorder = createRecordingDevice(t, provider);
      recorder.device.listen(options[1]!.peers[1]!.address);
      await start(t, options[0]!);
      await recorder.until(() => recorder.acceptedPeers.length > 0);
      const connected: number[] = [];
      while (connected.length < 70) {
        const peer = recorder.device.connect(options[0]!.peers[0]!.address);
        if (peer === 0) await new Promise(setImmediate);
        else connected.push(peer);
      }
      await recorder.until(() => recorder.disconnects.length >= 6);
      t.strictSame(
        recorder.disconnects.map(({ peer }) => peer),
        connected.slice(0, 6),
      );
    },
  );

  t.test(
    `${provider} handshake: 100 forged hellos in the name of a peer do not block that peer`,
    async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const second = await start(t, options[1]!);
      const impostor = { ...identityOf(options[0]!), signer: generateSigner('ed25519').signer };
      const hello = (): Uint8Array => Handshake.initiate(impostor, 1).hello;
      await connectMany(
        createRecordingDevice(t, provider),
        options[1]!.peers[1]!.address,
        100,
        hello,
      );
      await start(t, options[0]!);
      await second.recorder.next('up');
      t.equal(second.recorder.arrivals.length, 1);
    },
  );

  t.test(`${provider} handshake: the fast path keeps earlier versions out`, async (t) => {
    const { options, close } = createTransportGroup(provider, 4, 64);
    t.teardown(close);
    const earlier = { ...versionOf(''), newestProtocol: 3 };
    const gated = versionOf('', versionGateOf({ ...defaultSettings, fastPath: true }));
    const versions = [earlier, gated, earlier, gated];
    const members = await Promise.all(
      versions.map((version, self) => start(t, { ...options[self]!, version })),
    );
    const { transport } = members[1]!;
    const reason = /fastPath needs protocol 4.* speaks 3/;
    for (const peer of [0, 2])
      await until(() => reason.test(`${transport.peerInfo(peer).problem}`));
    await until(() => transport.isConnected(3));
    t.notOk(transport.isConnected(0), 'one that dials');
    t.notOk(transport.isConnected(2), 'one that is dialled');
  });

  for (const [n, protocols] of [
    [64, [6, 6, 6]],
    [64, [6, 7, 7]],
    [31, [5, 6, 5]],
    [31, [5, 7, 6]],
  ] as const) {
    t.test(
      `${provider} handshake: three of ${n} orderers with the protocols ${protocols} agree on their rings`,
      async (t) => {
        const { options, close } = createTransportGroup(provider, n, (2 + n) * 256);
        t.teardown(close);
        const ids = [0, 1, n - 1];
        const members = await Promise.all(
          protocols.map((newestProtocol, index) => {
            const version = { ...versionOf(''), newestProtocol };
            const shouldConnect = (peer: number) => ids.includes(peer);
            return start(t, { ...options[ids[index]!]!, version, shouldConnect });
          }),
        );
        const { transport } = members.splice(1, 1)[0]!;
        await until(() => transport.isConnected(0) && transport.isConnected(n - 1));
        // These wrap around halved rings. The first frame is read by RDMA, and the second fills its ring.
        for (const [index, frameBytes] of [200 << 10, 3 << 20, 100].entries()) {
          const [batch, frame] = [randomBytes(900 << 10), randomBytes(frameBytes)];
          transport.broadcastPayload([batch], 0);
          transport.send('all', 6, frame);
          transport.writeRegister('all', index, Buffer.alloc(48, 1));
          transport.flush();
          for (const { recorder } of members) {
            await recorder.next('register', index + 1);
            t.ok(batch.equals((await recorder.next('payload', index + 1))[index]!.bytes));
            t.ok(frame.equals((await recorder.next('frame', index + 1))[index]!.bytes));
          }
        }
      },
    );
  }

  t.test(`${provider} handshake: a peer with an invalid proof gets no memory`, async (t) => {
    const { options, close } = createTransportGroup(provider, 2, 64);
    t.teardown(close);
    const second = await start(t, options[1]!);
    const impostor = { ...identityOf(options[0]!), signer: generateSigner('ed25519').signer };
    const pending = await startHandshake(createRecordingDevice(t, provider), impostor, options[1]!);
    t.equal(await pending.recorder.waitForDisconnect(pending.peer), 'hangUp');
    t.equal(pending.recorder.messages.length, 1, 'an answer, but no region tokens');
    t.strictSame(second.recorder.arrivals, []);
  });

  t.test(
    `${provider} handshake: a peer that authenticates three times gets memory once`,
    async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const second = await start(t, options[1]!);
      const member = createRecordingDevice(t, provider);
      const peers: number[] = [];
      for (let times = 0; times < 3; times += 1) {
        const { peer } = await startHandshake(
          member,
          identityOf(options[0]!),
          options[1]!,
          'after proof',
        );
        await member.until(() => member.messages.filter((each) => each.peer === peer).length === 2);
        peers.push(peer);
      }
      await member.until(() => member.disconnects.length === 2);
      t.strictSame(
        member.disconnects.map(({ peer }) => peer),
        peers.slice(0, 2),
      );
      t.equal(second.transport.counters()['strangersRefused'], 2);
    },
  );

  t.test(
    `${provider} handshake: an orderer that violates the protocol is banned for a while`,
    async (t) => {
      const { options, close } = createTransportGroup(provider, 2, 64);
      t.teardown(close);
      const second = await start(t, options[1]!);
      const identity = identityOf(options[0]!);
      const member = await startHandshake(
        createRecordingDevice(t, provider),
        identity,
        options[1]!,
      );
      const { device } = member.recorder;
      await member.recorder.until(() => member.recorder.messages.length === 2);
      const tokens = member.handshake.decodeRegion(member.recorder.messages[1]!.bytes)!;
      const theirs = tokens.subarray(0, linkTokensBytes);
      const { sending, receiving } = member.handshake.macKeys();
      t.ok(device.link(member.peer, 64, member.ours, theirs, sending, receiving));
      await second.recorder.next('up');

      const unfinished = await startHandshake(
        createRecordingDevice(t, provider),
        identity,
        options[1]!,
        'after answer',
      );

      // A part of a frame whose total length is above the limit.
      device.pushRecord(member.peer, rings.control, Buffer.of(1), 0, 6, 2 ** 32 - 1);
      device.flush();
      await second.recorder.next('down');
      t.equal(second.transport.counters()['offences.0'], 1);
      const again = await startHandshake(
        createRecordingDevice(t, provider),
        identity,
        options[1]!,
        'after hello',
      );
      t.equal(await again.recorder.waitForDisconnect(again.peer), 'hangUp');
      t.strictSame(again.recorder.messages, []);
      // A handshake that was begun before the ban is rejected, too.
      const { recorder, peer, handshake } = unfinished;
      recorder.device.send(peer, createProof(identity, handshake, recorder.messages[0]!.bytes)!);
      t.equal(await recorder.waitForDisconnect(peer), 'hangUp');
      t.equal(recorder.messages.length, 1, 'an answer, but no region tokens');
    },
  );
}

type RawHandshake = {
  recorder: RecordingDevice;
  peer: number;
  handshake: Handshake;
  ours: Uint8Array;
};

/** Performs the initiator's part of a handshake, completely or up to the given step. */
async function startHandshake(
  recorder: RecordingDevice,
  identity: Identity,
  to: RdmaOptions,
  progress: 'complete' | 'after hello' | 'after answer' | 'after proof' = 'complete',
): Promise<RawHandshake> {
  const { device } = recorder;
  const peer = device.connect(to.peers[to.self]!.address);
  const { handshake, hello } = Handshake.initiate(identity, to.self);
  device.send(peer, hello);
  if (progress === 'after hello') return { recorder, peer, handshake, ours: new Uint8Array() };
  await recorder.until(() => recorder.messages.at(-1)?.peer === peer);
  if (progress === 'after answer') return { recorder, peer, handshake, ours: new Uint8Array() };
  device.send(peer, createProof(identity, handshake, recorder.messages.at(-1)!.bytes)!);
  const keys = handshake.streamKeys();
  device.protect(peer, keys.sending, keys.receiving);
  const ours = device.grantLinkRegions(peer, identity.registerCount);
  const rendezvousToken = device.grant(peer, fullLinkSize.rendezvousBytes, 'read');
  if (progress === 'after proof') return { recorder, peer, handshake, ours };
  device.send(peer, handshake.encodeRegion(Buffer.concat([ours, rendezvousToken])));
  return { recorder, peer, handshake, ours };
}
