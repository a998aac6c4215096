/** A gRPC server with a channel in memory, and clients made of Fabric's own packages. */

import { createServer } from 'node:net';
import { ChannelCredentials, type ClientReadableStream, type ServiceError } from '@grpc/grpc-js';
import { common, orderer } from '@hyperledger/fabric-protos';
import type { Test } from 'tap';
import type { GrpcServerOptions, GrpcSettings } from '../../../fabric/grpc/options.ts';
import { GrpcServer } from '../../../fabric/grpc/server.ts';
import type { TlsFiles } from '../../../fabric/settings/tls-files.ts';
import { encodePayload, type Headers, headerTypes } from '../../../ledger/envelope.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { listen } from '../../../orderer/host/listen.ts';
import { MetricRegistry } from '../../../orderer/host/operations/metric-registry.ts';
import {
  memoryConfig,
  type TestIdentity,
  TestOrganisation,
} from '../../support/fabric/organisation.ts';
import { MemoryChannel, type MemoryChannelOptions, MemoryRegistrar } from './memory-channels.ts';

export const ordererOrganisation = new TestOrganisation('OrdererMSP', true);
export const peerOrganisation = new TestOrganisation('Org1MSP');
export const member = peerOrganisation.identity('user1', { units: ['client'] });

export const settings: GrpcSettings = {
  receiveBytesMax: 100 << 20,
  sendBytesMax: 100 << 20,
  connectionTimeoutMs: 5_000,
  keepalive: { clientIntervalMinMs: 60_000, intervalMs: 7_200_000, timeoutMs: 20_000 },
  throttling: { rate: 0, inactivityTimeoutMs: 5_000 },
  timeWindowMs: 900_000,
  hasExpirationChecks: true,
};

export type FixtureOptions = {
  readonly channel?: Partial<MemoryChannelOptions>;
  readonly tls?: TlsFiles;
  /** Instead of `tls`, for files that change. */
  readonly getTls?: () => TlsFiles;
  readonly settings?: Partial<GrpcSettings>;
  readonly limits?: GrpcServerOptions['limits'];
  readonly now?: () => number;
};

export type Fixture = {
  readonly server: GrpcServer;
  readonly registrar: MemoryRegistrar;
  readonly channel: MemoryChannel;
  readonly metrics: MetricRegistry;
  readonly logged: readonly Readonly<Record<string, unknown>>[];
  /** Host and port. */
  readonly address: string;
};

/** Serves the channel `mychannel` until the end of the test. */
export async function startServer(t: Test, options: FixtureOptions = {}): Promise<Fixture> {
  const config = memoryConfig([ordererOrganisation, peerOrganisation]);
  const channel = new MemoryChannel({ config, ...options.channel });
  const registrar = new MemoryRegistrar([channel]);
  const metrics = new MetricRegistry();
  const identity = ordererOrganisation.identity('orderer1', { units: ['orderer'] });
  const logged: Readonly<Record<string, unknown>>[] = [];
  const { tls } = options;
  const server = new GrpcServer({
    registrar,
    identity,
    getTls: options.getTls ?? (tls && (() => tls)),
    settings: { ...settings, ...options.settings },
    limits: options.limits ?? {},
    metrics,
    log: (entry) => logged.push(entry),
    now: options.now ?? Date.now,
  });
  const listener = createServer((socket) => server.accept(socket));
  const { port } = await listen(listener, { host: '127.0.0.1', port: 0 }, 'test', () => {});
  t.teardown(() => void listener.close());
  t.teardown(() => server.close());
  return { server, registrar, channel, metrics, logged, address: `localhost:${port}` };
}

/** Closed at the end of the test. */
export function connect(
  t: Test,
  address: string,
  credentials = ChannelCredentials.createInsecure(),
  options: Readonly<Record<string, number>> = {},
): orderer.AtomicBroadcastClient {
  const client = new orderer.AtomicBroadcastClient(address, credentials, {
    // gRPC would send the IP address as the server's name, which Node refuses.
    'grpc.ssl_target_name_override': 'localhost',
    ...options,
  });
  t.teardown(() => client.close());
  return client;
}

let nonces = 0;

export type Client = Pick<TestIdentity, 'serialized' | 'signer'>;

/** A signed envelope. Without changes, it is a new transaction of `member`. */
export function signedEnvelope(
  changes: Partial<Headers> = {},
  identity: Client = member,
): common.Envelope {
  const payload = encodePayload({
    type: headerTypes.endorserTransaction,
    channel: 'mychannel',
    timestampMs: Date.now(),
    creator: identity.serialized,
    nonce: toUtf8(`nonce ${nonces++}`),
    data: toUtf8('data'),
    ...changes,
  });
  return signPayload(payload, identity);
}

export function signPayload(payload: Uint8Array, identity: Client = member): common.Envelope {
  return envelopeOf(payload, identity.signer.sign(payload));
}

export function envelopeOf(payload: Uint8Array, signature: Uint8Array): common.Envelope {
  const envelope = new common.Envelope();
  envelope.setPayload(payload);
  envelope.setSignature(signature);
  return envelope;
}

export type Ended = { readonly code: number; readonly details: string };

/** Collects the messages of a call. */
export class Responses<T> {
  readonly messages: T[] = [];
  readonly ended: Promise<Ended>;
  #onMessage: (() => void) | undefined;

  constructor(call: ClientReadableStream<T>) {
    call.on('data', (message: T) => {
      this.messages.push(message);
      this.#onMessage?.();
    });
    this.ended = new Promise((resolve) => {
      call.on('error', () => {});
      call.on('status', (status: ServiceError) => resolve(status));
    });
  }

  /** Resolves with all messages when there are at least `count`. */
  async atLeast(count: number): Promise<readonly T[]> {
    while (this.messages.length < count)
      await new Promise<void>((resolve) => {
        this.#onMessage = resolve;
      });
    return this.messages;
  }
}
