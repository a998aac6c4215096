import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ChannelCredentials } from '@grpc/grpc-js';
import t from 'tap';
import { TestOrganisation } from '../../support/fabric/organisation.ts';
import {
  connect,
  member,
  ordererOrganisation,
  peerOrganisation,
  Responses,
  signedEnvelope,
  startServer,
} from '../support/grpc-fixture.ts';
import { greeting } from '../support/raw-http2.ts';
import { serverTls } from '../support/server-tls.ts';

const stranger = new TestOrganisation('OtherMSP').identity('eve', { units: ['client'] });

t.test(
  'gRPC server: only a client without credentials must send its first message soon',
  async (t) => {
    const { address } = await startServer(t, { limits: { firstMessageMs: 50 } });
    const client = connect(t, address);
    const broadcast = client.broadcast();
    const responses = new Responses(broadcast);
    const ended = () => new Responses(client.deliver()).ended;
    t.match(await ended(), { code: 4, details: 'no message within 0.05 s' });
    broadcast.write(signedEnvelope());
    await responses.atLeast(1);
    t.equal(await Promise.race([ended(), sleep(200, 'open')]), 'open');
    broadcast.end();
  },
);

t.test('gRPC server: idle connections keep out neither a known client nor a new one', async (t) => {
  const { address, logged } = await startServer(t, { limits: { connectionsMax: 40 } });
  const submit = (options: Record<string, number>) => {
    const call = connect(t, address, undefined, options).broadcast();
    const responses = new Responses(call);
    return async () => {
      call.write(signedEnvelope());
      return (await responses.atLeast(responses.messages.length + 1)).at(-1)?.getStatus();
    };
  };
  const known = submit({});
  t.equal(await known(), 200);
  let closed = 0;
  for (let count = 0; count < 100; count++) {
    const socket = connectTcp(Number(address.split(':')[1]), '127.0.0.1');
    socket
      .on('error', () => {})
      .on('close', () => closed++)
      .write(greeting);
    await once(socket, 'data');
    t.teardown(() => socket.destroy());
  }
  while (closed < 61) await sleep(5);
  t.equal(await known(), 200);
  t.equal(await submit({ 'grpc.use_local_subchannel_pool': 1 })(), 200);
  t.match(logged[0], { message: 'connection closed to make room', client: '127.0.0.1' });
});

t.test(
  'gRPC server: a 403 logs the signer, and its envelope never reaches the channel',
  async (t) => {
    const { address, logged, channel } = await startServer(t);
    channel.order = async () => t.fail('the channel got the envelope') as never;
    const client = connect(t, address);
    const data = Buffer.from('0a020a0012020a00', 'hex'); // SeekInfo for the newest block
    const envelopes = [
      signedEnvelope({ data }, stranger),
      signedEnvelope({ data }, { ...member, serialized: Buffer.from('0a014d1201ff', 'hex') }),
    ];
    for (const envelope of envelopes) {
      for (const call of [client.broadcast(), client.deliver()]) {
        const responses = new Responses<{ getStatus(): number }>(call);
        call.end(envelope);
        t.equal((await responses.atLeast(1))[0]?.getStatus(), 403);
      }
    }
    const { serialNumber } = new X509Certificate(stranger.certificate);
    const signer = {
      msp: 'OtherMSP',
      subject: 'CN=eve,OU=client',
      issuer: 'CN=ca.OtherMSP',
      serialNumber,
    };
    const malformed = { msp: 'M', certificate: 'missing or malformed' };
    t.has(logged, [signer, { ...signer, channel: 'mychannel' }, malformed, malformed]);
  },
);

t.test(
  'gRPC server: a time shift lets in a client whose TLS certificate has expired',
  async (t) => {
    const { tlsAuthority } = ordererOrganisation;
    const notAfterMs = Date.now() - 3_600_000;
    const expired = peerOrganisation.tlsAuthority.issue({
      name: 'peer',
      hosts: ['peer'],
      notAfterMs,
    });
    const [roots, key, certificate] = [
      tlsAuthority.certificate,
      expired.privateKeyPem,
      expired.certificate,
    ].map((pem) => Buffer.from(pem));
    const own = tlsAuthority.issue({ name: 'orderer', hosts: ['localhost'] });
    const files = serverTls(tlsAuthority, {
      certificate: own.certificate,
      privateKey: own.privateKeyPem,
    });
    const submit = async (handshakeTimeShiftMs: number) => {
      const tls = { ...files, clientAuthRequired: true, handshakeTimeShiftMs };
      const { address, logged } = await startServer(t, { tls });
      const call = connect(
        t,
        address,
        ChannelCredentials.createSsl(roots, key, certificate),
      ).broadcast();
      const responses = new Responses(call);
      call.end(signedEnvelope());
      await responses.ended;
      return responses.messages[0]?.getStatus() ?? logged[0]?.['why'];
    };
    t.equal(await submit(96 * 3_600_000), 200);
    t.match(await submit(0), /has expired.*subject CN=peer; issuer CN=tlsca.Org1MSP/);
  },
);
