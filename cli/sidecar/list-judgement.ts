/**
 * Judges a list by the verified config and the verified chain, before the sidecar sends any of it. The orderers would
 * reject only the bad envelope, and order the others.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { writerNonceOf } from '../../api/formats/idempotency-keys.ts';
import { isProblem, type Problem, problem } from '../../api/http/errors.ts';
import { hasData } from '../../api/rest/idempotency.ts';
import {
  type Entry,
  type Key,
  keyConflictProblem,
  tooLargeProblem,
  withOrigin,
} from '../../api/rest/submission-entries.ts';
import { createPacer, signingCost } from '../../api/rest/submission-pace.ts';
import { rejectionProblem } from '../../api/rest/submission-responses.ts';
import { toHex } from '../../base/text.ts';
import { inParts } from '../../client/ask/joiner.ts';
import type { Reader } from '../../client/ask/reader.ts';
import { findEnvelopes } from '../../client/read/find-envelopes.ts';
import { isSignedByCreator } from '../../client/sign/create-envelope.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import {
  computeEnvelopeId,
  parseHeaders,
  payloadOf,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { batchProofsMax } from '../../proofs/proof-batch.ts';
import { findRefusal } from './channel-rules.ts';
import { sidecarCrypto } from './crypto.ts';
import { type Context, problemOfRejection } from './handler.ts';

const { sha256 } = sidecarCrypto;

/** The pause before the transactions of an earlier request are looked for again. */
const pendingPauseMs = 200;

export const unknownOutcome = (detail: string, extensions: Problem['extensions'] = {}): Problem =>
  problem('unconfirmed', detail, { ...extensions, outcome: 'unknown' });

const nonceOf = ({ text, index }: Key): Uint8Array => writerNonceOf(sha256, text, index);

export const toEnvelope = ({ bytes, isSigned, key }: Entry, { sign }: Context): Uint8Array =>
  isSigned ? bytes : sign(bytes, key && nonceOf(key));

/** An envelope for each entry. `repeats`: the rows whose envelope is the one that the chain already has. */
type Judged = {
  readonly envelopes: readonly Uint8Array[];
  readonly repeats: ReadonlySet<number>;
};

/** Signs the entries that are new. Returns a problem if any entry would be rejected. */
export async function judgeList(
  entries: readonly Entry[],
  context: Context,
  timeoutMs: number,
): Promise<Judged | Problem> {
  const { reader, signal } = context;
  // One envelope cannot be ordered in part.
  if (entries.length === 1)
    return { envelopes: [toEnvelope(entries[0]!, context)], repeats: new Set() };
  const firsts = await findRepeats(entries, context, performance.now() + timeoutMs);
  if (isProblem(firsts)) return firsts;
  const envelopes: Uint8Array[] = [];

  async function judgeBy(config: ChannelConfig, firsts: Firsts): Promise<Problem | undefined> {
    const pace = createPacer();
    for (const [row, entry] of entries.entries()) {
      signal.throwIfAborted();
      envelopes[row] ??= firsts.get(row) ?? toEnvelope(entry, context);
      // A repeat gets its first answer, even if the config in force would reject it.
      if (firsts.has(row)) continue;
      const reason = findDefect(entry, envelopes[row], config);
      if (reason !== undefined) return withOrigin(reason, entry.origin);
      await pace((entry.isSigned ? 2 : 1) * signingCost + entry.bytes.length);
    }
    return undefined;
  }

  const readConfig = (ageMsMax?: number) =>
    reader.trustedChain.withConfigs(async ({ configs }) => configs.at(-1)!, ageMsMax);
  const judged = { envelopes, repeats: new Set(firsts.keys()) };
  const recent = await readConfig();
  const reason = await judgeBy(recent, firsts);
  if (reason === undefined) return judged;
  // A config of the last second may allow the list.
  const newest = await readConfig(0);
  return newest.block === recent.block ? reason : ((await judgeBy(newest, firsts)) ?? judged);
}

/** By their rows, the envelopes that the chain has for the entries that are repeats. */
type Firsts = ReadonlyMap<number, Uint8Array>;

/** Each part is compared before the next one is read. An envelope that conflicts may be far larger than its entry. */
async function findRepeats(
  entries: readonly Entry[],
  { reader, sign }: Context,
  deadlineMs: number,
): Promise<Firsts | Problem> {
  const creator = serializedIdentity(sign.identity.msp, sign.identity.pem);
  const idOf = ({ bytes, key }: Entry): string =>
    toHex(key ? sha256(nonceOf(key), creator) : computeEnvelopeId(sha256, bytes));
  const repeatable = [...entries.entries()].filter(([, { isSigned, key }]) => isSigned || key);
  const firsts = new Map<number, Uint8Array>();
  const pace = createPacer();
  for (const part of inParts(repeatable, batchProofsMax)) {
    const ids = part.map(([, entry]) => idOf(entry));
    const found = await findSettled(reader, ids, deadlineMs);
    if ('reason' in found) return withOrigin(found.reason, part[ids.indexOf(found.id)]![1].origin);
    for (const [at, [row, entry]] of part.entries()) {
      const first = found[at];
      if (first === undefined) continue;
      const reason = findConflict(entry, ids[at]!, first);
      if (reason !== undefined) return withOrigin(reason, entry.origin);
      firsts.set(row, first);
      await pace(signingCost + first.length);
    }
  }
  return firsts;
}

/**
 * The envelopes that the chain has for these IDs, or the ID whose envelope cannot be had. One that an earlier request has
 * left in the pools can be compared only when it is certified.
 */
async function findSettled(reader: Reader, ids: readonly string[], deadlineMs: number) {
  for (;;) {
    const found = await findEnvelopes(reader, ids);
    const row = found.findIndex((each) => typeof each === 'string');
    const id = ids[row];
    if (id === undefined) return found as (Uint8Array | undefined)[];
    if (found[row] === 'pruned') {
      const detail =
        'A transaction has this ID, and cannot be compared, because its block is pruned.';
      return { id, reason: problem('pruned', detail, { id, outcome: 'unknown' }) };
    }
    if (performance.now() >= deadlineMs) {
      const detail = 'An earlier request has submitted this ID, which is not certified yet.';
      return { id, reason: unknownOutcome(detail, { id }) };
    }
    await sleep(pendingPauseMs, undefined, { signal: reader.signal });
  }
}

function findConflict(
  { bytes, isSigned }: Entry,
  id: string,
  first: Uint8Array,
): Problem | undefined {
  const data = isSigned ? parseHeaders(payloadOf(bytes))?.data : bytes;
  if (isSigned && equalBytes(bytes, first)) return undefined;
  // Under `writers=anyone`, any client can name any creator.
  if (data && hasData(first, data) && isSignedByCreator(sidecarCrypto, first)) return undefined;
  if (!isSigned) return keyConflictProblem(id);
  const detail = `Transaction ${id} has the same creator and nonce, and other data.`;
  return problem('identity-conflict', detail, { id });
}

function findDefect(
  { isSigned }: Entry,
  envelope: Uint8Array,
  config: ChannelConfig,
): Problem | undefined {
  const refusal = findRefusal(config, envelope, !isSigned);
  if (refusal === undefined) return undefined;
  const { code, detail } = refusal;
  const { envelopeBytesMax } = config.settings;
  if (!isSigned)
    return code === 'too-large'
      ? tooLargeProblem(envelope.length, envelopeBytesMax)
      : problemOfRejection(code, detail);
  const id = code === 'bad-envelope' ? undefined : toHex(computeEnvelopeId(sha256, envelope));
  return rejectionProblem({ kind: 'rejected', id, code, detail }, envelopeBytesMax);
}
