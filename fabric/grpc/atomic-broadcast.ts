/** The service orderer.AtomicBroadcast, with what its calls share. */

import { isDuplicateAnswer } from '../channels/order-result.ts';
import { BlockFeeds } from './block-feeds.ts';
import { BroadcastCall } from './broadcast.ts';
import { createBroadcastMetrics } from './broadcast-metrics.ts';
import { ClientRates } from './client-rates.ts';
import { clientCertificate } from './connections.ts';
import { type DeliverDependencies, serveDeliver } from './deliver.ts';
import { createDeliverMetrics } from './deliver-metrics.ts';
import type { Call, CallHandler } from './http2/call.ts';
import { grpcCodes } from './http2/grpc-status.ts';
import type { GrpcLimits, GrpcServerOptions } from './options.ts';
import { RecentEnvelopes } from './recent-envelopes.ts';
import { type BroadcastResult, type SubmissionDependencies, submit } from './submission.ts';
import { UnreadBlocks } from './unread-blocks.ts';

/** A reason may quote a part of the request. */
const loggedCharactersMax = 1_000;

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
    return new BroadcastCall(
      call,
      (envelope) => submit(this.#submission, envelope, call.port),
      (result) => this.#logRefusal(call, result),
      limitRate,
    );
  }

  #logRefusal(call: Call, { status, info, signer }: BroadcastResult): void {
    // Gateways send duplicates all the time.
    if (isDuplicateAnswer(info)) return;
    const [client, why] = [call.port.socket.remoteAddress, info.slice(0, loggedCharactersMax)];
    this.#submission.log({
      level: 'warn',
      message: 'Broadcast request refused',
      client,
      status,
      why,
      ...signer,
    });
  }

  serveDeliver(call: Call): CallHandler {
    const certificate = this.#isTlsMutual ? clientCertificate(call.port.socket)?.raw : undefined;
    // There is always one, unless the connection is closed already.
    if (this.#isTlsMutual && certificate === undefined)
      call.end({ code: grpcCodes.internal, details: 'the client certificate is unknown' });
    return serveDeliver(this.#delivery, call, certificate);
  }

  /** Ends all Deliver calls. */
  close(): void {
    this.#delivery.feeds.close();
    this.#rates?.close();
  }
}
