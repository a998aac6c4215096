/**
 * The ways in which clients submit transactions. Each load runs until it is stopped, and waits for
 * responses before it sends more.
 */

import { fromUtf8, getBytes, getUint } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { Histogram } from '../harness/histogram.ts';
import type { Deliveries } from './deliveries.ts';
import type { Envelopes } from './envelopes.ts';
import type { GrpcConnection } from './grpc-connection.ts';

export const loadKinds = ['stream', 'gateway', 'gateway-one', 'single'] as const;
export type LoadKind = (typeof loadKinds)[number];

export type LoadContext = {
  /** To each orderer. */
  readonly connections: readonly GrpcConnection[];
  readonly envelopes: Envelopes;
  readonly deliveries: Deliveries;
  readonly onFailure: (reason: string) => void;
  /** From sending a transaction until its responses, or until its delivery with `single`. */
  readonly latencies: Histogram;
};

export type Load = {
  /** Number of transactions. */
  readonly sent: number;
  /** Resolves when every transaction has its responses. */
  stop(): Promise<void>;
};

/** Transactions of a stream without a response. Fabric's orderers process one after the other. */
const streamWindow = 512;
/** Applications that submit through one gateway at the same time. */
const gatewayClients = 64;

/** The answers of a BFT channel to a transaction that another orderer received earlier. */
const duplicateAnswers = [
  'failed to submit request: request already exists',
  'failed to submit request: request already processed',
];

/** Undefined if the transaction was accepted. `response`: orderer.BroadcastResponse */
function refusalIn(response: Uint8Array): string | undefined {
  const status = getUint(response, proto.BroadcastResponse.status);
  if (status === 200) return undefined;
  const info = fromUtf8(getBytes(response, proto.BroadcastResponse.info));
  return duplicateAnswers.includes(info) ? undefined : `Broadcast answered ${status} ${info}`;
}

export function startLoad(kind: LoadKind, context: LoadContext): Load {
  switch (kind) {
    case 'stream':
      return startStream(context);
    case 'gateway':
      return startClients(gatewayClients, () => submit(context, context.connections));
    case 'gateway-one':
      return startClients(gatewayClients, () => submit(context, context.connections.slice(0, 1)));
    case 'single':
      return startClients(1, () => submitAndAwaitDelivery(context));
    default:
      return kind satisfies never;
  }
}

/** Many transactions on one stream to the first orderer. */
function startStream({ connections, envelopes, onFailure }: LoadContext): Load {
  let [sent, answered] = [0, 0];
  let onStopped: (() => void) | undefined;
  const fill = (): void => {
    const free = streamWindow - (sent - answered);
    if (free < streamWindow / 4) return;
    call.write(envelopes.take(free));
    sent += free;
  };
  const call = connections[0]!.call('Broadcast', {
    onMessage(response) {
      const refusal = refusalIn(response);
      if (refusal !== undefined) onFailure(refusal);
      answered++;
      if (onStopped === undefined) fill();
      else if (answered === sent) onStopped();
    },
    onEnd: (reason) => onFailure(`Broadcast ended: ${reason}`),
  });
  fill();
  return {
    get sent() {
      return sent;
    },
    async stop() {
      await new Promise<void>((resolve) => {
        onStopped = resolve;
        if (answered === sent) resolve();
      });
      call.cancel();
    },
  };
}

/** Clients that each submit one transaction after the other. */
function startClients(count: number, submitOne: () => Promise<void>): Load {
  let sent = 0;
  let isStopped = false;
  const clients = Array.from({ length: count }, async () => {
    while (!isStopped) {
      sent++;
      await submitOne();
    }
  });
  return {
    get sent() {
      return sent;
    },
    async stop() {
      isStopped = true;
      await Promise.all(clients);
    },
  };
}

/** Submits one transaction on a new stream to each of these orderers, as Fabric's Gateway does. */
async function submit(
  { envelopes, onFailure, latencies }: Omit<LoadContext, 'deliveries'>,
  connections: readonly GrpcConnection[],
): Promise<void> {
  const message = envelopes.take(1);
  const startMs = performance.now();
  await Promise.all(
    connections.map((connection) =>
      submitTo(connection, message).then((why) => why && onFailure(why)),
    ),
  );
  latencies.record(performance.now() - startMs);
}

/** Resolves with the reason if the transaction was refused. */
export function submitTo(
  connection: GrpcConnection,
  message: Uint8Array,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const call = connection.call('Broadcast', {
      onMessage(response) {
        call.cancel();
        resolve(refusalIn(response));
      },
      onEnd: (reason) => resolve(`Broadcast ended: ${reason}`),
    });
    call.write(message);
  });
}

/** Sends one transaction to the first orderer, and waits for its block. */
async function submitAndAwaitDelivery(context: LoadContext): Promise<void> {
  const { connections, envelopes, deliveries, onFailure, latencies } = context;
  const message = envelopes.take(1);
  const startMs = performance.now();
  const delivered = new Promise<void>((resolve) => {
    deliveries.onBlock = resolve;
  });
  const refusal = await submitTo(connections[0]!, message);
  if (refusal !== undefined) onFailure(refusal);
  await delivered;
  latencies.record(performance.now() - startMs);
}
