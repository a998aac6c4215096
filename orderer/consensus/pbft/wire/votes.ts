/**
 * PREPARE and COMMIT as registers of the vote board (protocol.md §5): a section of W registers each.
 *
 *   offset 0 epoch u16 (set by the transport) · 2 phase u8 · 3 zero u8 · 4 view u32
 *   8 sequence u64 · 16 digest, 32 bytes
 */

import { allocateBytes } from '../../../../ledger/allocate-bytes.ts';
import { readU32, readU64, writeU32, writeU64 } from '../../../encoding/bytes.ts';
import { digestBytes, readDigest, writeHex } from '../../../encoding/hex.ts';
import type { VoteCodec } from '../../interface.ts';
import type { Commit, Prepare } from '../message.ts';

/** Phase 3 is that of attestations. */
const phaseOf = (kind: 'prepare' | 'commit'): number => (kind === 'prepare' ? 1 : 2);
const offsets = { phase: 2, view: 4, sequence: 8, digest: 16 } as const;
const registerBytes = 48;

export const voteCodec: VoteCodec<Prepare | Commit> = {
  sections: 2,
  registerBytes,

  indexOf: (window, { kind, sequence }) => (kind === 'prepare' ? 0 : window) + (sequence % window),

  encode({ kind, view, sequence, digest }) {
    const bytes = allocateBytes(registerBytes);
    bytes[offsets.phase] = phaseOf(kind);
    writeU32(bytes, offsets.view, view);
    writeU64(bytes, offsets.sequence, sequence);
    writeHex(bytes, offsets.digest, digestBytes, digest);
    return bytes;
  },

  decode(window, index, bytes) {
    const kind = index < window ? 'prepare' : 'commit';
    if (bytes.length !== registerBytes || bytes[offsets.phase] !== phaseOf(kind)) return undefined;
    const sequence = readU64(bytes, offsets.sequence);
    if (sequence < 1 || sequence % window !== index % window) return undefined;
    const view = readU32(bytes, offsets.view);
    return { kind, view, sequence, digest: readDigest(bytes, offsets.digest) };
  },
};
