/** A client of orderers: fetches the config of a channel, and submits a config update. */

import type { ClientDuplexStream } from '@grpc/grpc-js';
import { Failure } from '../../base/failure.ts';
import { unknownOutcomeText } from '../../fabric/channels/order-result.ts';
import { connectToOrderer } from '../../fabric/channels/orderer-connection.ts';
import { signEnvelope } from '../../fabric/channels/own-envelope.ts';
import { restoreCertificate } from '../../fabric/channels/peer-signature.ts';
import { encodeSeekRange, type SeekBound } from '../../fabric/channels/seek-info.ts';
import { lastConfigOf } from '../../fabric/participation/block-lookup.ts';
import type { LocalIdentity } from '../../fabric/settings/local-msp.ts';
import type { CounterEntry } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import {
  channelOfConfigBlock,
  countersOfBlock,
  type FabricConfig,
  fabricConfigOfBlock,
} from '../../ledger/fabric/config.ts';
import { concat, fromUtf8, getBytes, getUint, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { fetchConfirmedBlock, type Witnesses } from './witnesses.ts';

const requestTimeoutMs = 30_000;
const success = 200;

export type ChannelAccess = {
  /** `host:port` */
  readonly address: string;
  /** Without them, the orderer at `address` is trusted. */
  readonly witnesses?: Witnesses;
  /** PEM of the authorities behind their TLS certificates. */
  readonly tlsRoot: Uint8Array;
  readonly channel: string;
  /** They sign the update. The first one sends it. */
  readonly administrators: readonly [LocalIdentity, ...LocalIdentity[]];
  /** Throws a Failure if too few orderers vote for this change. Undefined where they cannot be asked. */
  readonly requireQuorum?: (config: FabricConfig, next: FabricConfig) => Promise<void>;
};

export type ConfigInForce = FabricConfig & {
  /** In the order of the consenters. After a restart they differ from those that the policy lists. */
  readonly countersInForce: readonly CounterEntry[];
};

export function readConfigInForce(configBlock: Uint8Array): ConfigInForce {
  const config = fabricConfigOfBlock(nodeCrypto, configBlock);
  return Object.assign(config, { countersInForce: countersOfBlock(config, configBlock) });
}

/** The config of the channel in force after its newest block. */
export async function fetchConfig(access: ChannelAccess): Promise<ConfigInForce> {
  return readConfigInForce(await fetchConfigBlock(access));
}

/** The block with that config. Throws a Failure unless the witnesses confirm it in time. */
export function fetchConfigBlock(
  access: ChannelAccess,
  timeoutMs = requestTimeoutMs,
): Promise<Uint8Array> {
  const fetchNewest = async (): Promise<Uint8Array> => {
    const block = await fetchBlock(access, lastConfigOf(await fetchBlock(access, 'newest')));
    // An update that was built on it would be valid in that other channel.
    if (channelOfConfigBlock(block) === access.channel) return block;
    throw new Failure(
      'unverified',
      `The orderer at ${access.address} delivers the config of another channel than "${access.channel}".`,
    );
  };
  // The newest block only has to name its config. On a slow link, a survey would not wait for its data.
  return fetchConfirmedBlock(access, timeoutMs, fetchNewest, (address, position, signal) =>
    fetchBlock({ ...access, address }, position, signal, position === 'newest'),
  );
}

/** As one orderer has stored it, and not verified. */
export async function fetchBlock(
  access: ChannelAccess,
  position: SeekBound,
  signal?: AbortSignal,
  omitsData = false,
): Promise<Uint8Array> {
  const { channel, administrators } = access;
  const type = headerTypes.deliverSeekInfo;
  const data = concat([
    encodeSeekRange(position, position),
    uintField(proto.SeekInfo.contentType, Number(omitsData)),
  ]);
  const request = signEnvelope(administrators[0], { type, channel, data });
  const response = await call(access, 'Deliver', request, signal);
  const block = getBytes(response, proto.DeliverResponse.block);
  if (block.length > 0) return restoreCertificate(block);
  const reasons: Record<number, string> = {
    403: 'this identity may not read it',
    404: 'it does not take part in it',
  };
  const status = getUint(response, proto.DeliverResponse.status);
  const reason = reasons[status] ?? `status ${status}`;
  throw new Failure(
    'rejected',
    `The orderer at ${access.address} does not deliver the channel "${channel}": ${reason}.`,
  );
}

/** Submits an envelope. Throws a Failure with the orderer's reason if it is rejected. */
export async function broadcast(access: ChannelAccess, envelope: Uint8Array): Promise<void> {
  const response = await call(access, 'Broadcast', envelope);
  const status = getUint(response, proto.BroadcastResponse.status);
  if (status === success) return;
  const reason = fromUtf8(getBytes(response, proto.BroadcastResponse.info)) || `status ${status}`;
  // Fabric's protocol has no status for this case, so both sides take its text from one constant.
  if (reason.endsWith(unknownOutcomeText))
    throw new Failure(
      'timeout',
      `The orderer at ${access.address} does not know the outcome: ${reason}.`,
    );
  throw new Failure('rejected', `The orderer at ${access.address} rejected it: ${reason}`);
}

/** Sends one envelope, and resolves with the first response. */
async function call(
  { address, tlsRoot }: ChannelAccess,
  method: 'Broadcast' | 'Deliver',
  envelope: Uint8Array,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  signal?.throwIfAborted();
  const client = connectToOrderer(address, { roots: [fromUtf8(tlsRoot)] });
  try {
    return await new Promise<Uint8Array>((resolve, reject) => {
      const stream: ClientDuplexStream<Uint8Array, Uint8Array> = client.makeBidiStreamRequest(
        `/orderer.AtomicBroadcast/${method}`,
        (message) => Buffer.from(message),
        (message) => message,
        { deadline: Date.now() + requestTimeoutMs },
      );
      stream.on('data', resolve);
      stream.on('end', () => reject(new Error('the connection ended')));
      stream.on('error', reject);
      signal?.addEventListener('abort', () => stream.cancel());
      stream.write(envelope);
    });
  } catch (error) {
    const { details, message } = error as { readonly details?: string; readonly message: string };
    throw new Failure(
      'unreachable',
      `The orderer at ${address} does not answer: ${details ?? message}.`,
    );
  } finally {
    client.close();
  }
}
