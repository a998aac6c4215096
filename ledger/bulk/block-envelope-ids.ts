/**
 * Reads the envelope IDs of a certified block, 32 bytes each. Block 0 has none, because its
 * envelope is unsigned.
 */
import { parseRawDataBlock } from '../block.ts';
import type { BlockDataReader } from '../crypto-interface.ts';
import { empty } from '../protobuf.ts';

export function readEnvelopeIds(reader: BlockDataReader, block: Uint8Array): Uint8Array {
  const parsed = parseRawDataBlock(block);
  return (parsed && reader.envelopeIds(parsed.data)) ?? empty;
}
