/** An admission without a channel, and envelopes for it. */
import { allocateColumns } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { computeEnvelopeId, encodeEnvelope, encodePayload } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Place } from '../../ledger/types.ts';
import { Admission } from '../../orderer/admission/admission.ts';
import type { AdmissionDependencies } from '../../orderer/admission/dependencies.ts';
import { EnvelopePool } from '../../orderer/admission/envelope-pool.ts';
import { encodeBatch } from '../../orderer/payload/batch.ts';
import { BatchBuffer } from '../../orderer/payload/batch-buffer.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import type { SignatureVerifier } from '../../orderer/verification/signature-verifier-pool.ts';

const encoder = new TextEncoder();
const { sha256 } = referenceBulk;

export function envelope(nonce: string, data = 'data', channel = 'main', type = 0): Uint8Array {
  const payload = encodePayload({
    type,
    channel,
    timestampMs: 0,
    creator: encoder.encode('creator'),
    nonce: encoder.encode(nonce),
    data: encoder.encode(data),
  });
  return encodeEnvelope(payload, encoder.encode('signature'));
}

/** An admission whose ledger has the envelopes of `chain`, one per block, from block 1 on. */
export function createAdmission(
  options: {
    pool?: number;
    batchBytesPreferred?: number;
    batch?: number;
    config?: string;
    signatureVerifiers?: SignatureVerifier;
    closedReason?: AdmissionDependencies['closedReason'];
  } = {},
  chain: Uint8Array[] = [],
) {
  const clock = { ms: 0 };
  const bufferPool = new BufferPool(1 << 20);
  const pool = new EnvelopePool(
    referenceBulk,
    new BatchBuffer(bufferPool),
    {
      batchEnvelopesMax: options.batch ?? 4,
      batchBytesMax: 10_000,
      batchBytesPreferred: options.batchBytesPreferred,
      poolBytesMax: () => options.pool ?? 100_000,
      poolEnvelopesMax: 100,
    },
    () => clock.ms,
  );
  const findPlace = (envelopeId: Uint8Array): Place | undefined => {
    const index = chain.findIndex((other) =>
      equalBytes(computeEnvelopeId(sha256, other), envelopeId),
    );
    return index < 0 ? undefined : { block: index + 1, index: 0 };
  };
  let number = 0;
  const sealOpenBatch = () => {
    const header = { origin: 0, incarnation: 1, number: ++number, configSequence: 0 };
    pool.markSealed(encodeBatch(referenceBulk, new Uint8Array(32), header, pool.unsealedBatch()));
  };
  const recentEnvelopeIds = referenceBulk.envelopeIdTable(100);
  const dependencies: AdmissionDependencies = {
    onFatal: (error) => {
      throw error;
    },
    sha256: referenceBulk.sha256,
    scanner: referenceBulk.scanner({ channel: 'main', envelopeBytesMax: 1000, writers: 'anyone' }),
    rows: allocateColumns(100),
    pool,
    signatureVerifiers: options.signatureVerifiers,
    sealIfDue: sealOpenBatch,
    closedReason: options.closedReason ?? (() => undefined),
    runTurn: () => {},
    validateConfig: (envelope) =>
      options.config && Buffer.from(envelope).includes(options.config)
        ? undefined
        : { kind: 'rejected', code: 'config-invalid', why: 'malformed' },
    chain: {
      recentEnvelopeIds,
      mayHave: (rows, count, maybe) => {
        for (let i = 0; i < count; i++) {
          maybe[i] = findPlace(rows.subarray(32 * i, 32 * i + 32)) ? 1 : 0;
        }
        return maybe.filter((bit) => bit === 1).length;
      },
      transaction: async (envelopeId) => findPlace(envelopeId),
      mayReportDecided: () => true,
      storedHeight: () => 1,
      firstSearchable: () => 0,
      isPruned: () => false,
      height: () => chain.length + 1,
      envelopes: async (block) => chain.slice(block - 1, block),
    },
  };
  const admission = new Admission(dependencies);
  return {
    admission,
    dependencies,
    pool,
    seal: sealOpenBatch,
    time: clock,
    window: recentEnvelopeIds,
  };
}
