import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { ChannelCredentials } from '@grpc/grpc-js';
import { common, orderer } from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { RateLimiter } from '../../../fabric/grpc/rate-limiter.ts';
import type { TlsFiles } from '../../../fabric/settings/tls-files.ts';
import { headerTypes } from '../../../ledger/envelope.ts';
import { TestAuthority, type TestCertificate } from '../../support/fabric/certificates.ts';
import { memoryConfig, TestOrganisation } from '../../support/fabric/organisation.ts';
import { until } from '../../support/until.ts';
import {
  connect,
  type Ended,
  type Fixture,
  ordererOrganisation,
  peerOrganisation,
  Responses,
  signedEnvelope,
  signPayload,
  startServer,
} from '../support/grpc-fixture.ts';

const hosts = ['localhost', '127.0.0.1'];
const tlsAuthority = ordererOrganisation.tlsAuthority;

function tlsFiles(clientAuthRequired: boolean, authority = tlsAuthority): TlsFiles {
  const { certificate, privateKeyPem } = authority.issue({ name: 'orderer', hosts });
  return {
    certificate,
    privateKey: privateKeyPem,
    clientAuthRequired,
    clientRoots: [],
  };
}

function credentials(client?: TestCertificate, authority = tlsAuthority): ChannelCredentials {
  return ChannelCredentials.createSsl(
    Buffer.from(authority.certificate),
    client && Buffer.from(client.privateKeyPem),
    client && Buffer.from(client.certificate),
  );
}

/** The first response of Broadcast, or the error of the call. */
async function broadcast(
  t: Test,
  { address }: Fixture,
  channelCredentials: ChannelCredentials,
  envelope = signedEnvelope(),
): Promise<number | Ended> {
  const call = connect(t, address, channelCredentials).broadcast();
  const responses = new Responses(call);
  call.write(envelope);
  call.end();
  const ended = await responses.ended;
  return responses.messages[0]?.getStatus() ?? ended;
}

t.test('TLS: serves clients with any certificate or none, unless it is required', async (t) => {
  const fixture = await startServer(t, { tls: tlsFiles(false) });
  const stranger = new TestAuthority('stranger').issue({ name: 'client', hosts });
  t.equal(await broadcast(t, fixture, credentials()), 200);
  t.equal(await broadcast(t, fixture, credentials(stranger)), 200);
  t.match(await broadcast(t, fixture, ChannelCredentials.createInsecure()), { code: 14 });
});

t.test('TLS: accepts clients of the organisations in the channel configs', async (t) => {
  const fixture = await startServer(t, { tls: tlsFiles(true) });
  const joining = new TestOrganisation('Org2MSP');
  const client = joining.tlsAuthority.issue({ name: 'client', hosts });
  const known = peerOrganisation.tlsAuthority.issue({ name: 'client', hosts });
  t.match(await broadcast(t, fixture, credentials()), { code: 14 });
  t.match(await broadcast(t, fixture, credentials(client)), { code: 14 });
  t.equal(await broadcast(t, fixture, credentials(known)), 200);
  t.match(fixture.logged, [{ message: 'TLS handshake failed', why: /not return .*certificate/ }]);
  const config = memoryConfig([ordererOrganisation, peerOrganisation, joining], { sequence: 1 });
  fixture.registrar.change('mychannel', { config });
  t.equal(await broadcast(t, fixture, credentials(client)), 200, 'without a restart');
  const without = memoryConfig([ordererOrganisation, peerOrganisation], { sequence: 2 });
  fixture.registrar.change('mychannel', { config: without });
  t.match(await broadcast(t, fixture, credentials(client)), { code: 14 });
});

t.test('TLS: uses a new certificate for new connections', async (t) => {
  let files = tlsFiles(false);
  const fixture = await startServer(t, { getTls: () => files });
  const other = new TestAuthority('other');
  const open = connect(t, fixture.address, credentials()).broadcast();
  const responses = new Responses(open);
  open.write(signedEnvelope());
  await responses.atLeast(1);
  t.match(await broadcast(t, fixture, credentials(undefined, other)), { code: 14 });
  files = tlsFiles(false, other);
  t.equal(await broadcast(t, fixture, credentials(undefined, other)), 200);
  open.write(signedEnvelope());
  t.equal((await responses.atLeast(2)).length, 2, 'open connections stay');
  open.end();
});

t.test('TLS: Deliver requests name the client certificate with mutual TLS', async (t) => {
  const fixture = await startServer(t, { tls: tlsFiles(true) });
  const client = peerOrganisation.tlsAuthority.issue({ name: 'peer', hosts });
  const request = (hash: Uint8Array): common.Envelope => {
    const payload = common.Payload.deserializeBinary(signedEnvelope().getPayload_asU8());
    const header = payload.getHeader() ?? new common.Header();
    const channelHeader = common.ChannelHeader.deserializeBinary(header.getChannelHeader_asU8());
    channelHeader.setTlsCertHash(hash);
    header.setChannelHeader(channelHeader.serializeBinary());
    const newest = new orderer.SeekPosition();
    newest.setNewest(new orderer.SeekNewest());
    const info = new orderer.SeekInfo();
    info.setStart(newest);
    info.setStop(newest);
    payload.setData(info.serializeBinary());
    return signPayload(payload.serializeBinary());
  };
  const deliver = async (hash: Uint8Array): Promise<number | undefined> => {
    const call = connect(t, fixture.address, credentials(client)).deliver();
    const responses = new Responses(call);
    call.write(request(hash));
    call.end();
    await responses.ended;
    return responses.messages.at(-1)?.getStatus();
  };
  t.equal(await deliver(createHash('sha256').update(client.der).digest()), 200);
  t.equal(await deliver(createHash('sha256').update('other').digest()), 400);
  t.equal(await deliver(new Uint8Array(0)), 400);
});

t.test('TLS: a client above its rate gets its responses later', async (t) => {
  const { startInterval, wait } = RateLimiter.prototype;
  const limiters = new Set<RateLimiter>();
  // The test starts the intervals, and not their timer.
  t.capture(RateLimiter.prototype, 'startInterval');
  t.capture(RateLimiter.prototype, 'wait', function (this: RateLimiter, name, isCancelled) {
    limiters.add(this);
    return wait.call(this, name, isCancelled);
  });
  const throttling = { rate: 1, inactivityTimeoutMs: 5_000 };
  const fixture = await startServer(t, { tls: tlsFiles(false), settings: { throttling } });
  const client = peerOrganisation.tlsAuthority.issue({ name: 'client', hosts });
  const call = connect(t, fixture.address, credentials(client)).broadcast();
  const responses = new Responses(call);
  for (let count = 0; count < 3; count++) call.write(signedEnvelope());
  call.end();
  for (let count = 1; count <= 3; count++) {
    await until(() => responses.messages.length >= count);
    t.equal(responses.messages.length, count);
    for (const limiter of limiters) startInterval.call(limiter);
  }
  t.match(await responses.ended, { code: 0 });
  t.same(
    responses.messages.map((response) => response.getStatus()),
    [200, 200, 200],
  );
});

t.test(
  'TLS: the first envelope of a connection counts towards the rate if a writer signed it',
  async (t) => {
    const throttling = { rate: 1, inactivityTimeoutMs: 5_000 };
    const fixture = await startServer(t, { tls: tlsFiles(false), settings: { throttling } });
    const client = peerOrganisation.tlsAuthority.issue({ name: 'client', hosts });
    const takeWaits = t.capture(RateLimiter.prototype, 'wait');
    const stranger = new TestOrganisation('Org2MSP').identity('user');
    const expired = peerOrganisation.identity('old', { notAfterMs: Date.now() - 1_000 });
    const cases = [
      ['stranger', signedEnvelope({}, stranger), false],
      ['expired writer', signedEnvelope({}, expired), false],
      ['unknown channel', signedEnvelope({ channel: 'other' }), false],
      ['config update', signedEnvelope({ type: headerTypes.configUpdate }), true],
      ['transaction', signedEnvelope(), true],
    ] as const;
    for (const [name, envelope, isCounted] of cases) {
      t.type(await broadcast(t, fixture, credentials(client), envelope), 'number', name);
      t.equal(takeWaits().length > 0, isCounted, name);
    }
  },
);

t.test('TLS: closes a connection without a handshake', async (t) => {
  const fixture = await startServer(t, {
    tls: tlsFiles(false),
    settings: { connectionTimeoutMs: 50 },
  });
  const socket = connectTcp(Number(fixture.address.split(':')[1]), '127.0.0.1');
  await once(socket, 'close');
  t.match(fixture.logged, [{ message: 'TLS handshake failed', why: /timeout/ }]);
});
