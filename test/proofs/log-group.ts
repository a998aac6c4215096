/** The transparency logs of all consenters of a chain, in one process. Their frames are delivered at once. */
import type { Folder } from '../../base/io/disk.ts';
import { headerHash, parseRawDataBlock } from '../../ledger/block.ts';
import { readSignedValue } from '../../ledger/block-record.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { systemTimers } from '../../orderer/runtime/system-timers.ts';
import { formatPolicy } from '../../proofs/chain-policy.ts';
import { TransparencyLog } from '../../proofs/log/transparency-log.ts';
import { nativeHasher, referenceHasher } from '../../proofs/log/tree-hasher.ts';
import { isRefusal, type Refusal } from '../../proofs/log-reads.ts';
import { memoryDisk } from '../support/memory-folder.ts';
import type { SignedChain } from '../support/signed-chain.ts';

/** A ledger over a list of blocks, which may grow. */
export class ListedLedger {
  list: readonly Uint8Array[];
  oldest = 0;
  /** A block that cannot be read. */
  damaged = -1;
  readCount = 0;

  constructor(list: readonly Uint8Array[]) {
    this.list = list;
  }

  get height(): number {
    return this.list.length;
  }

  get durableHeight(): number {
    return this.height;
  }

  get tip(): Uint8Array {
    return headerHash(crypto.sha256, parseRawDataBlock(this.list.at(-1)!)!.header);
  }

  readonly blocks = async (from: number, countMax: number): Promise<Uint8Array[]> => {
    const blocks =
      from < this.oldest
        ? []
        : this.list.slice(
            from,
            from <= this.damaged ? Math.min(this.damaged, from + countMax) : from + countMax,
          );
    this.readCount += blocks.length;
    return blocks;
  };

  readonly peekBlock = () => undefined;
  readonly onDurable = () => () => {};
}

export type Member = {
  readonly store: ListedLedger;
  readonly home: Folder;
  readonly log: TransparencyLog;
  /** The messages of its log entries. */
  readonly messages: string[];
  /** Replaces each frame that it sends. */
  tamper?: (frame: Uint8Array) => Uint8Array | undefined;
  /** Its clock, in ms since 1970. */
  clockMs: number;
  /** The others take it for one. */
  isEarlierVersion?: boolean;
  signatureCount: number;
};

export class LogGroup {
  readonly members: Member[] = [];
  readonly policy: string;
  /** As in the summary of every member. */
  signedStart: Uint8Array | undefined;
  /** Added to the clock of every member. */
  skippedMs = 0;
  /** The clock of the timers, without `skippedMs`. */
  nowMs = systemTimers.nowMs;
  readonly #chain: SignedChain;
  readonly #configs;

  /** The logs run under the newest config of the chain. */
  constructor(chain: SignedChain, homeOf = (_self: number): Folder => memoryDisk().mount()) {
    const isConfig = (bytes: Uint8Array, number: number): boolean =>
      readSignedValue(parseRawDataBlock(bytes)!.metadata).lastConfig === number;
    this.#chain = chain;
    this.#configs = chain.blocks.filter(isConfig).map((bytes) => channelConfig(crypto, bytes));
    this.policy = formatPolicy(crypto.sha256, this.#configs) ?? '';
    for (const self of chain.signers.keys()) this.start(self, homeOf(self));
  }

  /** Starts a member, in place of the one that ran before. */
  start(self: number, home: Folder, store = new ListedLedger(this.#chain.blocks)): Member {
    const { config, signers } = this.#chain;
    const messages: string[] = [];
    const log = new TransparencyLog({
      home,
      store,
      crypto,
      configs: { upTo: () => this.#configs },
      treeHasher: nativeHasher() ?? referenceHasher(crypto.sha256),
      getSignedStart: () => this.signedStart,
      timers: { ...systemTimers, nowMs: () => this.nowMs() + this.skippedMs },
      clock: () => member.clockMs,
      log: ({ message }) => messages.push(message),
    });
    const member: Member = { store, home, log, messages, clockMs: 1.8e12, signatureCount: 0 };
    const send = (peer: number, frame: Uint8Array): void => {
      const sent = member.tamper === undefined ? frame : member.tamper(frame);
      if (sent !== undefined) queueMicrotask(() => this.members[peer]?.log.onFrame(self, sent));
    };
    this.members[self] = member;
    const sign = (message: Uint8Array): Uint8Array => {
      member.signatureCount++;
      return signers[self]!.sign(message);
    };
    log.onEpoch(config, {
      config,
      self,
      signer: { ...signers[self]!, sign },
      send,
      onHeight: () => () => {},
      isEarlierVersion: (peer) => this.members[peer]?.isEarlierVersion === true,
    });
    return member;
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(({ log }) => log.close()));
  }
}

/** Repeats a read while it may succeed later, as a client does. Throws after any other refusal. */
export async function whenAvailable<T>(read: () => Promise<T | Refusal>): Promise<T> {
  for (;;) {
    const result = await read();
    if (!isRefusal(result)) return result;
    if (result.refusal !== 'unavailable') throw new Error(result.why);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}
