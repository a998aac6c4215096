/**
 * Passes the batches that other orderers push to `batch-receiver.ts`. Without workers that is one call. With
 * them, a large batch is copied, hashed by a job, authenticated by its MAC, and only then scanned by a
 * second job. Each origin has one job at a time, so its batches keep their order, and a flood of them
 * delays no other origin.
 */
import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import { JobLine, type Jobs } from '../jobs/jobs.ts';
import type { PayloadRecord, PeerId, UncheckedPayload } from '../transport/transport.ts';
import { batchIn, readBatch } from './batch.ts';
import type { BatchReceiver, PushedBatch } from './batch-receiver.ts';
import type { PayloadDependencies, PayloadOptions } from './port.ts';

type Origin = { readonly line: JobLine; bytes: number };

export class PushQueue {
  readonly #options: PayloadOptions;
  readonly #dependencies: PayloadDependencies;
  readonly #receiver: BatchReceiver;
  readonly #origins: readonly Origin[];

  constructor(options: PayloadOptions, dependencies: PayloadDependencies, receiver: BatchReceiver) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#receiver = receiver;
    this.#origins = Array.from({ length: options.n }, () => ({
      line: new JobLine(1, dependencies.onFatal),
      bytes: 0,
    }));
  }

  /** True if a batch of this origin has arrived, and waits for a job. */
  has(origin: PeerId): boolean {
    return this.#origins[origin]?.line.isEmpty === false;
  }

  add(peer: PeerId, record: PayloadRecord): void {
    if (!this.has(peer)) {
      this.#receive(peer, record);
      return;
    }
    const { split } = record;
    const hash2 = Uint8Array.from(record.hash2);
    this.#enqueue(peer, record.bytes, async (bytes) => ({ bytes, split, hash2 }));
  }

  /** Only with workers. */
  addUnchecked(peer: PeerId, { bytes, split, isAuthentic }: UncheckedPayload): void {
    const jobs = this.#dependencies.jobs as Jobs;
    this.#enqueue(peer, bytes, async (bytes, buffer) => {
      const hash2 = await jobs.sha256(bytes.subarray(split));
      if (!isAuthentic(hash2)) return undefined;
      const { bulk, scanner, rows: sharedRows } = this.#dependencies;
      const received = readBatch(bulk, this.#options.epoch, bytes, this.#options, hash2);
      if (received === undefined) return { bytes, split, hash2 };
      // All orderers must reject the same batches, whether or not they have workers.
      const rows = allocateColumns(Math.min(received.reference.count, sharedRows.rowsMax));
      const count = await jobs.scanBatch(scanner, batchIn(buffer, received, rows.envelopeId), rows);
      return { bytes, split, hash2, scanned: { buffer, rows, count, isBufferTaken: false } };
    });
  }

  /** `prepare` gets a copy of the bytes, and returns undefined if they are not from this peer. */
  #enqueue(
    peer: PeerId,
    bytes: Uint8Array,
    prepare: (copy: Uint8Array, buffer: Uint8Array) => Promise<PushedBatch | undefined>,
  ): void {
    const { bufferPool, port, trace } = this.#dependencies;
    const origin = this.#origins[peer]!;
    // Like a batch that finds the ring full, it is requested when a proposal needs it.
    if (origin.bytes >= this.#options.perOriginBytesMax) {
      trace?.('batch ignored', { reason: 'too many of its origin wait for a job', origin: peer });
      return;
    }
    const buffer = bufferPool.acquire(bytes.length);
    const copy = buffer.subarray(0, bytes.length);
    copy.set(bytes);
    origin.bytes += buffer.length;
    origin.line.add(
      () => prepare(copy, buffer),
      (pushed) => {
        origin.bytes -= buffer.length;
        if (pushed !== undefined) this.#receive(peer, pushed);
        if (!pushed?.scanned?.isBufferTaken) bufferPool.release(buffer);
        port.scheduleTurn();
      },
    );
  }

  #receive(peer: PeerId, pushed: PushedBatch): void {
    if (!this.#receiver.onPush(peer, pushed)) this.#dependencies.port.ban(peer, 'malformed-batch');
  }

  /** The buffers are left to the garbage collector, because jobs may still read them. */
  close(): void {
    for (const { line } of this.#origins) line.close();
  }
}
