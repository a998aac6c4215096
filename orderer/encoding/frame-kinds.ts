/**
 * The kinds of frames that the stages send in the control lane. The transport's handshake has 1 to 5.
 * Frames of all other kinds are passed to the agreement protocol.
 */
export const frameKinds = {
  blockSignature: 7,
  payloadRequest: 13,
  payloadResponse: 14,
  blocksRequest: 15,
  blocksResponse: 16,
  stateRequest: 17,
  stateResponse: 18,
  statement: 21,
  signatureDemand: 26,
  echo: 30,
  readIndexRequest: 32,
  readIndexResponse: 33,
  summary: 45,
} as const;

/** All messages of the transparency log, which is no stage (`proofs/log/messages.ts`). */
export const logFrameKind = 34;
