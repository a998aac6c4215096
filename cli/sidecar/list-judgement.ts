/**
 * Judges a list by the verified config and the verified chain, before the sidecar sends any of it. The orderers would
 * reject only the bad envelope, and order the others.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Problem, problem } from '../../api/http/errors.ts';
import { hasData } from '../../api/rest/idempotency.ts';
import {
  type Entry,
  keyConflictProblem,
  tooLargeProblem,
  withOrigin,
} from '../../api/rest/submission-entries.ts';
import { createPacer, signingCost } from '../../api/rest/submission-pace.ts';
import { rejectionProblem } from '../../api/rest/submission-responses.ts';
import { toHex } from '../../base/text.ts';
import type { Reader } from '../../client/ask/reader.ts';
import { findEnvelopes } from '../../client/read/find-envelopes.ts';
import { decodeEnvelope, isSignedByCreator } from '../../client/sign/create-envelope.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { findRefusal } from './channel-rules.ts';
import { type Context, problemOfRejection } from './handler.ts';

const { sha256 } = fastestCrypto;

/** The pause before the transactions of an earlier request are looked for again. */
const pendingPauseMs = 200;

export const unknownOutcome = (detail: string, extensions: Problem['extensions'] = {}): Problem =>
  problem('unconfirmed', detail, { ...extensions, outcome: 'unknown' });

/**
 * `envelopes`: one for each entry. Returns the problem of the first entry that would be rejected, or else by their rows
 * the envelopes that the chain has for the entries that are repeats.
 */
export async function judgeList(
  entries: readonly Entry[],
  envelopes: readonly Uint8Array[],
  { reader, signal }: Context,
  timeoutMs: number,
): Promise<ReadonlyMap<number, Uint8Array> | Problem> {
  // One envelope cannot be ordered in part.
  if (entries.length === 1) return new Map();
  const rows = [...entries.keys()];
  const repeatable = rows.filter((row) => entries[row]!.isSigned || entries[row]!.key);
  const ids = repeatable.map((row) => toHex(computeEnvelopeId(sha256, envelopes[row]!)));
  const found = await findSettled(reader.withSignal(signal), ids, timeoutMs);
  if ('reason' in found)
    return withOrigin(found.reason, entries[repeatable[ids.indexOf(found.id)]!]!.origin);
  const firsts = new Map(repeatable.flatMap((row, at) => (found[at] ? [[row, found[at]]] : [])));

  async function judgeBy(config: ChannelConfig): Promise<Problem | undefined> {
    const pace = createPacer();
    for (const [row, entry] of entries.entries()) {
      signal.throwIfAborted();
      const [envelope, first] = [envelopes[row]!, firsts.get(row)];
      // A repeat gets its first answer, even if the config in force would reject it.
      const reason = first ? findConflict(entry, first) : findDefect(entry, envelope, config);
      if (reason !== undefined) return withOrigin(reason, entry.origin);
      await pace(entry.isSigned || first ? 2 * signingCost + envelope.length : 0);
    }
    return undefined;
  }

  const readConfig = (ageMsMax?: number) =>
    reader.trustedChain.withConfigs(async ({ configs }) => configs.at(-1)!, ageMsMax);
  const recent = await readConfig();
  const reason = await judgeBy(recent);
  if (reason === undefined) return firsts;
  // A config of the last second may allow the list.
  const newest = await readConfig(0);
  return newest.block === recent.block ? reason : ((await judgeBy(newest)) ?? firsts);
}

/**
 * The envelopes that the chain has for these IDs, or the ID whose envelope cannot be had. One that an earlier request has
 * left in the pools can be compared only when it is certified.
 */
async function findSettled(reader: Reader, ids: readonly string[], timeoutMs: number) {
  const deadlineMs = performance.now() + timeoutMs;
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

function findConflict({ bytes, isSigned }: Entry, first: Uint8Array): Problem | undefined {
  const { id, data } = decodeEnvelope(first);
  const isSame = isSigned ? hasData(bytes, data) : equalBytes(bytes, data);
  // Under `writers=anyone`, any client can name any creator.
  const isGenuine = () => isSignedByCreator(fastestCrypto, first);
  if (isSame && ((isSigned && equalBytes(bytes, first)) || isGenuine())) return undefined;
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
