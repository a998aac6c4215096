/**
 * The life of a request at the sidecar: it takes its share of the budget, waits for a turn if it reads, and works until it
 * is answered or its client leaves.
 */
import type { ServerResponse } from 'node:http';
import type { FastifyRequest } from 'fastify';
import pLimit, { type LimitFunction } from 'p-limit';
import { isProblem, type Problem, problems } from '../../api/http/errors.ts';
import {
  envelopesType,
  jsonlType,
  jsonType,
  mediaTypeOf,
  ndjsonType,
} from '../../api/http/media-types.ts';
import type { HandlerResult } from '../../api/http/responses.ts';
import { countItems } from '../../ledger/envelope.ts';
import { type Budget, costs } from './budget.ts';
import { problemOf } from './handler.ts';
import type { OutageLog } from './outage-log.ts';

/** Undefined if the client has left. */
type Result = HandlerResult | undefined;
type Work = (signal: AbortSignal) => Promise<HandlerResult>;

/** The size of an answer is unknown beforehand, so each read takes a fixed amount, and only some run at a time. */
type Lane = { readonly bytes: number; readonly inTurn: LimitFunction };

/** A read that has waited for longer is refused when its turn comes. */
const turnWaitMsMax = 10_000;
/** A request that allows less time for its answer says nothing about the orderers if it gets none. */
const patientSecondsMin = 5;

export class Requests {
  readonly #budget: Budget;
  readonly #outages: OutageLog;
  readonly #lanes: { readonly small: Lane; readonly large: Lane };
  /** The responses whose handler runs. It holds their memory until it ends, also if their client has left. */
  readonly #working = new Map<ServerResponse, AbortController>();

  constructor(budget: Budget, outages: OutageLog) {
    const laneOf = (bytes: number, share: number): Lane => ({
      bytes,
      inTurn: pLimit(Math.max(1, Math.floor((share * budget.bytesMax) / bytes))),
    });
    this.#budget = budget;
    this.#outages = outages;
    this.#lanes = { small: laneOf(costs.readBytes, 1 / 4), large: laneOf(costs.pageBytes, 3 / 8) };
  }

  /** Takes room for a body that is announced, or has grown to this size. */
  holdBody(response: ServerResponse, bytes: number): Problem | undefined {
    return response.destroyed ? undefined : this.#hold(response, costs.bodyFactor * bytes);
  }

  /** Call it for each response that has closed. */
  onClose(response: ServerResponse): void {
    const controller = this.#working.get(response);
    if (controller === undefined) this.#budget.release(response);
    else controller.abort();
  }

  async serve(request: FastifyRequest, isLarge: boolean, work: Work): Promise<Result> {
    const { response } = request;
    if (response.destroyed) return undefined;
    const isWrite = request.method === 'POST';
    const refusal = this.#hold(response, isWrite ? costOfBody(request) : 0);
    if (refusal !== undefined) return refusal;
    const controller = new AbortController();
    const { signal } = controller;
    this.#working.set(response, controller);
    try {
      const lane = this.#lanes[isLarge ? 'large' : 'small'];
      const result = await (isWrite ? work(signal) : this.#read(response, lane, work, signal));
      if (isProblem(result)) this.#onProblem(request, result);
      else if (result?.kind === 'stream') response.once('close', () => controller.abort());
      return result;
    } catch (error) {
      if (signal.aborted) return undefined;
      const failure = problemOf(error);
      this.#onProblem(request, failure);
      return failure;
    } finally {
      this.#working.delete(response);
      // From here on, what its client has not read counts instead.
      if (signal.aborted) this.#budget.release(response);
      else this.#hold(response, 0);
    }
  }

  #read(response: ServerResponse, lane: Lane, work: Work, signal: AbortSignal): Promise<Result> {
    const lateMs = performance.now() + turnWaitMsMax;
    return lane.inTurn(async () => {
      if (signal.aborted) return undefined;
      if (performance.now() > lateMs) return this.#budget.fullProblem;
      const refusal = this.#budget.hold(response, costs.requestBytes + lane.bytes);
      return refusal ?? work(signal).finally(() => this.#hold(response, 0));
    });
  }

  #hold(response: ServerResponse, bytes: number): Problem | undefined {
    const refusal = this.#budget.hold(response, costs.requestBytes + bytes);
    if (refusal !== undefined) this.#outages.onFailedRequest(refusal);
    return refusal;
  }

  #onProblem({ query }: FastifyRequest, failure: Problem): void {
    if (problems[failure.code].status !== 503) return;
    const { timeout = patientSecondsMin } = query as { readonly timeout?: number };
    if (failure.code !== 'unconfirmed' || timeout >= patientSecondsMin)
      this.#outages.onFailedRequest(failure);
  }
}

/** A few kilobytes can have thousands of items, each of which gets an envelope and a result. */
function costOfBody({ body, headers, server }: FastifyRequest): number {
  const bytes = (body as Uint8Array | undefined) ?? new Uint8Array();
  const count = countItemsAtMost(
    bytes,
    mediaTypeOf(headers['content-type']),
    server.api.limits.itemsMax,
  );
  return costs.bodyFactor * bytes.length + costs.itemBytes * count;
}

const [lineFeed, comma, bracket] = Buffer.from('\n,[');

/** The body is not parsed for this, so the result may be too high. */
function countItemsAtMost(body: Uint8Array, type: string, countMax: number): number {
  if (type === envelopesType) return countItems(body, countMax);
  const isLines = type === ndjsonType || type === jsonlType;
  if (!isLines && !(type === jsonType && body.includes(bracket!))) return 1;
  const separator = isLines ? lineFeed! : comma!;
  let count = 1;
  for (let at = body.indexOf(separator); at >= 0 && count < countMax; count++)
    at = body.indexOf(separator, at + 1);
  return count;
}
