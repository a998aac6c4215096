/**
 * What orderers send each other for the log. Each message is one frame of the control lane, and begins with its
 * kind u8. Heights, block numbers and seconds since 1970 are big-endian u64.
 *
 *     1  cosignature-request  height
 *     2  cosignature          height · Ed25519 signature
 *     3  start-request        block number
 *     4  start                the state of a tree (`tree-state.ts`)
 *     5  proof-request        block number · block number of the signed start
 *     6  proven-start         length of the path u8 · path · the first entry after the start · the state of a tree
 *     7  timed-request        height · the latest time that the cosignature may have
 *     8  timed-cosignature    height · its time · Ed25519 signature
 *
 * 5 and 6 need the channel setting `hardened`. 7 and 8 take the place of 1 and 2 between orderers with protocol 12.
 */
import { concat } from '../../ledger/protobuf.ts';
import { encodeU64, entryBytes } from '../entry.ts';
import { hashBytes } from '../merkle.ts';
import { decodeState, encodeState, type TreeState } from './tree-state.ts';

/** Each names a position in the chain: the number of blocks before it. */
export type Request =
  | { readonly kind: 'cosignature-request' | 'start-request'; readonly height: number }
  | { readonly kind: 'timed-request'; readonly height: number; readonly seconds: number }
  | { readonly kind: 'proof-request'; readonly height: number; readonly to: number };

/** `path` leads from the entry to the root of the tree of the blocks before `to`. */
export type Offer =
  | { readonly kind: 'start'; readonly start: TreeState }
  | {
      readonly kind: 'proven-start';
      readonly start: TreeState;
      readonly entry: Uint8Array;
      readonly path: readonly Uint8Array[];
    };

/** Without a time, it has the agreed time of the last block that it covers. */
export type Cosignature = { readonly height: number; readonly signature: Uint8Array } & (
  | { readonly kind: 'cosignature' }
  | { readonly kind: 'timed-cosignature'; readonly seconds: number }
);

export type Message = Request | Offer | Cosignature;

const kinds = [
  undefined,
  'cosignature-request',
  'cosignature',
  'start-request',
  'start',
  'proof-request',
  'proven-start',
  'timed-request',
  'timed-cosignature',
] as const;
const signatureBytesMax = 64;

/** Undefined unless these are the eight bytes of a safe integer. */
function decodeNumber({ buffer, byteOffset, length }: Uint8Array): number | undefined {
  const number =
    length === 8 ? Number(new DataView(buffer, byteOffset).getBigUint64(0)) : undefined;
  return Number.isSafeInteger(number) ? number : undefined;
}

export function encodeMessage(message: Message): Uint8Array {
  const parts: Uint8Array[] = [Uint8Array.of(kinds.indexOf(message.kind))];
  if (message.kind === 'proven-start')
    parts.push(Uint8Array.of(message.path.length), ...message.path, message.entry);
  parts.push('start' in message ? encodeState(message.start) : encodeU64(message.height));
  if ('seconds' in message) parts.push(encodeU64(message.seconds));
  if ('signature' in message) parts.push(message.signature);
  if (message.kind === 'proof-request') parts.push(encodeU64(message.to));
  return concat(parts);
}

/** Undefined if the frame is malformed. The result shares no memory with it. */
export function decodeMessage(frame: Uint8Array): Message | undefined {
  const [kind, bytes] = [kinds[frame[0] ?? 0], Uint8Array.from(frame.subarray(1))];
  if (kind === 'start') {
    const start = decodeState(bytes);
    return start && { kind, start };
  }
  if (kind === 'proven-start') {
    const length = bytes[0] ?? 0;
    const offsetOf = (row: number): number => 1 + row * hashBytes;
    const path = Array.from({ length }, (_, row) =>
      bytes.subarray(offsetOf(row), offsetOf(row + 1)),
    );
    const rest = bytes.subarray(offsetOf(length));
    const start = decodeState(rest.subarray(entryBytes));
    return start && { kind, start, entry: rest.subarray(0, entryBytes), path };
  }
  const [height, rest] = [decodeNumber(bytes.subarray(0, 8)), bytes.subarray(8)];
  if (kind === undefined || height === undefined) return undefined;
  if (kind === 'cosignature')
    return rest.length <= signatureBytesMax ? { kind, height, signature: rest } : undefined;
  if (kind === 'cosignature-request' || kind === 'start-request')
    return rest.length === 0 ? { kind, height } : undefined;
  const [number, signature] = [decodeNumber(rest.subarray(0, 8)), rest.subarray(8)];
  const bytesMax = kind === 'timed-cosignature' ? signatureBytesMax : 0;
  if (number === undefined || signature.length > bytesMax) return undefined;
  if (kind === 'proof-request') return { kind, height, to: number };
  if (kind === 'timed-request') return { kind, height, seconds: number };
  return { kind, height, seconds: number, signature };
}
