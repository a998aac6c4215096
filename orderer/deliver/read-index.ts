/**
 * Tells when the ledger has every block that was certified anywhere before a request began. Only then
 * may this orderer deny a block or a transaction. As with etcd's ReadIndex, no clock or lease is trusted.
 *
 * This orderer asks all others for their *read index*: the highest sequence whose block they may have
 * signed. A certified block has the signatures of a quorum, so at most n − quorum orderers have not signed
 * it, and b others may deny their signatures. So one of any n − quorum + b + 1 orderers names its sequence or
 * a later one. The ledger is complete when it has reached the indexes of that many, this orderer included.
 *
 * An index that is too high only keeps its sender from being counted. In `byzantine` and `crash` the correct
 * orderers suffice. In `hybrid` with 2f + 1 orderers all are needed, because a certificate may have a single
 * correct signer.
 */
import type { Store } from '../../ledger/store-interface.ts';
import type { ConsensusStatus, PeerStatus } from '../consensus/status.ts';
import type { ReplicaId, Sequence } from '../consensus/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { readIndexProtocolMin } from '../encoding/protocol-versions.ts';
import type { Transport } from '../transport/transport.ts';
import { FreshClaims } from './fresh-claims.ts';

/** What the read index needs of the channel in one epoch. */
export interface ReadIndexChannel {
  readonly consensus: ConsensusStatus;
  readonly transport: Pick<Transport, 'isConnected' | 'peerInfo' | 'send' | 'flush'>;
  readonly config: { readonly block: number };
  /** The state after the last sequence that was assembled. */
  readonly state: {
    readonly sequence: Sequence;
    readonly chain: { readonly lastConfigBlock: number };
  };
  /** Set if the ledger has another block than those of the other orderers. */
  readonly conflict: number | undefined;
  heightAt(sequence: Sequence): number;
}

type ReadIndexDependencies = {
  readonly store: Pick<Store, 'height'>;
  readonly clock: () => number;
  /** Makes a peer send its status at once. */
  readonly askForStatus: (peer: ReplicaId) => void;
};

const repeatMs = 100;
/** No chain reaches this block number. */
const echoBlockMin = 2 ** 52;

export class ReadIndex {
  readonly #channel: ReadIndexChannel;
  readonly #dependencies: ReadIndexDependencies;
  readonly #claims: FreshClaims;
  /** Decisions are not journalled, so the last process may have signed any block up to this sequence. */
  readonly #journalledAtStart: Sequence;
  /** By peer of an earlier version: the round that it has echoed, and its status before the echo. */
  readonly #echoes = new Map<ReplicaId, { round: number; status: PeerStatus | undefined }>();

  /** Create it before the replica gets its first input. */
  constructor(channel: ReadIndexChannel, dependencies: ReadIndexDependencies) {
    const { faultModel, lastJournalled } = channel.consensus;
    this.#channel = channel;
    this.#dependencies = dependencies;
    this.#journalledAtStart = lastJournalled;
    this.#claims = new FreshClaims({
      sourceCount: faultModel.n,
      repeatMs,
      clock: dependencies.clock,
      ask: (peer, round) => this.#ask(peer, round),
    });
  }

  /**
   * Returns a test to poll. It is true once the ledger has all blocks that were certified before this call.
   * It stays false if one of them ends the epoch: the orderers of the next one must be asked then.
   */
  watch(): () => boolean {
    const channel = this.#channel;
    const { n, quorum, b } = channel.consensus.faultModel;
    const { decided } = channel.consensus;
    const pollClaims = this.#claims.watch();
    let ownIndex: Sequence | undefined;
    return () => {
      this.#takeEchoedStatuses();
      ownIndex ??= this.#ownIndex;
      const indexes = [...pollClaims(), ownIndex ?? Number.POSITIVE_INFINITY];
      channel.transport.flush();
      const reachedCount = indexes.filter((index) => this.#hasBlocksUpTo(index)).length;
      return (
        reachedCount > n - quorum + b &&
        this.#hasBlocksUpTo(decided) &&
        channel.state.chain.lastConfigBlock <= channel.config.block &&
        channel.conflict === undefined
      );
    };
  }

  /**
   * Undefined while this orderer may have forgotten signatures. A proposal that is only accepted does not
   * count: a faulty primary could give one to a single backup, and never have it decided.
   */
  get #ownIndex(): Sequence | undefined {
    const { consensus, conflict } = this.#channel;
    if (!remembersVotes(consensus) || conflict !== undefined) return undefined;
    return Math.max(consensus.decided, this.#journalledAtStart);
  }

  #hasBlocksUpTo(sequence: Sequence): boolean {
    const channel = this.#channel;
    const { height } = this.#dependencies.store;
    return channel.state.sequence >= sequence && height >= channel.heightAt(sequence);
  }

  #ask(peer: ReplicaId, round: number): boolean {
    const { consensus, transport } = this.#channel;
    if (peer === consensus.self || !transport.isConnected(peer)) return false;
    if (transport.peerInfo(peer).protocol >= readIndexProtocolMin)
      return transport.send(peer, frameKinds.readIndexRequest, encodeNumbers(round));
    // An earlier version has only its status, in which there is no round. But its response to a request
    // for blocks repeats the first number, and a status that follows this *echo* was sent after it.
    const from = echoBlockMin + round;
    return transport.send(peer, frameKinds.blocksRequest, encodeNumbers(from, from));
  }

  /** False if no correct replica sends this frame; undefined if it belongs to another stage. */
  onFrame(peer: ReplicaId, kind: number, bytes: Uint8Array): boolean | undefined {
    switch (kind) {
      case frameKinds.readIndexRequest:
        return this.#onRequest(peer, new ByteReader(bytes));
      case frameKinds.readIndexResponse:
        return this.#onResponse(peer, new ByteReader(bytes));
      case frameKinds.blocksResponse:
        return this.#onEcho(peer, new ByteReader(bytes).u64());
      default:
        return undefined;
    }
  }

  #onRequest(peer: ReplicaId, reader: ByteReader): boolean {
    const [round, index] = [reader.u64(), this.#ownIndex];
    if (!reader.isComplete()) return false;
    if (index !== undefined)
      this.#channel.transport.send(peer, frameKinds.readIndexResponse, encodeNumbers(round, index));
    return true;
  }

  #onResponse(peer: ReplicaId, reader: ByteReader): boolean {
    const [round, index] = [reader.u64(), reader.u64()];
    if (!reader.isComplete()) return false;
    this.#claims.onAnswer(peer, round, index);
    return true;
  }

  #onEcho(peer: ReplicaId, from: number): true | undefined {
    if (from < echoBlockMin) return undefined;
    const { status } = this.#channel.consensus.peers[peer] ?? {};
    this.#echoes.set(peer, { round: from - echoBlockMin, status });
    this.#dependencies.askForStatus(peer);
    return true;
  }

  #takeEchoedStatuses(): void {
    for (const [peer, echo] of this.#echoes) {
      const { status } = this.#channel.consensus.peers[peer] ?? {};
      if (status === undefined || status === echo.status) continue;
      this.#echoes.delete(peer);
      // A status does not tell what its sender signed before a restart. It had accepted those sequences.
      if (remembersVotes(status)) this.#claims.onAnswer(peer, echo.round, status.accepted);
    }
  }
}

const remembersVotes = ({ recovering, isAwaitingPeerHistory }: PeerStatus): boolean =>
  !recovering && !isAwaitingPeerHistory;

function encodeNumbers(...numbers: readonly number[]): Uint8Array {
  const writer = new ByteWriter(8 * numbers.length);
  for (const number of numbers) writer.u64(number);
  return writer.finish();
}
