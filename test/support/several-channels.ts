/** A fake orderer with several channels, which may also be stopped, joined and removed. */
import {
  type ChannelSummary,
  type Check,
  type Participation,
  ParticipationError,
  type Port,
} from '../../api/port.ts';
import { FakeChannel } from './fake-port.ts';

const stopped: Check = { name: 'channel', pass: false, observed: 'failed' };

export class SeveralChannels implements Port {
  readonly version = '0.0.0-test';
  readonly defaultChannel: string | undefined;
  readonly joined = new Map<string, FakeChannel>();
  /** The block is the name of the channel. */
  participation: Participation | undefined = {
    challenge: async () => '00'.repeat(32),
    join: async (block) => {
      const name = Buffer.from(block).toString();
      if (name === 'taken') throw new ParticipationError('exists', 'it has another block 0');
      const isNew = !this.joined.has(name);
      if (isNew) this.open(name);
      return { channel: this.channels().find((channel) => channel.name === name)!, isNew };
    },
    remove: async (name) => {
      this.joined.get(name)?.stopping.abort();
      if (!this.joined.delete(name)) throw new ParticipationError('missing', 'it is not joined');
    },
  };

  constructor(names: readonly string[], defaultChannel: string | undefined) {
    this.defaultChannel = defaultChannel;
    for (const name of names) this.open(name);
  }

  /** Its envelopes still name the channel `main`. */
  open(name: string): FakeChannel {
    const channel = new FakeChannel({});
    const status = channel.chain.bind(channel);
    Object.assign(channel, { channel: name, chain: () => ({ ...status(), channel: name }) });
    this.joined.set(name, channel);
    return channel;
  }

  channel(name: string): FakeChannel | undefined {
    const channel = this.joined.get(name);
    return channel?.stopped.aborted ? undefined : channel;
  }

  channels(): readonly ChannelSummary[] {
    return [...this.joined].map(([name, { height }]) => {
      const status = this.channel(name) ? 'active' : 'failed';
      return { name, status, height, checks: this.checks(name) };
    });
  }

  checks(name?: string): readonly Check[] {
    return name === undefined || this.channel(name) ? [] : [stopped];
  }

  metrics = () => [];
}
