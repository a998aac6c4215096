/**
 * Simulated clients. They submit lists to random orderers, repeat envelopes at other orderers,
 * reuse nonces and send invalid signatures. They remember which envelopes were accepted, and pass
 * what they are told to the invariant checker.
 */
import { hash } from 'node:crypto';
import {
  encodeEnvelope,
  encodeList,
  encodePayload,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import { codesOfThisOrderer } from '../../orderer/admission/answers.ts';
import type { SubmissionResult } from '../../orderer/admission/submission-result.ts';
import type { ListSize } from './run-profile.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

type SubmittedEnvelope = { readonly envelope: Uint8Array; readonly nonce: Uint8Array };
/** An envelope that an orderer accepted, and the number of that orderer's start. */
type AcceptedEnvelope = {
  readonly orderer: SimulatedOrderer;
  readonly startCount: number;
  readonly envelopeId: string;
};

/** The timeout of a waiting client is measured in real time, so no run may reach it. */
const realWaitMsMax = 60_000;

const readTimeoutMs = 1000;
const readIntervalMs = 10;

/** Clients wait for these in turn. */
const stages = ['certified', 'admitted', 'decided'] as const;

const abortedSignal = AbortSignal.abort();

/** Tells the orderer which stage a client waits for, but has it answer at once, without a real timer. */
const announce = (wait: (typeof stages)[number]) => ({
  wait,
  timeoutMs: 0,
  signal: abortedSignal,
});

export class SimulatedClients {
  readonly #cluster: SimulatedCluster;
  readonly #creator: Uint8Array;
  readonly #submitted: SubmittedEnvelope[] = [];
  #accepted: AcceptedEnvelope[] = [];
  /** Orderer and ID of the envelopes whose outcome is unknown there, because it has pruned blocks or was removed. */
  readonly #givenUp = new Set<string>();
  #listCount = 0;
  readonly #pendingReceipts = new Set<Pick<AcceptedEnvelope, 'orderer' | 'startCount'>>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#creator = serializedIdentity('ClientMSP', cluster.client.publicKeyPem);
  }

  #envelopeIdOf(nonce: Uint8Array): string {
    return hash('sha256', Buffer.concat([nonce, this.#creator]), 'hex');
  }

  #createEnvelope(nonce: Uint8Array, dataBytes?: number): Uint8Array {
    const { random, client, config, checker, profile } = this.#cluster;
    const payload = encodePayload({
      type: 0,
      channel: config.channel,
      timestampMs: 0,
      creator: this.#creator,
      nonce,
      data: random.clients.bytes(dataBytes ?? random.clients.below(200)),
    });
    const isUnauthorized =
      config.settings.writers === 'listed' && random.clients.chance(0.02) && !profile.isTimed;
    const signature = isUnauthorized ? random.clients.bytes(32) : client.sign(payload);
    const envelope = encodeEnvelope(payload, signature);
    if (isUnauthorized) return envelope;
    this.#submitted.push({ envelope, nonce });
    checker.onEnvelopeSubmitted(envelope, this.#envelopeIdOf(nonce));
    return envelope;
  }

  #nextEnvelope(dataBytes: number | undefined): Uint8Array {
    const random = this.#cluster.random.clients;
    // Mostly a recent envelope, which is probably not certified yet.
    const earlier = random.chance(0.7)
      ? this.#submitted.at(-1 - random.below(10))
      : this.#submitted[random.below(this.#submitted.length)];
    if (earlier !== undefined && random.chance(0.1)) return earlier.envelope;
    return this.#createEnvelope(
      earlier !== undefined && random.chance(0.02) ? earlier.nonce : random.bytes(24),
      dataBytes,
    );
  }

  /** A new envelope, which the caller submits. */
  createEnvelope(dataBytes?: number): Uint8Array {
    return this.#createEnvelope(this.#cluster.random.clients.bytes(24), dataBytes);
  }

  /** The size of the next list for this orderer. */
  drawListSize({ id }: SimulatedOrderer, smallCountMax: number): ListSize {
    const { profile, random } = this.#cluster;
    if (profile.largeLists?.ordererId === id) return profile.largeLists;
    return { count: 1 + random.clients.below(smallCountMax) };
  }

  /** Submits this many envelopes. Resolves with true if all were accepted. */
  submit(orderer: SimulatedOrderer, count: number, dataBytes?: number): Promise<boolean> {
    return this.#submitList(
      orderer,
      Array.from({ length: count }, () => this.#nextEnvelope(dataBytes)),
    );
  }

  /** The same with new envelopes only. */
  submitNew(orderer: SimulatedOrderer, count: number, dataBytes?: number): Promise<boolean> {
    return this.#submitList(
      orderer,
      Array.from({ length: count }, () => this.createEnvelope(dataBytes)),
    );
  }

  /** Submits one new envelope to each of these orderers. */
  async submitToAll(orderers: readonly SimulatedOrderer[]): Promise<void> {
    const envelope = this.createEnvelope();
    await Promise.all(orderers.map((orderer) => this.#submitList(orderer, [envelope])));
  }

  async #submitList(orderer: SimulatedOrderer, envelopes: readonly Uint8Array[]): Promise<boolean> {
    const { channel, startCount } = orderer;
    if (channel === undefined) return false;
    const { checker, profile } = this.#cluster;
    const list = encodeList(envelopes);
    const onRejected = this.#reportRequests(orderer, envelopes);
    const wait = stages[this.#listCount++ % stages.length]!;
    // The timer of such a client is a real one. It cannot fire during a run, which never yields to timers.
    const isWaiting = profile.areClientsWaiting === true && this.#listCount % 2 === 0;
    const request = { orderer, startCount };
    if (isWaiting) this.#pendingReceipts.add(request);
    const options = isWaiting ? { wait, timeoutMs: 0 } : announce(wait);
    const { store } = channel.services;
    const { height } = store;
    const response = await channel.admission.submit(list, options);
    for (const envelope of envelopes) checker.envelopeChecker.onAnswer(orderer.id, envelope);
    this.#pendingReceipts.delete(request);
    if (response === undefined) throw new Error('a valid list was not parsed');
    for (let index = 0; index < response.count; index++) {
      const result = response.item(index);
      if (result.kind === 'rejected') onRejected[index]!(result.code);
      // A waiting client may have joined a batch that its orderer has given up since.
      else if (
        !isWaiting ||
        response.isComplete ||
        !this.#givenUp.has(`${orderer.id} ${result.id}`)
      )
        this.#accepted.push({ orderer, startCount, envelopeId: result.id });
    }
    this.#reportPlaces(orderer, response, 0, response.count);
    for (const { from, to, pending } of response.runs) {
      // An answer is made after the turn in which its stage was reached.
      pending.whenReached('decided', () =>
        queueMicrotask(() => this.#reportPlaces(orderer, response, from, to)),
      );
      const receipt = { orderer, startCount };
      this.#pendingReceipts.add(receipt);
      pending.whenReached('certified', () => {
        this.#pendingReceipts.delete(receipt);
        for (let index = from; index < to; index++) {
          const id = Buffer.from(response.envelopeId(index)).toString('hex');
          const isGivenUp = pending.rejections.get(id) === 'pruned' && !checker.isCertified(id);
          if (
            isGivenUp &&
            orderer.isCorrect &&
            store.oldest <= Math.min(height, pending.searchedHeight) &&
            orderer.storage.isLedgerIntact
          )
            this.#cluster.addFailure(`orderer ${orderer.id} gave up ${id}, which it can look up`);
          if (isGivenUp || pending.rejections.get(id) === 'not-a-consenter')
            this.#givenUp.add(`${orderer.id} ${id}`);
          // A batch has no block of its own if its envelopes were resubmitted in the next epoch.
          const own = pending.block?.number;
          // The place may be a later one, if the envelope was ordered again outside the duplicate window.
          const placed = response.item(index).place?.block ?? own;
          const number = placed === undefined ? undefined : Math.min(placed, own ?? placed);
          const rejection = pending.rejections.get(id);
          if (rejection === undefined) checker.onCertifiedReported(orderer.id, id, number);
          // Admission answers these as an unknown outcome.
          else if (!codesOfThisOrderer.has(rejection)) onRejected[index]!(rejection);
        }
      });
    }
    // Includes batches that hold envelopes of earlier lists, which this list repeats.
    for (const batch of response.pendingBatches())
      batch.whenReached('certified', () => {
        this.#accepted = this.#accepted.filter(
          (each) => each.orderer !== orderer || !batch.rejections.has(each.envelopeId),
        );
      });
    return response.rejectedCount === 0;
  }

  /** Returns, for each envelope, the function that reports its rejection. */
  #reportRequests({ id }: SimulatedOrderer, envelopes: readonly Uint8Array[]) {
    const { envelopeChecker } = this.#cluster.checker;
    return envelopes.map((envelope) => envelopeChecker.onRequest(id, envelope));
  }

  /** Reports the places that an answer names for the rows [from, to). */
  #reportPlaces(
    { id }: SimulatedOrderer,
    response: SubmissionResult,
    from: number,
    to: number,
  ): void {
    const { checker } = this.#cluster;
    for (let row = from; row < to; row++) {
      const result = response.item(row);
      if (result.kind === 'rejected' || result.place === undefined) continue;
      const { block, index } = result.place;
      checker.onPlaceReported(id, result.id, block, index);
      if (result.status === 'certified') checker.onCertifiedReported(id, result.id, block);
    }
  }

  /** Submits one new envelope as a client that waits for this stage. Resolves with the answer. */
  async submitOne(orderer: SimulatedOrderer, wait: 'decided' | 'certified'): Promise<void> {
    const list = encodeList([this.createEnvelope()]);
    const options = { wait, timeoutMs: realWaitMsMax };
    const response = await orderer.channel?.admission.submit(list, options);
    if (response?.isComplete !== true || response.rejectedCount > 0)
      throw new Error(`orderer ${orderer.id} did not report the envelope as ${wait}`);
    this.#reportPlaces(orderer, response, 0, 1);
  }

  /**
   * Submits new envelopes. Resolves with true when all are certified, or with false if some were
   * rejected.
   */
  async submitAndWait(
    orderer: SimulatedOrderer,
    count: number,
    dataBytes?: number,
  ): Promise<boolean> {
    const envelopes = Array.from({ length: count }, () => this.createEnvelope(dataBytes));
    const waitOptions = announce('certified');
    this.#reportRequests(orderer, envelopes);
    const response = await orderer.channel?.admission.submit(encodeList(envelopes), waitOptions);
    for (const envelope of envelopes)
      this.#cluster.checker.envelopeChecker.onAnswer(orderer.id, envelope);
    if (response === undefined || response.rejectedCount > 0) return false;
    for (const { pending } of response.runs)
      await new Promise<void>((resolve) => pending.whenReached('certified', resolve));
    return true;
  }

  /**
   * Asks for a block that does not exist. The orderer may answer 404 only when it has all blocks that were
   * certified before the request.
   */
  readMissingBlock(orderer: SimulatedOrderer): void {
    const cluster = this.#cluster;
    const { channel, id } = orderer;
    if (channel === undefined) return;
    const { height } = cluster.checker;
    const deadlineMs = cluster.eventQueue.now + readTimeoutMs;
    let mayDeny: (() => boolean) | undefined;
    const poll = (): void => {
      if (orderer.channel !== channel || cluster.eventQueue.now > deadlineMs) return;
      mayDeny ??= channel.readIndex.watch();
      if (!mayDeny()) orderer.scheduleIfAlive(readIntervalMs, poll);
      else if (orderer.isCorrect && (orderer.servedStore?.height ?? height) < height)
        cluster.addFailure(`orderer ${id} denies block ${height - 1}, which was certified before`);
      else cluster.countEvent('missing block denied');
    };
    orderer.scheduleIfAlive(0, poll);
  }

  /** Number of lists without an answer, at orderers that have not restarted since. */
  get pendingLists(): number {
    return [...this.#pendingReceipts].filter(
      ({ orderer, startCount }) => orderer.mustRecover && orderer.startCount === startCount,
    ).length;
  }

  /**
   * Number of accepted envelopes that are in no block yet, at orderers that have not restarted
   * since.
   */
  get uncertifiedEnvelopes(): number {
    const { checker } = this.#cluster;
    this.#accepted = this.#accepted.filter(
      ({ orderer, startCount, envelopeId }) =>
        orderer.mustRecover &&
        orderer.startCount === startCount &&
        !checker.isCertified(envelopeId),
    );
    return this.#accepted.length;
  }
}
