/** Each status of Deliver, as Fabric's orderers send them. */
import { orderer } from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { UnreadBlocks } from '../../../fabric/grpc/unread-blocks.ts';
import { headerTypes } from '../../../ledger/envelope.ts';
import { bytesField, concat } from '../../../ledger/protobuf.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import {
  connect,
  type Fixture,
  type FixtureOptions,
  ordererOrganisation,
  peerOrganisation,
  Responses,
  signedEnvelope,
  startServer,
} from '../support/grpc-fixture.ts';

type Position = number | 'newest' | 'oldest' | 'next' | 'none';

function position(value: Position): orderer.SeekPosition {
  const seek = new orderer.SeekPosition();
  if (value === 'newest') seek.setNewest(new orderer.SeekNewest());
  else if (value === 'oldest') seek.setOldest(new orderer.SeekOldest());
  else if (value === 'next') seek.setNextCommit(new orderer.SeekNextCommit());
  else if (value !== 'none') {
    const specified = new orderer.SeekSpecified();
    specified.setNumber(value);
    seek.setSpecified(specified);
  }
  return seek;
}

type SeekOptions = {
  readonly failsIfNotReady?: boolean;
  readonly isBestEffort?: boolean;
  readonly wantsHeaders?: boolean;
};

function seek(start?: Position, stop?: Position, options: SeekOptions = {}): Uint8Array {
  const { SeekBehavior, SeekErrorResponse, SeekContentType } = orderer.SeekInfo;
  const info = new orderer.SeekInfo();
  if (start !== undefined) info.setStart(position(start));
  if (stop !== undefined) info.setStop(position(stop));
  if (options.failsIfNotReady) info.setBehavior(SeekBehavior.FAIL_IF_NOT_READY);
  if (options.isBestEffort) info.setErrorResponse(SeekErrorResponse.BEST_EFFORT);
  if (options.wantsHeaders) info.setContentType(SeekContentType.HEADER_WITH_SIG);
  return info.serializeBinary();
}

const request = (data: Uint8Array, changes = {}): ReturnType<typeof signedEnvelope> =>
  signedEnvelope({ type: headerTypes.deliverSeekInfo, data, ...changes });

/** Blocks as `#number`, or `#number without data`; statuses as numbers. */
function summary(responses: readonly orderer.DeliverResponse[]): (string | number)[] {
  return responses.map((response) => {
    const block = response.getBlock();
    if (block === undefined) return response.getStatus();
    const number = `#${block.getHeader()?.getNumber()}`;
    return block.hasData() ? number : `${number} without data`;
  });
}

/** A server whose chain has the blocks 0 to 4. */
async function startChain(t: Test, options: FixtureOptions = {}): Promise<Fixture> {
  const fixture = await startServer(t, options);
  for (let number = 1; number < 5; number++)
    fixture.channel.append(signedEnvelope().serializeBinary());
  return fixture;
}

/** The responses to one request on a stream of its own. */
async function deliver(
  t: Test,
  { address }: Fixture,
  envelope: ReturnType<typeof signedEnvelope>,
): Promise<(string | number)[]> {
  const call = connect(t, address).deliver();
  const responses = new Responses(call);
  call.write(envelope);
  call.end();
  t.match(await responses.ended, { code: 0 });
  return summary(responses.messages);
}

t.test('Deliver: sends the requested blocks, and then a status', async (t) => {
  const fixture = await startChain(t);
  const failsIfNotReady = true;
  const cases: readonly (readonly [Uint8Array, ...(string | number)[]])[] = [
    [seek('oldest', 'oldest'), '#0', 200],
    [seek(0, 2), '#0', '#1', '#2', 200],
    [seek('newest', 'newest'), '#4', 200],
    [seek(3, 'newest'), '#3', '#4', 200],
    [seek(0, 'next'), '#0', 200],
    [seek(6, 7), 404],
    [seek(3, 1000, { failsIfNotReady }), '#3', '#4', 404],
    [seek(5, 5, { failsIfNotReady }), 404],
    [seek(3, 1), 400],
    [seek(0), 400],
    [seek(undefined, 0), 400],
    [seek('none', 0), 404],
    [new Uint8Array([1, 2, 3]), 400],
  ];
  for (const [info, ...expected] of cases)
    t.same(await deliver(t, fixture, request(info)), expected, Buffer.from(info).toString('hex'));
});

t.test('Deliver: sends headers and signatures without envelopes', async (t) => {
  const fixture = await startChain(t);
  fixture.channel.append(signedEnvelope({ type: headerTypes.config }).serializeBinary());
  const answer = await deliver(t, fixture, request(seek(3, 5, { wantsHeaders: true })));
  t.same(answer, ['#3 without data', '#4 without data', '#5', 200], 'config blocks are complete');
});

t.test('Deliver: refuses requests that are old, unsigned or for no channel', async (t) => {
  const fixture = await startChain(t);
  const info = seek('oldest', 'oldest');
  const hourMs = 3_600_000;
  const unsigned = request(info);
  unsigned.setSignature('');
  const empty = request(info);
  empty.setPayload('');
  const stranger = new TestOrganisation('StrangerMSP').identity('user1');
  const expired = peerOrganisation.identity('old', { notAfterMs: Date.now() - 1000 });
  t.same(await deliver(t, fixture, request(info, { timestampMs: Date.now() - hourMs })), [400]);
  t.same(await deliver(t, fixture, request(info, { timestampMs: Date.now() + hourMs })), [400]);
  t.same(await deliver(t, fixture, request(info, { timestampMs: 0 })), [400]);
  t.same(await deliver(t, fixture, empty), [400]);
  const large = concat([info, bytesField(99, new Uint8Array(70_000))]);
  t.same(await deliver(t, fixture, request(large)), [400]);
  t.same(await deliver(t, fixture, request(info, { channel: 'x' })), [404]);
  t.same(await deliver(t, fixture, unsigned), [403]);
  t.same(await deliver(t, fixture, signedEnvelope({ data: info }, stranger)), [403]);
  t.same(await deliver(t, fixture, signedEnvelope({ data: info }, expired)), [403]);
  t.same(await deliver(t, fixture, signedEnvelope({ data: info })), ['#0', 200], 'any type');
  fixture.registrar.change('mychannel', { relation: 'follower' });
  t.same(await deliver(t, fixture, request(info)), [404]);
});

t.test('Deliver: serves several requests on one stream', async (t) => {
  const fixture = await startChain(t);
  const call = connect(t, fixture.address).deliver();
  const responses = new Responses(call);
  call.write(request(seek(0, 1)));
  call.write(request(seek('newest', 'newest')));
  t.same(summary(await responses.atLeast(5)), ['#0', '#1', 200, '#4', 200]);
  call.write(request(seek(9, 9)));
  t.match(await responses.ended, { code: 0 });
  t.same(summary(responses.messages).at(-1), 404);
});

t.test('Deliver: sends new blocks, also after the client has half-closed', async (t) => {
  const fixture = await startChain(t);
  const call = connect(t, fixture.address).deliver();
  const responses = new Responses(call);
  call.write(request(seek('next', Number.MAX_SAFE_INTEGER)));
  call.end();
  while (fixture.channel.listenerCount === 0) await new Promise(setImmediate);
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.same(summary(await responses.atLeast(1)), ['#5']);
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.same(summary(await responses.atLeast(2)), ['#5', '#6']);
  call.cancel();
  t.match(await responses.ended, { code: 1 });
});

t.test('Deliver: reads a new block once for hundreds of clients', async (t) => {
  const fixture = await startChain(t);
  const client = connect(t, fixture.address);
  const envelope = request(seek('newest', Number.MAX_SAFE_INTEGER));
  const streams = Array.from({ length: 300 }, () => {
    const call = client.deliver();
    call.write(envelope);
    return new Responses(call);
  });
  await Promise.all(streams.map((stream) => stream.atLeast(1)));
  fixture.channel.append(signedEnvelope().serializeBinary());
  const responses = await Promise.all(streams.map((stream) => stream.atLeast(2)));
  t.ok(responses.every((messages) => summary(messages).join() === '#4,#5'));
  t.equal(fixture.channel.reads, 2);
});

t.test('Deliver: ends a stream whose client may no longer read', async (t) => {
  let nowMs = Date.now();
  const fixture = await startChain(t, { now: () => nowMs });
  const open = async (expiring = false): Promise<Responses<orderer.DeliverResponse>> => {
    const notAfterMs = Date.now() + (expiring ? 10_000 : 1e9);
    const identity = peerOrganisation.identity('peer', { notAfterMs });
    const call = connect(t, fixture.address).deliver();
    const responses = new Responses(call);
    call.write(signedEnvelope({ data: seek(4, Number.MAX_SAFE_INTEGER) }, identity));
    await responses.atLeast(1);
    return responses;
  };
  const [expiring, revoked] = [await open(true), await open()];
  nowMs += 20_000;
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.match(await expiring.ended, { code: 0 });
  t.same(summary(expiring.messages), ['#4', 403]);
  t.same(summary(await revoked.atLeast(2)), ['#4', '#5']);
  const config = memoryConfig([ordererOrganisation], { sequence: 1 });
  fixture.registrar.change('mychannel', { config });
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.same(summary(await revoked.atLeast(3)), ['#4', '#5', 403]);
  await revoked.ended;
});

t.test('Deliver: serves only orderers while the channel is in maintenance', async (t) => {
  const { consensus } = memoryConfig([]);
  const config = memoryConfig([ordererOrganisation, peerOrganisation], {
    consensus: { ...consensus, state: 'maintenance' },
  });
  const fixture = await startChain(t, { channel: { config } });
  const data = seek('oldest', 'oldest');
  t.same(await deliver(t, fixture, request(data)), [403]);
  const identity = ordererOrganisation.identity('orderer2');
  t.same(await deliver(t, fixture, signedEnvelope({ data }, identity)), ['#0', 200]);
});

t.test('Deliver: sends clients away when the channel fails or is removed', async (t) => {
  const fixture = await startChain(t);
  const open = async (isBestEffort: boolean): Promise<Responses<orderer.DeliverResponse>> => {
    const call = connect(t, fixture.address).deliver();
    const responses = new Responses(call);
    call.write(request(seek(4, Number.MAX_SAFE_INTEGER, { isBestEffort })));
    await responses.atLeast(1);
    return responses;
  };
  const [strict, bestEffort] = [await open(false), await open(true)];
  fixture.registrar.change('mychannel', { status: 'failed' });
  await strict.ended;
  t.same(summary(strict.messages), ['#4', 503]);
  t.same(await deliver(t, fixture, request(seek(0, 0))), [503]);
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.same(summary(await bestEffort.atLeast(2)), ['#4', '#5']);
  await fixture.registrar.remove('mychannel');
  await bestEffort.ended;
  t.same(summary(bestEffort.messages), ['#4', '#5', 503]);
  t.equal(fixture.channel.listenerCount, 0);
});

for (const event of ['fails', 'is removed'])
  t.test(`Deliver: ends a stream whose channel ${event} while a block is sent`, async (t) => {
    const fixture = await startServer(t);
    const { channel, registrar } = fixture;
    channel.append(new Uint8Array(300_000));
    const { onRead } = UnreadBlocks.prototype;
    t.capture(UnreadBlocks.prototype, 'onRead', function (this: UnreadBlocks, call) {
      if (event === 'fails') registrar.change('mychannel', { status: 'failed' });
      else void registrar.remove('mychannel');
      onRead.call(this, call);
    });
    t.same(await deliver(t, fixture, request(seek(1, 2))), ['#1', 503]);
  });

t.test('Deliver: a Raft channel without a leader sends peers to other orderers', async (t) => {
  const consensus = { type: 'etcdraft', state: 'normal', metadata: new Uint8Array(0) } as const;
  const config = memoryConfig([ordererOrganisation, peerOrganisation], { consensus });
  const fixture = await startChain(t, { channel: { config } });
  const call = connect(t, fixture.address).deliver();
  const responses = new Responses(call);
  call.write(request(seek(4, Number.MAX_SAFE_INTEGER)));
  await responses.atLeast(1);
  fixture.channel.consenters = { ...fixture.channel.consenters, leader: 0, hasLostLeader: true };
  fixture.registrar.change('mychannel', {});
  await responses.ended;
  t.same(summary(responses.messages), ['#4', 503]);
  t.same(await deliver(t, fixture, request(seek(0, 0, { isBestEffort: true }))), ['#0', 200]);
});

t.test('Deliver: denies no block that may be certified elsewhere', async (t) => {
  const fixture = await startChain(t);
  t.same(await deliver(t, fixture, request(seek(9, 9))), [404]);
  t.match(fixture.logged, [{ why: /block 9,.* 5 blocks.*restored chain/ }]);
  fixture.channel.isCutOff = true;
  t.same(await deliver(t, fixture, request(seek(9, 9))), [503]);
  t.same(await deliver(t, fixture, request(seek(4, 5, { failsIfNotReady: true }))), ['#4', 503]);
  t.same(await deliver(t, fixture, request(seek(9, 9, { isBestEffort: true }))), [404]);
  t.capture(fixture.channel, 'confirmedHeight', async () => {
    setImmediate(() => fixture.channel.append(signedEnvelope({}).serializeBinary()));
    return 6;
  });
  const statuses = await deliver(t, fixture, request(seek(5, 6, { failsIfNotReady: true })));
  t.same(statuses, ['#5', 404], 'it waits for the block that the others have');
});

t.test('Deliver: ends streams that are not read when memory is short', async (t) => {
  const fixture = await startServer(t, { limits: { unreadBytesMax: 2_000_000 } });
  for (let number = 1; number <= 30; number++)
    fixture.channel.append(signedEnvelope({ data: new Uint8Array(300_000) }).serializeBinary());
  const open = (start: number): ReturnType<ReturnType<typeof connect>['deliver']> => {
    // A connection for each: unread blocks hold up all calls of theirs.
    const options = { 'grpc.use_local_subchannel_pool': 1 };
    const call = connect(t, fixture.address, undefined, options).deliver();
    call.write(request(seek(start, 30)));
    call.end();
    return call;
  };
  // Each waits with another block.
  const idle = Array.from({ length: 9 }, (_, index) => open(1 + 3 * index));
  const codes = idle.map(
    (call) =>
      new Promise((resolve) => {
        call.on('status', ({ code }) => resolve(code));
        call.on('error', () => {});
        call.pause();
      }),
  );
  t.equal(await Promise.race(codes), 8);
  t.match(fixture.logged[0], { message: 'Deliver stream closed', why: 'blocks are not read' });
  const responses = new Responses(open(1));
  t.match(await responses.ended, { code: 0 });
  t.equal(responses.messages.length, 31);
});

t.test('Deliver: a refused client leaves one log line', async (t) => {
  const fixture = await startChain(t);
  const expired = peerOrganisation.identity('old', { notAfterMs: Date.now() - 1000 });
  const headers = { type: headerTypes.deliverSeekInfo, data: seek(0, 0) };
  t.same(await deliver(t, fixture, signedEnvelope(headers, expired)), [403]);
  t.same(await deliver(t, fixture, request(seek(0, 0), { timestampMs: 1_000 })), [400]);
  t.same(await deliver(t, fixture, request(seek(0, 0))), ['#0', 200]);
  t.match(fixture.logged, {
    length: 2,
    0: { level: 'warn', client: '127.0.0.1', why: 'deliver client identity expired' },
    1: { level: 'warn', status: 400, why: /TimeWindow/ },
  });
});
