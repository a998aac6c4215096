/**
 * What orderers send each other for the log. Each message is one frame of the control lane, and begins with its
 * kind u8. Heights and block numbers are big-endian u64.
 *
 *     1  cosignature-request  height
 *     2  cosignature          height · Ed25519 signature
 *     3  start-request        block number
 *     4  start                the state of a tree (`tree-state.ts`)
 */
import { concat, empty } from '../../ledger/protobuf.ts';
import { decodeState, encodeState, type TreeState } from './tree-state.ts';

/** Both name a position in the chain: the number of blocks before it. */
export type Request = {
  readonly kind: 'cosignature-request' | 'start-request';
  readonly height: number;
};

export type Message =
  | Request
  | { readonly kind: 'cosignature'; readonly height: number; readonly signature: Uint8Array }
  | { readonly kind: 'start'; readonly start: TreeState };

const kinds = [undefined, 'cosignature-request', 'cosignature', 'start-request', 'start'] as const;
const headBytes = 9;
const signatureBytesMax = 64;

export function encodeMessage(message: Message): Uint8Array {
  const kind = kinds.indexOf(message.kind);
  if (message.kind === 'start') return concat([Uint8Array.of(kind), encodeState(message.start)]);
  const head = new Uint8Array(headBytes).fill(kind, 0, 1);
  new DataView(head.buffer).setBigUint64(1, BigInt(message.height));
  return concat([head, message.kind === 'cosignature' ? message.signature : empty]);
}

/** Undefined if the frame is malformed. The result shares no memory with it. */
export function decodeMessage(frame: Uint8Array): Message | undefined {
  const bytes = Uint8Array.from(frame);
  const kind = kinds[bytes[0] ?? 0];
  if (kind === 'start') {
    const start = decodeState(bytes.subarray(1));
    return start && { kind, start };
  }
  const lengthMax = headBytes + (kind === 'cosignature' ? signatureBytesMax : 0);
  if (kind === undefined || bytes.length < headBytes || bytes.length > lengthMax) return undefined;
  const height = Number(new DataView(bytes.buffer).getBigUint64(1));
  if (!Number.isSafeInteger(height)) return undefined;
  return kind === 'cosignature'
    ? { kind, height, signature: bytes.subarray(headBytes) }
    : { kind, height };
}
