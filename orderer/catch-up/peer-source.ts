/** Fetches blocks from another orderer, by frames of the transport's control lane. */

import { empty } from '../../ledger/protobuf.ts';
import type { ReplicaId, Trace } from '../consensus/types.ts';
import { ByteReader, ByteWriter, writeU32 } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { Transport } from '../transport/transport.ts';
import type { BlockSource } from './download.ts';
import type { ResponseBuffers } from './response-buffers.ts';

/**
 * Limits of a response. Only its last block may exceed `responseBytes`, if it is larger than half
 * of that. Earlier versions send half as many bytes.
 */
export const blocksPerResponseMax = 256;
export const responseBytes = 2 << 20;

export type PeerPort = { readonly send: Transport['send']; readonly trace?: Trace | undefined };

export class PeerSource implements BlockSource {
  readonly peer: ReplicaId;
  readonly #port: PeerPort;
  readonly #buffers: ResponseBuffers;
  #request: { readonly from: number; onBlocks(blocks: readonly Uint8Array[]): void } | undefined;

  constructor(peer: ReplicaId, port: PeerPort, buffers: ResponseBuffers) {
    this.peer = peer;
    this.#port = port;
    this.#buffers = buffers;
  }

  /**
   * Rejects if the peer is not connected. If the response is lost with the connection, the promise
   * never settles; the next request replaces this one.
   */
  blocks(from: number, countMax: number): Promise<readonly Uint8Array[]> {
    return new Promise((resolve, reject) => {
      this.#request = { from, onBlocks: resolve };
      const request = new ByteWriter(16).u64(from).u64(from + countMax);
      if (!this.#port.send(this.peer, frameKinds.blocksRequest, request.finish())) {
        reject(new Error('not connected'));
      }
    });
  }

  /** Frame `blocksResponse`; `bytes` is valid only during the call. False if it is malformed. */
  onResponse(bytes: Uint8Array): boolean {
    const response = decodeBlocksResponse(bytes);
    if (response === undefined) return false;
    const { from } = response;
    if (from !== this.#request?.from) {
      const reason = 'they were not requested, or too long ago';
      this.#port.trace?.('blocks not used', { reason, replica: this.peer, block: from });
      return true;
    }
    this.#request.onBlocks(this.#buffers.copy(response.blocks));
    this.#request = undefined;
    return true;
  }
}

export type BlockRange = { readonly from: number; readonly to: number };

/** Decodes a frame `blocksRequest`; undefined if it is malformed. */
export function decodeBlocksRequest(bytes: Uint8Array): BlockRange | undefined {
  const reader = new ByteReader(bytes);
  const [from, to] = [reader.u64(), reader.u64()];
  return reader.isComplete() ? { from, to } : undefined;
}

/**
 * Encodes a frame `blocksResponse`, into `buffer` if it fits. The blocks may be those that
 * `Store.blocksInto` read into this buffer: each one only moves towards its beginning.
 */
export function encodeBlocksResponse(
  from: number,
  blocks: readonly Uint8Array[],
  buffer: Uint8Array = empty,
): Uint8Array {
  const head = new ByteWriter(12).u64(from).u32(blocks.length).finish();
  const bytes = blocks.reduce((sum, { length }) => sum + 4 + length, head.length);
  const response = bytes <= buffer.length ? buffer.subarray(0, bytes) : new Uint8Array(bytes);
  response.set(head);
  let at = head.length;
  for (const block of blocks) {
    writeU32(response, at, block.length);
    response.set(block, at + 4);
    at += 4 + block.length;
  }
  return response;
}

type BlocksResponse = { readonly from: number; readonly blocks: readonly Uint8Array[] };

/** Decodes a frame `blocksResponse` into views of `bytes`; undefined if it is malformed. */
export function decodeBlocksResponse(bytes: Uint8Array): BlocksResponse | undefined {
  const reader = new ByteReader(bytes);
  const from = reader.u64();
  const count = reader.count(4, blocksPerResponseMax);
  const blocks = Array.from({ length: count }, () => reader.lengthPrefixed(bytes.length));
  return reader.isComplete() ? { from, blocks } : undefined;
}
