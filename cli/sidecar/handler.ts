/** What the handlers of the sidecar share. */
import type { FastifyRequest } from 'fastify';
import { type Problem, type ProblemCode, problem, problems } from '../../api/http/errors.ts';
import type { HandlerResult } from '../../api/http/responses.ts';
import { ParsedBlock } from '../../api/rest/block-cache.ts';
import { Failure } from '../../base/failure.ts';
import type { Reader } from '../../client/ask/reader.ts';
import type { Client } from '../../client/client.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import { VerificationError } from '../../client/light/source.ts';
import {
  hasUnknownOutcome,
  ProblemError,
  ResponseError,
  reasonOf,
} from '../../client/transport/request.ts';
import type { ProvedBlock } from '../../client/verify/current-chain.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import type { WriterSigner } from '../client/envelopes.ts';

export type Context = {
  /** It has `trust`. */
  readonly client: Client;
  readonly reader: Reader;
  readonly sign: WriterSigner;
  /** Aborts when the application has disconnected. */
  readonly signal: AbortSignal;
};

/** The schema of the orderers' route has checked the query and the parameters. */
export type Handler<Query = object> = (
  request: FastifyRequest & {
    readonly query: Query;
    readonly params: { id: string; block: string };
  },
  context: Context,
) => Promise<HandlerResult>;

/** The form from which an orderer makes its JSON, so that the sidecar writes the same. */
export function toParsedBlock({ header, bytes, envelopes }: ProvedBlock): ParsedBlock {
  const sizes = { count: envelopes.length, size: bytes.length };
  const head = { number: Number(header.number), header, ...sizes, lastConfig: 0, etagPrefix: '' };
  return new ParsedBlock(fastestCrypto.sha256, head, bytes, envelopes);
}

/** A later version of the orderers may have further codes. */
export const knownCode = (code: string): ProblemCode =>
  Object.hasOwn(problems, code) ? (code as ProblemCode) : 'unconfirmed';

/** With these statuses, the orderers judge what the application has asked for. */
const verdictStatuses: ReadonlySet<number> = new Set([400, 404, 409, 410, 413, 422]);
/** These have such a status, but the sidecar has chosen the URL and the form of the request. */
const ownMistakes: ReadonlySet<string> = new Set([
  'malformed-request',
  'not-found',
  'no-such-channel',
]);

/**
 * The problem for a rejection by the orderers. What concerns the sidecar itself, such as its credentials, its key or its
 * rate, is a 503: after a 401 or a 403, a shipper would discard its batch.
 */
export function problemOfRejection(
  code: string,
  detail: string,
  extensions: Problem['extensions'] = {},
): Problem {
  const known = knownCode(code);
  const { status } = problems[known];
  if (status === 503 || (verdictStatuses.has(status) && !ownMistakes.has(code)))
    return problem(known, detail, extensions);
  const own = status < 500 ? 'sidecar-refused' : 'unconfirmed';
  const { outcome, id } = extensions;
  return problem(own, `The orderers refuse the sidecar (${code}). ${detail}`, { outcome, id });
}

/** The problem for an error of the client. Throws an error that is a bug. */
export function problemOf(error: unknown): Problem {
  if (error instanceof AbandonedBlockError) return problem('history-replaced', error.message);
  const outcome = hasUnknownOutcome(error) ? { outcome: 'unknown' } : {};
  if (error instanceof ProblemError) {
    const { type, title, status, instance, code, detail, ...extensions } = error.problem;
    return problemOfRejection(code, detail, { ...extensions, ...outcome });
  }
  if (error instanceof Failure) return problem('sidecar-refused', error.message, outcome);
  if (!isOfOrderers(error)) throw error;
  return problem('unconfirmed', `The sidecar has no verified answer: ${reasonOf(error)}.`, outcome);
}

/** The last two are the errors of a connection: the time has run out, or `fetch` names a cause. */
const isOfOrderers = (error: unknown): boolean =>
  error instanceof AggregateError ||
  error instanceof ResponseError ||
  error instanceof VerificationError ||
  (error instanceof DOMException && error.name === 'TimeoutError') ||
  (error instanceof TypeError && error.cause !== undefined);
