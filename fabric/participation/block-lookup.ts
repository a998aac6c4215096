/** Finds the blocks that `GET …/blocks/{id}` names. */

import { empty, getBytes, getRepeatedBytes, getUint } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import type { Channel } from '../channels/channel.ts';
import { ApiError } from './answers.ts';

type Blocks = Pick<Channel, 'height' | 'blocks'>;

export function checkBlockId(id: string): void {
  if (/^(newest|oldest|config|[+-]?\d{1,18})$/.test(id)) return;
  const expected = '<newest|oldest|config|(number)>';
  throw new ApiError(400, `invalid block ID: '${id}' not equal ${expected}`);
}

/** `id`: newest, oldest, config or a number. */
export async function findBlock(channel: Blocks, id: string): Promise<Uint8Array> {
  const newest = channel.height - 1;
  if (id === 'newest') return readBlock(channel, newest);
  if (id === 'oldest') return readBlock(channel, 0);
  if (id === 'config') return readBlock(channel, lastConfigOf(await readBlock(channel, newest)));
  return readBlock(channel, Number(id));
}

async function readBlock(channel: Blocks, number: number): Promise<Uint8Array> {
  const exists = number >= 0 && number < channel.height;
  const [block] = exists ? await channel.blocks(number, 1, 1) : [];
  if (block === undefined) throw new ApiError(404, `no such block number [${number}] in index`);
  return block;
}

/** Number of the config in force at a block, from common.OrdererBlockMetadata or common.LastConfig. */
export function lastConfigOf(block: Uint8Array): number {
  const [signatures, lastConfig] = getRepeatedBytes(
    getBytes(block, proto.Block.metadata),
    proto.BlockMetadata.metadata,
  );
  const value = getBytes(signatures ?? empty, proto.Metadata.value);
  const message =
    value.length > 0
      ? getBytes(value, proto.OrdererBlockMetadata.lastConfig)
      : getBytes(lastConfig ?? value, proto.Metadata.value);
  return getUint(message, proto.LastConfig.index);
}
