/** What a worker can ask of the main thread. `host-proxy.ts` is the other end. */
import type { MessagePort } from 'node:worker_threads';
import type { TlsCredentials } from '../../../api/http/tls-handshakes.ts';
import type { KeyIdentity } from '../../../api/key-certificate.ts';
import { ParticipationError, type Port } from '../../../api/port.ts';
import type { MirroredPort } from '../../api-adapter/api-adapter.ts';
import { ChannelMirror } from '../channels/channel-mirror.ts';
import type { Host } from '../host.ts';

export interface HostPort extends Port {
  channel(name: string): MirroredPort | undefined;
}

export type HostParts = {
  readonly port: HostPort;
  readonly host: Pick<Host, 'clients' | 'isDraining'> & {
    readonly settings: Pick<Host['settings'], 'get'>;
  };
  readonly getTls?: (() => TlsCredentials) | undefined;
  readonly getKeys?: (() => readonly KeyIdentity[]) | undefined;
};

export type BlockingHostCalls = ReturnType<typeof createBlockingHostCalls>;

/** For one worker. */
export function createBlockingHostCalls({ port, host, getTls, getKeys }: HostParts) {
  let sentRules: readonly unknown[] = [];
  return {
    checks: (channel?: string) => port.checks(channel),
    channels: () => port.channels(),
    localStatus: () => port.localStatus!(),

    /** What a server follows while it runs. Undefined if nothing has changed since the last call. */
    changedRules() {
      const { settings, clients, isDraining } = host;
      const rules = {
        api: settings.get().api,
        clients: clients?.entries,
        tls: getTls?.(),
        isDraining,
        keys: getKeys?.(),
      };
      const isSame = Object.values(rules).every((value, index) => value === sentRules[index]);
      sentRules = Object.values(rules);
      return isSame ? undefined : rules;
    },

    /** Serves a channel until it stops or the worker closes `messages`. Undefined if it does not run. */
    mirrorChannel(name: string, messages: MessagePort) {
      const channel = port.channel(name);
      const stop = (): void => messages.close();
      if (channel === undefined || channel.stopped.aborted) return void stop();
      const mirror = new ChannelMirror(channel, messages);
      channel.stopped.addEventListener('abort', stop);
      messages.on('message', (message) => mirror.onMessage(message));
      messages.on('close', () => {
        channel.stopped.removeEventListener('abort', stop);
        mirror.close();
      });
      return mirror.state;
    },
  };
}

/** A message cannot carry the class of an error. */
export type Participated<Value> =
  | { readonly value: Value }
  | Pick<ParticipationError, 'kind' | 'message'>;

/** These take long, so a worker does not stop for them. */
export function createParticipationCalls({ participation }: Port) {
  const settle = <Value>(change: Promise<Value>): Promise<Participated<Value>> =>
    change.then(
      (value) => ({ value }),
      (error) => {
        if (error instanceof ParticipationError)
          return { kind: error.kind, message: error.message };
        throw error;
      },
    );
  return {
    join: (block: Uint8Array) => settle(participation!.join(block)),
    remove: (name: string, approval?: Uint8Array) => settle(participation!.remove(name, approval)),
    challenge: () => settle(participation!.challenge()),
  };
}
