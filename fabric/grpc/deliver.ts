/**
 * Deliver: a client requests a range of blocks, gets them as they are committed, and then a status.
 * After status 200, it may send the next request on the same stream.
 */

import { createHash } from 'node:crypto';
import { accessPolicy, type FabricConfig } from '../../ledger/fabric/config.ts';
import type { SignedData } from '../../ledger/fabric/msp/msp.ts';
import { empty, equalBytes, getUint } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { isLeaderless, isServed } from '../channels/channel.ts';
import { expirationMs } from '../channels/envelope-filters.ts';
import {
  type Envelope,
  type EnvelopeHeaders,
  readEnvelope,
  readHeaders,
} from '../channels/envelope-headers.ts';
import { readSeekInfo, resolveRange, type SeekInfo } from '../channels/seek-info.ts';
import type { BlockFeed, BlockFeeds, BlockResponse } from './block-feed.ts';
import { DeliverCall, requestBytesMax } from './deliver-call.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { ServiceOptions } from './options.ts';
import { encodeDeliverStatus, malformedMessage, type Status } from './responses.ts';
import type { DeliverMetrics } from './service-metrics.ts';
import { signerDetails } from './signer-details.ts';
import type { UnreadBlocks } from './unread-blocks.ts';

type DeliverDependencies = ServiceOptions & {
  readonly feeds: BlockFeeds;
  readonly unread: UnreadBlocks;
  readonly metrics: DeliverMetrics;
};

/**
 * `clientCertificate`: with mutual TLS, the client's certificate in DER, which requests must name.
 * Otherwise undefined.
 */
export function serveDeliver(
  dependencies: DeliverDependencies,
  call: Call,
  clientCertificate: Uint8Array | undefined,
): CallHandler {
  const { log, metrics, unread } = dependencies;
  const certificateHash =
    clientCertificate && createHash('sha256').update(clientCertificate).digest();
  metrics.onStreamOpened();
  const deliverCall = new DeliverCall(call, unread, log);
  serveRequests(dependencies, deliverCall, certificateHash)
    .catch((error: Error) => {
      const { message, stack } = error;
      log({ level: 'error', message: 'Deliver request failed', why: message, stack });
      call.write(encodeDeliverStatus(503));
      call.end();
    })
    .finally(() => metrics.onStreamClosed());
  return deliverCall;
}

async function serveRequests(
  dependencies: DeliverDependencies,
  call: DeliverCall,
  certificateHash: Uint8Array | undefined,
): Promise<void> {
  for (let status: Status = 200; status === 200;) {
    const request = await call.nextRequest();
    if (request === undefined) break;
    if (request.length > requestBytesMax) {
      status = call.refuse(400, `the request has more than ${requestBytesMax} bytes`);
    } else {
      const envelope = readEnvelope(request);
      if (envelope === undefined) return call.stream.end(malformedMessage);
      status = await serveRequest(dependencies, call, certificateHash, envelope);
    }
    call.stream.write(encodeDeliverStatus(status));
  }
  call.stream.end();
}

async function serveRequest(
  dependencies: DeliverDependencies,
  call: DeliverCall,
  certificateHash: Uint8Array | undefined,
  envelope: Envelope,
): Promise<Status> {
  const { feeds, metrics, timeWindowMs, now } = dependencies;
  const headers = readHeaders(envelope.payload);
  if (typeof headers === 'string' || headers.creator === undefined)
    return call.refuse(400, 'the headers are malformed');
  if (!(Math.abs(now() - timestampMs(headers)) <= timeWindowMs))
    return call.refuse(400, 'the timestamp is outside of Authentication.TimeWindow');
  if (certificateHash !== undefined && !equalBytes(headers.tlsCertificateHash, certificateHash))
    return call.refuse(400, 'the request does not name the TLS certificate');
  const feed = feeds.find(headers.channel);
  if (feed === undefined) return 404;
  const { name } = feed.channel;
  metrics.onRequest(name);
  const status = await deliver(dependencies, call, feed, envelope, headers);
  metrics.onRequestCompleted(name, status === 200);
  return status;
}

/** NaN if there is no timestamp. */
function timestampMs({ timestamp }: EnvelopeHeaders): number {
  if (timestamp === undefined) return Number.NaN;
  return (
    getUint(timestamp, proto.Timestamp.seconds) * 1000 +
    getUint(timestamp, proto.Timestamp.nanos) / 1_000_000
  );
}

async function deliver(
  dependencies: DeliverDependencies,
  call: DeliverCall,
  feed: BlockFeed,
  { payload, signature }: Envelope,
  { data, creator: identity = empty }: EnvelopeHeaders,
): Promise<Status> {
  const { hasExpirationChecks, metrics, now } = dependencies;
  const { channel } = feed;
  const info = readSeekInfo(data);
  if (info === undefined) return call.refuse(400, 'SeekInfo is malformed');
  if (isUnavailable(feed, info)) return 503;
  const request = { data: payload, identity, signature };
  const checkReader = createReaderCheck(channel.config, request, hasExpirationChecks);
  const refuse = (status: Status, why: string): Status =>
    call.refuse(status, why, { channel: channel.name, ...signerDetails(identity) });
  const isDenied = (): boolean => {
    const why = checkReader(channel.config, now());
    if (why !== undefined) refuse(403, why);
    return why !== undefined;
  };
  if (isDenied()) return 403;
  call.stream.port.onAuthenticated();
  let range = resolveRange(info, channel.height);
  /** Once it is known, the blocks from this height on may be denied. */
  let deniedFrom: number | undefined;
  if (range === 404) {
    deniedFrom = await findDeniableHeight(feed, info);
    if (deniedFrom === undefined) return 503;
    range = resolveRange(info, deniedFrom);
    // The status is all that a peer logs. Orderers that copy the chain ask with best effort.
    if (range === 404 && typeof info.start === 'number' && !info.isBestEffort) {
      const why = `the client asks for block ${info.start}, and the chain has ${deniedFrom} blocks. A peer that does so is ahead of a restored chain: see docs/backup.md`;
      return refuse(404, why);
    }
  }
  if (typeof range === 'number') return range;
  let blocks: readonly BlockResponse[] = [];
  for (let number = range.start; ; number++) {
    while (number >= channel.height) {
      // Before the wait: a change of the channel wakes no stream that is sending a block.
      if (call.isClosed || isUnavailable(feed, info)) return 503;
      if (info.failsIfNotReady && deniedFrom === undefined) {
        deniedFrom = await findDeniableHeight(feed, info);
        if (deniedFrom === undefined) return 503;
      } else if (info.failsIfNotReady && number >= (deniedFrom as number)) return 404;
      else await call.waitFor(feed.waiting);
    }
    if (blocks.length === 0) blocks = await feed.read(number);
    const [block, ...following] = blocks;
    blocks = following;
    if (block === undefined || call.isClosed || isUnavailable(feed, info)) return 503;
    if (isDenied()) return 403;
    await call.send(info.wantsHeaders ? block.headersOnly : block.full);
    if (call.isClosed) return 503;
    metrics.onBlockSent(channel.name);
    if (number === range.stop) return 200;
  }
}

/**
 * A block that is missing here may be certified elsewhere, so this orderer asks the others before it denies
 * one. Orderers that copy the chain ask with best effort, and only want to know what this one has.
 */
async function findDeniableHeight(
  { channel }: BlockFeed,
  { isBestEffort }: SeekInfo,
): Promise<number | undefined> {
  return isBestEffort ? channel.height : channel.confirmedHeight();
}

/** True if the client should request the blocks from another orderer. */
function isUnavailable({ channel, isClosed }: BlockFeed, { isBestEffort }: SeekInfo): boolean {
  const hasFailed = channel.status === 'failed' || channel.status === 'inactive';
  return isClosed || !isServed(channel) || (!isBestEffort && (hasFailed || isLeaderless(channel)));
}

/**
 * Decides whether the client of a Deliver request may read a channel, while the request lasts.
 * The check returns undefined if the client may read the next block, else the reason.
 */
function createReaderCheck(
  firstConfig: FabricConfig,
  request: SignedData,
  hasExpirationChecks: boolean,
): (config: FabricConfig, nowMs: number) => string | undefined {
  const expiresAtMs = hasExpirationChecks ? expirationMs(firstConfig, request.identity) : Infinity;
  /** Of the config under which the policy was evaluated last. */
  let sequence = -1;
  return (config, nowMs) => {
    if (nowMs > expiresAtMs) return 'deliver client identity expired';
    if (config.sequence === sequence) return undefined;
    const policy = accessPolicy(config, 'Readers');
    const reason = config.evaluate(policy, [request]);
    if (reason === undefined) sequence = config.sequence;
    return reason;
  };
}
