/** The first frame of each side of a connection: it opens a session, or continues one. */
import { JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';

export const passwordBytes = 16;

export type ConnectRequest = {
  readonly lastZxid: number;
  readonly timeoutMs: number;
  /** 0 for a new session. */
  readonly session: number;
  readonly password: Uint8Array;
  /** False for older clients, which expect a response without that flag, too. */
  readonly hasReadOnlyFlag: boolean;
};

/** A timeout of 0 means that the session has expired. */
export type ConnectResponse = Pick<ConnectRequest, 'timeoutMs' | 'session' | 'password'>;

export const expiredResponse: ConnectResponse = {
  timeoutMs: 0,
  session: 0,
  password: new Uint8Array(passwordBytes),
};

const protocolVersion = 0;

/** With its length. */
export function encodeConnectRequest(request: ConnectRequest): Buffer {
  const writer = new JuteWriter();
  const frame = writer.beginSized();
  writer.int(protocolVersion).long(request.lastZxid).int(request.timeoutMs);
  writer.long(request.session).buffer(request.password);
  if (request.hasReadOnlyFlag) writer.bool(false);
  return writer.endSized(frame).finish();
}

export function parseConnectRequest(frame: Uint8Array): ConnectRequest | undefined {
  const reader = new JuteReader(frame);
  reader.int(); // ZooKeeper ignores the version of the protocol.
  const request = {
    lastZxid: reader.long(),
    timeoutMs: reader.int(),
    session: reader.long(),
    password: reader.buffer(),
    hasReadOnlyFlag: reader.remaining > 0,
  };
  return reader.isValid ? request : undefined;
}

/** With its length. */
export function encodeConnectResponse(response: ConnectResponse, hasReadOnlyFlag: boolean): Buffer {
  const writer = new JuteWriter();
  const frame = writer.beginSized();
  writer.int(protocolVersion).int(response.timeoutMs);
  writer.long(response.session).buffer(response.password);
  if (hasReadOnlyFlag) writer.bool(false);
  return writer.endSized(frame).finish();
}

export function parseConnectResponse(frame: Uint8Array): ConnectResponse | undefined {
  const reader = new JuteReader(frame);
  const version = reader.int();
  const response = { timeoutMs: reader.int(), session: reader.long(), password: reader.buffer() };
  return reader.isValid && version === protocolVersion ? response : undefined;
}
