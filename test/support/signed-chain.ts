/**
 * Creates a chain of blocks with valid certificates, including config blocks that replace the
 * consenters.
 */

import { randomBytes } from 'node:crypto';
import { parseBlock } from '../../ledger/block.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import { type GenesisOptions, makeGenesis } from '../../ledger/config/genesis.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { encodeEnvelope, encodePayload, headerTypes, parseHeaders } from '../../ledger/envelope.ts';
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import { bytesField, concat, getBytes, messageField, uintField } from '../../ledger/protobuf.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { certifiedBlock } from './certified-block.ts';
import { members } from './model-chain.ts';

const channel = 'main';

type Settings = NonNullable<GenesisOptions['settings']>;

export class SignedChain {
  /** Encoded blocks, from block 0 on. */
  readonly blocks: Uint8Array[] = [];
  config: ChannelConfig;
  /** Signers of the next block. They need not be the current consenters. */
  signers: readonly Signer[];

  readonly #startMs: number;
  readonly #settings: Settings;

  /** Block k has the agreed time `startMs` + k. */
  constructor(n: number, startMs = 0, settings: Settings = {}, writers?: readonly Uint8Array[]) {
    this.#settings = settings;
    this.#startMs = startMs;
    this.signers = newSigners(n);
    const genesis = firstBlock(this.signers, settings, writers);
    this.config = readGenesis(nodeCrypto, genesis).config;
    this.blocks.push(genesis);
  }

  /** A chain with the same blocks and keys so far, as after a restore of this one. */
  fork(): SignedChain {
    const fork = new SignedChain(1, this.#startMs, this.#settings);
    fork.blocks.splice(0, 1, ...this.blocks);
    return Object.assign(fork, { config: this.config, signers: this.signers });
  }

  get height(): number {
    return this.blocks.length;
  }

  /** Appends a certified block with one envelope for each string. */
  extend(...data: readonly string[]): void {
    this.#append(
      data.map((text) => envelope(headerTypes.message, Buffer.from(text))),
      this.config.block,
    );
  }

  /** Appends a certified block with these envelopes. */
  extendBy(...envelopes: readonly Uint8Array[]): void {
    this.#append(envelopes, this.config.block);
  }

  /** Appends a config block that replaces the consenters by `n` new ones. */
  reconfigure(n: number, settings = this.#settings): void {
    const next = newSigners(n);
    const [first] = parseBlock(firstBlock(next, settings))?.data ?? [];
    const group = getBytes(getBytes(parseHeaders(getBytes(first!, 1))!.data, 1), 2);
    const config = concat([uintField(1, this.config.sequence + 1), bytesField(2, group)]);
    this.#append([envelope(headerTypes.config, messageField(1, config))], this.height);
    this.config = channelConfig(nodeCrypto, this.blocks.at(-1)!);
    this.signers = next;
  }

  #append(data: readonly Uint8Array[], lastConfig: number): void {
    const signers = this.signers.slice(0, byzantineFaultModel(this.signers.length).quorum);
    const consenting = signers.map((signer, i) => ({ id: i + 1, signer }));
    const options = { lastConfig, timeMs: this.#startMs + this.height, epoch: this.config.hash };
    this.blocks.push(certifiedBlock(this.blocks.at(-1)!, data, consenting, options));
  }
}

const newSigners = (n: number): Signer[] =>
  Array.from({ length: n }, () => generateSigner('ed25519').signer);

function firstBlock(
  consenters: readonly Signer[],
  settings: Settings,
  writers?: readonly Uint8Array[],
): Uint8Array {
  return makeGenesis({
    settings,
    channel,
    consenters: consenters.map(({ publicKeyPem }, i) => ({
      id: i + 1,
      host: 'localhost',
      port: 8001 + i,
      mspId: 'Orderers',
      identity: publicKeyPem,
      ...(settings.faultModel === 'hybrid' && { counter: members[i]!.counter }),
    })),
    writers: writers ?? 'anyone',
    administrators: [],
    timestampMs: 0,
    nonce: randomBytes(24),
  });
}

function envelope(type: number, data: Uint8Array): Uint8Array {
  const creator = Buffer.from('creator');
  const headers = { type, channel, timestampMs: 0, creator, nonce: randomBytes(24), data };
  return encodeEnvelope(encodePayload(headers), Buffer.from('signed'));
}
