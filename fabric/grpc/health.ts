/** grpc.health.v1.Health. A client that reaches the server is told that its services are available. */

import { fromUtf8, getBytes, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { Call, CallHandler } from './http2/call.ts';

const serving = Buffer.from(uintField(proto.HealthCheckResponse.status, 1));
const unknownService = Buffer.from(uintField(proto.HealthCheckResponse.status, 3));

const services: ReadonlySet<string> = new Set([
  '',
  'grpc.health.v1.Health',
  'orderer.AtomicBroadcast',
]);

/** The request has only the name of a service. */
const requestBytesMax = 4_096;

const isKnown = (request: Buffer): boolean =>
  request.length <= requestBytesMax &&
  services.has(fromUtf8(getBytes(request, proto.HealthCheckRequest.service)));

export function serveHealthCheck(call: Call): CallHandler {
  return handler(call, (request) => {
    if (!isKnown(request)) return call.end({ code: 'NotFound', details: 'unknown service' });
    call.write(serving);
    call.end();
  });
}

/** The state never changes: the call lasts until the connection is closed. */
export function serveHealthWatch(call: Call): CallHandler {
  return handler(call, (request) => {
    // The call has one request. Responses to more would accumulate if the client does not read.
    call.pause();
    call.write(isKnown(request) ? serving : unknownService);
  });
}

function handler(call: Call, onRequest: (request: Buffer) => void): CallHandler {
  return {
    onMessage: onRequest,
    // After a request, the call has ended or is paused.
    onHalfClose: () => call.end({ code: 'Internal', details: 'the call has no request' }),
  };
}
