/** The payload stage of one replica with mocks around it, and batches for it. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { allocateColumns, type Scanner } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import type { EquivocationDetector } from '../../orderer/evidence/equivocation.ts';
import type { Journal } from '../../orderer/journal/journal.ts';
import { PayloadStage } from '../../orderer/payload/payload.ts';
import type {
  PayloadDependencies,
  PayloadOptions,
  PayloadPort,
} from '../../orderer/payload/port.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { delayedJobs } from '../support/delayed-jobs.ts';
import { sealBatch } from '../support/seal-batch.ts';

const epoch = new Uint8Array(32).fill(9);

/** The payload stage of replica 1 of four, and records of its calls. */
export function createReplica({
  validateConfig = (): ReturnType<PayloadPort['validateConfig']> => undefined,
  areAdmissible = true,
  /** The verdict on each signature of a client. Default: the queue of the verifiers is full. */
  getVerdict = (): number | undefined => undefined,
  isOriginSigned = false,
  isVotedFor = false,
  primary = 0,
  model = 'byzantine' as FaultModelName,
  verify = 'weak-quorum' as PayloadOptions['verify'],
  /** Of all peers. */
  protocol = newestProtocol,
} = {}) {
  /** Only unchecked pushes have jobs. */
  const waitingJobs: (() => void)[] = [];
  const runJobs = async (): Promise<number> => {
    let count = 0;
    for (; waitingJobs.length > 0; count++) await nextTurn(waitingJobs.pop()!());
    return count;
  };
  const bufferPool = new BufferPool(2 ** 16);
  const sequences = { highWatermark: 8, passedByAll: 0 };
  const ready: string[] = [];
  const attested: string[] = [];
  const withdrawn: string[] = [];
  const banned: number[] = [];
  /** Batch numbers that have taken effect. */
  const effective = new Set<number>();
  const requests: { to: number; kind: number }[] = [];
  /** Of the debug log: messages with their reasons. */
  const log: string[] = [];
  const port: Partial<PayloadPort> = {
    onReady: ({ digest }) => ready.push(digest),
    attest: ({ digest }) => attested.push(digest),
    canTakeEffect: ({ number }) => !effective.has(number),
    canTakeEffectNext: ({ number }) => number < 1_000_000,
    highWatermark: () => sequences.highWatermark,
    primary: () => primary,
    onFetched: () => undefined,
    scheduleTurn: () => undefined,
    validateConfig,
    report: () => undefined,
    lowestPeerSequence: () => sequences.passedByAll,
    isVotedFor: () => isVotedFor,
    onWithdrawn: ({ digest }) => withdrawn.push(digest),
    ban: (origin) => banned.push(origin),
  };
  /** The calls of transport and journal for a batch, in their order. */
  const steps: string[] = [];
  const transport: Partial<Transport> = {
    isConnected: () => true,
    peerInfo: () => ({ protocol, release: '', problem: undefined }),
    broadcastPayload: () => steps.push('broadcast'),
    flush: () => steps.push('flush'),
    send: (to: number, kind) => requests.push({ to, kind }) > 0,
  };
  const scanner: Partial<Scanner> = { scanBatch: ({ length }) => (areAdmissible ? length / 4 : 0) };
  const journal: Partial<Journal> = { append: () => steps.push('journal') };
  const equivocationDetector: Partial<EquivocationDetector> = { observeLater: () => undefined };
  const signatureVerifiers: PayloadDependencies['signatureVerifiers'] = {
    verify(_source, _bytes, lengths) {
      const verdict = getVerdict();
      if (verdict === undefined) return undefined;
      return Promise.resolve(new Uint8Array(lengths!.length / 4).fill(verdict));
    },
  };
  const trace: PayloadDependencies['trace'] = (message, { reason }) =>
    log.push(`${message}: ${reason}`);
  const payload = new PayloadStage(
    {
      epoch,
      self: 1,
      n: 4,
      faultModel: faultModelOf(model, 4),
      window: 8,
      configSequence: 2,
      batchEnvelopesMax: 10,
      batchBytesMax: 10_000,
      verify,
      perOriginBytesMax: 2 ** 16,
      settledBytesMax: 2 ** 16,
    },
    {
      bulk: referenceBulk,
      bufferPool,
      jobs: delayedJobs(referenceBulk, 0, (_kind, run) => waitingJobs.push(run)),
      rows: allocateColumns(10),
      signatureVerifiers,
      signer: { sign: () => new Uint8Array(64) },
      keys: Array(4).fill({ verify: () => isOriginSigned }),
      port,
      transport,
      scanner,
      journal,
      equivocationDetector,
      trace,
    } as unknown as PayloadDependencies,
  );
  return {
    payload,
    ready,
    attested,
    withdrawn,
    banned,
    requests,
    effective,
    log,
    runJobs,
    bufferPool,
    sequences,
    steps,
  };
}

/** The default origin is 3: replica 0 verifies its batches, and replica 1 only if 0 is silent. */
export function createBatch({
  configSequence = 2,
  origin = 3,
  number = 1,
  count = 2,
  signatureBytes = 64,
  envelopes = Buffer.alloc(8, 'envelope') as Uint8Array,
} = {}) {
  const unsealed = {
    count,
    envelopes,
    lengths: new Uint32Array(count).fill(envelopes.length / count),
    envelopeIds: new Uint8Array(32 * count),
  };
  const header = { origin, incarnation: 1, number, configSequence };
  const acquire = (bytes: number) => new Uint8Array(bytes);
  const batch = sealBatch(
    referenceBulk,
    epoch,
    header,
    unsealed,
    acquire,
    () => new Uint8Array(signatureBytes),
  );
  const { bytes, split, reference, envelopesHash } = batch;
  const hash1 = new Uint8Array(32);
  const record = { bytes, split, hash1, hash2: envelopesHash, word1: 0, word2: 0 };
  const { digest } = reference;
  const attestation = {
    kind: 'attest',
    origin,
    incarnation: header.incarnation,
    number,
    digest,
  } as const;
  return { batch, record, digest, attestation };
}
