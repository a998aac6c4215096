/**
 * PREPARE and COMMIT as registers of the vote board (protocol.md §5): a section of W registers each.
 *
 *   offset 0 epoch u16 (set by the transport) · 2 phase u8 · 3 zero u8 · 4 view u32
 *   8 sequence u64 · 16 digest, 32 bytes
 */

import { ByteReader, ByteWriter } from '../../../encoding/bytes.ts';
import type { VoteCodec } from '../../interface.ts';
import type { Commit, Prepare } from '../message.ts';

/** Phase 3 is that of attestations. */
const phases = { prepare: 1, commit: 2 } as const;
const registerBytes = 48;

export const voteCodec: VoteCodec<Prepare | Commit> = {
  sections: 2,
  registerBytes,

  indexOf: (window, { kind, sequence }) => (kind === 'prepare' ? 0 : window) + (sequence % window),

  encode({ kind, view, sequence, digest }) {
    const writer = new ByteWriter(registerBytes).u16(0).u8(phases[kind]).u8(0);
    return writer.u32(view).u64(sequence).digest(digest).finish();
  },

  decode(window, index, bytes) {
    const reader = new ByteReader(bytes);
    reader.u16();
    const phase = reader.u8();
    reader.u8();
    const view = reader.u32();
    const sequence = reader.u64();
    const digest = reader.digest();
    const kind = index < window ? 'prepare' : 'commit';
    if (!reader.isComplete() || sequence < 1 || phase !== phases[kind]) return undefined;
    return sequence % window === index % window ? { kind, view, sequence, digest } : undefined;
  },
};
