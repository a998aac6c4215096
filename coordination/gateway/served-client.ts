/** What the parts of a gateway know of a client's connection. `connection.ts` implements it. */
import type { Socket } from 'node:net';
import type { Identity } from '../wire/protocol.ts';
import type { LimitName, LoggedClient } from './limit-log.ts';

export type ServedClient = LoggedClient & {
  readonly socket: Socket;
  /** The address to which limits apply. */
  readonly network: string;
  readonly identities: readonly Identity[];
  /** The timeout of its session. */
  readonly timeoutMs: number;
  /** When the client last sent a request, or got a result that it had to wait for. */
  readonly heardAtMs: number;
  readonly bufferedBytes: number;
  readonly isClosed: boolean;
  onOpened(session: number, response: Uint8Array): void;
  /** `frame` has its length. */
  sendEvent(frame: Uint8Array): void;
  /** Closes the connection after the replies so far, and these bytes. */
  end(last?: Uint8Array): void;
  close(reason: string): void;
  /** Frees its buffers and its watches before it returns. */
  closeAtLimit(limit: LimitName): void;
};
