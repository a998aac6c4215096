/**
 * Serves the `ChannelPort` of a channel to its proxy in the main thread (`channel-proxy.ts`). The
 * members that the API reads at once are sent when they change; the others are calls.
 */
import { deserialize, serialize } from 'node:v8';
import { ClientSignal } from '../../../api/http/client-signal.ts';
import type {
  Administration,
  ChannelPort,
  ItemResult,
  ListResult,
  SubmitOptions,
} from '../../../api/port.ts';
import { pollUntil } from '../../../api/waits.ts';
import type { ChannelApi, ChannelState } from '../../api-adapter/api-adapter.ts';

/** The methods whose arguments and results are plain data. */
export type PlainMethods = Administration &
  ChannelPort['ledger'] &
  Omit<
    {
      [Name in keyof ChannelPort as ChannelPort[Name] extends (...args: never[]) => Promise<unknown>
        ? Name
        : never]: ChannelPort[Name];
    },
    'submit'
  >;

/** `items` is empty if the client has asked for the refused ones only, and there are none. */
type SentListResult = Omit<ListResult, 'item'> & { readonly items: readonly ItemResult[] };

/** Longer than a reader waits for the newest blocks. */
const newestBlocksWaitMs = 2_000;

export class ChannelMirror {
  state: ChannelState;
  readonly #api: ChannelApi;
  readonly #send: (state: ChannelState) => void;
  /** Of the submissions that wait for a stage, by their numbers. */
  readonly #signals = new Map<number, ClientSignal>();

  constructor(api: ChannelApi, send: (state: ChannelState) => void) {
    this.#api = api;
    this.#send = send;
    this.state = api.readState();
    // The readers of the main thread are not known here, so every block is certified at once.
    api.onHeight(() => {});
  }

  /** Sends the state if it has changed. */
  update(): void {
    const state = this.#api.readState(this.state);
    if (state === this.state) return;
    this.state = state;
    this.#send(state);
  }

  readonly calls = {
    /**
     * Arguments and result are serialised, because a message would copy the whole buffer of each
     * byte array, and blocks are small parts of large buffers.
     */
    invoke: async (name: keyof PlainMethods, args: Uint8Array): Promise<Uint8Array> => {
      const owners = [this.#api, this.#api.administration, this.#api.ledger];
      const target = owners.find((owner) => owner !== undefined && name in owner)!;
      return serialize(await Reflect.apply(Reflect.get(target, name), target, deserialize(args)));
    },

    submit: async (
      number: number,
      list: Uint8Array,
      { wait, timeoutMs, needsItems = true }: Omit<SubmitOptions, 'signal'>,
    ): Promise<SentListResult | undefined> => {
      const signal = new ClientSignal();
      this.#signals.set(number, signal);
      const result = await this.#api
        .submit(list, { wait, timeoutMs, signal })
        .finally(() => this.#signals.delete(number));
      if (result === undefined) return undefined;
      const { count, admittedCount, rejectedCount, isComplete } = result;
      const length = needsItems || rejectedCount > 0 ? count : 0;
      const items = Array.from({ length }, (_, index) => result.item(index));
      return { count, admittedCount, rejectedCount, isComplete, items };
    },

    cancelSubmission: async (number: number): Promise<void> => this.#signals.get(number)?.abort(),

    /** True as soon as the test of `watchNewestBlocks` is; false if that takes too long. */
    waitForNewestBlocks: (): Promise<boolean> =>
      pollUntil(this.#api.watchNewestBlocks(), newestBlocksWaitMs),
  };
}
