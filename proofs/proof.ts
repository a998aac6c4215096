/**
 * The proof of one transaction (c2sp.org/tlog-proof): the index of its entry, the hashes of its siblings, and a
 * checkpoint. The line `extra` has the entry, followed by the envelope.
 */
import { toBase64, toHex } from '../base/text.ts';
import type { Crypto } from '../ledger/crypto-interface.ts';
import { computeEnvelopeId } from '../ledger/envelope.ts';
import { concat, equalBytes } from '../ledger/protobuf.ts';
import type { Digest, Place } from '../ledger/types.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { type CosignedCheckpoint, openCheckpoint } from './checkpoint.ts';
import { entryBytes, parseEntry } from './entry.ts';
import { hashBytes, leafHash, rootOfInclusion } from './merkle.ts';
import { parsePolicy } from './policy.ts';
import {
  InvalidText,
  parseBase64,
  parseDecimal,
  type Rejected,
  requireLines,
  toVerdict,
} from './text-format.ts';

/** What the log adds to an envelope to prove it. `checkpoint`: the signed note. */
export type EntryProof = {
  readonly entry: Uint8Array;
  readonly index: number;
  readonly path: readonly Uint8Array[];
  readonly checkpoint: string;
};

export type ProofVerdict =
  | (Place &
      Restarted & {
        readonly ok: true;
        readonly id: Digest;
        readonly envelope: Uint8Array;
        /** The agreed time of the block, in ms since 1970. */
        readonly timeMs: number;
        readonly checkpoint: CosignedCheckpoint;
      })
  | Rejected;

const firstLine = 'c2sp.org/tlog-proof@v1';
/** The largest envelope has 7 MiB, which are less than 10 MiB in base64. */
export const proofBytesMax = 10 << 20;
const pathLengthMax = 63;

export function formatProof(
  { entry, index, path, checkpoint }: EntryProof,
  envelope: Uint8Array,
): string {
  const extra = toBase64(concat([entry, envelope]));
  const lines = [firstLine, `extra ${extra}`, `index ${index}`, ...path.map(toBase64)];
  return `${lines.join('\n')}\n\n${checkpoint}`;
}

/** Verifies nothing. Throws an `InvalidText`. */
export function parseProof(text: string): EntryProof & { readonly envelope: Uint8Array } {
  if (typeof text === 'string' && text !== '' && !text.startsWith(`${firstLine}\n`))
    throw new InvalidText(`the proof does not begin with the line ${firstLine}`);
  requireLines('the proof', text, proofBytesMax);
  const end = text.indexOf('\n\n');
  if (end < 0) throw new InvalidText('the proof ends before its checkpoint');
  const lines = text.slice(0, end).split('\n', 3 + pathLengthMax + 1);
  const [, extraLine = '', indexLine = '', ...hashes] = lines;
  if (!extraLine.startsWith('extra ') || !indexLine.startsWith('index '))
    throw new InvalidText('the proof lacks the line extra or the line index');
  if (hashes.length > pathLengthMax)
    throw new InvalidText(`the proof has more than ${pathLengthMax} hashes`);
  const extra = parseBase64('the line extra of the proof', extraLine.slice('extra '.length));
  if (extra.length <= entryBytes) throw new InvalidText('the proof contains no envelope');
  return {
    entry: extra.subarray(0, entryBytes),
    envelope: extra.subarray(entryBytes),
    index: parseDecimal('the index of the proof', indexLine.slice('index '.length)),
    path: hashes.map((line, row) => parseBase64(`hash ${row + 1} of the proof`, line, hashBytes)),
    checkpoint: text.slice(end + 2),
  };
}

/** Verifies a proof against the text of a trusted policy. Invalid input returns a reason, and never throws. */
export function verifyProof(crypto: Crypto, proof: string, policy: string): ProofVerdict {
  const { sha256 } = crypto;
  return toVerdict(() => {
    const trusted = parsePolicy(sha256, policy);
    const { entry, envelope, index, path, checkpoint: note } = parseProof(proof);
    const checkpoint = openCheckpoint(crypto, note, trusted);
    const leaf = leafHash(sha256, entry);
    const root = rootOfInclusion(sha256, { index, size: checkpoint.size, leaf, path });
    if (root === undefined || !equalBytes(root, checkpoint.root))
      throw new InvalidText('the hashes of the proof do not lead from its entry to its checkpoint');
    const { envelopeHash, ...position } = parseEntry(entry);
    if (!equalBytes(sha256(envelope), envelopeHash))
      throw new InvalidText('the envelope in the proof is not the one that was ordered');
    const id = toHex(computeEnvelopeId(sha256, envelope));
    return { id, envelope, ...position, checkpoint, ...restartsOf(trusted) };
  });
}
