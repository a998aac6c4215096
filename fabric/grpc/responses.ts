/** Encodes the responses of Broadcast and Deliver. */

import { concat, messageField, textField, uintField } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { SubmissionResult } from '../channels/envelope-filters.ts';
import type { GrpcStatus } from './http2/grpc-status.ts';

/** common.Status, as far as orderers use it. */
export type Status = SubmissionResult['status'] | 404;

/** For metrics. */
export const statusNames: Readonly<Record<Status, string>> = {
  200: 'SUCCESS',
  400: 'BAD_REQUEST',
  403: 'FORBIDDEN',
  404: 'NOT_FOUND',
  503: 'SERVICE_UNAVAILABLE',
};

const accepted = Buffer.from(uintField(proto.BroadcastResponse.status, 200));

/** orderer.BroadcastResponse */
export function encodeBroadcastResponse({ status, info }: SubmissionResult): Buffer {
  if (status === 200) return accepted;
  return Buffer.from(
    concat([
      uintField(proto.BroadcastResponse.status, status),
      textField(proto.BroadcastResponse.info, info),
    ]),
  );
}

/** orderer.DeliverResponse with a status, which ends a request. */
export function encodeDeliverStatus(status: Status): Buffer {
  return Buffer.from(uintField(proto.DeliverResponse.status, status));
}

/** orderer.DeliverResponse with the parts of an encoded common.Block. */
export function encodeDeliverBlock(...block: readonly Uint8Array[]): Buffer {
  const { buffer, byteOffset, length } = messageField(proto.DeliverResponse.block, ...block);
  return Buffer.from(buffer, byteOffset, length);
}

/** Ends a call whose message is no envelope. */
export const malformedMessage: GrpcStatus = {
  code: 'Internal',
  details:
    'grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data',
};
