/**
 * Keeps an old copy of a folder from voting, whichever epochs it passes through (protocol.md §9). A
 * `HistoryCheck` begins with each epoch in which this orderer is a consenter, until one has ended. The
 * blocks of a download are examined, too: once one is in the ledger, no later start would take it for forgotten.
 * The own ledger is examined at the start: if it has such a block, the journal has lost its end.
 */

import {
  isOwnCertificate,
  isSignerHeader,
  parseCertificate,
  parseConsenterMetadata,
} from '../../ledger/certificate.ts';
import { type ChannelConfig, isOwnBlock } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { concat } from '../../ledger/protobuf.ts';
import type { NewBlock } from '../../ledger/store-interface.ts';
import { versionGateOf } from '../encoding/protocol-versions.ts';
import type { ChannelEnvironment } from './environment.ts';
import { findForgotten, HistoryCheck, type HistoryCheckDependencies } from './history-check.ts';

type RollbackGuardDependencies = ChannelEnvironment & {
  /** The check has ended. A fetched block can still reveal an old copy later. */
  onDone(isOldCopy: boolean): void;
};

/** An orderer's signature is in nearly all certificates that it has collected itself. */
const examinedBlocksMax = 256;

export class RollbackGuard {
  readonly #dependencies: RollbackGuardDependencies;
  #check: HistoryCheck | undefined;
  #isCheckDue = true;
  #heightAtStart: number | undefined;
  /** What the folder accounted for when the first check began. */
  #remembered: Pick<HistoryCheckDependencies, 'height' | 'lastSequence'> | undefined;
  /** The newest block of the ledger that this orderer has signed in the epoch in which it starts. */
  #lastSigned: { readonly block: number; readonly sequence: number } | undefined;
  /** True if a forgotten block was found in this epoch. */
  #isOldCopy = false;
  /** The entry of this orderer in the config of the last fetched block, if it has the key. */
  #own: { readonly config: ChannelConfig; readonly entry: Consenter | undefined } | undefined;

  constructor(dependencies: RollbackGuardDependencies) {
    this.#dependencies = dependencies;
  }

  /** True if the replica of the next epoch must not vote before `onDone`. */
  get isCheckDue(): boolean {
    return this.#isCheckDue;
  }

  /** Call before the first epoch of this process begins under this config. */
  async examineLedger(config: ChannelConfig): Promise<void> {
    const { store, hasEarlierJournal } = this.#dependencies;
    // The versions before the first gate could sign a block of which their journal had no record.
    if (hasEarlierJournal && versionGateOf(config.settings) === undefined) return;
    const self = this.#ownEntryIn(config);
    const oldest = Math.max(config.block + 1, store.height - examinedBlocksMax);
    for (let block = store.height - 1; self !== undefined && block >= oldest; block--) {
      const [record] = await store.records(block, 1);
      const certificate = record && parseCertificate(record.metadata);
      if (certificate === undefined || !isOwnCertificate(certificate)) continue;
      const { signatures, consenterMetadata } = certificate;
      if (!signatures.some((each) => isSignerHeader(self, each.identifierHeader))) continue;
      this.#lastSigned = { block, sequence: parseConsenterMetadata(consenterMetadata)!.sequence };
      return;
    }
  }

  /** Call when an epoch begins. */
  onEpoch(): void {
    const { remoteChains, crypto, configs, store, log, mayBeSnapshot = true } = this.#dependencies;
    const { config, consensus } = this.#dependencies.channel();
    this.#check?.close();
    this.#isOldCopy = false;
    this.#heightAtStart ??= store.height;
    const lastSigned = this.#lastSigned;
    this.#lastSigned = undefined;
    const self = config.consenters[consensus.self];
    if (self === undefined) return;
    // A recovering replica needs no check: it votes only in an epoch that it knows to be new.
    this.#isCheckDue = consensus.isCheckingChains;
    if (!this.#isCheckDue) return;
    // A replica journals each sequence before it signs the block.
    if (lastSigned && lastSigned.sequence > consensus.lastJournalled && !consensus.recovering) {
      const why = `this orderer has signed block ${lastSigned.block}, and its journal ends before that`;
      log({ level: 'error', message: 'the ledger is ahead of the journal', why });
      this.#finish(true);
      return;
    }
    this.#remembered ??= {
      height: Math.max(this.#heightAtStart, config.block + 1),
      lastSequence: consensus.lastJournalled,
    };
    const { height } = this.#remembered;
    const { n, f, b, quorum } = config.faultModel;
    this.#check = new HistoryCheck({
      ...remoteChains,
      ...this.#remembered,
      readContext: () => configs.contextAt(crypto, store, height),
      self,
      // If this orderer has forgotten votes, at most min(b, f − 1) others are Byzantine. So among
      // `responsesMin` orderers, a correct one has co-signed each block that this orderer signed.
      responsesMin: mayBeSnapshot ? n : n - quorum + Math.min(b, f - 1) + 1,
      others: config.consenters.filter((consenter) => consenter !== self),
      lacksQuorum: () => consensus.isAwaitingPeerHistory && !consensus.isQuorumConnected,
      log,
      onDone: (isOldCopy) => this.#finish(isOldCopy),
    });
  }

  /** A replica journals each sequence before it signs the block, so a ledger that lags is no alarm. */
  readonly onFetchedBlock = ({ number, parts }: NewBlock): void => {
    const { consensus } = this.#dependencies.channel();
    if (this.#isOldCopy || (consensus.self >= 0 && consensus.recovering)) return;
    const self = this.#ownEntryIn(this.#dependencies.configs.at(number));
    if (self === undefined) return;
    const bytes = parts.length === 1 ? parts[0]! : concat(parts);
    const remembered = { self, height: number, lastSequence: consensus.lastJournalled };
    // An orderer of Fabric may have had this key before.
    if (findForgotten(bytes, remembered) && isOwnBlock(bytes)) this.#finish(true);
  };

  #ownEntryIn(config: ChannelConfig): Consenter | undefined {
    if (this.#own?.config !== config)
      this.#own = { config, entry: config.consenters.find(this.#dependencies.isOwn) };
    return this.#own.entry;
  }

  tick(): void {
    this.#check?.tick();
  }

  /** Ends the check without a verdict, and begins no other one. */
  endCheck(): void {
    this.#isCheckDue = false;
    this.#check?.close();
  }

  #finish(isOldCopy: boolean): void {
    this.#isOldCopy = isOldCopy;
    this.endCheck();
    this.#dependencies.onDone(isOldCopy);
  }
}
