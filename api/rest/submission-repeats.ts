/**
 * Finds the entries of a list that name the same transaction as another entry, in this list or in one that is under
 * way in this process. Neither the chain nor a pool shows these, and a conflict must be known before anything is sent.
 */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import { type Entry, type Key, subjectOf, withOrigin } from './submission-entries.ts';
import { createPacer } from './submission-pace.ts';
import type { Outcome } from './submission-responses.ts';
import { hex } from './text.ts';

export type KeyScope = {
  /** The lists with the same object go to the same channel. */
  readonly channel: object;
  /** Each client has its own keys. */
  readonly client: string | undefined;
};

/** `busy`: another list under way has other data for a key. This one must not be sent, but may be rejected for good. */
type SubmitDistinct = (
  entries: readonly Entry[],
  busy: Problem | undefined,
) => Promise<readonly Outcome[] | Problem>;

/** A key stays here as long as a request has it, and that request holds the data anyway. */
type KeysInUse = Map<string, { readonly data: Uint8Array; userCount: number }>;
const keysByChannel = new WeakMap<object, KeysInUse>();

/** Hashing the head of an envelope costs as much as decoding this number of bytes. */
const namingCost = 1 << 10;

const nameOf = ({ text, index }: Key, client: string | undefined): string =>
  `${index} ${text} ${client ?? ''}`;

/** Calls `submit` with each transaction once. An entry that repeats an earlier one gets the same outcome. */
export async function submitDistinct(
  sha256: Crypto['sha256'],
  entries: readonly Entry[],
  { channel, client }: KeyScope,
  submit: SubmitDistinct,
): Promise<readonly Outcome[] | Problem> {
  if (entries.length === 1) return submit(entries, undefined);
  const distinct: Entry[] = [];
  const rowsByName = new Map<string, number>();
  const rows: number[] = [];
  const pace = createPacer();
  for (const entry of entries) {
    const { bytes, isSigned, key } = entry;
    const name = isSigned ? hex(computeEnvelopeId(sha256, bytes)) : key && nameOf(key, client);
    const row = (name === undefined ? undefined : rowsByName.get(name)) ?? distinct.push(entry) - 1;
    const first = distinct[row]!;
    if (first !== entry && !equalBytes(first.bytes, bytes)) return conflictInList(entry, first);
    if (name !== undefined) rowsByName.set(name, row);
    rows.push(row);
    await pace(namingCost);
  }
  const keysInUse = keysByChannel.getOrInsertComputed(channel, () => new Map());
  const keyed = distinct.flatMap((entry) =>
    entry.key === undefined ? [] : [{ name: nameOf(entry.key, client), entry }],
  );
  const rival = keyed.find(({ name, entry }) => {
    const other = keysInUse.get(name);
    return other !== undefined && !equalBytes(other.data, entry.bytes);
  });
  const held = rival === undefined ? keyed : [];
  for (const { name, entry } of held)
    keysInUse.getOrInsert(name, { data: entry.bytes, userCount: 0 }).userCount++;
  try {
    const outcomes = await submit(distinct, rival && withOrigin(keyInUse, rival.entry.origin));
    return isProblem(outcomes) ? outcomes : rows.map((row) => outcomes[row]!);
  } finally {
    for (const { name } of held) if (--keysInUse.get(name)!.userCount === 0) keysInUse.delete(name);
  }
}

const keyInUse = problem('key-in-use', 'Another list under way has other data for this key.');

function conflictInList({ isSigned, origin }: Entry, first: Entry): Problem {
  const subject = subjectOf(first.origin);
  const reason = isSigned
    ? problem('identity-conflict', `${subject} has the same creator and nonce, and other bytes.`)
    : problem('idempotency-conflict', `${subject} has the same key, and other data.`);
  return withOrigin(reason, origin);
}
