/** A client of one orderer: fetches the config of a channel, and submits a config update. */

import { randomBytes } from 'node:crypto';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { connectToOrderer } from '../../fabric/channels/orderer-connection.ts';
import { encodeSeekRange, type SeekBound } from '../../fabric/channels/seek-info.ts';
import type { LocalIdentity } from '../../fabric/settings/local-msp.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  encodeEnvelope,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { empty, fromUtf8, getBytes, getUint } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { Failure } from '../terminal/failure.ts';

const requestTimeoutMs = 30_000;
const success = 200;

export type OrdererAccess = {
  /** `host:port` */
  readonly address: string;
  /** PEM of the authority behind its TLS certificate. */
  readonly tlsRoot: Uint8Array;
  readonly identity: LocalIdentity;
};

/** The config of the channel in force after its newest block. */
export async function fetchConfig(access: OrdererAccess, channel: string): Promise<FabricConfig> {
  const newest = await fetchBlock(access, channel, 'newest');
  const value = getBytes(parseBlock(newest)?.metadata[0] ?? empty, proto.Metadata.value);
  const index = getUint(
    getBytes(value, proto.OrdererBlockMetadata.lastConfig),
    proto.LastConfig.index,
  );
  return fabricConfigOfBlock(nodeCrypto, await fetchBlock(access, channel, index));
}

async function fetchBlock(
  access: OrdererAccess,
  channel: string,
  position: SeekBound,
): Promise<Uint8Array> {
  const { mspId, certificate, signer } = access.identity;
  const payload = encodePayload({
    type: headerTypes.deliverSeekInfo,
    channel,
    timestampMs: Date.now(),
    creator: serializedIdentity(mspId, certificate),
    nonce: randomBytes(24),
    data: encodeSeekRange(position, position),
  });
  const response = await call(access, 'Deliver', encodeEnvelope(payload, signer.sign(payload)));
  const block = getBytes(response, proto.DeliverResponse.block);
  if (block.length > 0) return block;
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
export async function broadcast(access: OrdererAccess, envelope: Uint8Array): Promise<void> {
  const response = await call(access, 'Broadcast', envelope);
  const status = getUint(response, proto.BroadcastResponse.status);
  if (status === success) return;
  const reason = fromUtf8(getBytes(response, proto.BroadcastResponse.info)) || `status ${status}`;
  throw new Failure('rejected', `The orderer at ${access.address} rejected it: ${reason}`);
}

/** Sends one envelope, and resolves with the first response. */
async function call(
  { address, tlsRoot }: OrdererAccess,
  method: 'Broadcast' | 'Deliver',
  envelope: Uint8Array,
): Promise<Uint8Array> {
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
