/**
 * A replica of `verbatim bench lanes`. It orders nothing, but exchanges the messages of the
 * protocol: batches from each replica in turn, a proposal by the first one, and two rounds of
 * votes. Each `TransferMode` sends them in another way.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Provider } from '../../cli/network/home.ts';
import { nodeCrypto, signerFromPem } from '../../ledger/crypto/node.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Receiver, Transport } from '../../orderer/transport/transport.ts';
import { type Load, Results } from '../harness/load.ts';

/**
 * `writes`: payload and proposals are written into rings, votes to the vote board, as the orderer
 * does. `messages`: each of them is a message in one queue. `reads`: payload stays at its origin
 * and is read by the others; the rest as in `writes`. `passive` is another protocol, which
 * `passive-replica.ts` runs.
 */
type TransferMode = 'writes' | 'messages' | 'reads' | 'passive';

export type Plan = {
  readonly provider: Provider;
  readonly self: number;
  readonly addresses: readonly string[];
  readonly publicKeys: readonly string[];
  readonly privateKey: string;
  readonly mode: TransferMode;
  /** Sequences in progress at a time. */
  readonly depth: number;
};

/**
 * Just long enough for the transport to offer it for an RDMA read. In the mode `messages` it is
 * sent in two halves.
 */
export const batchBytes = 66_000;
export const window = 64;
const phases = { prepare: 0, commit: 1 } as const;
const kinds = { batch: 1, proposal: 2, vote: 3 } as const;

class Replica implements Receiver {
  readonly transport: Transport;
  readonly #results: Results;
  readonly #plan: Plan;
  readonly #n: number;
  readonly #quorum: number;
  readonly #batch = new Uint8Array(batchBytes);
  /** By slot in the window. Batches are counted in halves. */
  readonly #batchHalves = new Float64Array(window);
  readonly #proposals = new Float64Array(window);
  readonly #votes = [new Float64Array(window), new Float64Array(window)] as const;
  #isRunning = false;
  #sealed = 0;
  #proposed = 0;
  #prepared = 0;
  #committed = 0;
  #decided = 0;
  #lastDecidedAt = 0;

  constructor(plan: Plan, results: Results) {
    this.#results = results;
    this.#plan = plan;
    this.#n = plan.addresses.length;
    this.#quorum = byzantineFaultModel(this.#n).quorum;
    this.transport = rdmaTransport({
      provider: plan.provider,
      self: plan.self,
      peers: plan.addresses.map((address, i) => {
        return { address, key: nodeCrypto.publicKey(plan.publicKeys[i]!)! };
      }),
      signer: signerFromPem(plan.privateKey),
      cluster: new Uint8Array(32),
      registerCount: 2 * window,
    });
  }

  get isConnected(): boolean {
    return this.#others.every((peer) => this.transport.isConnected(peer));
  }

  get #others(): number[] {
    return Array.from({ length: this.#n }, (_, peer) => peer).filter((p) => p !== this.#plan.self);
  }

  /**
   * Writes once through the payload rings at all peers: the first access to a page costs more than
   * what is measured.
   */
  async warmUp(): Promise<void> {
    const ringBytes = 8 << 20;
    for (let bytes = 0; bytes < 1.2 * ringBytes; bytes += batchBytes) {
      this.transport.broadcastPayload([withSequence(this.#batch, 0)], 0);
      this.transport.flush();
      await sleep(5);
    }
  }

  start(): void {
    this.#isRunning = true;
    this.#lastDecidedAt = performance.now();
    this.turn();
  }

  onConnection(): void {}

  onPayload(_peer: number, { bytes }: { readonly bytes: Uint8Array }): void {
    this.#onBatch(bytes, 2);
  }

  onProposal(_peer: number, bytes: Uint8Array): void {
    const sequence = readSequence(bytes);
    this.#proposals[sequence % window] = sequence;
  }

  onRegister(_peer: number, _registerIndex: number, bytes: Uint8Array): void {
    this.#onVote(bytes);
  }

  onFrame(peer: number, kind: number, bytes: Uint8Array): void {
    if (kind === kinds.proposal) this.onProposal(peer, bytes);
    else if (kind === kinds.vote) this.#onVote(bytes);
    else this.#onBatch(bytes, bytes.length < batchBytes ? 1 : 2);
  }

  #onBatch(bytes: Uint8Array, halves: number): void {
    const sequence = readSequence(bytes);
    if (sequence > 0) this.#batchHalves[sequence % window]! += halves;
  }

  #onVote(bytes: Uint8Array): void {
    const votes = this.#votes[bytes[8] as 0 | 1];
    votes[readSequence(bytes) % window]! += 1;
  }

  /** Takes all steps that are possible now. */
  turn(): void {
    if (!this.#isRunning) return;
    for (let hasProgress = true; hasProgress;) {
      hasProgress =
        this.#seal() || this.#propose() || this.#prepare() || this.#commit() || this.#decide();
    }
    this.transport.flush();
  }

  #seal(): boolean {
    const next = this.#sealed + 1;
    if (next > this.#decided + this.#plan.depth) return false;
    this.#sealed = next;
    if (next % this.#n !== this.#plan.self) return true;
    const bytes = withSequence(this.#batch, next);
    this.#onBatch(bytes, 2);
    if (this.#plan.mode === 'writes') this.transport.broadcastPayload([bytes], 0);
    else if (this.#plan.mode === 'reads') this.#broadcast(kinds.batch, bytes);
    else {
      const half = withSequence(bytes.slice(0, batchBytes / 2), next);
      for (let i = 0; i < 2; i++) this.#broadcast(kinds.batch, half);
    }
    return true;
  }

  #hasBatch(sequence: number): boolean {
    return this.#batchHalves[sequence % window] === 2;
  }

  #propose(): boolean {
    const next = this.#proposed + 1;
    if (this.#plan.self !== 0 || next > this.#sealed || !this.#hasBatch(next)) return false;
    this.#proposed = next;
    // The size of a proposal that references a few batches.
    const bytes = withSequence(new Uint8Array(300), next);
    this.onProposal(0, bytes);
    if (this.#plan.mode === 'messages') this.#broadcast(kinds.proposal, bytes);
    else for (const peer of this.#others) this.transport.sendProposal(peer, bytes);
    return true;
  }

  #prepare(): boolean {
    const next = this.#prepared + 1;
    if (this.#proposals[next % window] !== next || !this.#hasBatch(next)) return false;
    this.#prepared = next;
    this.#vote(phases.prepare, next);
    return true;
  }

  #commit(): boolean {
    const next = this.#committed + 1;
    const isPrepared = this.#votes[phases.prepare][next % window]! >= this.#quorum;
    if (next > this.#prepared || !isPrepared) return false;
    this.#committed = next;
    this.#vote(phases.commit, next);
    return true;
  }

  #vote(phase: 0 | 1, sequence: number): void {
    const bytes = withSequence(new Uint8Array(48), sequence);
    bytes[8] = phase;
    this.#onVote(bytes);
    const registerIndex = phase * window + (sequence % window);
    if (this.#plan.mode === 'messages') this.#broadcast(kinds.vote, bytes);
    else for (const peer of this.#others) this.transport.writeRegister(peer, registerIndex, bytes);
  }

  /**
   * Waits for the votes of all replicas: then no message of this sequence can still arrive, and its
   * slot is free.
   */
  #decide(): boolean {
    const next = this.#decided + 1;
    const slot = next % window;
    const isDone = next <= this.#committed && this.#votes.every((votes) => votes[slot] === this.#n);
    if (!isDone) return false;
    this.#decided = next;
    this.#batchHalves[slot] = 0;
    for (const votes of this.#votes) votes[slot] = 0;
    const now = performance.now();
    this.#results.transactions++;
    this.#results.latencies.record(now - this.#lastDecidedAt);
    this.#lastDecidedAt = now;
    return true;
  }

  #broadcast(kind: number, bytes: Uint8Array): void {
    for (const peer of this.#others) this.transport.send(peer, kind, bytes);
  }
}

function withSequence(bytes: Uint8Array, sequence: number): Uint8Array {
  new DataView(bytes.buffer, bytes.byteOffset).setFloat64(0, sequence);
  return bytes;
}

const readSequence = (bytes: Uint8Array): number =>
  new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0);

export async function openLoad(plan: Plan, results: Results): Promise<Load> {
  // All replicas decide each sequence, and the first one counts it.
  const replica = new Replica(plan, plan.self === 0 ? results : new Results());
  await replica.transport.start(replica);
  while (!replica.isConnected) await sleep(10);
  await replica.warmUp();
  return { start: () => replica.start() };
}
