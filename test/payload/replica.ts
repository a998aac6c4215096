/** The payload stage of one replica with mocks around it, and batches for it. */
import { allocateColumns, type Scanner } from '../../ledger/bulk/bulk.ts';
import { referenceBulk } from '../../ledger/bulk/reference.ts';
import { encodeEnvelope, encodePayload, headerTypes } from '../../ledger/envelope.ts';
import { type FaultModelName, faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Reference } from '../../orderer/consensus/types.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import type { EquivocationDetector } from '../../orderer/evidence/equivocation.ts';
import type { Journal } from '../../orderer/journal/journal.ts';
import type { Batch } from '../../orderer/payload/batch.ts';
import { PayloadStage } from '../../orderer/payload/payload.ts';
import type {
  PayloadDependencies,
  PayloadOptions,
  PayloadPort,
} from '../../orderer/payload/port.ts';
import { BufferPool } from '../../orderer/runtime/buffer-pool.ts';
import type { OrdererSigner } from '../../orderer/signing/orderer-signer.ts';
import type { Transport } from '../../orderer/transport/transport.ts';
import { sealBatch } from '../support/seal-batch.ts';
import { queueOf } from '../support/signing.ts';

const epoch = new Uint8Array(32).fill(9);

/** The only signature that the keys of this file accept. */
const validSignature = new Uint8Array(64).fill(7);

/** The payload stage of replica 1, and records of its calls. A tick takes 10 ms. */
export function createReplica({
  validateConfig = (): ReturnType<PayloadPort['validateConfig']> => undefined,
  areAdmissible = true,
  /** The verdict on each signature of a client. Default: the queue of the verifiers is full. */
  getVerdict = (): number | undefined => undefined,
  /** Verifications in the queue of this origin never end. */
  floodedOrigin = -1,
  primary = 0,
  n = 4,
  disconnected = -1,
  model = 'byzantine' as FaultModelName,
  verify = 'weak-quorum' as PayloadOptions['verify'],
  strictBlocks = true,
  /** Of all peers. */
  protocol = newestProtocol,
  signer = { algorithm: 'ed25519', publicKeyPem: '', sign: () => validSignature } as OrdererSigner,
} = {}) {
  const bufferPool = new BufferPool(2 ** 16);
  const sequences = { highWatermark: 8, passedByAll: 0 };
  const ready: string[] = [];
  const votable: string[] = [];
  const attested: string[] = [];
  const banned: number[] = [];
  /** The origin of each batch whose envelopes were verified. */
  const verified: unknown[] = [];
  /** Batch numbers that have taken effect, and digests of batches that are in a proposal. */
  const effective = new Set<number>();
  const proposed = new Set<string>();
  const frames: { to: number; kind: number }[] = [];
  /** Of the debug log: messages with their reasons. */
  const log: string[] = [];
  const port: PayloadPort = {
    onReady: ({ digest }) => ready.push(digest),
    onVotable: ({ digest }, content) => votable.push(`${content} ${digest}`),
    attest: ({ digest }) => attested.push(digest),
    canTakeEffect: ({ number }) => !effective.has(number),
    canTakeEffectNext: ({ number }) => !effective.has(number) && number < 1_000_000,
    highWatermark: () => sequences.highWatermark,
    primary: () => primary,
    roundTicks: () => 0,
    onSent: () => undefined,
    scheduleTurn: () => undefined,
    validateConfig,
    lowestPeerSequence: () => sequences.passedByAll,
    isProposed: ({ digest }) => proposed.has(digest),
    report: () => undefined,
    ban: (origin) => banned.push(origin),
  };
  /** The calls of transport and journal for a batch, in their order. */
  const steps: string[] = [];
  const congested = new Set<number>();
  const transport: Partial<Transport> = {
    isConnected: (peer) => peer !== disconnected,
    peerInfo: () => ({ protocol, release: '', problem: undefined }),
    broadcastPayload: () => steps.push('broadcast'),
    isCongested: (peer) => congested.has(peer),
    send: (to: number, kind) => frames.push({ to, kind }) > 0,
  };
  const scanner: Partial<Scanner> = { scanBatch: ({ length }) => (areAdmissible ? length / 4 : 0) };
  const journal: Partial<Journal> = { append: () => steps.push('journal') };
  const equivocationDetector: Partial<EquivocationDetector> = { observe: () => undefined };
  const signatureVerifiers: PayloadDependencies['signatureVerifiers'] = {
    verify(source, _bytes, lengths) {
      const verdict = getVerdict();
      if (verdict === undefined) return undefined;
      verified.push(source);
      if (source === floodedOrigin) return new Promise(() => undefined);
      return Promise.resolve(new Uint8Array(lengths!.length / 4).fill(verdict));
    },
  };
  const trace: PayloadDependencies['trace'] = (message, { reason }) =>
    log.push(`${message}: ${reason}`);
  let nowMs = 0;
  const key = {
    verify: (_: Uint8Array, signature: Uint8Array) => equalBytes(signature, validSignature),
  };
  const payload = new PayloadStage(
    {
      epoch,
      self: 1,
      n,
      faultModel: faultModelOf(model, n),
      window: 8,
      configSequence: 2,
      strictBlocks,
      batchEnvelopesMax: 10,
      batchBytesMax: 2 ** 21,
      blockBytesPreferred: 2 ** 12,
      verify,
      perOriginBytesMax: () => 2 ** 16,
      settledBytesMax: () => 2 ** 14,
    },
    {
      bulk: referenceBulk,
      bufferPool,
      rows: allocateColumns(10),
      signatureVerifiers,
      signing: queueOf(signer),
      keys: Array(n).fill(key),
      timers: { nowMs: () => nowMs },
      port,
      transport,
      scanner,
      journal,
      equivocationDetector,
      trace,
    } as unknown as PayloadDependencies,
  );
  function tick(count = 1): void {
    for (let left = count; left > 0; left--) {
      nowMs += 10;
      payload.tick();
    }
  }
  /** Pushes a batch from its origin. */
  function push(options: Parameters<typeof createBatch>[0] = {}) {
    const created = createBatch(options);
    const isAccepted = payload.receiver.onPush(created.reference.origin, created.record);
    return { ...created, isAccepted };
  }
  const respond = (sender: number, { batch }: { batch: Batch }): boolean =>
    payload.onFrame(sender, frameKinds.payloadResponse, batch.bytes);
  /** Gives these batches effect in a sequence. Returns the batches that become obsolete. */
  function order(sequence: number, ...references: Reference[]): Reference[] {
    for (const { number } of references) effective.add(number);
    return payload.life.onOrdered({ sequence, effective: references, obsolete: [] });
  }
  const receiversOf = (kind: number): number[] =>
    frames.filter((frame) => frame.kind === kind).map(({ to }) => to);
  return {
    payload,
    tick,
    push,
    respond,
    order,
    ready,
    votable,
    attested,
    banned,
    verified,
    asked: () => receiversOf(frameKinds.payloadRequest),
    served: () => receiversOf(frameKinds.payloadResponse),
    effective,
    proposed,
    congested,
    log,
    bufferPool,
    sequences,
    steps,
  };
}

/** The default origin is 3: replica 0 verifies its batches, and replica 1 only if 0 is late. */
export function createBatch({
  configSequence = 2,
  origin = 3,
  incarnation = 1,
  number = 1,
  count = 2,
  signature = validSignature as Uint8Array,
  envelopes = Buffer.alloc(8, 'envelope') as Uint8Array,
} = {}) {
  const unsealed = {
    count,
    envelopes,
    lengths: new Uint32Array(count).fill(envelopes.length / count),
    envelopeIds: new Uint8Array(32 * count),
  };
  const header = { origin, incarnation, number, configSequence };
  const acquire = (bytes: number) => new Uint8Array(bytes);
  const batch = sealBatch(referenceBulk, epoch, header, unsealed, acquire, () => signature);
  const { bytes, split, reference, envelopesHash } = batch;
  const hash1 = new Uint8Array(32);
  const record = { bytes, split, hash1, hash2: envelopesHash, word1: 0, word2: 0 };
  const { digest } = reference;
  const attestation = { kind: 'attest', origin, incarnation, number, digest } as const;
  return { batch, reference, record, digest, attestation };
}

/** Options of `createBatch` for a config. The replica must have `areAdmissible: false`. */
export function configBatch(number = 1) {
  const empty = new Uint8Array(0);
  const headers = { type: headerTypes.config, channel: 'main', timestampMs: 0 };
  const config = encodePayload({ ...headers, creator: empty, nonce: empty, data: empty });
  return { number, count: 1, envelopes: encodeEnvelope(config, Uint8Array.of(number)) };
}
