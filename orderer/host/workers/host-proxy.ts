/** The orderer as the server of a worker sees it. `host-calls.ts` is the other end, in the main thread. */
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { AccessPolicy } from '../../../api/access/access-control.ts';
import { ClientList } from '../../../api/access/client-list.ts';
import type { TlsCredentials } from '../../../api/http/tls-handshakes.ts';
import type { KeyIdentity } from '../../../api/key-certificate.ts';
import {
  ChannelStoppedError,
  type Participation,
  ParticipationError,
  type Port,
} from '../../../api/port.ts';
import { version } from '../../../base/version.ts';
import { checkIntervalMs } from '../../files/live-files.ts';
import type { Log } from '../../observability/log.ts';
import { ChannelProxy, type ProxyOptions } from '../channels/channel-proxy.ts';
import type { Caller } from '../channels/thread-calls.ts';
import { createAccessPolicy } from '../client-access.ts';
import { type BlockingLine, createBlockingCaller } from './blocking-calls.ts';
import type { BlockingHostCalls, Participated } from './host-calls.ts';
import type { WorkerSetup } from './worker-messages.ts';

type Rules = {
  readonly policy: AccessPolicy;
  readonly tls: TlsCredentials | undefined;
  readonly keys: readonly KeyIdentity[] | undefined;
  readonly isDraining: boolean;
};

type ProxiedChannel = { readonly proxy: ChannelProxy; readonly messages: MessagePort };

export class HostProxy implements Port {
  readonly version = version;
  readonly defaultChannel: Port['defaultChannel'];
  readonly participation: Participation;
  readonly #ask: ReturnType<typeof createBlockingCaller<BlockingHostCalls>>;
  readonly #proxyOptions: ProxyOptions;
  readonly #channels = new Map<string, ProxiedChannel>();
  #rules: Rules | undefined;
  #rulesAtMs = Number.NEGATIVE_INFINITY;

  constructor(setup: WorkerSetup, blockingLine: BlockingLine, caller: Caller, log: Log) {
    this.defaultChannel = setup.defaultChannel;
    this.#ask = createBlockingCaller(blockingLine);
    this.#proxyOptions = { clientKeyFile: setup.clientKeyFile, log };
    const participate = async <Value>(
      name: keyof Participation,
      ...values: unknown[]
    ): Promise<Value> => {
      const result = (await caller.call(name, values)) as Participated<Value>;
      if ('value' in result) return result.value;
      throw new ParticipationError(result.kind, result.message);
    };
    this.participation = {
      join: (block) => participate('join', block),
      remove: (name, approval) => participate('remove', name, approval),
      challenge: () => participate('challenge'),
    };
  }

  readonly checks = (channel?: string) => this.#ask('checks', channel);
  readonly channels = () => this.#ask('channels');
  readonly localStatus = () => this.#ask('localStatus');

  get rules(): Rules {
    const nowMs = performance.now();
    if (nowMs - this.#rulesAtMs < checkIntervalMs) return this.#rules!;
    const changed = this.#ask('changedRules');
    if (changed !== undefined) {
      const { api, clients, tls, keys, isDraining } = changed;
      this.#rules = {
        policy: createAccessPolicy(api, clients && new ClientList(clients)),
        tls,
        keys,
        isDraining,
      };
    }
    this.#rulesAtMs = performance.now();
    return this.#rules!;
  }

  channel(name: string): ChannelProxy | undefined {
    const known = this.#channels.get(name);
    if (known === undefined) return this.#openChannel(name);
    // Another thread may have told this client of a block. The state with that block was sent before.
    const { proxy, messages } = known;
    for (let next = receiveMessageOnPort(messages); next; next = receiveMessageOnPort(messages))
      proxy.onMessage(next.message);
    return proxy;
  }

  #openChannel(name: string): ChannelProxy | undefined {
    const { port1: messages, port2 } = new MessageChannel();
    const state = this.#ask('mirrorChannel', name, port2);
    if (state === undefined) return void messages.close();
    const stopping = new AbortController();
    const proxy = new ChannelProxy(state, messages, stopping.signal, this.#proxyOptions);
    messages.on('message', (message) => proxy.onMessage(message));
    messages.on('close', () => {
      this.#channels.delete(name);
      stopping.abort(new ChannelStoppedError(`channel ${name} has stopped`));
    });
    this.#channels.set(name, { proxy, messages });
    return proxy;
  }
}
