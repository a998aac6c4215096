/**
 * Cosigns the checkpoints that this orderer computes from its own tree, and answers the requests of other orderers.
 * A request names only a height and a limit for the time. So a faulty orderer cannot have anything signed that is
 * not true of the chain.
 *
 * A cosignature states that its tree was the largest one at its time. So the time is that of this orderer's clock
 * while it has no further block, and otherwise the agreed time of the next block. The limit is the clock of the
 * orderer that asks, which can therefore refuse every later time without needing the clocks to agree.
 */
import { cosignedBytes, formatCheckpoint } from '../checkpoint.ts';
import { isRefusal, type Refusal, unavailable } from '../log-reads.ts';
import { encodeMessage, type Message, type Offer, type Request } from './messages.ts';
import type { LogServices, Membership } from './services.ts';
import type { TreeKeeper } from './tree-keeper.ts';
import type { Waits } from './waits.ts';

/** A checkpoint with the cosignature of this orderer. */
export type OwnCheckpoint = {
  readonly height: number;
  readonly size: number;
  readonly root: Uint8Array;
  readonly text: string;
  /** The agreed time of its last block. No cosignature has an earlier time. */
  readonly blockSeconds: number;
  readonly seconds: number;
  readonly signature: Uint8Array;
};

/** A request without an answer is repeated after this time. */
export const repeatMs = 100;
/**
 * The pause after an answer to a peer, for each orderer that may lie. It bounds the work that they can cause. There is none
 * after the first request for one of the newest blocks, because a writer waits for it, and the blocks bound those.
 */
const pauseMs = 10;
const newestBlocksMax = 16;

export const cannotSign = unavailable('The key of this orderer cannot sign now.');

const toSeconds = (ms: number): number => Math.floor(ms / 1000);

export type EpochParts = {
  readonly keeper: TreeKeeper;
  readonly membership: Membership;
  readonly services: LogServices;
  readonly waits: Waits;
};

export type Witness = ReturnType<typeof createWitness>;

export function createWitness({ keeper, membership, services, waits }: EpochParts) {
  /** By peer, the greatest height for which it has got a cosignature without a pause. */
  const servedHeights = new Map<number, number>();
  /** Peers that ask for the same checkpoint share its signature. */
  let last: OwnCheckpoint | undefined;

  /** For a height that the ledger has reached. */
  async function cosign(height: number, secondsMax: number): Promise<OwnCheckpoint | Refusal> {
    const [hasNextBlock, nowMs] = [services.store.height > height, services.clock()];
    const unsigned = await keeper.read(
      hasNextBlock ? height + 1 : height,
      async (tree): Promise<Omit<OwnCheckpoint, 'signature'> | Refusal> => {
        if (height <= tree.state.firstBlock)
          return { refusal: 'pruned', why: `The hashes of block ${height - 1} are pruned.` };
        const size = await tree.sizeBefore(height);
        const root = await tree.atSize(size).root();
        const blockSeconds = toSeconds((await tree.readEntry(size - 1)).timeMs);
        const nextMs = hasNextBlock ? (await tree.readEntry(size)).timeMs : nowMs;
        const lastSeconds = toSeconds(Math.min(nextMs, nowMs));
        const seconds = Math.max(blockSeconds, Math.min(lastSeconds, secondsMax));
        const text = formatCheckpoint({ origin: keeper.log.origin, size, root });
        return { height, size, root, text, blockSeconds, seconds };
      },
    );
    if (isRefusal(unsigned)) return unsigned;
    if (last?.text === unsigned.text && last.seconds === unsigned.seconds) return last;
    const signed = cosignedBytes(unsigned.text, BigInt(unsigned.seconds));
    const signature = await membership.signer.sign(signed);
    if (signature === undefined) return cannotSign;
    last = { ...unsigned, signature };
    return last;
  }

  async function serve(peer: number, request: Request): Promise<void> {
    const answer = await findAnswer(request);
    if (answer !== undefined && !waits.isClosed) membership.send(peer, encodeMessage(answer));
    const newHeightMin = Math.max(
      (servedHeights.get(peer) ?? 0) + 1,
      services.store.height - newestBlocksMax,
    );
    if (answer?.kind === 'timed-cosignature' && answer.height >= newHeightMin)
      return void servedHeights.set(peer, answer.height);
    await waits.wait(pauseMs * Math.max(1, membership.config.faultModel.b));
  }

  async function findAnswer(request: Request): Promise<Message | undefined> {
    const { height } = request;
    const to = request.kind === 'proof-request' ? Math.max(height, request.to) : height;
    if (!(await waitForHeight(to))) return undefined;
    if (request.kind === 'cosignature-request') {
      const own = await cosign(height, 0);
      return isRefusal(own) ? undefined : { kind: 'cosignature', height, signature: own.signature };
    }
    if (request.kind === 'timed-request') {
      const own = await cosign(height, request.seconds);
      if (isRefusal(own)) return undefined;
      return { kind: 'timed-cosignature', height, seconds: own.seconds, signature: own.signature };
    }
    const offer = await keeper.read(to, async (tree): Promise<Offer> => {
      const start = await tree.startAt(Math.max(height, tree.state.firstBlock));
      if (start.height >= to) return { kind: 'start', start };
      const { path } = await tree.atSize(await tree.sizeBefore(to)).inclusion(start.size);
      return { kind: 'proven-start', start, path, entry: await tree.readEntryBytes(start.size) };
    });
    return isRefusal(offer) ? undefined : offer;
  }

  /** The peer may have certified a block a moment before this orderer. */
  async function waitForHeight(height: number): Promise<boolean> {
    const isReached = (): boolean => services.store.height >= height;
    if (!isReached())
      await waits.wait(repeatMs, (end) => membership.onHeight(() => isReached() && end()));
    return isReached();
  }

  return { cosign, onRequest: waits.serveEachPeer(serve) };
}
