/**
 * A checkpoint of the log (c2sp.org/tlog-checkpoint): its size and root, signed by the log and cosigned by
 * witnesses (c2sp.org/tlog-cosignature).
 */

import { toBase64 } from '../base/text.ts';
import type { Crypto } from '../ledger/crypto-interface.ts';
import { concat, equalBytes, toUtf8 } from '../ledger/protobuf.ts';
import { ed25519Pem } from '../ledger/public-key.ts';
import { Rejection } from '../ledger/verify/rejection.ts';
import { type Restarted, restartsOf } from '../ledger/verify/restarts.ts';
import { ordererNamePrefix } from './chain-policy.ts';
import { encodeU64 } from './entry.ts';
import { hashBytes } from './merkle.ts';
import { hasQuorum, type Policy, parsePolicy } from './policy.ts';
import { namePrefix, restoreText } from './saved-text.ts';
import { type Note, type NoteKey, noteBytesMax, noteKey, parseNote } from './signed-note.ts';
import { InvalidText, parseBase64, parseDecimal, type Rejected, toVerdict } from './text-format.ts';

export type Checkpoint = {
  /** The name of the log. */
  readonly origin: string;
  /** The number of transactions in the log, including config envelopes. */
  readonly size: number;
  readonly root: Uint8Array;
};

export type CosignedCheckpoint = Checkpoint &
  Restarted & {
    /** The witnesses with a valid cosignature, by their names in the policy. */
    readonly cosigners: readonly string[];
  };

export type CheckpointVerdict = (CosignedCheckpoint & { readonly ok: true }) | Rejected;

const timeBytes = 8;
const signatureBytes = 64;

/** The text that the log signs. */
export const formatCheckpoint = ({ origin, size, root }: Checkpoint): string =>
  `${origin}\n${size}\n${toBase64(root)}\n`;

/** What a witness signs for a checkpoint with this text. `seconds`: since 1970. */
export const cosignedBytes = (text: string, seconds: bigint): Uint8Array =>
  toUtf8(`cosignature/v1\ntime ${seconds}\n${text}`);

/** A cosignature as it stands in a note. */
export function encodeCosignature(seconds: bigint, signature: Uint8Array): Uint8Array {
  return concat([encodeU64(seconds), signature]);
}

/** Verifies no signature. Throws an `InvalidText`. */
export function parseCheckpoint(text: string): Checkpoint & { readonly note: Note } {
  const note = parseNote('the checkpoint', text);
  const lines = note.text.slice(0, -1).split('\n');
  const [origin = '', size = '', root = ''] = lines;
  if (lines.length < 3 || lines.includes(''))
    throw new InvalidText('the checkpoint does not begin with an origin, a size and a root');
  return {
    origin,
    size: parseDecimal('the size of the checkpoint', size),
    root: parseBase64('the root of the checkpoint', root, hashBytes),
    note,
  };
}

/** The checkpoint as it was before it was mailed or pasted. Throws an `InvalidText`. */
export const restoreCheckpoint = (text: string): string =>
  restoreText('checkpoint', text, noteBytesMax, parseCheckpoint);

/**
 * Verifies a checkpoint against the text of a trusted policy. Both may have been mailed or pasted. Invalid input
 * returns a reason, and never throws.
 */
export function verifyCheckpoint(
  crypto: Crypto,
  checkpoint: string,
  policy: string,
): CheckpointVerdict {
  return toVerdict(() => {
    const trusted = parsePolicy(crypto.sha256, policy);
    return openCheckpoint(crypto, restoreCheckpoint(checkpoint), trusted);
  });
}

/** As `verifyCheckpoint`, but for the exact text, and throws a `Rejection`. Signatures of unknown keys are ignored. */
export function openCheckpoint(crypto: Crypto, text: string, policy: Policy): CosignedCheckpoint {
  const { note, ...checkpoint } = parseCheckpoint(text);
  const logs = policy.logs.filter(({ name }) => name === checkpoint.origin);
  if (logs.length === 0)
    throw new Rejection('other-chain', 'the checkpoint names another log than the policy');
  const isSignedByLog = hasLogSignature(crypto, note, logs, policy);
  const cosigners = [...policy.witnesses]
    .filter(([, key]) => hasSigned(crypto, note, key))
    .map(([name]) => name);
  if (!hasQuorum(policy, cosigners)) {
    const what = `${cosigners.length} witnesses of the policy have cosigned the checkpoint, which is no quorum`;
    throw rejectSigners(what, note, policy, cosigners);
  }
  if (!isSignedByLog) {
    const what = 'no log key of the policy has signed the checkpoint';
    throw rejectSigners(what, note, policy, cosigners);
  }
  return { ...checkpoint, cosigners, ...restartsOf(policy) };
}

/**
 * True if a correct orderer is among the cosigners. A policy assumes that its correct witnesses are a quorum, so one has
 * cosigned if the others are none. A policy that demands more than ours allows too few liars by that rule, so the
 * cosigners must also be a third of the orderers. Outside witnesses cosign without knowing the chain, and do not count.
 */
function hasCorrectCosigner(policy: Policy, cosigners: readonly string[]): boolean {
  const { witnesses, unsupported } = policy;
  const isOrderer = (name: string): boolean => witnesses.get(name)!.name.startsWith(namePrefix);
  const [names, counted] = [[...witnesses.keys()], cosigners.filter(isOrderer)];
  const others = [...names.filter((name) => !counted.includes(name)), ...unsupported];
  const countMin = Math.max(2, names.filter(isOrderer).length / 3);
  return counted.length >= countMin && !hasQuorum(policy, others);
}

function rejectSigners(what: string, note: Note, policy: Policy, cosigners: readonly string[]) {
  const { witnesses, unsupported } = policy;
  if (!hasQuorum(policy, witnesses.keys()))
    return new Rejection(
      'unproven',
      `the quorum of the policy needs witnesses whose type of key this verifier does not know: ${[...unsupported].join(', ')}`,
    );
  const remedy = '`verbatim get policy --for <file>` prints the policy that fits, if there is one';
  if (!hasCorrectCosigner(policy, cosigners)) {
    const causes = 'It is for other orderers, or cut off, or forged';
    return new Rejection('unproven', `${what}. ${causes}. ${remedy}`);
  }
  if (hasOtherOrderer(note, [...witnesses.values()]))
    return new Rejection('other-members', `${what}. The policy is for other orderers. ${remedy}`);
  const causes = 'Signatures were cut off, or the policy is for other orderers, and needs more';
  return new Rejection('incomplete', `${what}. ${causes}. ${remedy}`);
}

/** True if the note has a cosignature in the name of an orderer, which is by none of these keys. */
export const hasOtherOrderer = ({ text, signatures }: Note, keys: readonly NoteKey[]): boolean =>
  signatures.some(
    ({ name, id }) =>
      name.startsWith(namePrefix) &&
      !text.startsWith(`${name}\n`) &&
      !keys.some((key) => key.name === name && equalBytes(key.id, id)),
  );

/** Throws a `Rejection` if the note has an invalid signature in the name of this key. */
export function hasSigned(crypto: Crypto, { text, signatures }: Note, key: NoteKey): boolean {
  let isSigned = false;
  for (const [row, { name, id, bytes }] of signatures.entries()) {
    if (name !== key.name || !equalBytes(id, key.id)) continue;
    if (!isValidSignature(crypto, key, text, bytes)) {
      const what = `signature ${row + 1} of the checkpoint`;
      const isShort = bytes.length < signatureBytes + (key.role === 'log' ? 0 : timeBytes);
      throw isShort
        ? new InvalidText(`${what} is cut off`)
        : new Rejection('forged', `${what} is invalid`);
    }
    isSigned = true;
  }
  return isSigned;
}

function isValidSignature(crypto: Crypto, key: NoteKey, text: string, bytes: Uint8Array): boolean {
  const publicKey = crypto.publicKey(ed25519Pem(key.publicKey));
  if (publicKey === undefined) return false;
  if (key.role === 'log') return publicKey.verify(toUtf8(text), bytes);
  if (bytes.length < timeBytes) return false;
  const seconds = new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(0);
  return seconds >= 0 && publicKey.verify(cosignedBytes(text, seconds), bytes.subarray(timeBytes));
}

/**
 * `logs`: the policy's keys for the origin. The orderer that serves a checkpoint also signs it with its own key, and in
 * version 0.4 that was the only signature of the log. It counts under a policy that lists the shared key instead, because
 * each orderer has that key.
 */
function hasLogSignature(
  crypto: Crypto,
  note: Note,
  logs: readonly NoteKey[],
  { witnesses }: Policy,
): boolean {
  const origin = logs[0]!.name;
  const countSigners = (keys: readonly NoteKey[]): number =>
    keys.filter((key) => hasSigned(crypto, note, key)).length;
  const ownKeys = [...witnesses.values()]
    .filter(({ name }) => name.startsWith(ordererNamePrefix))
    .map(({ publicKey }) => noteKey(crypto.sha256, origin, 'log', publicKey));
  const isListed = (key: NoteKey) => logs.some((log) => equalBytes(log.publicKey, key.publicKey));
  const listedCount = countSigners(logs);
  const ownCount = ownKeys.some(isListed) ? 0 : countSigners(ownKeys);
  const isEarlierNote = note.signatures.filter(({ name }) => name === origin).length === 1;
  return listedCount > 0 || (isEarlierNote && ownCount > 0);
}
