import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { ChannelCredentials } from '@grpc/grpc-js';
import t, { type Test } from 'tap';
import { DeliverClient } from '../../../fabric/channels/deliver-client.ts';
import { bytesField, messageField } from '../../../ledger/protobuf.ts';
import { type CertificateRequest, TestAuthority } from '../../support/fabric/certificates.ts';
import { TestOrganisation } from '../../support/fabric/organisation.ts';
import {
  type Fixture,
  ordererOrganisation,
  peerOrganisation,
  signedEnvelope,
  startServer,
} from '../support/grpc-fixture.ts';

const identity = ordererOrganisation.identity('orderer2', { units: ['orderer'] });

function open(
  t: Test,
  { address }: Fixture,
  changes: Partial<ConstructorParameters<typeof DeliverClient>[0]> = {},
): DeliverClient {
  const options = { address, channel: 'mychannel', identity, tls: undefined, ...changes };
  const client = new DeliverClient(options);
  t.teardown(() => client.close());
  return client;
}

t.test('deliver client: reads blocks within its limits', async (t) => {
  const fixture = await startServer(t);
  const { channel } = fixture;
  for (let number = 1; number < 6; number++) channel.append(signedEnvelope().serializeBinary());
  const client = open(t, fixture);
  const stored = await channel.blocks(0, 10, 1 << 20);
  t.same(await client.blocks(0, 10, 1 << 20), stored);
  t.same(await client.blocks(2, 2, 1 << 20), stored.slice(2, 4));
  t.same(await client.blocks(6, 2, 1 << 20), []);
  t.same(await client.blocks(9, 2, 1 << 20), []);
  const [, , third, fourth] = stored.map(({ length }) => length);
  t.same(await client.blocks(2, 4, third! + fourth! + 1), stored.slice(2, 4));
  await t.rejects(client.blocks(2, 4, 100), { message: /larger than 100 bytes/ });
});

t.test(
  'deliver client: a height is confirmed only by an orderer that has all blocks',
  async (t) => {
    const fixture = await startServer(t);
    const client = open(t, fixture);
    t.equal(await client.confirmedHeight(), 1);
    fixture.channel.isCutOff = true;
    await t.rejects(client.confirmedHeight(), /status 503/);
  },
);

t.test('deliver client: keeps no headers with long hashes', async (t) => {
  const fixture = await startServer(t);
  const client = open(t, fixture);
  t.match(await client.headers(0, 1), [{ number: 0 }]);
  fixture.channel.append(signedEnvelope().serializeBinary());
  const hash = bytesField(2, new Uint8Array(1_000_000));
  fixture.channel.blocks = async () => [messageField(1, hash)];
  t.same(await client.headers(1, 2), []);
});

t.test('deliver client: uses no proxy of the environment', async (t) => {
  let connections = 0;
  const proxy = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  t.teardown(() => proxy.close());
  await once(proxy, 'listening');
  const { port } = proxy.address() as AddressInfo;
  Object.assign(process.env, { http_proxy: `http://127.0.0.1:${port}` });
  t.teardown(() => Reflect.deleteProperty(process.env, 'http_proxy'));
  t.equal(await open(t, await startServer(t)).height(-1), 1);
  t.equal(connections, 0);
});

t.test('deliver client: waits for a new height', async (t) => {
  const fixture = await startServer(t);
  const client = open(t, fixture);
  t.equal(await client.height(-1), 1);
  const next = client.height(1);
  while (fixture.channel.listenerCount === 0) await new Promise(setImmediate);
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.equal(await next, 2);
});

t.test('deliver client: reports refusals and lost connections', async (t) => {
  const fixture = await startServer(t);
  const stranger = new TestOrganisation('StrangerMSP').identity('x');
  const refused = { message: `${fixture.address} answered with status 403` };
  await t.rejects(open(t, fixture, { identity: stranger }).height(-1), refused);
  await t.rejects(open(t, fixture, { channel: 'x' }).height(-1), { message: /has no blocks/ });
  const client = open(t, fixture);
  await client.height(-1);
  const waiting = client.height(1);
  client.close();
  await t.rejects(Promise.race([waiting, client.height(1)]));
});

t.test('deliver client: shares a connection, and closes only its own requests', async (t) => {
  const fixture = await startServer(t);
  const sockets: Socket[] = [];
  const relay = createServer((socket) => {
    sockets.push(socket);
    const target = connect(Number(fixture.address.split(':').at(-1)), '127.0.0.1');
    for (const each of [socket, target]) each.on('error', () => {});
    socket.pipe(target).pipe(socket);
  }).listen(0, '127.0.0.1');
  t.teardown(() => relay.close());
  await once(relay, 'listening');
  const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const [first, second] = [open(t, fixture, { address }), open(t, fixture, { address })];
  await Promise.all([first.height(-1), second.height(-1)]);
  const [aborted, waiting] = [first.height(1), second.height(1)];
  first.close();
  first.close();
  await t.rejects(aborted);
  await t.rejects(first.height(-1), { message: /the client is closed/ });
  fixture.channel.append(signedEnvelope().serializeBinary());
  t.equal(await waiting, 2);
  t.equal(await second.height(-1), 2);
  t.equal(sockets.length, 1);
  const closed = new Promise((resolve) => sockets[0]!.on('close', resolve));
  second.close();
  await closed;
});

t.test('deliver client: authenticates with mutual TLS', async (t) => {
  const hosts = ['localhost'];
  const issue = ({ tlsAuthority }: TestOrganisation) => tlsAuthority.issue({ name: 'x', hosts });
  const server = issue(ordererOrganisation);
  const client = issue(peerOrganisation);
  const fixture = await startServer(t, {
    tls: {
      certificate: server.certificate,
      privateKey: server.privateKeyPem,
      clientAuthRequired: true,
      clientRoots: [],
    },
  });
  const tls = {
    roots: [peerOrganisation, ordererOrganisation].map((each) => each.tlsAuthority.certificate),
    certificate: client.certificate,
    privateKey: client.privateKeyPem,
  };
  t.equal(await open(t, fixture, { tls }).height(-1), 1);
});

t.test('deliver client: verifies the certificate of the orderer by Fabric’s rules', async (t) => {
  const root = new TestAuthority('root');
  const intermediate = new TestAuthority('intermediate', root);
  const { certificate, privateKeyPem: privateKey } = root.issue({ name: 'client' });
  const heightAt = async (
    request: Partial<CertificateRequest>,
    trusted: TestAuthority,
    handshakeTimeShiftMs = 0,
  ) => {
    const server = intermediate.issue({ name: 'x', hosts: ['localhost', '127.0.0.1'], ...request });
    const files = {
      certificate: server.certificate,
      privateKey: server.privateKeyPem,
    };
    const fixture = await startServer(t, {
      tls: { ...files, clientAuthRequired: false, clientRoots: [] },
    });
    const tls = { roots: [trusted.certificate], certificate, privateKey, handshakeTimeShiftMs };
    return open(t, fixture, { tls }).height(-1);
  };
  const expired = { notAfterMs: Date.now() - 3_600_000 };
  t.equal(await heightAt({}, intermediate), 1);
  t.equal(await heightAt(expired, intermediate, 7_200_000), 1);
  await t.rejects(heightAt(expired, intermediate), { message: /expired/ });
  await t.rejects(heightAt({}, new TestAuthority('other')), { message: /unknown authority/ });
  await t.rejects(heightAt({ hosts: ['other'] }, intermediate), { message: /does not match/ });
});

t.test('deliver client: further attempts reuse the credentials, and connect anew', async (t) => {
  const authority = new TestAuthority('root');
  const own = authority.issue({ name: 'x', hosts: ['localhost', '127.0.0.1'] });
  const files = { certificate: own.certificate, privateKey: own.privateKeyPem };
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const created = t.capture(ChannelCredentials, 'createSsl', ChannelCredentials.createSsl);
  for (let attempt = 0; attempt < 3; attempt++) {
    const tls = { ...files, roots: [authority.certificate] };
    const client = new DeliverClient({ address, channel: 'mychannel', identity, tls });
    t.teardown(() => client.close());
    await t.rejects(client.height(-1));
  }
  t.equal(created().length, 1);
  t.ok(connections >= 3, 'no client waits for the pause of an earlier one');
});
