/** Puts of single keys to etcd, and their responses. */

import { randomBytes } from 'node:crypto';
import { encodeFrameHeader, frameFlags, frameTypes } from '../../fabric/grpc/http2/frames.ts';
import { encodeHeaders } from '../../fabric/grpc/http2/headers.ts';
import { bytesField } from '../../ledger/protobuf.ts';
import { encodeMessage } from '../harness/grpc-connection.ts';
import type { Load, Results } from '../harness/load.ts';
import { createRequestLoad, type Schedule } from '../harness/request-load.ts';
import { type PreparedRequest, RequestSender } from '../harness/request-sender.ts';
import { UnaryConnection } from './unary-connection.ts';

/** Largest key and value together: a put is one frame of HTTP/2. */
export const putBytesMax = 16_000;

const putFields = { key: 1, value: 2 };
const keyBytes = 16;
const numberBytes = 6;

const headers = encodeHeaders({
  ':method': 'POST',
  ':scheme': 'http',
  ':path': '/etcdserverpb.KV/Put',
  ':authority': '127.0.0.1',
  'content-type': 'application/grpc',
  te: 'trailers',
});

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
  const message = encodeMessage(Buffer.concat([keyField, valueField]));
  const bytes = Buffer.concat([
    encodeFrameHeader(frameTypes.headers, frameFlags.endHeaders, 0, headers.length),
    headers,
    encodeFrameHeader(frameTypes.data, frameFlags.endStream, 0, message.length),
    message,
  ]);
  const keyEnd = bytes.length - valueField.length;
  return { bytes, body: bytes.subarray(keyEnd - key.length, keyEnd) };
}

/** Sends puts to the servers with these client ports. */
export const createPutSender = (ports: readonly number[]): RequestSender =>
  new RequestSender(ports, (onOutcome, close) => new UnaryConnection(onOutcome, close));
