/** What the resources of the participation API share: the query of a request, and the forms of an answer. */
import type { IncomingMessage } from 'node:http';

export type Answer = {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** An encoded block, or a value to send as JSON. */
  readonly body?: unknown;
};

/** How a resource answers each method that it has. */
export type Methods = Readonly<
  Record<string, (request: IncomingMessage) => Answer | Promise<Answer>>
>;

export const answerWith = (body: unknown): Answer => ({
  status: 200,
  headers: { 'Cache-Control': 'no-store' },
  body,
});

export const queryOf = ({ url = '' }: IncomingMessage) => new URLSearchParams(url.split('?')[1]);

/** An answer other than success. */
export class ApiError extends Error {
  readonly status: number;
  /** The methods that are possible instead. */
  readonly allow: readonly string[];

  constructor(status: number, message: string, allow: readonly string[] = []) {
    super(message);
    this.status = status;
    this.allow = allow;
  }
}
