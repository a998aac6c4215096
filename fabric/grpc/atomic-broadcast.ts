/** The service orderer.AtomicBroadcast, with what its calls share. */
import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';
import { BlockFeeds } from './block-feed.ts';
import { BroadcastCall, type LimitRate } from './broadcast.ts';
import { type DeliverDependencies, serveDeliver } from './deliver.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { GrpcLimits, GrpcServerOptions } from './options.ts';
import { RateLimiter } from './rate-limiter.ts';
import { RecentEnvelopes } from './recent-envelopes.ts';
import { createBroadcastMetrics, createDeliverMetrics } from './service-metrics.ts';
import type { SubmissionDependencies } from './submission.ts';
import { UnreadBlocks } from './unread-blocks.ts';

export class AtomicBroadcast {
  readonly #submission: SubmissionDependencies;
  readonly #delivery: DeliverDependencies;
  readonly #isTlsMutual: boolean;
  /** Limit the envelopes per second of each TLS client certificate, and of each authority's clients. */
  readonly #clients: RateLimiter;
  readonly #organisations: RateLimiter;

  constructor(options: GrpcServerOptions & { readonly limits: GrpcLimits }) {
    const { registrar, settings, metrics, getTls, log, limits, now = Date.now } = options;
    this.#isTlsMutual = getTls?.().clientAuthRequired === true;
    const { rate, inactivityTimeoutMs } = settings.throttling;
    this.#clients = new RateLimiter(rate, inactivityTimeoutMs, now);
    this.#organisations = new RateLimiter(rate, inactivityTimeoutMs, now);
    const common = { ...options, ...settings, now };
    this.#submission = {
      ...common,
      metrics: createBroadcastMetrics(metrics),
      recent: new RecentEnvelopes(),
    };
    this.#delivery = {
      ...common,
      feeds: new BlockFeeds(registrar, limits.cachedBytesMax),
      unread: new UnreadBlocks(limits.unreadBytesMax, (call) => {
        const client = call.port.socket.remoteAddress;
        log({
          level: 'warn',
          message: 'Deliver stream closed',
          client,
          why: 'blocks are not read',
        });
        call.port.reset(call);
      }),
      metrics: createDeliverMetrics(metrics),
    };
  }

  serveBroadcast(call: Call): CallHandler {
    return new BroadcastCall(this.#submission, call, this.#rateLimitOf(call));
  }

  #rateLimitOf(call: Call): LimitRate | undefined {
    const certificate = this.#submission.throttling.rate > 0 && clientCertificate(call.port.socket);
    if (!certificate) return undefined;
    const organisation = JSON.stringify(certificate.issuer);
    return async (isCancelled) => {
      await this.#clients.wait(certificate.fingerprint256, isCancelled);
      await this.#organisations.wait(organisation, isCancelled);
    };
  }

  serveDeliver(call: Call): CallHandler {
    const certificate = this.#isTlsMutual ? clientCertificate(call.port.socket)?.raw : undefined;
    // There is always one, unless the connection is closed already.
    if (this.#isTlsMutual && certificate === undefined)
      call.end({ code: 'Internal', details: 'the client certificate is unknown' });
    return serveDeliver(this.#delivery, call, certificate);
  }

  /** Ends all Deliver calls, and the waits for the rate limit. */
  close(): void {
    this.#delivery.feeds.close();
    this.#clients.close();
    this.#organisations.close();
  }
}

const certificates = new WeakMap<Socket, PeerCertificate>();

/** Undefined without TLS, or if the client has presented no certificate. Cached: reading takes long. */
function clientCertificate(socket: Socket): PeerCertificate | undefined {
  const known = certificates.get(socket);
  if (known !== undefined || !(socket instanceof TLSSocket)) return known;
  const certificate = socket.getPeerCertificate();
  if (certificate?.raw === undefined) return undefined;
  certificates.set(socket, certificate);
  return certificate;
}
