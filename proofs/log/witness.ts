/**
 * Cosigns the checkpoints that this orderer computes from its own tree, and answers the requests of other orderers.
 * A request names only a height. So a faulty orderer cannot have anything signed that is not true of the chain.
 *
 * The time in a cosignature is the agreed time of the last block that it covers. At that time this was the
 * largest tree, as the format demands, even if the orderer is further on when it signs.
 */
import { cosignedBytes, formatCheckpoint } from '../checkpoint.ts';
import { isRefusal, type Refusal, unavailable } from '../log-reads.ts';
import { encodeMessage, type Message, type Offer, type Request } from './messages.ts';
import type { LogServices, Membership } from './services.ts';
import type { TreeKeeper } from './tree-keeper.ts';
import type { Waits } from './waits.ts';

/** A checkpoint with the cosignature of this orderer. `seconds`: the time in all of its cosignatures. */
export type OwnCheckpoint = {
  readonly height: number;
  readonly size: number;
  readonly root: Uint8Array;
  readonly text: string;
  readonly seconds: bigint;
  readonly signature: Uint8Array;
};

/** A request without an answer is repeated after this time. */
export const repeatMs = 100;
/** The pause after each answer to a peer, for each orderer that may lie. It bounds the work that they can cause. */
const pauseMs = 10;

export type EpochParts = {
  readonly keeper: TreeKeeper;
  readonly membership: Membership;
  readonly services: LogServices;
  readonly waits: Waits;
};

export class Witness {
  readonly #parts: EpochParts;
  /** By peer that is being served: its next request. A later one replaces it. */
  readonly #requests = new Map<number, Request | undefined>();

  constructor(parts: EpochParts) {
    this.#parts = parts;
  }

  /** For a height that the ledger has reached. */
  async cosign(height: number): Promise<OwnCheckpoint | Refusal> {
    const { keeper, membership } = this.#parts;
    const own = await keeper.read(
      height,
      async (tree): Promise<Omit<OwnCheckpoint, 'signature'> | Refusal> => {
        if (height <= tree.state.firstBlock)
          return { refusal: 'pruned', why: `The hashes of block ${height - 1} are pruned.` };
        const size = await tree.sizeBefore(height);
        const root = await tree.atSize(size).root();
        const seconds = BigInt(Math.floor((await tree.readEntry(size - 1)).timeMs / 1000));
        const text = formatCheckpoint({ origin: keeper.log.origin, size, root });
        return { height, size, root, text, seconds };
      },
    );
    if (isRefusal(own)) return own;
    const signature = await membership.signer.sign(cosignedBytes(own.text, own.seconds));
    return signature
      ? { ...own, signature }
      : unavailable('The key of this orderer cannot sign now.');
  }

  onRequest(peer: number, request: Request): void {
    const isServed = this.#requests.has(peer);
    this.#requests.set(peer, request);
    if (!isServed) void this.#serve(peer);
  }

  async #serve(peer: number): Promise<void> {
    const { membership, waits } = this.#parts;
    for (
      let next = this.#requests.get(peer);
      next && !waits.isClosed;
      next = this.#requests.get(peer)
    ) {
      this.#requests.set(peer, undefined);
      const answer = await this.#answer(next);
      if (answer !== undefined && !waits.isClosed) membership.send(peer, encodeMessage(answer));
      await waits.wait(pauseMs * Math.max(1, membership.config.faultModel.b));
    }
    this.#requests.delete(peer);
  }

  async #answer(request: Request): Promise<Message | undefined> {
    const { height } = request;
    const to = request.kind === 'proof-request' ? Math.max(height, request.to) : height;
    if (!(await this.#waitForHeight(to))) return undefined;
    if (request.kind === 'cosignature-request') {
      const own = await this.cosign(height);
      return isRefusal(own) ? undefined : { kind: 'cosignature', height, signature: own.signature };
    }
    const offer = await this.#parts.keeper.read(to, async (tree): Promise<Offer> => {
      const start = await tree.startAt(Math.max(height, tree.state.firstBlock));
      if (start.height >= to) return { kind: 'start', start };
      const { path } = await tree.atSize(await tree.sizeBefore(to)).inclusion(start.size);
      return { kind: 'proven-start', start, path, entry: await tree.readEntryBytes(start.size) };
    });
    return isRefusal(offer) ? undefined : offer;
  }

  /** The peer may have certified a block a moment before this orderer. */
  async #waitForHeight(height: number): Promise<boolean> {
    const { services, membership, waits } = this.#parts;
    const isReached = (): boolean => services.store.height >= height;
    if (!isReached())
      await waits.wait(repeatMs, (end) => membership.onHeight(() => isReached() && end()));
    return isReached();
  }
}
