/** PBFT in the simulation of cores, with the checks of its messages. These share no code with the core. */
import type { FaultModel } from '../../../ledger/fault-model.ts';
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { CoreRecord, Entry, Message } from '../../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../../orderer/consensus/pbft/state.ts';
import type { Digest, ReplicaId, Sequence } from '../../../orderer/consensus/types.ts';
import type { CoreChecker } from './core-checker.ts';
import { genesisCertificate } from './simulated-chain.ts';
import { type SignedMessage, SimulatedCrypto } from './simulated-crypto.ts';
import type { CoreDriver } from './variant.ts';

export class PbftDriver implements CoreDriver<Replica, Message, CoreRecord> {
  readonly protocol = pbft;
  readonly crypto: SimulatedCrypto;
  /** All proposals so far, by sequence. Byzantine replicas choose from these. */
  readonly proposedDigests = new Map<Sequence, Digest[]>();
  readonly #checker: CoreChecker;
  /** By replica: the highest view that it requested. */
  readonly #requestedViews: number[] = [];
  /** By view, sequence and digest: the number of correct replicas that sent this PREPARE. */
  readonly #prepares = new Map<string, number>();
  /**
   * With the fast path, the number of correct replicas. Their PREPAREs count as a decision, because
   * the Byzantine replicas can complete them at any time.
   */
  readonly #preparesToDecide: number | undefined;

  constructor({ n, quorum }: FaultModel, checker: CoreChecker, fastPath: boolean) {
    this.crypto = new SimulatedCrypto(n, quorum);
    this.#checker = checker;
    this.#preparesToDecide = fastPath ? n - checker.byzantine.size : undefined;
  }

  restore(config: ReplicaConfig, records: readonly CoreRecord[]): Replica {
    return restore({ ...config, digests: this.crypto }, records, {
      certificate: genesisCertificate,
    });
  }

  sequenceOf(record: CoreRecord): Sequence | undefined {
    if (record.kind === 'pre-prepared') return record.proposal.sequence;
    return record.kind === 'prepared' ? record.sequence : undefined;
  }

  sign(signer: ReplicaId, message: SignedMessage): Message {
    return this.crypto.sign(signer, message);
  }

  isAuthentic(from: ReplicaId, message: Message): boolean {
    return this.crypto.isAuthentic(from, message);
  }

  observe(message: Message): void {
    if (message.kind === 'pre-prepare')
      this.recordProposal(message.proposal.sequence, message.digest);
  }

  recordProposal(sequence: Sequence, digest: Digest): void {
    const digests = this.proposedDigests.get(sequence) ?? [];
    if (!digests.includes(digest)) digests.push(digest);
    this.proposedDigests.set(sequence, digests);
  }

  /**
   * Fails on conflicting votes, votes in a view that was left, and messages sent before their
   * record is durable.
   */
  checkSend(replica: ReplicaId, message: Message, durable: readonly CoreRecord[]): void {
    switch (message.kind) {
      case 'prepare':
      case 'commit': {
        const { kind, view, sequence, digest } = message;
        this.#checker.checkSentOnce(replica, `${kind} ${view} ${sequence}`, digest, () => {
          if (view < (this.#requestedViews[replica] ?? 0))
            this.#checker.fail(replica, `${kind} in ${view} after leaving it`);
          const isRecorded = durable.some((record) =>
            record.kind === 'prepared'
              ? kind === 'commit' && record.sequence === sequence && record.digest === digest
              : record.kind === 'pre-prepared' && kind === 'prepare' && record.digest === digest,
          );
          if (!isRecorded)
            this.#checker.fail(replica, `${kind} ${sequence} left before its record`);
          if (kind === 'prepare') this.#countPrepare(replica, message);
        });
        return;
      }
      case 'view-change':
      case 'new-view': {
        const signer = message.kind === 'view-change' ? message.from : replica;
        if (signer !== replica) return;
        const place = `${message.kind} ${message.view}`;
        this.#checker.checkSentOnce(replica, place, JSON.stringify(message), () => {
          if (message.kind === 'new-view') return;
          this.#requestedViews[replica] = Math.max(
            this.#requestedViews[replica] ?? 0,
            message.view,
          );
          const isRecorded = durable.some(
            (record) => record.kind === 'view' && record.message.view === message.view,
          );
          if (!isRecorded) this.#checker.fail(replica, `${place} left before its record`);
        });
        return;
      }
      default:
    }
  }

  #countPrepare(replica: ReplicaId, { view, sequence, digest }: Entry): void {
    const key = `${view} ${sequence} ${digest}`;
    const prepares = (this.#prepares.get(key) ?? 0) + 1;
    this.#prepares.set(key, prepares);
    if (prepares === this.#preparesToDecide)
      this.#checker.recordDecision(replica, sequence, digest);
  }
}
