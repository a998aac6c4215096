/** The channels as the gRPC server of a worker sees them. `registrar-mirror.ts` sends their changes. */
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { readFabricConfig } from '../../ledger/fabric/config.ts';
import type { Caller } from '../../orderer/host/channels/thread-calls.ts';
import type { ChannelView, RegistrarView } from '../channels/channel.ts';
import type { ChannelState } from './messages.ts';

type MainThread = {
  readonly caller: Caller;
  /** Passes the messages that have arrived to `onChannels` and `onHeight`. */
  readonly receive: () => void;
};

type ChannelCopy = ChannelView & {
  height: number;
  readonly listeners: Set<(height: number) => void>;
};

export class RegistrarProxy implements RegistrarView {
  readonly #main: MainThread;
  readonly #listeners = new Set<() => void>();
  #channels = new Map<string, ChannelCopy>();

  constructor(main: MainThread) {
    this.#main = main;
  }

  get channels(): readonly ChannelView[] {
    return [...this.#channels.values()];
  }

  find(name: string): ChannelView | undefined {
    // Another thread may have told this client of a channel, a config or a block. That change was sent before.
    this.#main.receive();
    return this.#channels.get(name);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onChannels(states: readonly ChannelState[]): void {
    this.#channels = new Map(states.map((state) => [state.name, this.#update(state)]));
    for (const listener of this.#listeners) listener();
  }

  onHeight(name: string, height: number): void {
    const channel = this.#channels.get(name);
    if (channel === undefined) return;
    channel.height = height;
    for (const listener of channel.listeners) listener(height);
  }

  /** A channel keeps its object until it is removed, because Deliver's streams hold it. */
  #update(state: ChannelState): ChannelCopy {
    const { name } = state;
    const known = this.#channels.get(name);
    const config = state.config
      ? readFabricConfig(fastestCrypto, name, state.config)
      : known!.config;
    if (known !== undefined) return Object.assign(known, { ...state, config });
    const { caller } = this.#main;
    const listeners: ChannelCopy['listeners'] = new Set();
    return {
      ...state,
      config,
      listeners,
      confirmedHeight: () => caller.call('confirmedHeight', [name]) as Promise<number | undefined>,
      blocks: (...range) => caller.call('blocks', [name, ...range]) as Promise<Uint8Array[]>,
      onHeight(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
  }
}
