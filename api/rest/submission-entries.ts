/** The transactions of a request that has data, as an orderer and the sidecar hold them before they sign anything. */
import { type Problem, problem } from '../http/errors.ts';

/** `index`: the position in the list for the key of the request, and 0 for an entry's own key. */
export type Key = { readonly text: string; readonly index: number };

/** Where a list has an entry. `index` counts from 0. `line` counts from 1, and exists only for lines of JSON. */
export type Origin = { readonly index: number; readonly line?: number };

export type Entry = {
  /** Data, or a signed envelope. */
  readonly bytes: Uint8Array;
  readonly isSigned: boolean;
  readonly key: Key | undefined;
  /** Undefined if the request is no list. */
  readonly origin: Origin | undefined;
};

/** The beginning of a sentence about an entry. */
export function subjectOf(origin: Origin | undefined): string {
  if (origin === undefined) return 'The data';
  return origin.line === undefined ? `Item ${origin.index}` : `Line ${origin.line}`;
}

/** Lets a problem of one entry say which one that is. */
export const withOrigin = (reason: Problem, origin: Origin | undefined): Problem =>
  origin === undefined
    ? reason
    : {
        ...reason,
        detail: `${subjectOf(origin)}: ${reason.detail}`,
        extensions: { ...reason.extensions, ...origin },
      };

/** `size`: of the data, or of the envelope that has been made of it. */
export const tooLargeProblem = (size: number, limit: number): Problem =>
  problem('too-large', `The transaction has at least ${size} bytes; the limit is ${limit}.`, {
    limit,
    size,
  });

/** `id`: of the transaction that has the key. */
export const keyConflictProblem = (id: string, extensions: Problem['extensions'] = {}): Problem =>
  problem(
    'idempotency-conflict',
    `Transaction ${id} was submitted with this key, and has other data.`,
    { id, ...extensions },
  );
