/** The service orderer.AtomicBroadcast, with what its calls share. */
import type { Socket } from 'node:net';
import { type PeerCertificate, TLSSocket } from 'node:tls';

import { BlockFeeds } from './block-feeds.ts';
import { BroadcastCall, type LimitRate } from './broadcast.ts';
import { createBroadcastMetrics } from './broadcast-metrics.ts';
import { type DeliverDependencies, serveDeliver } from './deliver.ts';
import { createDeliverMetrics } from './deliver-metrics.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { GrpcLimits, GrpcServerOptions } from './options.ts';
import type { SubmissionDependencies } from './submission.ts';
import { UnreadBlocks } from './unread-blocks.ts';

export class AtomicBroadcast {
  readonly #submission: SubmissionDependencies;
  readonly #delivery: DeliverDependencies;
  readonly #isTlsMutual: boolean;

  constructor(options: GrpcServerOptions & { readonly limits: GrpcLimits }) {
    const { registrar, settings, metrics, getTls, log, limits, now = Date.now } = options;
    this.#isTlsMutual = getTls?.().clientAuthRequired === true;
    const common = { ...options, ...settings, now };
    this.#submission = { ...common, metrics: createBroadcastMetrics(metrics) };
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
    const { ordering } = this.#submission;
    return (isCancelled) =>
      ordering.waitForRate(certificate.fingerprint256, organisation, isCancelled);
  }

  serveDeliver(call: Call): CallHandler {
    const certificate = this.#isTlsMutual ? clientCertificate(call.port.socket)?.raw : undefined;
    // There is always one, unless the connection is closed already.
    if (this.#isTlsMutual && certificate === undefined)
      call.end({ code: 'Internal', details: 'the client certificate is unknown' });
    return serveDeliver(this.#delivery, call, certificate);
  }

  /** Ends all Deliver calls. */
  close(): void {
    this.#delivery.feeds.close();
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
