/** The log of a chain by the words of RFC 6962 and docs/other-languages.md. It shares no code with `proofs/`. */
import { hash } from 'node:crypto';
import { parseBlock } from '../../ledger/block.ts';
import { timeOfBlock } from '../../ledger/config/config.ts';

const sha256 = (...parts: Uint8Array[]): Buffer => hash('sha256', Buffer.concat(parts), 'buffer');

export function entriesOf(blockBytes: Uint8Array): Buffer[] {
  const block = parseBlock(blockBytes)!;
  return block.data.map((envelope, index) => {
    const numbers = Buffer.alloc(20);
    numbers.writeBigUInt64BE(BigInt(block.header.number), 0);
    numbers.writeUInt32BE(index, 8);
    numbers.writeBigUInt64BE(BigInt(timeOfBlock(block)), 12);
    return Buffer.concat([numbers, sha256(envelope)]);
  });
}

export function rootOf(entries: readonly Uint8Array[]): Buffer {
  if (entries.length === 1) return sha256(Uint8Array.of(0), entries[0]!);
  const half = 2 ** Math.ceil(Math.log2(entries.length) - 1);
  return sha256(Uint8Array.of(1), rootOf(entries.slice(0, half)), rootOf(entries.slice(half)));
}
