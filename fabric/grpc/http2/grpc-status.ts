/** The status with which a gRPC call ends, and its HTTP headers. */
import { encodeHeaders } from './headers.ts';

export const grpcCodes = {
  ok: 0,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  resourceExhausted: 8,
  unimplemented: 12,
  internal: 13,
} as const;

export type GrpcStatus = {
  readonly code: (typeof grpcCodes)[keyof typeof grpcCodes];
  readonly details: string;
};

const names: Readonly<Record<GrpcStatus['code'], string>> = {
  0: 'OK',
  3: 'InvalidArgument',
  4: 'DeadlineExceeded',
  5: 'NotFound',
  8: 'ResourceExhausted',
  12: 'Unimplemented',
  13: 'Internal',
};

/** The name of a code in metrics. Undefined: the client or the connection ended the call. */
export function codeName(code: GrpcStatus['code'] | undefined): string {
  return code === undefined ? 'Canceled' : names[code];
}

export const okStatus: GrpcStatus = { code: grpcCodes.ok, details: '' };

/** The headers in front of the first message. */
export const responseHeaders = encodeHeaders({
  ':status': '200',
  'content-type': 'application/grpc',
  'grpc-accept-encoding': 'identity',
});

const okTrailers = encodeHeaders({ 'grpc-status': '0' });

/** The headers behind the last message. */
export function encodeTrailers({ code, details }: GrpcStatus): Buffer {
  if (code === grpcCodes.ok) return okTrailers;
  // Percent encoding, as gRPC requires it outside of printable ASCII.
  return encodeHeaders({ 'grpc-status': String(code), 'grpc-message': encodeURI(details) });
}
