/**
 * Exchange of blocks and channel states between orderers (pbft/protocol.md §9):
 *
 * - state-transfer.ts fetches what this orderer missed
 * - block-repair.ts replaces damaged blocks
 * - request-throttle.ts limits the answers to other orderers' requests
 */

import type { Store } from '../../ledger/store-interface.ts';
import type { CheckpointCertificate, ReplicaId, Sequence } from '../consensus/types.ts';
import { ByteReader, toHex } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import type { BufferPool } from '../runtime/buffer-pool.ts';
import type { Services } from '../services/services.ts';
import type { PeerId } from '../transport/transport.ts';
import { mayHaveRaftBlocks } from '../verification/received-blocks.ts';
import { BlockRepair, type BlockRepairDependencies } from './block-repair.ts';
import { type BlockTarget, type FetchListener, ledgerPort } from './ledger-port.ts';
import {
  type BlockRange,
  blocksPerResponseMax,
  decodeBlocksRequest,
  encodeBlocksResponse,
  responseBytes,
} from './peer-source.ts';
import { RequestThrottle } from './request-throttle.ts';
import { encodeStateResponse, StateTransfer } from './state-transfer.ts';

export type CatchUpDependencies = BlockRepairDependencies &
  FetchListener &
  Pick<Services, 'blockVerifier' | 'bufferPool' | 'transport' | 'trace'> & {
    readonly port: CatchUpPort;
  };

interface CatchUpPort extends BlockTarget {
  /** Channel state after a sequence; undefined if it is not in memory. */
  stateAt(sequence: Sequence): Uint8Array | undefined;
  onInvalidBlocks(peer: PeerId): void;
  /** The ledger has all blocks up to the certificate, and `state` is the channel state there. */
  onCaughtUp(certificate: CheckpointCertificate, state: Uint8Array): void;
}

export class CatchUp {
  readonly #dependencies: CatchUpDependencies;
  readonly transfer: StateTransfer;
  readonly repair: BlockRepair;
  readonly #blockRequests: RequestThrottle;
  /** Separate, because a peer requests a state and blocks at the same time. */
  readonly #stateRequests: RequestThrottle;

  constructor(dependencies: CatchUpDependencies) {
    const { crypto, configs, store, transport, log, trace, port } = dependencies;
    this.#dependencies = dependencies;
    this.transfer = new StateTransfer({
      ...ledgerPort(dependencies, port),
      send: (to, kind, bytes) => transport.send(to, kind, bytes),
      onInvalidBlocks: ({ peer }, why) => {
        log({ level: 'warn', message: 'catch-up: a peer returned invalid blocks', why });
        if (!mayHaveRaftBlocks(configs.at(store.height))) port.onInvalidBlocks(peer);
      },
      trace,
      onUnusedResponse: ({ peer: replica }, reason, block) =>
        trace?.('blocks not used', { reason, replica, block }),
      stateDigest: (bytes) => toHex(crypto.sha256(bytes)),
      onComplete: port.onCaughtUp,
    });
    this.repair = new BlockRepair(dependencies);
    this.#blockRequests = new RequestThrottle(dependencies);
    this.#stateRequests = new RequestThrottle(dependencies);
  }

  /** True while there is work that depends on ticks. */
  get isBusy(): boolean {
    const isServing = this.#blockRequests.isBusy || this.#stateRequests.isBusy;
    return this.transfer.isActive || this.repair.isBusy || isServing;
  }

  /**
   * Begins a state transfer, or moves the target of the current one. `state`: the channel state at
   * the certificate, if it is known and only blocks are missing.
   */
  start(certificate: CheckpointCertificate, from: readonly ReplicaId[], state?: Uint8Array): void {
    const { store, log } = this.#dependencies;
    if (!this.transfer.isActive) {
      log({
        level: 'info',
        message: 'catch-up started',
        height: store.height,
        to: certificate.height,
      });
    }
    this.transfer.start(certificate, from, state);
  }

  close(): void {
    this.transfer.close();
    this.repair.close();
  }

  /**
   * Answers a peer's request for frames that must be read from disk, within the limit for blocks.
   */
  serve(peer: PeerId, kind: number, read: () => Promise<readonly Uint8Array[]>): void {
    this.#blockRequests.serve(peer, kind, async (send) => {
      for (const frame of await read()) send(frame);
    });
  }

  tick(): void {
    this.transfer.tick();
    this.repair.tick();
    this.#blockRequests.tick();
    this.#stateRequests.tick();
  }

  /**
   * Handles a frame. False if no correct replica sends it; undefined if its kind belongs to another
   * stage.
   */
  onFrame(peer: PeerId, kind: number, bytes: Uint8Array): boolean | undefined {
    switch (kind) {
      case frameKinds.stateRequest:
        return this.#serveState(peer, bytes);
      case frameKinds.stateResponse:
        return this.transfer.onStateResponse(bytes);
      case frameKinds.blocksRequest:
        return this.#serveBlocks(peer, bytes);
      case frameKinds.blocksResponse:
        return (
          this.repair.onBlocksResponse(peer, bytes) ?? this.transfer.onBlocksResponse(peer, bytes)
        );
      default:
        return undefined;
    }
  }

  #serveState(peer: PeerId, request: Uint8Array): boolean {
    const reader = new ByteReader(request);
    const sequence = reader.u64();
    if (!reader.isComplete()) return false;
    this.#stateRequests.serve(peer, frameKinds.stateResponse, async (send) => {
      const state = this.#dependencies.port.stateAt(sequence);
      if (state !== undefined) send(encodeStateResponse(sequence, state));
    });
    return true;
  }

  #serveBlocks(peer: PeerId, request: Uint8Array): boolean {
    const range = decodeBlocksRequest(request);
    if (range === undefined) return false;
    this.#blockRequests.serve(peer, frameKinds.blocksResponse, (send) =>
      sendBlocks(this.#dependencies, range, send),
    );
    return true;
  }
}

type SendBlocksDependencies = {
  readonly store: Pick<Store, 'blocksInto'>;
  readonly bufferPool: BufferPool;
};

/**
 * Answers a request for blocks. The blocks are read and encoded in one buffer of the pool: a new
 * buffer for each block and response kept the garbage collector busy.
 * Calls `send` with a frame `blocksResponse`, which is valid only during the call.
 */
export async function sendBlocks(
  { store, bufferPool }: SendBlocksDependencies,
  { from, to }: BlockRange,
  send: (frame: Uint8Array) => void,
): Promise<void> {
  const buffer = bufferPool.acquire(responseBytes);
  try {
    const blocks = await store.blocksInto(from, Math.min(to - from, blocksPerResponseMax), buffer);
    send(encodeBlocksResponse(from, blocks, buffer));
  } finally {
    bufferPool.release(buffer);
  }
}
