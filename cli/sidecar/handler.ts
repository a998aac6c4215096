/** What the handlers of the sidecar share. */
import type { FastifyRequest } from 'fastify';
import { type Problem, type ProblemCode, problem, problems } from '../../api/http/errors.ts';
import type { HandlerResult } from '../../api/http/responses.ts';
import { ParsedBlock } from '../../api/rest/block-cache.ts';
import type { Reader } from '../../client/ask/reader.ts';
import type { Client } from '../../client/client.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import { VerificationError } from '../../client/light/source.ts';
import { hasUnknownOutcome, ProblemError, ResponseError } from '../../client/transport/request.ts';
import type { ProvedBlock } from '../../client/verify/current-chain.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { WriterSigner } from '../client/envelopes.ts';

export type Context = {
  /** It has `trust`, and no `onDoubt`. */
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
  return new ParsedBlock(nodeCrypto.sha256, head, bytes, envelopes);
}

/** A later version of the orderers may have further codes. */
export const knownCode = (code: string): ProblemCode =>
  Object.hasOwn(problems, code) ? (code as ProblemCode) : 'unconfirmed';

/** The problem for an error of the client. Throws an error that is a bug. */
export function problemOf(error: unknown): Problem {
  if (error instanceof AbandonedBlockError) return problem('history-replaced', error.message);
  const outcome = hasUnknownOutcome(error) ? { outcome: 'unknown' } : {};
  if (error instanceof ProblemError) {
    const { type, title, status, instance, code, detail, ...extensions } = error.problem;
    const source = code === 'no-credentials' ? 'The orderers refuse the sidecar. ' : '';
    return problem(knownCode(code), source + detail, { ...extensions, ...outcome });
  }
  if (
    error instanceof AggregateError ||
    error instanceof ResponseError ||
    error instanceof VerificationError
  )
    return problem('unconfirmed', `The sidecar has no verified answer: ${error.message}.`, outcome);
  throw error;
}
