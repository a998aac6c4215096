/** Gateways in the process of a test, on orderers in memory. */
import type { Test } from 'tap';
import type { Log } from '../../coordination/chain/log.ts';
import { CoordinationClient } from '../../coordination/client/client.ts';
import type { CoordinationOptions } from '../../coordination/client/types.ts';
import { Gateway, type GatewayOptions } from '../../coordination/gateway/gateway.ts';
import { MemoryChain } from './memory-chain.ts';

export type TestGateway = {
  readonly gateway: Gateway;
  readonly chain: MemoryChain;
  readonly port: number;
  readonly address: string;
  readonly logged: Parameters<Log>[0][];
};

/** Resolves when the gateway is ready. It is closed after the test. */
export async function startGateway(
  t: Test,
  chain = new MemoryChain(),
  options: Partial<GatewayOptions> = {},
): Promise<TestGateway> {
  const logged: TestGateway['logged'] = [];
  const gateway = await Gateway.start({
    credentials: chain.credentials,
    orderers: [chain.connect()],
    log: (entry) => logged.push(entry),
    listen: { host: '127.0.0.1', port: 0 },
    version: 'test',
    timeoutMs: { min: 1_000, max: 60_000 },
    ...options,
  });
  t.teardown(() => gateway.close());
  await gateway.ready;
  const { port } = gateway;
  return { gateway, chain, port, address: `127.0.0.1:${port}`, logged };
}

/** A client that is closed after the test. */
export async function connectClient(
  t: Test,
  gateways: readonly { readonly address: string }[],
  options: Partial<CoordinationOptions> = {},
): Promise<CoordinationClient> {
  const addresses = gateways.map(({ address }) => address);
  const client = await CoordinationClient.connect({
    gateways: addresses,
    retryMs: 30_000,
    ...options,
  });
  t.teardown(() => client.close());
  return client;
}

export const textOf = ({ data }: { readonly data: Uint8Array }): string =>
  Buffer.from(data).toString();
