/** Puts of single keys to etcd, and their responses. */

import { randomBytes } from 'node:crypto';
import { bytesField } from '../../ledger/protobuf.ts';
import { encodeMessage, GrpcConnection } from '../harness/grpc-connection.ts';
import type { Load, Results } from '../harness/load.ts';
import {
  type Connection,
  createRequestLoad,
  defaultRetryDelayMs,
  type Outcome,
  type PreparedRequest,
  RequestSender,
  type Schedule,
} from '../harness/request-load.ts';

const putPath = '/etcdserverpb.KV/Put';
const putFields = { key: 1, value: 2 };
const keyBytes = 16;
const numberBytes = 6;

/** gRPC status of a server that has no leader at the moment. */
const unavailable = 14;

export const putsModule = import.meta.url;

/** Each put has a new key. Key and value together are as large as an envelope. */
export function openLoad(plan: Schedule, results: Results): Load {
  const firstKey = randomBytes(keyBytes);
  const value = Buffer.alloc(plan.envelopeBytes - keyBytes, 'verbatim ');
  const sender = createPutSender(plan.ports);
  let nextNumber = 0;
  return createRequestLoad(plan, results, {
    create: () => preparePut(firstKey, value),
    renew: ({ body }) => body.writeUIntBE(nextNumber++, keyBytes - numberBytes, numberBytes),
    send: (request) => sender.sendUntilConfirmed(request),
  });
}

/** Prepares an etcdserverpb.PutRequest. Its body is the key, which may be changed. */
export function preparePut(key: Uint8Array, value: Uint8Array): PreparedRequest {
  const [keyField, valueField] = [
    bytesField(putFields.key, key),
    bytesField(putFields.value, value),
  ];
  const bytes = encodeMessage(Buffer.concat([keyField, valueField]));
  const keyEnd = bytes.length - valueField.length;
  return { bytes, body: bytes.subarray(keyEnd - key.length, keyEnd) };
}

/** Sends puts to the servers with these client ports. */
export const createPutSender = (ports: readonly number[]): RequestSender =>
  new RequestSender(ports, connect);

function connect(port: number): Connection {
  const connection = new GrpcConnection(port);
  return {
    get isOpen() {
      return connection.isOpen;
    },
    send: (request) =>
      new Promise((resolve) => {
        const onEnd = (reason: string, status?: number) => resolve(outcomeOf(reason, status));
        connection.call(putPath, () => {}, onEnd).end(request);
      }),
    close: () => connection.close(),
  };
}

function outcomeOf(reason: string, status: number | undefined): Outcome {
  if (status === 0) return 'confirmed';
  if (status === undefined || status === unavailable) return defaultRetryDelayMs;
  return new Error(`etcd rejected a put: ${reason}`);
}
