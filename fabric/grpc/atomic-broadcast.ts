/** The service orderer.AtomicBroadcast, with what its calls share. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { oncePerObject } from '../../base/per-object.ts';
import { BlockFeeds } from './block-feed.ts';
import { BroadcastCall, type LimitRate } from './broadcast.ts';
import { serveDeliver } from './deliver.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { GrpcLimits, GrpcServerOptions } from './options.ts';
import { RateLimiter } from './rate-limiter.ts';
import { RecentEnvelopes } from './recent-envelopes.ts';
import { createBroadcastMetrics, createDeliverMetrics } from './service-metrics.ts';
import { UnreadBlocks } from './unread-blocks.ts';

export type AtomicBroadcast = ReturnType<typeof createAtomicBroadcast>;

export function createAtomicBroadcast(
  options: GrpcServerOptions & { readonly limits: GrpcLimits },
) {
  const { registrar, settings, metrics, getTls, log, limits, now = Date.now } = options;
  const isTlsMutual = getTls?.().clientAuthRequired === true;
  const { rate, inactivityTimeoutMs } = settings.throttling;
  // They limit the envelopes per second of each TLS client certificate, and of each authority's clients.
  const clients = new RateLimiter(rate, inactivityTimeoutMs, now);
  const organisations = new RateLimiter(rate, inactivityTimeoutMs, now);
  const common = { ...options, ...settings, now };
  const submission = {
    ...common,
    metrics: createBroadcastMetrics(metrics),
    recent: new RecentEnvelopes(),
  };
  const delivery = {
    ...common,
    feeds: new BlockFeeds(registrar, limits.cachedBytesMax),
    unread: new UnreadBlocks(limits.unreadBytesMax, (call) => {
      const client = call.port.socket.remoteAddress;
      log({ level: 'warn', message: 'Deliver stream closed', client, why: 'blocks are not read' });
      call.port.reset(call);
    }),
    metrics: createDeliverMetrics(metrics),
  };

  function rateLimitOf(call: Call): LimitRate | undefined {
    const certificate = rate > 0 && clientCertificate(call.port.socket);
    if (!certificate) return undefined;
    const organisation = JSON.stringify(certificate.issuer);
    return async (isCancelled) => {
      await clients.wait(certificate.fingerprint256, isCancelled);
      await organisations.wait(organisation, isCancelled);
    };
  }

  return {
    serveBroadcast: (call: Call): CallHandler =>
      new BroadcastCall(submission, call, rateLimitOf(call)),

    serveDeliver(call: Call): CallHandler {
      const certificate = isTlsMutual ? clientCertificate(call.port.socket)?.raw : undefined;
      // There is always one, unless the connection is closed already.
      if (isTlsMutual && certificate === undefined)
        call.end({ code: 'Internal', details: 'the client certificate is unknown' });
      return serveDeliver(delivery, call, certificate);
    },

    /** Ends all Deliver calls, and the waits for the rate limit. */
    close(): void {
      delivery.feeds.close();
      clients.close();
      organisations.close();
    },
  };
}

/** Undefined without TLS, or if the client has presented no certificate. Cached: reading takes long. */
const clientCertificate = oncePerObject((socket: Socket) => {
  const certificate = socket instanceof TLSSocket ? socket.getPeerCertificate() : undefined;
  return certificate?.raw === undefined ? undefined : certificate;
});
