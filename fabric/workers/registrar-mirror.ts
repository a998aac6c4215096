/** Serves the channels and the `Ordering` of the main thread to one worker (`registrar-proxy.ts`). */
import type { MessagePort } from 'node:worker_threads';
import { LRUCache } from 'lru-cache';
import type { Metric } from '../../base/metrics/metric.ts';
import { splitList } from '../../ledger/envelope.ts';
import type { FabricConfig } from '../../ledger/fabric/config.ts';
import { Answerer, Caller } from '../../orderer/host/channels/thread-calls.ts';
import { describeError } from '../../orderer/observability/log-output.ts';
import type { ChannelView } from '../channels/channel.ts';
import { defaultLimits, type GrpcServerOptions } from '../grpc/options.ts';
import type { TlsFiles } from '../settings/tls-files.ts';
import type { ChannelState, OrderHead, ToMirror, ToProxy } from './messages.ts';
import type { WorkerMetrics } from './worker-metrics.ts';

type MainParts = Pick<GrpcServerOptions, 'registrar' | 'ordering' | 'getTls'> & {
  readonly metricsOfWorkers: WorkerMetrics;
};

export type BlockingCalls = ReturnType<typeof createBlockingCalls>;

/** For one worker. No envelope causes such a call. */
export function createBlockingCalls(parts: MainParts) {
  let sentTls: TlsFiles | undefined;
  return {
    /** Serves `port` until the worker ends. */
    mirrorRegistrar: (port: MessagePort): void => void new RegistrarMirror(parts, port),
    /** Undefined without TLS, and if the files have not changed since the last call. */
    changedTls(): TlsFiles | undefined {
      const before = sentTls;
      sentTls = parts.getTls?.();
      return sentTls === before ? undefined : sentTls;
    },
  };
}

class RegistrarMirror {
  readonly #parts: MainParts;
  readonly #port: MessagePort;
  readonly #answerer: Answerer;
  /** What the worker has of each channel. */
  #sent = new Map<
    ChannelView,
    { readonly config: FabricConfig; readonly unsubscribe: () => void }
  >();
  /** An object for each connection of the worker, by its number. One that is evicted is probed again. */
  readonly #connections = new LRUCache<number, object>({
    max: defaultLimits.connectionsMax,
    memoMethod: () => ({}),
  });
  /** Ends each wait for a rate limit, by a number of the worker. */
  readonly #rateWaits = new Map<number, () => void>();

  constructor(parts: MainParts, port: MessagePort) {
    const { registrar, metricsOfWorkers } = parts;
    this.#parts = parts;
    this.#port = port;
    this.#answerer = new Answerer(port, this.#calls);
    const caller = new Caller(port);
    const endMetrics = metricsOfWorkers.add(
      () => caller.call('takeMetrics', []) as Promise<Metric[]>,
    );
    const endChanges = registrar.onChange(() => this.#sendChannels(registrar.channels));
    this.#sendChannels(registrar.channels);
    port.on('message', (message: ToMirror) => {
      if (message.kind === 'call') void this.#answerer.onCall(message);
      else if (message.kind === 'answers') caller.onAnswers(message);
      else {
        const envelopes = splitList(message.list)!;
        for (const [index, head] of message.heads.entries()) this.#order(head, envelopes[index]!);
      }
    });
    port.on('close', () => {
      endMetrics();
      endChanges();
      for (const { unsubscribe } of this.#sent.values()) unsubscribe();
      this.#rateWaits.clear();
    });
  }

  #send(message: ToProxy): void {
    this.#port.postMessage(message);
  }

  #sendChannels(channels: readonly ChannelView[]): void {
    const before = this.#sent;
    this.#sent = new Map();
    const states = channels.map((channel): ChannelState => {
      const { name, relation, status, height, config, consenters } = channel;
      const known = before.get(channel);
      const unsubscribe =
        known?.unsubscribe ??
        channel.onHeight((height) => this.#send({ kind: 'height', name, height }));
      this.#sent.set(channel, { config, unsubscribe });
      before.delete(channel);
      return {
        name,
        relation,
        status,
        height,
        consenters: { hasLostLeader: consenters.hasLostLeader },
        config: config === known?.config ? undefined : config.bytes,
      };
    });
    for (const { unsubscribe } of before.values()) unsubscribe();
    this.#send({ kind: 'channels', states });
  }

  #order([id, channel, nonce, number]: OrderHead, envelope: Uint8Array): void {
    try {
      const connection = this.#connections.memo(number);
      this.#parts.ordering.order(channel, envelope, nonce, connection, (result) =>
        this.#answerer.add(result.kind === 'accepted' ? { id } : { id, value: result }),
      );
    } catch (error) {
      this.#answerer.add({ id, why: describeError(error) });
    }
  }

  readonly #calls = {
    updateConfig: (name: string, envelope: Uint8Array) =>
      this.#parts.ordering.updateConfig(name, envelope),

    /** Copies, because the message takes their buffers away. */
    blocks: async (name: string, ...range: Parameters<ChannelView['blocks']>) => {
      const blocks = (await this.#parts.registrar.find(name)?.blocks(...range)) ?? [];
      return blocks.map((block) => Uint8Array.from(block));
    },

    confirmedHeight: async (name: string) => this.#parts.registrar.find(name)?.confirmedHeight(),

    waitForRate: (number: number, client: string, organisation: string): Promise<void> =>
      new Promise((resolve) => {
        this.#rateWaits.set(number, resolve);
        void this.#parts.ordering
          .waitForRate(client, organisation, () => !this.#rateWaits.has(number))
          .then(() => this.#calls.endRateWait(number));
      }),

    endRateWait: async (number: number): Promise<void> => {
      this.#rateWaits.get(number)?.();
      this.#rateWaits.delete(number);
    },
  };
}
