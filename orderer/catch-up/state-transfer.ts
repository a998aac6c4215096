/**
 * Brings the ledger and the channel state up to a checkpoint that other orderers reached
 * (pbft/protocol.md §9). The state comes from any of them and is checked by its digest; the
 * blocks come from all of them at once (download.ts). A newer checkpoint moves the target; blocks
 * that were already fetched are kept.
 */

import type { CheckpointCertificate, ReplicaId } from '../consensus/types.ts';
import { ByteReader, ByteWriter } from '../encoding/bytes.ts';
import { frameKinds } from '../encoding/frame-kinds.ts';
import { Download, type DownloadPort } from './download.ts';
import { type PeerPort, PeerSource, responseBytes } from './peer-source.ts';
import { ResponseBuffers } from './response-buffers.ts';

interface StateTransferPort extends DownloadPort<PeerSource>, PeerPort {
  stateDigest(state: Uint8Array): string;
  /** Ledger and state have reached the certificate. */
  onComplete(certificate: CheckpointCertificate, state: Uint8Array): void;
}

/** Time after which the next source is asked for the state, too. */
const stateTimeoutTicks = 10;

type Transfer = {
  certificate: CheckpointCertificate;
  readonly sources: PeerSource[];
  readonly buffers: ResponseBuffers;
  readonly download: Download<PeerSource>;
  state: Uint8Array | undefined;
  stateRequests: number;
  /** Ticks until the state is requested again. */
  waitTicks: number;
};

export class StateTransfer {
  readonly #port: StateTransferPort;
  #transfer: Transfer | undefined;

  constructor(port: StateTransferPort) {
    this.#port = port;
  }

  get isActive(): boolean {
    return this.#transfer !== undefined;
  }

  /** True if a peer has refused a block that the transfer still needs. */
  get hasRefusal(): boolean {
    return this.#transfer?.download.hasRefusal === true;
  }

  /**
   * Begins a transfer, or moves the target of the current one. `from`: peers that signed the
   * certificate. `state`: the state at the certificate, if it is known and only blocks are missing.
   */
  start(certificate: CheckpointCertificate, from: readonly ReplicaId[], state?: Uint8Array): void {
    const transfer = this.#transfer ?? this.#begin(certificate, state);
    for (const peer of from) {
      if (transfer.sources.some((source) => source.peer === peer)) continue;
      transfer.sources.push(new PeerSource(peer, this.#port, transfer.buffers));
    }
    if (certificate.sequence > transfer.certificate.sequence) {
      transfer.certificate = certificate;
      transfer.state = undefined;
      transfer.waitTicks = 0;
    }
    this.#advance();
  }

  #begin(certificate: CheckpointCertificate, state: Uint8Array | undefined): Transfer {
    const buffers = new ResponseBuffers(responseBytes);
    const download = new Download(this.#port, (run) => buffers.release(run));
    this.#transfer = {
      certificate,
      sources: [],
      buffers,
      download,
      state,
      stateRequests: 0,
      waitTicks: 0,
    };
    return this.#transfer;
  }

  tick(): void {
    if (this.#transfer === undefined) return;
    this.#transfer.waitTicks--;
    this.#transfer.download.tick();
    this.#advance();
  }

  /** Stops the transfer. Blocks that are still being verified are not appended. */
  close(): void {
    this.#transfer?.download.close();
    this.#transfer = undefined;
  }

  #advance(): void {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    const { certificate, sources, download, state } = transfer;
    // By signing the certificate, each of them confirmed that it has these blocks.
    for (const source of sources) download.updateHeight(source, certificate.height);
    if (state === undefined) this.#requestState(transfer);
    else if (this.#port.store.height >= certificate.height) {
      this.#transfer = undefined;
      download.close();
      this.#port.onComplete(certificate, state);
    }
  }

  #requestState(transfer: Transfer): void {
    const { certificate, sources, stateRequests, waitTicks } = transfer;
    const source = sources[stateRequests % sources.length];
    if (waitTicks > 0 || source === undefined) return;
    transfer.stateRequests++;
    transfer.waitTicks = stateTimeoutTicks;
    const request = new ByteWriter(8).u64(certificate.sequence).finish();
    this.#port.send(source.peer, frameKinds.stateRequest, request);
  }

  /** Frame `stateResponse`. False if the state does not match the certificate. */
  onStateResponse(bytes: Uint8Array): boolean {
    const transfer = this.#transfer;
    const { trace } = this.#port;
    if (transfer === undefined || transfer.state !== undefined) {
      trace?.('channel state ignored', { reason: 'it is not needed any more' });
      return true;
    }
    const reader = new ByteReader(bytes);
    if (reader.u64() !== transfer.certificate.sequence) {
      trace?.('channel state ignored', { reason: 'the target has moved since the request' });
      return reader.isValid;
    }
    const state = Uint8Array.from(reader.raw(bytes.length - 8));
    if (this.#port.stateDigest(state) !== transfer.certificate.state) {
      trace?.('channel state rejected', { reason: 'its hash is not the one in the checkpoint' });
      return false;
    }
    transfer.state = state;
    this.#advance();
    return true;
  }

  /** Frame `blocksResponse`. False if it is malformed. */
  onBlocksResponse(from: ReplicaId, bytes: Uint8Array): boolean {
    const source = this.#transfer?.sources.find(({ peer }) => peer === from);
    if (source !== undefined) return source.onResponse(bytes);
    const reason = 'no state transfer is running';
    this.#port.trace?.('blocks not used', { reason, replica: from });
    return true;
  }
}

/** Encodes a frame `stateResponse`: the sequence, and the channel state after it. */
export function encodeStateResponse(sequence: number, state: Uint8Array): Uint8Array {
  return new ByteWriter(8 + state.length).u64(sequence).raw(state).finish();
}
