/** Chains with the same members and keys, as the channels of one network have. */
import { randomBytes } from 'node:crypto';
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { operatorRestartBlock, type RestartChange } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes, signedEnvelope } from '../../ledger/envelope.ts';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { certifiedBlock } from './certified-block.ts';
import { administrator, members } from './model-chain.ts';

export type TwinOptions = {
  readonly channel?: string;
  readonly strictBlocks?: boolean;
  readonly hardened?: boolean;
  /** The number of consenters. Default 4. */
  readonly n?: number;
  readonly faultModel?: FaultModelName;
  /** Default `allowed`. */
  readonly pruning?: 'allowed' | 'forbidden';
  /** True if its signatures name no epoch. */
  readonly isOfEarlierVersion?: boolean;
  /** The time of all its blocks. */
  readonly timeMs?: number;
  /** With this, each block is so much later than the one before it. */
  readonly tickMs?: number;
};

/** The own chain and another one, for each way in which a verifier can tell them apart. */
export const twinCases: Readonly<Record<string, readonly [own: TwinOptions, other: TwinOptions]>> =
  {
    'another name': [{}, { channel: 'other', isOfEarlierVersion: true }],
    'the same name': [{}, {}],
    'the same name, strict': [{ strictBlocks: true }, { strictBlocks: true }],
    'the same name, strict, of an earlier version': [
      { strictBlocks: true },
      { isOfEarlierVersion: true },
    ],
  };

export class TwinChain {
  readonly blocks: Uint8Array[];
  configBlock: Uint8Array;
  readonly #options: TwinOptions;

  constructor(options: TwinOptions = {}) {
    const {
      channel = 'main',
      hardened = false,
      strictBlocks = hardened,
      faultModel = 'byzantine',
    } = options;
    this.#options = options;
    this.configBlock = makeGenesis({
      ...{ channel, consenters: members.slice(0, options.n ?? 4), writers: 'anyone' },
      administrators: [administrator.identity],
      settings: { strictBlocks, hardened, faultModel, pruning: options.pruning ?? 'allowed' },
      ...{ timestampMs: 0, nonce: randomBytes(24) },
    });
    this.blocks = [this.configBlock];
  }

  get genesis(): Uint8Array {
    return this.blocks[0]!;
  }

  get config() {
    return channelConfig(nodeCrypto, this.configBlock);
  }

  /** A chain with the same blocks so far, as a backup has them. */
  fork(): TwinChain {
    const { blocks, configBlock } = this;
    return Object.assign(new TwinChain(this.#options), { blocks: [...blocks], configBlock });
  }

  /** Appends blocks with one transaction each. */
  extend(count = 1): this {
    const { channel } = this.config;
    const { signer, identity: creator } = administrator;
    for (let index = 0; index < count; index++) {
      const fields = {
        channel,
        creator,
        timestampMs: 0,
        nonce: randomBytes(24),
        data: randomBytes(4),
      };
      this.append([signedEnvelope(signer, { ...fields, type: headerTypes.message })]);
    }
    return this;
  }

  reconfigure(change: ConfigChange = {}): this {
    const options = { timestampMs: 0, nonce: randomBytes(24) };
    this.append(
      [configUpdate(nodeCrypto, this.configBlock, change, [administrator], options)],
      this.blocks.length,
    );
    this.configBlock = this.blocks.at(-1)!;
    return this;
  }

  restart(change: RestartChange = {}): this {
    this.configBlock = operatorRestartBlock(
      nodeCrypto,
      this.config,
      this.blocks.at(-1)!,
      [administrator],
      change,
    );
    this.blocks.push(this.configBlock);
    return this;
  }

  /** The first three consenters sign, or a quorum if that is larger. */
  append(envelopes: readonly Uint8Array[], lastConfig?: number): void {
    const { isOfEarlierVersion, timeMs = 1_700_000_000_000, tickMs = 0 } = this.#options;
    const { block, hash, consenters, faultModel } = this.config;
    const options = {
      lastConfig: lastConfig ?? block,
      timeMs: timeMs + tickMs * this.blocks.length,
      epoch: isOfEarlierVersion ? undefined : hash,
    };
    const signers = consenters
      .slice(0, Math.max(3, faultModel.quorum))
      .map(({ id }) => members[id - 1]!);
    this.blocks.push(certifiedBlock(this.blocks.at(-1)!, envelopes, signers, options));
  }
}
