/** Limits of the REST interface. Exceeding one has a documented response. Tests set them low. */
import { descriptorsMax } from '../limits/descriptors.ts';

export type Limits = {
  /** Size of one request body. */
  readonly bodyBytesMax: number;
  /** Total size of all incomplete request bodies. */
  readonly unfinishedBodyBytesMax: number;
  /**
   * Total size of all responses that clients have not read. Above it, the oldest connections are
   * closed.
   */
  readonly unreadResponseBytesMax: number;
  /** Responses of several megabytes that are built at a time. */
  readonly largeResponsesMax: number;
  /** Transactions in one list. */
  readonly itemsMax: number;
  readonly headerBytesMax: number;
  /** From the start of the connection or request to its last header. Above it: 408. */
  readonly headersTimeoutMs: number;
  /** From the start of the request to the last byte of its body. Above it: 408. */
  readonly requestTimeoutMs: number;
  /** How often the two timeouts above are checked. */
  readonly timeoutCheckIntervalMs: number;
  /**
   * How long an idle connection stays open: longer than the idle timeout of common load balancers
   * (60 s).
   */
  readonly keepAliveTimeoutMs: number;
  readonly connectionsMax: number;
  /**
   * Requests that wait for a height. The orderer itself limits those that wait for a transaction.
   */
  readonly waitersMax: number;
  readonly streamsMax: number;
  /** A stream without new blocks sends a comment at this interval. */
  readonly heartbeatIntervalMs: number;
  /**
   * A stream ends, with the number of the next block, when its client has read nothing for this
   * time.
   */
  readonly slowReaderTimeoutMs: number;
  /** Size of the cache of parsed blocks, per channel. */
  readonly blockCacheBytesMax: number;
  /** Time between the start of the shutdown and the closing of connections that are still busy. */
  readonly shutdownTimeoutMs: number;
};

export const defaultLimits: Limits = {
  bodyBytesMax: 32 << 20,
  unfinishedBodyBytesMax: 256 << 20,
  unreadResponseBytesMax: 256 << 20,
  largeResponsesMax: 8,
  itemsMax: 10_000,
  headerBytesMax: 16 << 10,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  timeoutCheckIntervalMs: 1_000,
  keepAliveTimeoutMs: 65_000,
  connectionsMax: Math.min(10_000, Math.floor(descriptorsMax / 2)),
  waitersMax: 10_000,
  streamsMax: 1_000,
  heartbeatIntervalMs: 15_000,
  slowReaderTimeoutMs: 30_000,
  blockCacheBytesMax: 16 << 20,
  shutdownTimeoutMs: 1_000,
};
