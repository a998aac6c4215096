/**
 * The `ChannelPort` of a channel that runs in another thread (`channel-mirror.ts` is its other end).
 * So one HTTP server in the main thread serves all channels, with one set of limits. The cost is a
 * copy of each list and block, and two messages for each request.
 */
import { deserialize, serialize } from 'node:v8';
import type { ChannelPort, ListResult, SubmitOptions } from '../../../api/port.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import { type SigningConsenter, signAs } from '../../api-adapter/client-signer.ts';
import type { ChannelMirror, PlainMethods } from './channel-mirror.ts';

/** What the main thread adds to a channel. */
export type ProxyOptions = {
  /** The key of this orderer, if it signs for clients. A list may need thousands of signatures. */
  readonly findSigner?: ((consenter: SigningConsenter) => Signer | undefined) | undefined;
};

/** Of lists without a result. Without it, a thread that hangs would let them pile up. */
const pendingBytesMax = 256 << 20;

export class ChannelProxy implements ChannelPort {
  readonly channel: string;
  readonly stopped: AbortSignal;
  readonly administration: ChannelPort['administration'];
  readonly #calls: ChannelMirror['calls'];
  readonly #options: ProxyOptions;
  readonly #heightListeners = new Set<(height: number) => void>();
  #state: ChannelState;
  #signer: Signer | undefined;
  #submissionCount = 0;
  #pendingBytes = 0;

  constructor(
    state: ChannelState,
    calls: ChannelMirror['calls'],
    stopped: AbortSignal,
    options: ProxyOptions,
  ) {
    this.channel = state.chain.channel;
    this.stopped = stopped;
    this.#calls = calls;
    this.#options = options;
    this.#state = state;
    this.#findSigner();
    if (!state.isAdministered) return;
    const [installation, restart] = [this.#forward('installation'), this.#forward('restart')];
    this.administration = { installation, restart };
  }

  onState(state: ChannelState): void {
    const before = this.#state;
    this.#state = state;
    if (state.chain.lastConfigBlock !== before.chain.lastConfigBlock) this.#findSigner();
    if (state.chain.height === before.chain.height) return;
    for (const listener of [...this.#heightListeners]) listener(state.chain.height);
  }

  #findSigner(): void {
    const { signsAs } = this.#state;
    this.#signer = signsAs && this.#options.findSigner?.(signsAs);
  }

  #forward<Name extends keyof PlainMethods>(name: Name): PlainMethods[Name] {
    return async (...args: unknown[]) =>
      deserialize(await this.#calls.invoke(name, serialize(args)));
  }

  readonly findSignedForClient = this.#forward('findSignedForClient');
  readonly transaction = this.#forward('transaction');
  readonly record = this.#forward('record');
  readonly ledger = {
    block: this.#forward('block'),
    blocks: this.#forward('blocks'),
    numberOf: this.#forward('numberOf'),
    findBlockByTime: this.#forward('findBlockByTime'),
    findBlocksByCreator: this.#forward('findBlocksByCreator'),
  };
  readonly cluster = this.#forward('cluster');
  readonly statistics = this.#forward('statistics');
  readonly evidence = this.#forward('evidence');

  get height(): number {
    return this.#state.chain.height;
  }

  get isCatchingUp(): boolean {
    return this.#state.isCatchingUp;
  }

  get envelopeBytesMax(): number {
    return this.#state.envelopeBytesMax;
  }

  get isPoolFull(): boolean {
    return this.#state.isPoolFull || this.#pendingBytes > pendingBytesMax;
  }

  chain(): ChannelState['chain'] {
    return this.#state.chain;
  }

  writersAt(number: number): 'listed' | 'anyone' {
    return this.#state.writers.findLast(({ from }) => from <= number)?.writers ?? 'anyone';
  }

  onHeight(listener: (height: number) => void): () => void {
    this.#heightListeners.add(listener);
    return () => this.#heightListeners.delete(listener);
  }

  watchNewestBlocks(): () => boolean {
    let hasNewestBlocks = false;
    this.#calls.waitForNewestBlocks().then(
      (result) => (hasNewestBlocks = result),
      () => {}, // A channel that has stopped cannot rule out newer blocks.
    );
    return () => hasNewestBlocks;
  }

  signForClient(data: Uint8Array, nonce?: Uint8Array): Uint8Array | undefined {
    const [consenter, signer] = [this.#state.signsAs, this.#signer];
    return consenter && signer && signAs(consenter, signer, this.channel, data, nonce);
  }

  async submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    const { signal, ...plainOptions } = options;
    const [number, bytes] = [this.#submissionCount++, list.length];
    const submitted = this.#calls.submit(number, new Uint8Array(list), plainOptions);
    const cancel = (): void => void this.#calls.cancelSubmission(number).catch(() => {});
    if (signal?.aborted) cancel();
    signal?.addEventListener('abort', cancel);
    this.#pendingBytes += bytes;
    try {
      const result = await submitted;
      return result && Object.assign(result, { item: (index: number) => result.items[index]! });
    } finally {
      this.#pendingBytes -= bytes;
      signal?.removeEventListener('abort', cancel);
    }
  }
}
