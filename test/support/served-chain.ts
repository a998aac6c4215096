/** A fake orderer that serves given blocks, such as those with config changes or of Fabric. */
import type { ChannelPort } from '../../api/port.ts';
import { toHex } from '../../base/text.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { FakePort, transactionIdOf } from './fake-port.ts';
import { scannedRecords } from './scanned-records.ts';

export type ServedChain = {
  readonly port: FakePort;
  /** The hash of each block. */
  readonly hashes: readonly string[];
  /** The ids of the transactions of each block. */
  readonly ids: readonly (readonly string[])[];
};

export function serveChain(
  blocks: readonly Uint8Array[],
  writers: 'listed' | 'anyone' = 'anyone',
): ServedChain {
  const parsed = blocks.map((bytes) => parseBlock(bytes)!);
  const hashes = parsed.map(({ header }) => toHex(headerHash(nodeCrypto.sha256, header)));
  const ids = parsed.map(({ data }) => data.map(transactionIdOf));
  const port = new FakePort();
  const { main } = port;
  const empty = main.chain();
  const scanned = scannedRecords(
    () => blocks,
    () => main.oldest,
  );
  const overrides: Partial<ChannelPort & ChannelPort['ledger']> = {
    chain: () => ({
      ...empty,
      height: blocks.length,
      genesis: hashes[0]!,
      tip: hashes.at(-1)!,
      oldest: main.oldest,
    }),
    block: async (number) =>
      main.blockOverrides.get(number) ?? { kind: 'block', bytes: blocks[number]! },
    ...scanned,
    async record(number) {
      const override = main.blockOverrides.get(number);
      return override === undefined || 'bytes' in override ? scanned.record(number) : override;
    },
    writersAt: () => writers,
    numberOf: async (hash) => (hashes.includes(hash) ? hashes.indexOf(hash) : undefined),
    async transaction(id) {
      const block = ids.findIndex((some) => some.includes(id));
      if (block < 0) return undefined;
      return { status: 'certified', place: { block, index: ids[block]!.indexOf(id) } };
    },
  };
  Object.defineProperty(Object.assign(main, overrides), 'height', { value: blocks.length });
  return { port, hashes, ids };
}
