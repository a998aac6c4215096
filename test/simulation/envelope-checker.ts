/**
 * The invariants of the envelopes in the chain. Each was submitted to this chain, is ordered once, and is
 * not one that every orderer rejected. Like the rest of the checker, it shares no code with the product.
 */
import { envelopeIdOf, hash, type ReadBlock } from '../support/block-reader.ts';
import type { CheckedConfig } from './vote-checker.ts';

/** What the checker of envelopes learns from the rest of the checker, and tells it. */
export type EnvelopeContext = {
  /** True if Byzantine orderers may order envelopes that no client submitted. */
  readonly acceptsUnsent: boolean;
  isFaulty(ordererId: number): boolean;
  /** The first block that this orderer has not pruned. */
  oldestOf(ordererId: number): number;
  reportViolation(ordererId: number, problem: string): void;
};

/** What has become of the requests with one envelope. */
type Requests = {
  unrejected: number;
  readonly rejections: { readonly ordererId: number; readonly code: string }[];
  /** For each request: the oldest block of its orderer when that answered; undefined until then. */
  readonly admissions: { readonly ordererId: number; oldest: number | undefined }[];
  /** The block that has the envelope. */
  number: number | undefined;
  envelopeId?: string;
};

export class EnvelopeChecker {
  /** Another chain, whose orderers and clients have the same keys. */
  otherChain: { readonly checker: EnvelopeChecker; readonly hasSameName: boolean } | undefined;
  readonly #context: EnvelopeContext;
  /** IDs of the submitted envelopes, by hash. */
  readonly #submitted = new Map<string, string>();
  /** Hashes of config updates that no administrator has signed. */
  readonly #forgedConfigs = new Set<string>();
  /** By the hash of the envelope. */
  readonly #requests = new Map<string, Requests>();
  /** Number of the latest block that contains each envelope ID. */
  readonly #blockNumbers = new Map<string, number>();
  /** The envelope IDs that are in more than one block. */
  readonly #repeatedIds = new Set<string>();
  /** By block number: the envelopes in the chain up to and including that block. */
  readonly #totals = [0];
  readonly #batches: { readonly origin: number; readonly bytes: Buffer }[] = [];
  /** With pruning, no envelope of this block or a later one may be repeated. */
  #horizon = 0;
  #lastConfig = 0;

  constructor(context: EnvelopeContext) {
    this.#context = context;
  }

  /** Number of different envelope IDs in the chain. */
  get count(): number {
    return this.#blockNumbers.size;
  }

  isOrdered(envelopeId: string): boolean {
    return this.#blockNumbers.has(envelopeId);
  }

  onSubmitted(envelope: Uint8Array, envelopeId: string): void {
    this.#submitted.set(hash(envelope), envelopeId);
  }

  onConfigForged(envelope: Uint8Array): void {
    this.#forgedConfigs.add(hash(envelope));
  }

  /** A client sends an envelope to an orderer. Returns the function to call if that rejects it. */
  onRequest(ordererId: number, envelope: Uint8Array): (code: string) => void {
    const requests = this.#requestsOf(hash(envelope));
    requests.unrejected++;
    requests.admissions.push({ ordererId, oldest: undefined });
    let isRejected = false;
    return (code) => {
      if (isRejected || this.#context.isFaulty(ordererId)) return;
      isRejected = true;
      requests.unrejected--;
      requests.rejections.push({ ordererId, code });
      this.#checkRejections(requests);
    };
  }

  /** The orderer has admitted or rejected the envelope of its first open request. */
  onAnswer(ordererId: number, envelope: Uint8Array): void {
    const open = this.#requestsOf(hash(envelope)).admissions.find(
      (each) => each.ordererId === ordererId && each.oldest === undefined,
    );
    if (open !== undefined) open.oldest = this.#context.oldestOf(ordererId);
  }

  #requestsOf(envelopeHash: string): Requests {
    const none = { unrejected: 0, rejections: [], admissions: [], number: undefined };
    const requests = this.#requests.get(envelopeHash) ?? none;
    this.#requests.set(envelopeHash, requests);
    return requests;
  }

  /** A rejection concerns one request. Another request may get the same envelope ordered. */
  #checkRejections({ unrejected, rejections, number, envelopeId = '' }: Requests): void {
    if (unrejected > 0 || rejections.length === 0 || number === undefined) return;
    // Where an ID may be ordered twice, each of its envelopes conflicts with the other.
    const isConflict = rejections.some(({ code }) => code === 'identity-conflict');
    if (isConflict && this.#repeatedIds.has(envelopeId)) return;
    const codes = [...new Set(rejections.map(({ code }) => code))].sort().join(' and ');
    const problem = `rejected an envelope with ${codes}, but block ${number} has it`;
    this.#context.reportViolation(rejections[0]!.ordererId, problem);
  }

  /** A batch of this origin is on the wire. The caller does not change the bytes afterwards. */
  onBatchSent(origin: number, bytes: Uint8Array): void {
    this.#batches.push({
      origin,
      bytes: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
    });
  }

  /** Checks the next block of the chain, which this orderer has first. Returns the IDs of its envelopes. */
  onBlock(ordererId: number, block: ReadBlock, config: CheckedConfig): string[] {
    const { number, envelopes } = block;
    this.#totals[number] = (this.#totals.at(-1) as number) + envelopes.length;
    const { window = Number.POSITIVE_INFINITY, hardened } = config;
    this.#horizon = Math.max(this.#horizon, number - window, hardened ? 0 : this.#lastConfig);
    const envelopeIds = envelopes.map((envelope) => {
      const envelopeHash = hash(envelope);
      const envelopeId = this.#submitted.get(envelopeHash) ?? envelopeIdOf(envelope);
      const problem =
        this.#findForeign(envelopeHash, block) ??
        this.#findRepetition(envelopeId, envelope, number, config);
      if (problem !== undefined)
        this.#context.reportViolation(ordererId, `block ${number} ${problem}`);
      if (this.#blockNumbers.has(envelopeId)) this.#repeatedIds.add(envelopeId);
      this.#blockNumbers.set(envelopeId, number);
      const requests = this.#requestsOf(envelopeHash);
      requests.number = number;
      requests.envelopeId = envelopeId;
      this.#checkRejections(requests);
      return envelopeId;
    });
    this.#lastConfig = block.lastConfig;
    this.#horizon = Math.max(this.#horizon, number + 1 - window, hardened ? 0 : this.#lastConfig);
    return envelopeIds;
  }

  #findForeign(envelopeHash: string, block: ReadBlock): string | undefined {
    if (this.#submitted.has(envelopeHash)) return undefined;
    if (this.#forgedConfigs.has(envelopeHash)) return 'holds a config that no administrator signed';
    const { otherChain } = this;
    const isOfOtherChain = otherChain?.checker.has(envelopeHash) === true;
    // An orderer that has lost its votes requests a config itself, and so does an operator's restart.
    if (block.lastConfig === block.number)
      return isOfOtherChain ? 'holds a config of another chain' : undefined;
    // A transaction names its channel, and no chain. Two chains of one name accept the same ones.
    if (isOfOtherChain)
      return otherChain.hasSameName ? undefined : 'holds an envelope of another channel';
    return this.#context.acceptsUnsent ? undefined : 'holds an envelope that no client submitted';
  }

  /** True if a client has submitted this envelope here, or the chain has it. */
  has(envelopeHash: string): boolean {
    return (
      this.#submitted.has(envelopeHash) || this.#requests.get(envelopeHash)?.number !== undefined
    );
  }

  /**
   * No envelope ID is repeated within the duplicate window. With `strictBlocks`, none is repeated beyond it
   * either, except below the horizon of a channel that allows pruning: by a faulty origin, or by a client that submits it
   * to an orderer that has pruned the first.
   */
  #findRepetition(
    envelopeId: string,
    envelope: Buffer,
    number: number,
    { duplicateWindow, strictBlocks, pruning }: CheckedConfig,
  ): string | undefined {
    const first = this.#blockNumbers.get(envelopeId);
    if (first === undefined) return undefined;
    const problem = `repeats an envelope of block ${first}`;
    const envelopesSince =
      (this.#totals[number - 1] as number) - (this.#totals[first - 1] as number);
    if (envelopesSince <= duplicateWindow) return problem;
    if (strictBlocks !== true) return undefined;
    const { isFaulty, oldestOf } = this.#context;
    const isOfLiar = this.#batches.some(
      ({ origin, bytes }) => isFaulty(origin) && bytes.includes(envelope),
    );
    const isOfClient = this.#requestsOf(hash(envelope)).admissions.some(
      ({ ordererId, oldest = oldestOf(ordererId) }) => oldest > first,
    );
    const mayBeRepeated =
      pruning === 'allowed' && first < this.#horizon && (isOfLiar || isOfClient);
    return mayBeRepeated ? undefined : `${problem}, which has left the duplicate window`;
  }
}
