/** The orderer as the server of a worker sees it. `host-calls.ts` is the other end, in the main thread. */
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { AccessPolicy } from '../../../api/access/access-control.ts';
import { ClientList } from '../../../api/access/client-list.ts';
import {
  ChannelStoppedError,
  type Participation,
  ParticipationError,
  type Port,
} from '../../../api/port.ts';
import { version } from '../../../base/version.ts';
import { checkIntervalMs } from '../../files/live-files.ts';
import { ChannelProxy, type ProxyOptions } from '../channels/channel-proxy.ts';
import { createAccessPolicy } from '../client-access.ts';
import type { BlockingHostCalls, Participated, WorkerSetup } from './host-calls.ts';
import type { MainThread } from './worker-thread.ts';

type Main = MainThread<WorkerSetup, BlockingHostCalls>;

type Rules = {
  readonly policy: AccessPolicy;
  readonly tls: object | undefined;
  readonly isDraining: boolean;
};

type ProxiedChannel = { readonly proxy: ChannelProxy; readonly messages: MessagePort };

export class HostProxy implements Port {
  readonly version = version;
  readonly participation: Participation | undefined;
  readonly #ask: Main['ask'];
  readonly #proxyOptions: ProxyOptions;
  readonly #channels = new Map<string, ProxiedChannel>();
  readonly #channelChanges: Int32Array;
  #default: { readonly changes: number; readonly name: Port['defaultChannel'] } | undefined;
  #rules: Rules | undefined;
  #rulesAtMs = Number.NEGATIVE_INFINITY;

  constructor({
    setup: { channelChanges, hasParticipation, clientKeyFile },
    ask,
    caller,
    log,
  }: Main) {
    this.#channelChanges = channelChanges;
    this.#ask = ask;
    this.#proxyOptions = { clientKeyFile, log };
    if (!hasParticipation) return;
    const participate = async <Value>(
      name: keyof Participation,
      argument: unknown,
    ): Promise<Value> => {
      const result = (await caller.call(name, [argument])) as Participated<Value>;
      if ('value' in result) return result.value;
      throw new ParticipationError(result.kind, result.message);
    };
    this.participation = {
      join: (block) => participate('join', block),
      remove: (name) => participate('remove', name),
    };
  }

  readonly checks = (channel?: string) => this.#ask('checks', channel);
  readonly channels = () => this.#ask('channels');
  readonly localStatus = () => this.#ask('localStatus');

  get defaultChannel(): Port['defaultChannel'] {
    const changes = Atomics.load(this.#channelChanges, 0);
    if (this.#default?.changes !== changes)
      this.#default = { changes, name: this.#ask('defaultChannel') };
    return this.#default.name;
  }

  get rules(): Rules {
    const nowMs = performance.now();
    if (nowMs - this.#rulesAtMs < checkIntervalMs) return this.#rules!;
    const changed = this.#ask('changedRules');
    if (changed !== undefined) {
      const { api, clients, tls, isDraining } = changed;
      this.#rules = {
        policy: createAccessPolicy(api, clients && new ClientList(clients)),
        tls,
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
