/** Each status and text of Broadcast, as Fabric's orderers send them. */
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { signers } from '@hyperledger/fabric-gateway';
import { common } from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { parseBlock } from '../../../ledger/block.ts';
import { headerTypes, parseEnvelope } from '../../../ledger/envelope.ts';
import { bytesField, concat, messageField, toUtf8, uintField } from '../../../ledger/protobuf.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import {
  connect,
  envelopeOf,
  type Fixture,
  member,
  ordererOrganisation,
  peerOrganisation,
  Responses,
  signedEnvelope,
  signPayload,
  startServer,
} from '../support/grpc-fixture.ts';

const denied =
  "implicit policy evaluation failed - 0 sub-policies were satisfied, but this policy requires 1 of the 'Writers' sub-policies to be satisfied: permission denied";

type Answer = readonly [status: number, info: string];

/** Sends envelopes on one stream. The last answer ends the stream unless it has status 200. */
async function send(
  t: Test,
  { address }: Fixture,
  ...envelopes: readonly common.Envelope[]
): Promise<Answer[]> {
  const call = connect(t, address).broadcast();
  const responses = new Responses(call);
  for (const envelope of envelopes) call.write(envelope);
  await Promise.race([responses.ended, responses.atLeast(envelopes.length)]);
  call.end();
  t.match(await responses.ended, { code: 0 });
  return responses.messages.map((response) => [response.getStatus(), response.getInfo()]);
}

t.test('Broadcast: accepts transactions, and orders them', async (t) => {
  const fixture = await startServer(t);
  const transactions = [signedEnvelope(), signedEnvelope()];
  t.same(await send(t, fixture, ...transactions), [
    [200, ''],
    [200, ''],
  ]);
  const blocks = await fixture.channel.blocks(1, 10, 10_000);
  t.same(
    blocks.flatMap((block) => parseBlock(block)?.data ?? []).map((data) => Buffer.from(data)),
    transactions.map((transaction) => Buffer.from(transaction.serializeBinary())),
  );
});

t.test('Broadcast: accepts a signature of the Gateway client', async (t) => {
  const payload = signedEnvelope().getPayload_asU8();
  const sign = signers.newPrivateKeySigner(createPrivateKey(member.privateKeyPem));
  const signature = await sign(createHash('sha256').update(payload).digest());
  t.same(await send(t, await startServer(t), envelopeOf(payload, signature)), [[200, '']]);
});

t.test('Broadcast: answers duplicates as the Gateway expects', async (t) => {
  const fixture = await startServer(t, { channel: { cutsAutomatically: false } });
  const transaction = signedEnvelope();
  t.same(await send(t, fixture, transaction, transaction, signedEnvelope()), [
    [200, ''],
    [503, 'failed to submit request: request already exists'],
  ]);
  fixture.channel.cut();
  t.same(await send(t, fixture, transaction), [
    [503, 'failed to submit request: request already processed'],
  ]);
  fixture.channel.consenters = { ...fixture.channel.consenters, leaderChanges: 3 };
  t.same(await send(t, fixture, transaction), [[200, '']], 'a retry after the loss of a quorum');
});

const raftConfig = memoryConfig([ordererOrganisation, peerOrganisation], {
  consensus: { type: 'etcdraft', state: 'normal', metadata: new Uint8Array(0) },
});

t.test('Broadcast: a Raft channel accepts duplicates, and orders them once', async (t) => {
  const fixture = await startServer(t, {
    channel: { config: raftConfig, cutsAutomatically: false },
  });
  const transaction = signedEnvelope();
  t.same(await send(t, fixture, transaction, transaction), Array(2).fill([200, '']));
  fixture.channel.cut();
  t.same(await send(t, fixture, transaction), [[200, '']]);
  fixture.channel.cut();
  t.equal(fixture.channel.height, 2);
});

t.test('Broadcast: only a Raft channel refuses transactions without a leader', async (t) => {
  const [raft, bft] = [
    await startServer(t, { channel: { config: raftConfig } }),
    await startServer(t),
  ];
  for (const { channel } of [raft, bft])
    channel.consenters = { ...channel.consenters, leader: 0, hasLostLeader: true };
  t.same(await send(t, raft, signedEnvelope()), [[503, 'no Raft leader']]);
  t.same(await send(t, bft, signedEnvelope()), [[200, '']]);
});

t.test('Broadcast: accepts a transaction that another orderer has ordered already', async (t) => {
  const fixture = await startServer(t, { channel: { cutsAutomatically: false } });
  const [ordered, pending] = [signedEnvelope(), signedEnvelope()];
  await fixture.channel.order(ordered.serializeBinary());
  fixture.channel.cut();
  await fixture.channel.order(pending.serializeBinary());
  t.same(await send(t, fixture, ordered, pending, ordered), [
    [200, ''],
    [200, ''],
    [503, 'failed to submit request: request already processed'],
  ]);
  fixture.channel.nextResult = { kind: 'unavailable', why: 'the queue is full' };
  const refused = signedEnvelope();
  t.same(await send(t, fixture, refused), [[503, 'the queue is full']]);
  fixture.channel.nextResult = { kind: 'ordered' };
  t.same(await send(t, fixture, refused), [[200, '']]);
});

t.test('Broadcast: a channel that answers at once, or throws, overtakes no response', async (t) => {
  const fixture = await startServer(t);
  const { channel } = fixture;
  const later: typeof channel.orderForClient = (_envelope, _connection, onResult) =>
    void setTimeout(onResult, 50, { kind: 'accepted' });
  const atOnce: typeof later = (_envelope, _connection, onResult) =>
    onResult({ kind: 'unavailable', why: 'the queue is full' });
  const throwing = () => {
    throw new Error('a bug');
  };
  for (const [second, info] of [
    [atOnce, 'the queue is full'],
    [throwing, 'internal error of the orderer'],
  ] as const) {
    const steps = [later, second];
    channel.orderForClient = (...parameters) => steps.shift()!(...parameters);
    t.same(await send(t, fixture, signedEnvelope(), signedEnvelope()), [
      [200, ''],
      [503, info],
    ]);
  }
});

t.test('Broadcast: an error while it looks for the reason of a denial is reported', async (t) => {
  const fixture = await startServer(t);
  const { channel } = fixture;
  channel.orderForClient = (_envelope, _connection, onResult) => {
    const evaluate = () => {
      throw new Error('a bug');
    };
    channel.config = { ...channel.config, evaluate } as unknown as typeof channel.config;
    setImmediate(onResult, { kind: 'unauthorised' });
  };
  t.same(await send(t, fixture, signedEnvelope()), [[503, 'internal error of the orderer']]);
});

t.test('Broadcast: names the reason for a refusal, and ends the stream', async (t) => {
  const fixture = await startServer(t);
  const malformed = 'proto: cannot parse invalid wire-format data';
  const junk = toUtf8('junk');
  const header = (channelHeader: Uint8Array, signatureHeader: Uint8Array = junk): Uint8Array =>
    messageField(1, bytesField(1, channelHeader), bytesField(2, signatureHeader));
  const channelHeader = concat([uintField(1, 3), bytesField(4, toUtf8('mychannel'))]);
  const badSignature = signedEnvelope();
  badSignature.setSignature(signedEnvelope().getSignature_asU8());
  const unsigned = signedEnvelope();
  unsigned.setSignature('');
  const expired = peerOrganisation.identity('old', { notAfterMs: Date.now() - 1000 });
  const stranger = new TestOrganisation('StrangerMSP').identity('user1');
  const expiredStranger = new TestOrganisation('StrangerMSP').identity('old', {
    notAfterMs: Date.now() - 1000,
  });
  const cases: readonly (readonly [string, common.Envelope, ...Answer])[] = [
    ['unknown channel', signedEnvelope({ channel: 'x' }), 400, 'channel does not exist'],
    ['no channel name', signedEnvelope({ channel: '' }), 400, 'channel does not exist'],
    ['wrong signature', badSignature, 403, denied],
    ['no signature', unsigned, 403, denied],
    ['unknown organisation', signedEnvelope({}, stranger), 403, denied],
    ['expired certificate', signedEnvelope({}, expired), 400, 'broadcast client identity expired'],
    [
      'expired certificate of an unknown organisation',
      signedEnvelope({}, expiredStranger),
      400,
      'broadcast client identity expired',
    ],
    [
      'CONFIG',
      signedEnvelope({ type: headerTypes.config }),
      400,
      'message is of type that cannot be processed directly',
    ],
    [
      'ORDERER_TRANSACTION',
      signedEnvelope({ type: headerTypes.ordererTransaction }),
      400,
      'message is of type that is no longer supported',
    ],
    [
      'junk payload',
      signPayload(junk),
      400,
      `could not determine channel ID: error unmarshalling Payload: ${malformed}`,
    ],
    [
      'no header',
      signPayload(bytesField(2, junk)),
      400,
      'could not determine channel ID: header not set',
    ],
    [
      'empty envelope',
      new common.Envelope(),
      400,
      'could not determine channel ID: header not set',
    ],
    [
      'no channel header',
      signPayload(messageField(1, bytesField(2, junk))),
      400,
      'could not determine channel ID: channel header not set',
    ],
    [
      'junk channel header',
      signPayload(header(junk)),
      400,
      `could not determine channel ID: error unmarshalling channel header: error unmarshalling ChannelHeader: ${malformed}`,
    ],
    [
      'junk timestamp',
      signPayload(header(concat([channelHeader, bytesField(3, junk)]))),
      400,
      `could not determine channel ID: error unmarshalling channel header: error unmarshalling ChannelHeader: ${malformed}`,
    ],
    [
      'channel name that is no text',
      signPayload(header(bytesField(4, Uint8Array.of(0xff)))),
      400,
      'could not determine channel ID: error unmarshalling channel header: error unmarshalling ChannelHeader: string field contains invalid UTF-8',
    ],
    [
      'junk signature header',
      signPayload(header(channelHeader)),
      400,
      `could not convert message to signedData: GetSignatureHeaderFromBytes failed, err ${malformed}`,
    ],
  ];
  for (const [name, envelope, status, info] of cases)
    t.same(await send(t, fixture, envelope, signedEnvelope()), [[status, info]], name);
  t.equal(fixture.channel.height, 1, 'nothing that followed a refused envelope was ordered');
});

t.test('Broadcast: accepts any type and timestamp', async (t) => {
  const envelopes = [headerTypes.message, headerTypes.deliverSeekInfo, 77].map((type) =>
    signedEnvelope({ type }),
  );
  envelopes.push(signedEnvelope({ timestampMs: Date.now() - 3_600_000 }));
  envelopes.push(signedEnvelope({ timestampMs: 0 }));
  const answers = await send(t, await startServer(t), ...envelopes);
  t.same(
    answers,
    envelopes.map(() => [200, '']),
  );
});

t.test('Broadcast: orders the canonical form of an envelope', async (t) => {
  const { address, channel } = await startServer(t);
  const envelope = signedEnvelope();
  const [payload, signature] = [envelope.getPayload_asU8(), envelope.getSignature_asU8()];
  // Fields in another order, and an unknown one.
  const bytes = concat([bytesField(2, signature), bytesField(1, payload), uintField(9, 1)]);
  const call = connect(t, address).makeBidiStreamRequest(
    '/orderer.AtomicBroadcast/Broadcast',
    (message: Uint8Array) => Buffer.from(message),
    (message: Buffer) => message,
  );
  const answer = new Promise((resolve) => call.on('data', resolve));
  call.write(bytes);
  t.same(await answer, Buffer.from(uintField(1, 200)));
  call.end();
  const [block = new Uint8Array(0)] = await channel.blocks(1, 1, 1);
  const [ordered = new Uint8Array(0)] = parseBlock(block)?.data ?? [];
  t.same(parseEnvelope(ordered), { payload, signature });
});

t.test('Broadcast, Deliver: end a call whose message is no envelope', async (t) => {
  const client = connect(t, (await startServer(t)).address);
  for (const method of ['Broadcast', 'Deliver']) {
    const call = client.makeBidiStreamRequest(
      `/orderer.AtomicBroadcast/${method}`,
      (message: Uint8Array) => Buffer.from(message),
      (message: Buffer) => message,
    );
    const responses = new Responses(call);
    call.write(toUtf8('junk'));
    t.match(await responses.ended, { code: 13, details: /failed to unmarshal/ });
  }
});

t.test('Broadcast: limits the size of a transaction', async (t) => {
  const config = memoryConfig([peerOrganisation], {
    batchSize: { maxMessageCount: 10, absoluteMaxBytes: 1500, preferredMaxBytes: 1500 },
  });
  const fixture = await startServer(t, { channel: { config } });
  const envelope = signedEnvelope({ data: new Uint8Array(1500) });
  const bytes = envelope.getPayload_asU8().length + envelope.getSignature_asU8().length;
  t.same(await send(t, fixture, envelope), [
    [400, `message payload is ${bytes} bytes and exceeds maximum allowed 1500 bytes`],
  ]);
  t.same(await send(t, fixture, signedEnvelope()), [[200, '']]);
});

t.test('Broadcast: refuses transactions while the channel is in maintenance', async (t) => {
  const { consensus } = memoryConfig([]);
  const config = memoryConfig([ordererOrganisation], {
    consensus: { ...consensus, state: 'maintenance' },
  });
  const fixture = await startServer(t, { channel: { config } });
  t.same(await send(t, fixture, signedEnvelope()), [
    [503, 'normal transactions are rejected: maintenance mode'],
  ]);
});

t.test('Broadcast: a follower has no channel, and a busy channel takes nothing', async (t) => {
  const fixture = await startServer(t);
  fixture.channel.nextResult = { kind: 'unavailable', why: 'the queue is full' };
  t.same(await send(t, fixture, signedEnvelope()), [[503, 'the queue is full']]);
  fixture.registrar.change('mychannel', { relation: 'follower' });
  t.same(await send(t, fixture, signedEnvelope()), [[400, 'channel does not exist']]);
});

t.test('Broadcast: keeps the order of 600 transactions on one stream', async (t) => {
  const fixture = await startServer(t);
  const envelopes = Array.from({ length: 600 }, () => signedEnvelope());
  const answers = await send(t, fixture, ...envelopes);
  t.equal(answers.length, envelopes.length);
  const blocks = await fixture.channel.blocks(1, 10_000, 1 << 30);
  t.same(
    blocks.flatMap((block) => parseBlock(block)?.data.map(({ length }) => length) ?? []),
    envelopes.map((envelope) => envelope.serializeBinary().length),
  );
});

t.test('Broadcast: a refused client leaves one log line, a duplicate none', async (t) => {
  const fixture = await startServer(t);
  const expired = peerOrganisation.identity('old', { notAfterMs: Date.now() - 1000 });
  const transaction = signedEnvelope();
  await send(t, fixture, transaction, transaction);
  await send(t, fixture, signedEnvelope({}, expired), signedEnvelope({}, expired));
  const why = 'broadcast client identity expired';
  const { serialNumber } = new X509Certificate(expired.certificate);
  const signer = { msp: 'Org1MSP', subject: 'CN=old', issuer: 'CN=ca.Org1MSP', serialNumber };
  t.strictSame(fixture.logged, [
    {
      level: 'warn',
      message: 'Broadcast request refused',
      client: '127.0.0.1',
      status: 400,
      why,
      ...signer,
    },
  ]);
});
