/**
 * The load of Fabric's orderers: the ways in which clients broadcast transactions. Clients wait for
 * responses before they send more. A transaction counts when the first orderer delivers it.
 */
import { readFileSync } from 'node:fs';
import { type FabricNetwork, ordererPort, ordererTlsRoot } from '../../cli/fabric/home.ts';
import { GrpcConnection } from '../harness/grpc-connection.ts';
import type { Load, LoadPlans, Results } from '../harness/load.ts';
import type { Timing } from '../harness/measure.ts';
import { formatCount, showProgress } from '../harness/report.ts';
import { waitUntil } from '../harness/servers.ts';
import { broadcast, broadcastOnStreams, deliver } from './calls.ts';
import { Envelopes } from './envelopes.ts';
import { clientIdentity, isRaftNetwork } from './network.ts';

/**
 * A load is either a long stream with this many transactions without a response, or clients that open a stream for
 * each transaction, as applications do through a gateway. Fabric's orderers process those of a stream one after the other.
 */
const loads = {
  stream: { unansweredMax: 512, isToAll: false },
  'stream-all': { unansweredMax: 3_000, isToAll: true },
  gateway: { clients: 64, isToAll: true },
  'gateway-one': { clients: 64, isToAll: false },
  single: { clients: 1, isToAll: false },
};
export type LoadKind = keyof typeof loads;

/** In a channel of type etcdraft the Gateway sends to one orderer, and Raft would order every copy. */
export const loadKindsOf = (network: FabricNetwork): readonly LoadKind[] =>
  (Object.keys(loads) as LoadKind[]).filter(
    (kind) => !(loads[kind].isToAll && isRaftNetwork(network)),
  );

export type Turn = {
  readonly kind: LoadKind;
  /** The time for which transactions are signed in advance. Default: no further ones are. */
  readonly seconds?: number;
};

type Plan = {
  readonly network: FabricNetwork;
  readonly size: number;
  /** To each orderer, as from that many peers. Their clients are divided among them. */
  readonly connectionCount: number;
  readonly presignedCount: number;
};

/** Transactions to sign before any rate is known, for each second of all loads together. */
const presignedPerSecond = 14_000;
/** A turn may be this many times as fast as the fastest earlier one of its kind. */
const presignedReserve = 2;
/** Maximum time until a transaction is delivered. */
const orderTimeoutMs = 60_000;

export function planBroadcasts(
  network: FabricNetwork,
  size: number,
  timing: Timing,
  connectionCount = 1,
): LoadPlans {
  // The lead-ins of the turns add a quarter to the measured time.
  const presignedCount = Math.ceil(
    presignedPerSecond * (timing.warmupSeconds + 1.25 * timing.seconds),
  );
  showProgress(`Signing ${formatCount(presignedCount)} envelopes …`);
  return {
    module: import.meta.url,
    plans: [{ network, size, connectionCount, presignedCount } satisfies Plan],
  };
}

export function openLoad(
  { network, size, connectionCount, presignedCount }: Plan,
  results: Results,
): Load {
  const options = { ...clientIdentity(network), channel: network.channel, size };
  const envelopes = new Envelopes(options, (count) => {
    results.signedLate += count;
  });
  envelopes.presign(presignedCount);
  const perSecondMax: Partial<Record<LoadKind, number>> = {};
  let turn: { readonly kind: LoadKind; readonly startMs: number; readonly takenBefore: number };
  const tlsRoot = readFileSync(ordererTlsRoot(network.home));
  const connect = (id: number) => new GrpcConnection(ordererPort(network, id), tlsRoot);
  /** Those of Broadcast, and the last one for Deliver. */
  let connections: GrpcConnection[] = [];
  let clients: Promise<void>[] = [];
  let isStopping = false;
  let delivered = 0;
  let onBlock = (): void => {};
  const waitForDelivery = (count: number) =>
    waitUntil('Accepted transactions are not delivered', () => delivered >= count, orderTimeoutMs);

  /** Submits each transaction on a new stream to each of these orderers, as Fabric's Gateway does. */
  const runClient = async (targets: readonly GrpcConnection[], awaitsBlock: boolean) => {
    while (!isStopping) {
      const [message, startMs] = [envelopes.take(1), performance.now()];
      const block =
        awaitsBlock &&
        new Promise<void>((resolve) => {
          onBlock = resolve;
        });
      const refusals = await Promise.all(targets.map((target) => broadcast(target, message)));
      for (const refusal of refusals) if (refusal !== undefined) throw new Error(refusal);
      if (block) await block;
      results.latencies.record(performance.now() - startMs);
    }
  };

  const startClients = (kind: LoadKind, peers: readonly GrpcConnection[][]): Promise<void>[] => {
    const load = loads[kind];
    const targets = load.isToAll ? peers : peers.map((each) => each.slice(0, 1));
    if ('unansweredMax' in load)
      return [broadcastOnStreams(targets[0]!, envelopes, load.unansweredMax, () => isStopping)];
    return Array.from({ length: load.clients }, (_, client) =>
      runClient(targets[client % targets.length]!, kind === 'single'),
    );
  };

  return {
    async start({ kind, seconds = 0 }: Turn) {
      envelopes.presign(Math.ceil(presignedReserve * (perSecondMax[kind] ?? 0) * seconds));
      const peers = Array.from({ length: connectionCount }, () => network.orderers.map(connect));
      connections = [...peers.flat(), connect(1)];
      const onDelivery = (count: number): void => {
        results.transactions += count;
        delivered += count;
        onBlock();
      };
      const isOpen = () => deliver(connections.at(-1)!, envelopes, onDelivery);
      await waitUntil('Deliver is unavailable', isOpen, orderTimeoutMs);
      if (envelopes.taken === 0) {
        // New orderers of Fabric reject transactions until they are connected to each other.
        const common = isRaftNetwork(network) ? undefined : envelopes.take(1);
        for (const connection of peers[0]!) {
          const message = common ?? envelopes.take(1);
          const isAccepted = async () =>
            (await broadcast(connection, message)) === undefined || delivered >= envelopes.taken;
          await waitUntil('An orderer accepts no transaction', isAccepted, orderTimeoutMs);
        }
        await waitForDelivery(envelopes.taken);
      }
      isStopping = false;
      turn = { kind, startMs: performance.now(), takenBefore: envelopes.taken };
      clients = startClients(kind, peers);
    },
    // Blocks can be rare, so results are taken just after one. None follows the end of the load.
    settle: () => waitForDelivery(isStopping ? delivered : delivered + 1),
    async stop() {
      isStopping = true;
      const { kind, startMs, takenBefore } = turn;
      const perSecond = (1000 * (envelopes.taken - takenBefore)) / (performance.now() - startMs);
      perSecondMax[kind] = Math.max(perSecondMax[kind] ?? 0, perSecond);
      await Promise.all(clients);
      await waitForDelivery(envelopes.taken);
      for (const connection of connections) connection.close();
    },
  };
}
