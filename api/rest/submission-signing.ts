/**
 * Lets an orderer sign and submit the entries of a request. It judges all of them first, so that a list with a bad
 * entry has nothing ordered.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeList } from '../../ledger/envelope.ts';
import { ordererNonceOf } from '../formats/idempotency-keys.ts';
import type { TransactionStage } from '../formats/json-types.ts';
import { isProblem, type Problem, problem } from '../http/errors.ts';
import type { CancelSignal, ChannelPort } from '../port.ts';
import type { ChannelContext } from './channel-contexts.ts';
import type { Api } from './context.ts';
import { createFirstFinder } from './idempotency.ts';
import { type Entry, tooLargeProblem, withOrigin } from './submission-entries.ts';
import { createPacer, signingCost, workInTurns } from './submission-pace.ts';
import { submitDistinct } from './submission-repeats.ts';
import { type Outcome, outcomeOf } from './submission-responses.ts';

export type SigningRequest = {
  readonly channel: ChannelContext;
  /** The name of the client. */
  readonly client: string | undefined;
  /** The size limit under which the body was read. */
  readonly envelopeBytesMax: number;
  readonly wait: TransactionStage;
  readonly timeoutMs: number;
  readonly signal: CancelSignal;
};

/** An envelope that is to be submitted, or what has become of its entry. */
type State = Uint8Array | Outcome;

/** The pause before the rest of a list is offered to a full pool again. */
const poolPauseMs = 20;

const notSigningProblem = problem(
  'not-a-writer',
  'This orderer does not sign for clients: send a signed envelope, or set `api.signForClients`.',
);

export function signData(
  port: ChannelPort,
  data: Uint8Array,
  limit: number,
  nonce?: Uint8Array,
): Uint8Array | Problem {
  // This comes before signing, which reads the data twice.
  if (data.length > limit) return tooLargeProblem(data.length, limit);
  const envelope = port.signForClient(data, nonce);
  if (envelope === undefined) return notSigningProblem;
  return envelope.length > limit ? tooLargeProblem(envelope.length, limit) : envelope;
}

/** Returns an outcome for each entry, or a problem if nothing has been submitted. */
export function submitEntries(
  api: Api,
  allEntries: readonly Entry[],
  { channel, client, envelopeBytesMax, wait, timeoutMs, signal }: SigningRequest,
): Promise<readonly Outcome[] | Problem> {
  const { port } = channel;
  const { sha256 } = api.crypto;
  const deadlineMs = performance.now() + timeoutMs;
  const remainingMs = (): number => Math.max(0, deadlineMs - performance.now());
  const findFirst = createFirstFinder(api, channel, remainingMs, signal);

  /** A repeat gets its first answer, even under a lower size limit. */
  async function prepare({ bytes, isSigned, key }: Entry): Promise<State> {
    if (isSigned) return bytes;
    const nonce = key && ordererNonceOf(sha256, client, key.text, key.index);
    const first = nonce && (await findFirst(nonce, bytes));
    return first ?? signData(port, bytes, envelopeBytesMax, nonce);
  }

  async function prepareAll(entries: readonly Entry[]): Promise<State[] | Problem> {
    const states: State[] = [];
    const pace = createPacer();
    for (const entry of entries) {
      const state = await prepare(entry);
      if (isProblem(state)) return withOrigin(state, entry.origin);
      states.push(state);
      await pace(signingCost + entry.bytes.length);
    }
    return states;
  }

  /** Returns the outcomes of the envelopes among these states, by their rows. */
  async function send(states: readonly State[], isTrial = false): Promise<Map<number, Outcome>> {
    const rows = [...states.keys()].filter((row) => states[row] instanceof Uint8Array);
    if (rows.length === 0) return new Map();
    const list = encodeList(rows.map((row) => states[row] as Uint8Array));
    const options = {
      wait: isTrial ? 'admitted' : wait,
      timeoutMs: remainingMs(),
      signal,
      isTrial,
    } as const;
    const result = (await port.submit(list, options))!;
    return new Map(rows.map((row, at) => [row, outcomeOf(result.item(at), envelopeBytesMax)]));
  }

  /** What this orderer has signed passes or fails together. The envelopes of clients need a trial. */
  async function tryOut(entries: readonly Entry[], states: readonly State[]) {
    if (!entries.some(({ isSigned }) => isSigned)) return undefined;
    for (const [row, outcome] of await send(states, true)) {
      if (isProblem(outcome) && !isOvertaken(entries[row]!, outcome))
        return withOrigin(outcome, entries[row]!.origin);
    }
    return undefined;
  }

  /**
   * Once a part of a list is accepted, the rest waits for room in the pool. Otherwise a list that is larger than the
   * pool would never succeed, and each repeat without keys would double its beginning.
   */
  async function sendAll(entries: readonly Entry[], states: State[]): Promise<Outcome[]> {
    const overtakenRows = new Set<number>();
    let hasBegun = false;
    while (states.some((state) => state instanceof Uint8Array)) {
      const outcomes = await send(states);
      const all = [...outcomes.values()];
      hasBegun ||= all.some((outcome) => !isProblem(outcome));
      const mayWait = hasBegun && remainingMs() > 0 && !signal.aborted;
      for (const [row, outcome] of outcomes) {
        if (isOvertaken(entries[row]!, outcome) && !overtakenRows.has(row)) {
          overtakenRows.add(row);
          states[row] = await prepare(entries[row]!);
        } else if (!mayWait || !lacksRoom(outcome)) states[row] = outcome;
      }
      if (mayWait && all.some(lacksRoom)) await sleep(poolPauseMs);
    }
    return states as Outcome[];
  }

  return submitDistinct(sha256, allEntries, { channel: port, client }, async (entries, busy) => {
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
    const states = await workInTurns(bytes, api.limits.decodingBytesMax, () => prepareAll(entries));
    if (isProblem(states)) return states;
    return (await tryOut(entries, states)) ?? busy ?? sendAll(entries, states);
  });
}

/**
 * A concurrent request with the same key has signed another envelope, with its own time. Admission accepts only the
 * first one, which a second look-up finds.
 */
const isOvertaken = ({ key }: Entry, outcome: Outcome): boolean =>
  key !== undefined && isProblem(outcome) && outcome.code === 'identity-conflict';

const lacksRoom = (outcome: Outcome): boolean =>
  isProblem(outcome) && (outcome.code === 'pool-full' || outcome.code === 'too-many-waiters');
