/** Limits of the REST interface. Exceeding one has a documented response. Tests set them low. */
import { budget } from '../../base/limits/budget.ts';
import { descriptorsMax } from '../../base/limits/descriptors.ts';

export type Limits = Readonly<typeof defaultLimits>;

export const defaultLimits = {
  /** Size of one request body, both as it is sent and when it is inflated. */
  bodyBytesMax: 32 << 20,
  /** Total size of all incomplete request bodies. */
  unfinishedBodyBytesMax: budget.clientBufferBytes,
  /** Total size of the JSON bodies that are decoded, or wait for a turn. Each takes about three times its size. */
  decodingBytesMax: Math.floor(budget.clientBufferBytes / 2),
  /** Compressed bodies that wait to be inflated. */
  inflationsMax: 256,
  /** Total size of the compressed bodies, and of what they give, from which on no further one is inflated. */
  inflatedBytesMax: Math.floor(budget.clientBufferBytes / 2),
  /**
   * Total size of all responses that clients have not read. Above it, the oldest connections are
   * closed.
   */
  unreadResponseBytesMax: budget.clientBufferBytes,
  /** Responses of several megabytes that are built at a time. */
  largeResponsesMax: 8,
  /** Transactions in one list. */
  itemsMax: 10_000,
  headerBytesMax: 16 << 10,
  /** From the start of the connection or request to its last header. Above it: 408. */
  headersTimeoutMs: 10_000,
  /** From the start of the request to the last byte of its body. Above it: 408. */
  requestTimeoutMs: 60_000,
  /** How often the two timeouts above are checked. */
  timeoutCheckIntervalMs: 1_000,
  /**
   * How long an idle connection stays open: longer than the idle timeout of common load balancers
   * (60 s).
   */
  keepAliveTimeoutMs: 65_000,
  connectionsMax: Math.min(10_000, Math.floor(descriptorsMax / 2)),
  /**
   * Requests that wait for a height. The orderer itself limits those that wait for a transaction.
   */
  waitersMax: 10_000,
  streamsMax: 1_000,
  /** A stream without new blocks sends a comment at this interval. */
  heartbeatIntervalMs: 15_000,
  /**
   * A stream ends, with the number of the next block, when its client has read nothing for this
   * time.
   */
  slowReaderTimeoutMs: 30_000,
  /** Size of the cache of parsed blocks, per channel. */
  blockCacheBytesMax: 16 << 20,
  /** Time between the start of the shutdown and the closing of connections that are still busy. */
  shutdownTimeoutMs: 1_000,
};
