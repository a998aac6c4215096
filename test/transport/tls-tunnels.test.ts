/** Two transports behind shared ports, of which the second is reached by a name. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { connect as connectTls } from 'node:tls';
import t, { type Test } from 'tap';
import { toHex } from '../../base/text.ts';
import { nodeCrypto, signerFromKey } from '../../ledger/crypto/node.ts';
import { Dialer } from '../../orderer/transport/dialer.ts';
import { subscribe } from '../../orderer/transport/port-subscription.ts';
import type { RdmaPeer } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import { SharedPorts } from '../../orderer/transport/shared-port.ts';
import { clusterOfTunnel, isTls, TlsTunnels } from '../../orderer/transport/tls-tunnels.ts';
import { TestAuthority } from '../support/fabric/certificates.ts';
import { until } from '../support/until.ts';

const cluster = new Uint8Array(32).fill(7);
const { certificate, privateKeyPem: privateKey } = new TestAuthority('ca').issue({ name: 'o' });
const files = { certificate, privateKey };

async function listen(t: Test, server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** `isPassed`: true if the proxy in front of the second transport passes such a connection. */
async function startPair(t: Test, isPassed: (isTunnel: boolean) => boolean) {
  const ports = [new SharedPorts(), new SharedPorts()] as const;
  const port = await listen(
    t,
    ports[1].createServer(() => t.fail('no client'), 9_000),
  );
  const proxy = createServer((client) => {
    client
      .on('error', () => {})
      .once('data', (first: Buffer) => {
        if (!isPassed(isTls(first))) return void client.destroy();
        const server = connect(port, '127.0.0.1').on('error', () => client.destroy());
        server.write(first);
        client.pipe(server).pipe(client);
      });
  });
  const addresses = ['127.0.0.1:0', `localhost:${await listen(t, proxy)}`];
  const signers = addresses.map(() => signerFromKey(generateKeyPairSync('ed25519').privateKey));
  const peers = signers.map(({ publicKeyPem }, id) => ({
    address: addresses[id]!,
    key: nodeCrypto.publicKey(publicKeyPem)!,
  }));
  const [routes, frames]: [string[], number[]] = [[], []];
  const transports = signers.map((signer, self) =>
    rdmaTransport({
      ...{ provider: 'tcp', self, peers, signer, cluster, registerCount: 4 },
      tunnels: new TlsTunnels(() => files),
      accept: (onSocket) =>
        subscribe(
          ports[self]!.connectChannel(),
          { cluster: toHex(cluster), listen: undefined },
          { onSocket, onConnectionLost: (why) => t.fail(why) },
        ),
      log(message, _, details) {
        const { route = 'direct' } = details as { route?: string };
        if (self === 0 && message === 'connected') routes.push(route);
      },
    }),
  );
  const ignore = (): void => {};
  for (const transport of transports.toReversed()) {
    t.teardown(() => transport.close());
    await transport.start({
      ...{ onConnection: ignore, onPayload: ignore, onProposal: ignore, onRegister: ignore },
      onFrame: (_peer, _kind, bytes) => void frames.push(bytes.length),
      turn: ignore,
    });
  }
  return { transports, routes, frames };
}

t.test('tunnels: carry large frames where a proxy passes TLS only', async (t) => {
  const { transports, routes, frames } = await startPair(t, (isTunnel) => isTunnel);
  await until(() => transports.every((transport, self) => transport.isConnected(1 - self)));
  for (const [self, transport] of transports.entries()) {
    transport.send(1 - self, 20, new Uint8Array(3_000_000));
    transport.flush();
  }
  await until(() => frames.length === 2);
  t.strictSame(frames, [3_000_000, 3_000_000]);
  t.strictSame(routes, ['TLS']);
});

t.test('tunnels: are replaced by a direct connection, if that works after all', async (t) => {
  let hasTunnel = false;
  const { transports, routes } = await startPair(t, (isTunnel) => (hasTunnel ||= isTunnel));
  await until(() => routes.includes('direct') && transports[1]!.isConnected(0));
  t.strictSame(routes, ['TLS', 'direct']);
});

t.test('tunnels: the route that worked is the only one until it has failed for long', async (t) => {
  const tunnels = new TlsTunnels(() => files);
  t.strictSame(tunnels.routesTo('o1:443', 0), ['direct', 'tunnel']);
  t.strictSame(tunnels.routesTo('[::1]:443', 0), ['direct']);
  t.strictSame(tunnels.routesTo('[::1]:443', 8), ['direct', 'tunnel']);
  tunnels.setRoute('o1:443', 'tunnel');
  t.strictSame(tunnels.routesTo('o1:443', 7), ['tunnel']);
  t.strictSame(tunnels.routesTo('o1:443', 8), ['tunnel', 'direct']);
});

t.test('tunnels: the ClientHello of a client is told apart, however it arrives', async (t) => {
  const server = createServer();
  const port = await listen(t, server);
  const helloOf = async (protocol: string): Promise<Buffer> => {
    const client = connectTls({
      port,
      host: '127.0.0.1',
      ALPNProtocols: [protocol],
      ecdhCurve: 'X25519',
    });
    const [socket] = await once(server, 'connection');
    const [hello] = await once(socket, 'data');
    for (const each of [client, socket]) each.on('error', () => {}).destroy();
    return hello;
  };
  t.equal(clusterOfTunnel(await helloOf('h2')), 'other');
  const hello = await helloOf(`verbatim/${toHex(cluster)}`);
  t.strictSame(clusterOfTunnel(hello), { cluster: toHex(cluster) });
  const parts = Array.from(hello, (_, length) => clusterOfTunnel(hello.subarray(0, length)));
  t.strictSame([...new Set(parts)], ['incomplete']);
  t.equal(clusterOfTunnel(Buffer.of(0x16, 3, 1, 0x40, 0)), 'other', 'a long one is not awaited');
});

t.test('dialer: reports once that the name of a peer does not resolve', async (t) => {
  const reports: unknown[] = [];
  const dialer = new Dialer(
    { connect: () => 0, connectOver: () => 0, whyEnded: () => '' },
    {
      provider: 'tcp',
      peers: [0, 1].map(() => ({ address: 'orderer2.invalid:7050' }) as RdmaPeer),
      cluster,
      log: (_message, _peer, details) => void reports.push(details),
      resolve: () => Promise.reject(Object.assign(new Error(), { code: 'ENOTFOUND' })),
    },
  );
  const why = 'the name orderer2.invalid does not resolve: ENOTFOUND';
  await until(() => dialer.explainFailure(1, 9) === why);
  await new Promise(setImmediate);
  t.strictSame(reports, [{ why }]);
});
