/**
 * The proof of one transaction (c2sp.org/tlog-proof): the index of its entry, the hashes of its siblings, and a
 * checkpoint. The line `extra` has the entry, followed by the envelope unless that was left out.
 */
import { toBase64, toHex } from '../base/text.ts';
import type { Crypto } from '../ledger/crypto-interface.ts';
import { computeEnvelopeId, parseEnvelope, parseHeaders } from '../ledger/envelope.ts';
import { concat, empty, equalBytes } from '../ledger/protobuf.ts';
import type { Digest, Place } from '../ledger/types.ts';
import { Rejection } from '../ledger/verify/rejection.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { type CosignedCheckpoint, openCheckpoint, parseCheckpoint } from './checkpoint.ts';
import { entryBytes, parseEntry } from './entry.ts';
import { hashBytes, leafHash, rootOfInclusion, type Sha256 } from './merkle.ts';
import { parsePolicy } from './policy.ts';
import { proofFirstLine as firstLine, restoreText } from './saved-text.ts';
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
        /** The bytes that were submitted in the envelope. */
        readonly data: Uint8Array;
        /** The agreed time of the block, in ms since 1970. */
        readonly timeMs: number;
        readonly checkpoint: CosignedCheckpoint;
      })
  | Rejected;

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

/** Verifies nothing. `envelope` is empty if it was left out. Throws an `InvalidText`. */
export function parseProof(text: string): EntryProof & { readonly envelope: Uint8Array } {
  if (typeof text === 'string' && text !== '' && !text.startsWith(`${firstLine}\n`))
    throw new InvalidText(`the proof does not begin with the line ${firstLine}`);
  requireLines('the proof', text, proofBytesMax);
  const end = text.indexOf('\n\n');
  if (end < 0) throw new InvalidText('the proof is cut off before its checkpoint');
  const lines = text.slice(0, end).split('\n', 3 + pathLengthMax + 1);
  const [, extraLine = '', indexLine = '', ...hashes] = lines;
  if (!extraLine.startsWith('extra ') || !indexLine.startsWith('index '))
    throw new InvalidText('the proof lacks the line extra or the line index');
  if (hashes.length > pathLengthMax)
    throw new InvalidText(`the proof has more than ${pathLengthMax} hashes`);
  const extra = parseBase64('the line extra of the proof', extraLine.slice('extra '.length));
  if (extra.length < entryBytes) throw new InvalidText('the line extra of the proof is cut off');
  return {
    entry: extra.subarray(0, entryBytes),
    envelope: extra.subarray(entryBytes),
    index: parseDecimal('the index of the proof', indexLine.slice('index '.length)),
    path: hashes.map((line, row) => parseBase64(`hash ${row + 1} of the proof`, line, hashBytes)),
    checkpoint: text.slice(end + 2),
  };
}

/**
 * Verifies that the entry and the envelope of a proof belong to its checkpoint, but not who has signed that. The proof may
 * have been mailed or pasted. `given`: the envelope, if the caller has it. Throws a `Rejection`.
 */
export function openInclusion(sha256: Sha256, text: string, given?: Uint8Array) {
  const parse = (each: string) => parseCheckpoint(parseProof(each).checkpoint);
  const proof = parseProof(restoreText('proof', text, proofBytesMax, parse));
  const { entry, index, path, checkpoint } = proof;
  const { size, root } = parseCheckpoint(checkpoint);
  const inclusion = { index, size, leaf: leafHash(sha256, entry), path };
  const reached = rootOfInclusion(sha256, inclusion);
  if (reached === undefined || !equalBytes(reached, root))
    throw new Rejection(
      'forged',
      'the hashes of the proof do not lead from its entry to its checkpoint',
    );
  const { envelopeHash, ...position } = parseEntry(entry);
  const own = proof.envelope.length > 0 ? proof.envelope : undefined;
  for (const envelope of [own, given]) {
    if (envelope === undefined || equalBytes(sha256(envelope), envelopeHash)) continue;
    const what = envelope === own ? 'the envelope in the proof' : 'the given envelope';
    if (parseEnvelope(envelope) === undefined)
      throw new InvalidText(`${what} is cut off or malformed`);
    throw new Rejection('forged', `${what} is not the one that was ordered`);
  }
  return { inclusion, position, checkpoint, envelope: own ?? given };
}

/**
 * Verifies a proof against the text of a trusted policy. Both may have been mailed or pasted. A proof that was made
 * without its envelope needs the argument `envelope`. Invalid input returns a reason, and never throws.
 */
export function verifyProof(
  crypto: Crypto,
  proof: string,
  policy: string,
  envelope?: Uint8Array,
): ProofVerdict {
  const { sha256 } = crypto;
  return toVerdict(() => {
    const trusted = parsePolicy(sha256, policy);
    if (envelope !== undefined && !ArrayBuffer.isView(envelope))
      throw new InvalidText('the given envelope is not a Uint8Array');
    // The hashes come first. Otherwise a false entry with a true checkpoint would pass for a proof for other members.
    const opened = openInclusion(sha256, proof, envelope);
    const checkpoint = openCheckpoint(crypto, opened.checkpoint, trusted);
    if (opened.envelope === undefined)
      throw new Rejection(
        'incomplete',
        'the proof was made without its envelope, so the verifier must be given that, too',
      );
    const id = toHex(computeEnvelopeId(sha256, opened.envelope));
    const data = parseHeaders(parseEnvelope(opened.envelope)?.payload ?? empty)?.data ?? empty;
    const proven = { id, envelope: opened.envelope, data, ...opened.position };
    return { ...proven, checkpoint, ...restartsOf(trusted) };
  });
}
