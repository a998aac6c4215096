/** Gateways in the process of a test, on orderers in memory. */
import type { Test } from 'tap';
import type { Log } from '../../coordination/chain/log.ts';
import { CoordinationClient } from '../../coordination/client/client.ts';
import type { CoordinationOptions } from '../../coordination/client/types.ts';
import { Gateway, type GatewayOptions } from '../../coordination/gateway/gateway.ts';
import { runGateway } from '../../coordination/gateway/run-gateway.ts';
import { until } from '../support/until.ts';
import { MemoryChain } from './memory-chain.ts';

export type TestGateway = {
  readonly gateway: Gateway;
  readonly chain: MemoryChain;
  readonly port: number;
  readonly address: string;
  readonly logged: Parameters<Log>[0][];
};

type Orderers = Pick<MemoryChain, 'credentials' | 'connect'>;

const defaultOptions = (chain: Orderers, logged: TestGateway['logged']): GatewayOptions => ({
  credentials: chain.credentials,
  orderers: [chain.connect()],
  log: (entry) => logged.push(entry),
  listen: { host: '127.0.0.1', port: 0 },
  version: 'test',
  timeoutMs: { min: 1_000, max: 60_000 },
});

/** A gateway as the command runs it, with four orderers. It is stopped after the test. */
export function keepGateway(
  t: Pick<Test, 'teardown'>,
  chain: Orderers,
  options: Partial<GatewayOptions>,
) {
  const logged: TestGateway['logged'] = [];
  /** Each one replaces the one before. */
  const gateways: Gateway[] = [];
  const orderers = [1, 2, 3, 4].map(() => chain.connect());
  let onStop!: () => void;
  const stopped = new Promise<void>((resolve) => {
    onStop = resolve;
  });
  const all = { ...defaultOptions(chain, logged), orderers, ...options };
  const running = runGateway(all, stopped, (gateway) => gateway && gateways.push(gateway));
  const stop = (): Promise<void> => {
    onStop();
    return running;
  };
  t.teardown(stop);
  /** Resolves when it serves, after it was replaced at least this often. */
  const whenServing = async (replacements = 0) => {
    await until(
      () => gateways.length > replacements && !gateways.at(-1)!.view.readiness.whyNotServing,
    );
    return { address: `127.0.0.1:${gateways.at(-1)!.port}` };
  };
  return { logged, gateways, stop, whenServing };
}

/** Resolves when the gateway is ready. It is closed after the test. */
export async function startGateway(
  t: Test,
  chain = new MemoryChain(),
  options: Partial<GatewayOptions> = {},
): Promise<TestGateway> {
  const logged: TestGateway['logged'] = [];
  const gateway = await Gateway.start({ ...defaultOptions(chain, logged), ...options });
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
