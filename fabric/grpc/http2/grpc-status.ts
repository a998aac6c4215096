/** The status with which a gRPC call ends, and its HTTP headers. */
import { encodeHeaders } from './headers.ts';

/** The numbers on the wire, by the names that metrics have. */
const codes = {
  OK: 0,
  InvalidArgument: 3,
  DeadlineExceeded: 4,
  NotFound: 5,
  ResourceExhausted: 8,
  Unimplemented: 12,
  Internal: 13,
} as const;

export type GrpcStatus = { readonly code: keyof typeof codes; readonly details: string };

export const okStatus: GrpcStatus = { code: 'OK', details: '' };

/** The headers in front of the first message. */
export const responseHeaders = encodeHeaders({
  ':status': '200',
  'content-type': 'application/grpc',
  'grpc-accept-encoding': 'identity',
});

const okTrailers = encodeHeaders({ 'grpc-status': '0' });

/** The headers behind the last message. */
export function encodeTrailers({ code, details }: GrpcStatus): Buffer {
  if (code === 'OK') return okTrailers;
  // Percent encoding, as gRPC requires it outside of printable ASCII.
  return encodeHeaders({ 'grpc-status': String(codes[code]), 'grpc-message': encodeURI(details) });
}
