/** Answers the look-ups of a ledger's database by reading every block, for fakes and for comparison. */
import type { ChannelPort } from '../../api/port.ts';
import { toHex } from '../../base/text.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { type BlockRecord, readSignedValue } from '../../ledger/block-record.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { creatorOf } from '../../ledger/envelope.ts';
import { empty, getBytes } from '../../ledger/protobuf.ts';
import type { Store } from '../../ledger/store-interface.ts';

export type ScannedRecords = Pick<ChannelPort, 'record'> &
  Pick<Store, 'records' | 'findBlockByTime' | 'findBlocksByCreator'>;

/** `chain` returns the encoded blocks from block 0 on, and `oldest` the first one that is not pruned. */
export function scannedRecords(
  chain: () => readonly Uint8Array[],
  oldest: () => number = () => 0,
): ScannedRecords {
  const { sha256 } = nodeCrypto;
  const all = (): BlockRecord[] => {
    let timeMs = 0;
    return chain().map((bytes, number) => {
      const { header, metadata, data } = parseBlock(bytes)!;
      const hash = toHex(headerHash(sha256, header));
      timeMs = Math.max(timeMs, readSignedValue(metadata).timeMs);
      return { number, hash, header, metadata, timeMs, count: data.length, size: bytes.length };
    });
  };
  return {
    record: async (number) => all()[number] ?? { kind: 'missing' },
    records: async (from, countMax) => all().slice(from, from + countMax),
    findBlockByTime: async (timeMs) =>
      all().find((record) => record.number >= oldest() && record.timeMs >= timeMs)?.number,
    async findBlocksByCreator(name, from, countMax) {
      const isBy = (envelope: Uint8Array): boolean => {
        const creator = describeCreator(sha256, creatorOf(getBytes(envelope, 1)) ?? empty);
        return 'mspId' in name
          ? creator.mspId === name.mspId
          : creator.fingerprint === name.fingerprint;
      };
      const first = Math.max(from, oldest());
      return chain()
        .flatMap((bytes, number) =>
          number >= first && parseBlock(bytes)!.data.some(isBy) ? [number] : [],
        )
        .slice(0, countMax);
    },
  };
}
