/** The channels that an orderer has joined: finds them, and joins and removes them one at a time. */
import { type ChannelPort, type ChannelSummary, ParticipationError } from '../../../api/port.ts';
import { budget } from '../../../base/limits/budget.ts';
import { channelsMax } from '../../../ledger/config/limits.ts';
import type { HostedChannel } from './hosted-channel.ts';

/** A channel with what its kind keeps of it in the main thread. */
export type JoinedChannel = {
  readonly hosted: Pick<HostedChannel, 'name' | 'summary' | 'open' | 'close'> & {
    readonly running: { readonly port: ChannelPort } | undefined;
  };
};

export class ChannelRegistry<Channel extends JoinedChannel> {
  readonly #channels = new Map<string, Channel>();
  readonly #listeners = new Set<() => void>();
  /** Channels that are being joined or removed. */
  readonly #changing = new Map<string, 'joining' | 'removing'>();
  readonly #fittingChannels: number;
  #isClosed = false;

  /** `fittingChannels`: how many fit into the memory. Channels that were joined earlier always open. */
  constructor(fittingChannels = budget.channelsMax) {
    this.#fittingChannels = fittingChannels;
  }

  /** In the order of their names. */
  get channels(): readonly Channel[] {
    return [...this.#channels.values()].sort((a, b) => (a.hosted.name < b.hosted.name ? -1 : 1));
  }

  get size(): number {
    return this.#channels.size;
  }

  find(name: string): Channel | undefined {
    return this.#channels.get(name);
  }

  /** The members of the API's `Port` that concern all channels. */
  readonly port = {
    channel: (name: string): ChannelPort | undefined => this.find(name)?.hosted.running?.port,
    channels: (): ChannelSummary[] => this.channels.map(({ hosted }) => hosted.summary),
  };

  /** Adds a channel that has a folder. Resolves as `HostedChannel.open`. */
  async open(channel: Channel): Promise<void> {
    if (this.#isClosed) throw new ParticipationError('failed', 'the orderer is stopping');
    this.#channels.set(channel.hosted.name, channel);
    this.notify();
    await channel.hosted.open();
  }

  /** `create` makes the folder of the channel. */
  async join(name: string, create: () => Promise<Channel>): Promise<Channel> {
    if (this.#changing.get(name) === 'removing') throw pendingRemoval();
    if (this.#changing.has(name) || this.#channels.has(name))
      throw new ParticipationError('exists', 'channel already exists');
    const count = new Set([...this.#channels.keys(), ...this.#changing.keys()]).size;
    if (count >= channelsMax)
      throw new ParticipationError('too-many', `an orderer has at most ${channelsMax} channels`);
    if (count >= this.#fittingChannels) {
      const why = `the memory of this orderer suffices for ${this.#fittingChannels} channels, and it has ${count}`;
      throw new ParticipationError('too-many', `${why}: raise its limit, or remove a channel`);
    }
    return this.#change(name, 'joining', async () => {
      const channel = await create();
      await this.open(channel);
      return channel;
    });
  }

  /** `deleteFolder` is called when the channel has closed. */
  async remove(name: string, deleteFolder: () => Promise<void>): Promise<void> {
    const channel = this.#channels.get(name);
    if (this.#changing.has(name)) throw pendingRemoval();
    if (channel === undefined) throw new ParticipationError('missing', 'channel does not exist');
    await this.#change(name, 'removing', async () => {
      this.#channels.delete(name);
      this.notify();
      await channel.hosted.close();
      await deleteFolder();
    });
  }

  async #change<Result>(
    name: string,
    change: 'joining' | 'removing',
    action: () => Promise<Result>,
  ): Promise<Result> {
    this.#changing.set(name, change);
    try {
      return await action();
    } finally {
      this.#changing.delete(name);
      this.notify();
    }
  }

  /** Calls back after a channel was joined or removed, and at each `notify`. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.channels.map(({ hosted }) => hosted.close()));
  }
}

const pendingRemoval = (): ParticipationError =>
  new ParticipationError('pending-removal', 'channel pending removal');
