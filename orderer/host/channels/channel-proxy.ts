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

export type ChannelProxy = ReturnType<typeof createChannelProxy>;

/** The owner of `port` calls `onMessage`. */
export function createChannelProxy(
  state: ChannelState,
  port: MessagePort,
  stopped: AbortSignal,
  { clientKeyFile, log, beforeCall }: ProxyOptions,
) {
  const { channel } = state.chain;
  const caller = new Caller(port, stopped);
  const heightListeners = new Set<(height: number) => void>();
  let signer = readSigner();
  /** The submissions of this turn. */
  let unsent = { heads: [] as SubmissionHead[], lists: [] as Uint8Array[], bytes: 0 };
  /** Bytes of the lists without a result. They have a limit, because they pile up if the thread hangs. */
  let pendingBytes = 0;

  function onMessage(message: ToProxy): void {
    if (message.kind === 'answers') caller.onAnswers(message);
    else onState({ ...state, ...message.changes });
  }

  function onState(newest: ChannelState): void {
    const before = state.chain;
    state = newest;
    const { lastConfigBlock, height } = state.chain;
    if (lastConfigBlock !== before.lastConfigBlock) signer = readSigner();
    if (height !== before.height) for (const listener of [...heightListeners]) listener(height);
  }

  function readSigner(): Signer | undefined {
    try {
      if (state.signsAs && clientKeyFile) return findSigner(clientKeyFile, state.signsAs);
    } catch (error) {
      log({
        level: 'error',
        message: 'key to sign for clients not read',
        why: describeError(error),
      });
    }
    return undefined;
  }

  function call(name: string, ...args: readonly unknown[]): Promise<unknown> {
    beforeCall();
    return caller.call(name, args);
  }

  /** The functions that call those of the mirror with these names. */
  const callsNamed = (names: readonly string[]): ThreadCalls =>
    Object.fromEntries(names.map((name) => [name, (...args) => call(name, ...args)]));

  /** The methods that call those of the channel with these names. */
  function forward<Name extends keyof PlainMethods>(...names: readonly Name[]) {
    const methods = names.map((name) => [
      name,
      async (...args: unknown[]) =>
        deserialize((await call('invoke', name, serialize(args))) as Uint8Array),
    ]);
    return Object.fromEntries(methods) as Pick<PlainMethods, Name>;
  }

  /** It does not get the list, which can so be freed while the client waits. */
  function expectResult(bytes: number, signal: SubmitOptions['signal']) {
    let id = 0;
    const cancel = (): void => {
      sendLists();
      port.postMessage({ kind: 'cancel', id } satisfies ToMirror);
    };
    const end = (): void => {
      pendingBytes -= bytes;
      signal?.removeEventListener('abort', cancel);
    };
    pendingBytes += bytes;
    signal?.addEventListener('abort', cancel);
    const result = new Promise<ListResult | undefined>((resolve, reject) => {
      id = caller.expect({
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

  function sendLists(): void {
    const { heads, lists: parts } = unsent;
    if (heads.length === 0) return;
    unsent = { heads: [], lists: [], bytes: 0 };
    const lists = concat(parts, allocateList);
    beforeCall();
    const message: ToMirror = { kind: 'submit', heads, lists };
    port.postMessage(message, [lists.buffer as ArrayBuffer]);
  }

  const channelPort: ChannelPort = {
    channel,
    stopped,

    get height() {
      return state.chain.height;
    },
    get certifiedHeight() {
      return state.certifiedHeight;
    },
    get heldBackHeight() {
      return state.heldBackHeight;
    },
    get isCatchingUp() {
      return state.isCatchingUp;
    },
    get envelopeBytesMax() {
      return state.envelopeBytesMax;
    },
    get isPoolFull() {
      return state.isPoolFull || pendingBytes > queuedBytesMax();
    },
    get ordererKeys() {
      return state.ordererKeys;
    },
    chain: () => state.chain,
    writersAt: (number) =>
      state.writers.findLast(({ from }) => from <= number)?.writers ?? 'anyone',

    onHeight(listener) {
      heightListeners.add(listener);
      return () => heightListeners.delete(listener);
    },

    watchNewestBlocks() {
      let hasNewestBlocks = false;
      call('confirmNewestBlocks').then(
        (result) => (hasNewestBlocks = result === true),
        () => {}, // A channel that has stopped cannot rule out newer blocks.
      );
      return () => hasNewestBlocks;
    },

    signForClient: (data, nonce) =>
      state.signsAs && signer && signAs(state.signsAs, signer, channel, data, nonce),

    submit(list, { wait, timeoutMs, signal, needsItems = true, isTrial = false }) {
      if (stopped.aborted) return Promise.reject(stopped.reason);
      const { id, result } = expectResult(list.length, signal);
      // A large list has a message of its own. Small ones share a buffer, until all are answered.
      if (unsent.bytes + list.length > smallListBytesMax) sendLists();
      const waitMs = signal?.aborted ? 0 : timeoutMs;
      unsent.heads.push([id, list.length, wait, waitMs, needsItems, isTrial]);
      unsent.lists.push(list);
      unsent.bytes += list.length;
      if (unsent.bytes > smallListBytesMax) sendLists();
      else if (unsent.lists.length === 1) setImmediate(sendLists);
      return result;
    },

    ...forward(
      'findSignedForClient',
      'findUnsearchableBlock',
      'transaction',
      'record',
      'claim',
      'configBlocks',
      'summaryPiece',
      'cluster',
      'statistics',
      'scrub',
      'evidence',
    ),
    ledger: forward('block', 'blocks', 'numberOf', 'findBlockByTime', 'findBlocksByCreator'),
    transparencyLog: forward('readCheckpoint', 'proveEntry', 'proveEntries', 'readTile'),
    administration: state.isAdministered
      ? forward(
          'admitsNewcomer',
          'installation',
          'restart',
          'takeRestartStep',
          'reportVotedBlocks',
          'checkVotedBlocks',
        )
      : undefined,
  };
  return { port: channelPort, onMessage, callsNamed };
}

function toListResult([count, rejectedCount, isComplete, items]: SentListResult): ListResult {
  const admittedCount = count - rejectedCount;
  return { count, admittedCount, rejectedCount, isComplete, item: (index) => items[index]! };
}
