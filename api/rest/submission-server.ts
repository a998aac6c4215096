/**
 * Takes in connections before Node's HTTP server, and serves their submissions as long as these have
 * the simplest form (`submission-connection.ts`).
 */
import type { Socket } from 'node:net';
import { rejectOnSocket } from '../http/http-server.ts';
import type { Limits } from '../http/limits.ts';
import { parseSimpleHead } from '../http/simple-head.ts';
import { type Submission, SubmissionConnection } from '../http/submission-connection.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { PreparedRoute } from './route.ts';

/** A client repeats its head, but for the length of the body. */
const cachedHeadsMax = 1_000;
/** Incomplete bodies may take this share of `unfinishedBodyBytesMax` here, for a second at most. */
const bodyBudgetShare = 1 / 8;

export class SubmissionServer {
  readonly #route: PreparedRoute;
  readonly #dispatcher: Dispatcher;
  readonly #nextId: () => string;
  readonly #limits: Limits;
  readonly #submissions = new Map<string, Submission>();
  readonly #connections = new Set<SubmissionConnection>();
  readonly #bodyBudget: { bytes: number };
  #isClosing = false;

  constructor(route: PreparedRoute, dispatcher: Dispatcher, limits: Limits, nextId: () => string) {
    this.#route = route;
    this.#dispatcher = dispatcher;
    this.#limits = limits;
    this.#nextId = nextId;
    this.#bodyBudget = { bytes: bodyBudgetShare * limits.unfinishedBodyBytesMax };
  }

  /** `serveByNode` gets the connection when a request has another form. */
  accept(socket: Socket, serveByNode: (socket: Socket) => void): void {
    const forget = (): void => void this.#connections.delete(connection);
    const connection = new SubmissionConnection(socket, {
      limits: this.#limits,
      responseBuffers: this.#dispatcher.responseBuffers,
      bodyBudget: this.#bodyBudget,
      findSubmission: (head) => this.#findSubmission(head),
      handOver: () => {
        socket.off('close', forget);
        forget();
        serveByNode(socket);
      },
      rejectIncomplete: () => rejectOnSocket(new Error('incomplete'), socket, this.#nextId()),
    });
    this.#connections.add(connection);
    socket.once('close', forget);
  }

  /** Ends each connection after the response that is due. */
  close(): void {
    this.#isClosing = true;
    for (const connection of this.#connections) connection.end();
  }

  #findSubmission(text: string): Submission | undefined {
    const cached = this.#submissions.get(text);
    if (cached !== undefined || this.#isClosing) return cached;
    const head = parseSimpleHead(text);
    const [path] = head?.url.split('?', 1) ?? [];
    if (head === undefined || path !== `/v1${this.#route.route.path}`) return undefined;
    if (head.contentLength > this.#limits.bodyBytesMax) return undefined;
    const respond = this.#dispatcher.prepareBodies(this.#route, head);
    if (respond === undefined) return undefined;
    const submission: Submission = {
      contentLength: head.contentLength,
      respond: (socket, body, signal) => respond(this.#nextId(), socket, body, signal),
    };
    if (this.#submissions.size >= cachedHeadsMax) this.#submissions.clear();
    this.#submissions.set(text, submission);
    return submission;
  }
}
