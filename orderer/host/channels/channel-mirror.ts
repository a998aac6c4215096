/**
 * Serves the `ChannelPort` of a channel to its proxy in another thread (`channel-proxy.ts`). The
 * members that the API reads at once are sent when they change; the others are calls.
 */
import { deserialize, serialize } from 'node:v8';
import type { MessagePort } from 'node:worker_threads';
import { ClientSignal } from '../../../api/http/client-signal.ts';
import type {
  Administration,
  ChannelPort,
  ItemResult,
  ListResult,
  SubmitOptions,
} from '../../../api/port.ts';
import { confirmNewestBlocks } from '../../../api/waits.ts';
import type { ChannelApi, ChannelState } from '../../api-adapter/api-adapter.ts';
import { describeError } from '../../observability/log-output.ts';
import { bufferToReturn } from './list-buffers.ts';
import { Answerer, type Answers, type Call, type ThreadCalls } from './thread-calls.ts';

/** The methods whose arguments and results are plain data. */
export type PlainMethods = Administration &
  ChannelPort['ledger'] &
  ChannelPort['transparencyLog'] &
  Omit<
    {
      [Name in keyof ChannelPort as ChannelPort[Name] extends (...args: never[]) => Promise<unknown>
        ? Name
        : never]: ChannelPort[Name];
    },
    'submit'
  >;

/** `items` is empty if the client has asked for the refused ones only, and there are none. */
export type SentListResult = readonly [
  count: number,
  rejectedCount: number,
  isComplete: boolean,
  items: readonly ItemResult[],
  /** The buffer of a large list goes back to the proxy. */
  buffer?: Uint8Array,
];

/** A tuple, like the result, because a message repeats the names of each object's members. */
export type SubmissionHead = readonly [
  id: number,
  bytes: number,
  wait: SubmitOptions['wait'],
  timeoutMs: number,
  needsItems: boolean,
  isTrial: boolean,
];

export type ToMirror =
  | Call
  /** `lists` has the list of each head, back to back. */
  | {
      readonly kind: 'submit';
      readonly heads: readonly SubmissionHead[];
      readonly lists: Uint8Array;
    }
  | { readonly kind: 'cancel'; readonly id: number };

export type ToProxy = Answers | { readonly kind: 'state'; readonly changes: Partial<ChannelState> };

/**
 * Returns the first state, and the function that the owner of `port` calls for each message. `moreCalls`: further
 * functions that the proxy can call.
 */
export function mirrorChannel(api: ChannelApi, port: MessagePort, moreCalls: ThreadCalls) {
  const calls = {
    ...moreCalls,
    /**
     * Arguments and result are serialised, because a message would copy the whole buffer of each
     * byte array, and blocks are small parts of large buffers.
     */
    async invoke(name: keyof PlainMethods, args: Uint8Array): Promise<Uint8Array> {
      const owners = [api, api.administration, api.ledger, api.transparencyLog];
      const target = owners.find((owner) => owner !== undefined && name in owner)!;
      return serialize(await Reflect.apply(Reflect.get(target, name), target, deserialize(args)));
    },
    confirmNewestBlocks: () => confirmNewestBlocks(api),
  };
  const answerer = new Answerer(port, calls, update);
  /** Of the submissions without an answer, by their numbers. */
  const signals = new Map<number, ClientSignal>();
  api.onChange = update;
  // With a reader, every block is certified at once. So a read needs no further message to ask for that.
  api.onHeight(update);
  let state = api.readState();

  /** Sends the members of the state that have changed. */
  function update(): void {
    const before = state;
    state = api.readState(before);
    if (state === before) return;
    port.postMessage({ kind: 'state', changes: changedMembers(before, state) } satisfies ToProxy);
  }

  async function submit(
    id: number,
    list: Uint8Array,
    options: SubmitOptions & { signal: ClientSignal },
  ): Promise<void> {
    signals.set(id, options.signal);
    try {
      const result = await api.submit(list, options);
      const value = result && toSentResult(result, options);
      const buffer = bufferToReturn(list);
      if (value === undefined || buffer === undefined) answerer.add({ id, value });
      else answerer.addMoving(id, [...value, buffer]);
    } catch (error) {
      answerer.add({ id, why: describeError(error) });
    }
    signals.delete(id);
  }

  function onMessage(message: ToMirror): void {
    if (message.kind === 'submit') {
      const { lists, heads } = message;
      let end = 0;
      for (const [id, bytes, wait, timeoutMs, needsItems, isTrial] of heads) {
        end += bytes;
        const options = { wait, timeoutMs, needsItems, isTrial, signal: new ClientSignal() };
        void submit(id, lists.subarray(end - bytes, end), options);
      }
    } else if (message.kind === 'cancel') signals.get(message.id)?.abort();
    else void answerer.onCall(message);
  }

  return { state, onMessage };
}

function changedMembers<State extends object>(before: State, after: State): Partial<State> {
  const changes: Partial<State> = {};
  for (const name in after) if (after[name] !== before[name]) changes[name] = after[name];
  return changes;
}

function toSentResult(result: ListResult, { needsItems }: SubmitOptions): SentListResult {
  const { count, rejectedCount, isComplete } = result;
  const items: ItemResult[] = [];
  if (needsItems || rejectedCount > 0)
    for (let row = 0; row < count; row++) items.push(result.item(row));
  return [count, rejectedCount, isComplete, items];
}
