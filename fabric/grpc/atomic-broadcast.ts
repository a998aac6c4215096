/** The service orderer.AtomicBroadcast, with what its calls share. */

import { BlockFeeds } from './block-feeds.ts';
import { BroadcastCall } from './broadcast.ts';
import { createBroadcastMetrics } from './broadcast-metrics.ts';
import { clientCertificate } from './client-certificate.ts';
import { ClientRates } from './client-rates.ts';
import { type DeliverDependencies, serveDeliver } from './deliver.ts';
import { createDeliverMetrics } from './deliver-metrics.ts';
import type { Call, CallHandler } from './http2/call.ts';
import type { GrpcLimits, GrpcServerOptions } from './options.ts';
import { RecentEnvelopes } from './recent-envelopes.ts';
import type { SubmissionDependencies } from './submission.ts';
import { UnreadBlocks } from './unread-blocks.ts';

export class AtomicBroadcast {
  readonly #rates: ClientRates | undefined;
  readonly #submission: SubmissionDependencies;
  readonly #delivery: DeliverDependencies;
  readonly #isTlsMutual: boolean;

  constructor(options: GrpcServerOptions & { readonly limits: GrpcLimits }) {
    const { registrar, settings, metrics, getTls, log, limits, now = Date.now } = options;
    const { throttling } = settings;
    this.#rates = throttling.rate > 0 ? new ClientRates(throttling, now) : undefined;
    this.#isTlsMutual = getTls?.().clientAuthRequired === true;
    const common = { ...options, ...settings, now };
    const recent = new RecentEnvelopes();
    this.#submission = { ...common, recent, metrics: createBroadcastMetrics(metrics) };
    this.#delivery = {
      ...common,
      feeds: new BlockFeeds(registrar),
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
    const certificate = this.#rates && clientCertificate(call.port.socket);
    const limitRate = certificate && this.#rates?.limit(certificate);
    return new BroadcastCall(this.#submission, call, limitRate);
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
    this.#rates?.close();
  }
}
