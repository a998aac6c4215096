/**
 * The `ChannelPort` of a channel that runs in another thread (`channel-mirror.ts` is its other end).
 * So one HTTP server serves all channels. The cost is a copy of each list and block, and two messages for each
 * request. The small lists of one turn share their messages.
 */

import { deserialize, serialize } from 'node:v8';
import type { MessagePort } from 'node:worker_threads';
import type { ChannelPort, ListResult, SubmitOptions } from '../../../api/port.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import { concat } from '../../../ledger/protobuf.ts';
import type { ChannelState } from '../../api-adapter/api-adapter.ts';
import { signAs } from '../../api-adapter/client-signer.ts';
import { findSigner } from '../../files/identity.ts';
import type { Log } from '../../observability/log.ts';
import { describeError } from '../../observability/log-output.ts';
import { queuedBytesMax } from './channel-memory.ts';
import type {
  PlainMethods,
  SentListResult,
  SubmissionHead,
  ToMirror,
  ToProxy,
} from './channel-mirror.ts';
import { allocateList, releaseBuffer, smallListBytesMax } from './list-buffers.ts';
import { Caller, type ThreadCalls } from './thread-calls.ts';

/** What the thread of the proxy adds to a channel. */
export type ProxyOptions = {
  /** The key of this orderer, if it signs for clients. A list may need thousands of signatures. */
  readonly clientKeyFile?: string | undefined;
  readonly log: Log;
  readonly beforeCall: () => void;
};

export class ChannelProxy implements ChannelPort {
  readonly channel: string;
  readonly stopped: AbortSignal;
  readonly administration: ChannelPort['administration'];
  readonly #port: MessagePort;
  readonly #caller: Caller;
  readonly #options: ProxyOptions;
  readonly #heightListeners = new Set<(height: number) => void>();
  #state: ChannelState;
  #signer: Signer | undefined;
  /** The submissions of this turn. */
  #unsent = { heads: [] as SubmissionHead[], lists: [] as Uint8Array[], bytes: 0 };
  /** Bytes of the lists without a result. They have a limit, because they pile up if the thread hangs. */
  #pendingBytes = 0;

  /** The owner of `port` calls `onMessage`. */
  constructor(state: ChannelState, port: MessagePort, stopped: AbortSignal, options: ProxyOptions) {
    this.channel = state.chain.channel;
    this.stopped = stopped;
    this.#port = port;
    this.#caller = new Caller(port, stopped);
    this.#options = options;
    this.#state = state;
    this.#findSigner();
    if (!state.isAdministered) return;
    this.administration = this.#forwardAll(
      'admitsNewcomer',
      'installation',
      'restart',
      'takeRestartStep',
      'reportVotedBlocks',
      'checkVotedBlocks',
    );
  }

  onMessage(message: ToProxy): void {
    if (message.kind === 'answers') this.#caller.onAnswers(message);
    else this.#onState({ ...this.#state, ...message.changes });
  }

  /** The functions that call those of the mirror with these names. */
  callsNamed(names: readonly string[]): ThreadCalls {
    return Object.fromEntries(names.map((name) => [name, (...args) => this.#call(name, ...args)]));
  }

  #call(name: string, ...args: readonly unknown[]): Promise<unknown> {
    this.#options.beforeCall();
    return this.#caller.call(name, args);
  }

  #send(message: ToMirror, buffers?: ArrayBuffer[]): void {
    this.#port.postMessage(message, buffers);
  }

  #onState(state: ChannelState): void {
    const before = this.#state;
    this.#state = state;
    if (state.chain.lastConfigBlock !== before.chain.lastConfigBlock) this.#findSigner();
    if (state.chain.height === before.chain.height) return;
    for (const listener of [...this.#heightListeners]) listener(state.chain.height);
  }

  #findSigner(): void {
    const { signsAs } = this.#state;
    const { clientKeyFile, log } = this.#options;
    this.#signer = undefined;
    try {
      if (signsAs && clientKeyFile) this.#signer = findSigner(clientKeyFile, signsAs);
    } catch (error) {
      log({
        level: 'error',
        message: 'key to sign for clients not read',
        why: describeError(error),
      });
    }
  }

  #forward<Name extends keyof PlainMethods>(name: Name): PlainMethods[Name] {
    return async (...args: unknown[]) =>
      deserialize((await this.#call('invoke', name, serialize(args))) as Uint8Array);
  }

  #forwardAll<Name extends keyof PlainMethods>(...names: readonly Name[]) {
    const methods = Object.fromEntries(names.map((name) => [name, this.#forward(name)]));
    return methods as Pick<PlainMethods, Name>;
  }

  readonly findSignedForClient = this.#forward('findSignedForClient');
  readonly findUnsearchableBlock = this.#forward('findUnsearchableBlock');
  readonly transaction = this.#forward('transaction');
  readonly record = this.#forward('record');
  readonly ledger = this.#forwardAll(
    'block',
    'blocks',
    'numberOf',
    'findBlockByTime',
    'findBlocksByCreator',
  );
  readonly transparencyLog = this.#forwardAll('readCheckpoint', 'proveEntry', 'readTile');
  readonly claim = this.#forward('claim');
  readonly configBlocks = this.#forward('configBlocks');
  readonly summaryPiece = this.#forward('summaryPiece');
  readonly cluster = this.#forward('cluster');
  readonly statistics = this.#forward('statistics');
  readonly scrub = this.#forward('scrub');
  readonly evidence = this.#forward('evidence');

  get height(): number {
    return this.#state.chain.height;
  }

  get certifiedHeight(): number {
    return this.#state.certifiedHeight;
  }

  get heldBackHeight(): number | undefined {
    return this.#state.heldBackHeight;
  }

  get isCatchingUp(): boolean {
    return this.#state.isCatchingUp;
  }

  get envelopeBytesMax(): number {
    return this.#state.envelopeBytesMax;
  }

  get isPoolFull(): boolean {
    return this.#state.isPoolFull || this.#pendingBytes > queuedBytesMax();
  }

  chain(): ChannelState['chain'] {
    return this.#state.chain;
  }

  get ordererKeys(): readonly string[] {
    return this.#state.ordererKeys;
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
    this.#call('confirmNewestBlocks').then(
      (result) => (hasNewestBlocks = result === true),
      () => {}, // A channel that has stopped cannot rule out newer blocks.
    );
    return () => hasNewestBlocks;
  }

  signForClient(data: Uint8Array, nonce?: Uint8Array): Uint8Array | undefined {
    const [consenter, signer] = [this.#state.signsAs, this.#signer];
    return consenter && signer && signAs(consenter, signer, this.channel, data, nonce);
  }

  submit(list: Uint8Array, options: SubmitOptions): Promise<ListResult | undefined> {
    if (this.stopped.aborted) return Promise.reject(this.stopped.reason);
    const { wait, timeoutMs, signal, needsItems = true } = options;
    const { id, result } = this.#expectResult(list.length, signal);
    // A large list has a message of its own. Small ones share a buffer, until all are answered.
    if (this.#unsent.bytes + list.length > smallListBytesMax) this.#sendLists();
    const unsent = this.#unsent;
    unsent.heads.push([id, list.length, wait, signal?.aborted ? 0 : timeoutMs, needsItems]);
    unsent.lists.push(list);
    unsent.bytes += list.length;
    if (unsent.bytes > smallListBytesMax) this.#sendLists();
    else if (unsent.lists.length === 1) setImmediate(this.#sendLists);
    return result;
  }

  /** It does not get the list, which can so be freed while the client waits. */
  #expectResult(bytes: number, signal: SubmitOptions['signal']) {
    let id = 0;
    const cancel = (): void => {
      this.#sendLists();
      this.#send({ kind: 'cancel', id });
    };
    const end = (): void => {
      this.#pendingBytes -= bytes;
      signal?.removeEventListener('abort', cancel);
    };
    this.#pendingBytes += bytes;
    signal?.addEventListener('abort', cancel);
    const result = new Promise<ListResult | undefined>((resolve, reject) => {
      id = this.#caller.expect({
        resolve(sent: SentListResult | undefined) {
          end();
          const [, , , , buffer] = sent ?? [];
          releaseBuffer(buffer);
          resolve(sent && toListResult(sent));
        },
        reject(error) {
          end();
          reject(error);
        },
      });
    });
    return { id, result };
  }

  readonly #sendLists = (): void => {
    const { heads, lists: parts } = this.#unsent;
    if (heads.length === 0) return;
    this.#unsent = { heads: [], lists: [], bytes: 0 };
    const lists = concat(parts, allocateList);
    this.#options.beforeCall();
    this.#send({ kind: 'submit', heads, lists }, [lists.buffer as ArrayBuffer]);
  };
}

function toListResult([count, rejectedCount, isComplete, items]: SentListResult): ListResult {
  const admittedCount = count - rejectedCount;
  return { count, admittedCount, rejectedCount, isComplete, item: (index) => items[index]! };
}
