/**
 * Orderers in memory: they certify each submitted envelope in a block of its own, with real keys. Each
 * connection serves other valid certificates than the one before.
 */
import { randomBytes } from 'node:crypto';
import { ProblemError } from '../../client/transport/request.ts';
import type { OrdererConnection } from '../../coordination/chain/orderer-selector.ts';
import type { Credentials } from '../../coordination/chain/snapshot-file.ts';
import { headerHash, parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { operatorRestartBlock, type RestartChange } from '../../ledger/config/operator-restart.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { fastestCrypto, fastestSigner } from '../../ledger/crypto/sodium.ts';
import { headerTypes, serializedIdentity, signedEnvelope } from '../../ledger/envelope.ts';
import { type ConfigChange, configUpdate } from '../../ledger/updates/update.ts';
import { certifiedBlock, copyAtOrderer } from '../support/certified-block.ts';

const newSigner = () => fastestSigner(generateSigner('ed25519').privateKeyPem);

export class MemoryChain {
  readonly blocks: Uint8Array[];
  /** Of a listed client. */
  readonly credentials: Credentials;
  /** Of a second listed client. */
  readonly otherCredentials: Credentials;
  /** Of the first orderer, which is a listed writer, too. */
  readonly ordererCredentials: Credentials;
  /** Blocks below this one are pruned. */
  oldest = 0;
  /** The agreed time of new blocks. */
  clock = Date.now;
  readonly #consenters = [1, 2, 3, 4].map((id) => ({ id, signer: newSigner() }));
  readonly members = this.#consenters.map(({ id, signer }) => ({
    id,
    host: 'localhost',
    port: 8000 + id,
    mspId: 'OrdererMSP',
    identity: signer.publicKeyPem,
  }));
  #signerCount: number;
  readonly #isStrict: boolean;
  readonly #administrator = { id: 1, signer: newSigner() };
  /** Ascending. */
  #configBlocks = [0];
  /** Counts the restores. Each ends all streams. */
  #restores = 0;
  #connections = 0;
  readonly #ordered = new Set<string>();
  readonly #readers = new Set<() => void>();
  /** Envelopes that wait during a pause. */
  #held: Uint8Array[] | undefined;

  /** `consenterCount`: how many of the four `members` block 0 lists. */
  constructor(settings: Partial<ChannelSettings> = {}, consenterCount = 4) {
    this.#signerCount = consenterCount;
    this.#isStrict = settings.strictBlocks === true;
    const signers = {
      ClientMSP: newSigner(),
      OrdererMSP: this.#consenters[0]!.signer,
      OtherMSP: newSigner(),
    };
    const [client, orderer, other] = Object.entries(signers).map(([msp, signer]) => ({
      signer,
      creator: serializedIdentity(msp, signer.publicKeyPem),
    }));
    const genesis = makeGenesis({
      channel: 'main',
      consenters: this.members.slice(0, consenterCount),
      writers: [client!.creator, orderer!.creator, other!.creator],
      administrators: [serializedIdentity('AdminMSP', this.#administrator.signer.publicKeyPem)],
      settings,
      timestampMs: 0,
      nonce: randomBytes(24),
    });
    this.blocks = [genesis];
    this.credentials = { crypto: fastestCrypto, genesis, ...client! };
    this.otherCredentials = { crypto: fastestCrypto, genesis, ...other! };
    this.ordererCredentials = { crypto: fastestCrypto, genesis, ...orderer! };
  }

  /** Appends a block, also if the chain has these envelopes already. */
  append(...envelopes: readonly Uint8Array[]): void {
    const lastConfig = this.#configBlocks.at(-1)!;
    const inForce = this.#configBlocks.findLast((number) => number < this.blocks.length)!;
    const { header } = parseBlock(this.blocks[inForce]!)!;
    const epoch = this.#isStrict ? headerHash(fastestCrypto.sha256, header) : undefined;
    const options = { lastConfig, timeMs: this.clock(), epoch };
    const signers = this.#consenters.slice(0, this.#signerCount);
    this.blocks.push(certifiedBlock(this.blocks.at(-1)!, envelopes, signers, options));
    for (const read of this.#readers) setImmediate(read);
  }

  reconfigure(change: ConfigChange): void {
    const { signer } = this.#administrator;
    const approver = { signer, identity: serializedIdentity('AdminMSP', signer.publicKeyPem) };
    const current = this.blocks[this.#configBlocks.at(-1)!]!;
    const options = { timestampMs: this.clock(), nonce: randomBytes(24) };
    this.#configBlocks.push(this.blocks.length);
    this.append(configUpdate(fastestCrypto, current, change, [approver], options));
    this.#signerCount = change.consenters?.length ?? this.#signerCount;
  }

  /** Appends transactions that are not of the service, each in a block. */
  extend(count: number): void {
    const { signer, creator } = this.credentials;
    const fields = { type: headerTypes.message, channel: 'main', timestampMs: 0, creator };
    for (let left = count; left > 0; left--)
      this.append(signedEnvelope(signer, { ...fields, nonce: randomBytes(24), data: creator }));
  }

  /**
   * Goes back to this height, as after a restore of all orderers, and continues with a restart block.
   * `keptCount`: the number of new blocks that the restart puts before its own.
   */
  restore(height: number, change: RestartChange = {}, keptCount = 0): void {
    this.blocks.length = height;
    this.#configBlocks = this.#configBlocks.filter((number) => number < height);
    this.extend(keptCount);
    const config = channelConfig(fastestCrypto, this.blocks[this.#configBlocks.at(-1)!]!);
    const signers = [this.#administrator];
    this.blocks.push(
      operatorRestartBlock(fastestCrypto, config, this.blocks.at(-1)!, signers, change),
    );
    this.#configBlocks.push(height + keptCount);
    this.#restores++;
    for (const read of this.#readers) setImmediate(read);
  }

  /** Nothing is ordered until the returned function is called. */
  pause(order: 'arrival' | 'reversed' = 'arrival'): () => void {
    const held: Uint8Array[] = [];
    this.#held = held;
    return () => {
      this.#held = undefined;
      for (const envelope of order === 'reversed' ? held.reverse() : held) this.append(envelope);
    };
  }

  #submit(envelope: Uint8Array): void {
    const id = Buffer.from(fastestCrypto.sha256(envelope)).toString('hex');
    if (this.#ordered.has(id)) return;
    this.#ordered.add(id);
    if (this.#held === undefined) this.append(envelope);
    else this.#held.push(envelope);
  }

  /** An orderer that goes on serving the present blocks after a restore has abandoned them. */
  connectAbandoned(): OrdererConnection {
    const blocks = [...this.blocks];
    return {
      ...this.connect('abandoned', () => true),
      follow(from, { onBlock }) {
        let isStopped = false;
        setImmediate(() => {
          for (const block of blocks.slice(from)) if (!isStopped) onBlock(block);
        });
        return () => {
          isStopped = true;
        };
      },
      blocks: async (from, countMax) => blocks.slice(from, from + countMax),
      state: async () => ({ isReady: true, height: blocks.length, oldest: 0 }),
    };
  }

  /** A correct orderer. While `isCutOff` returns true, it neither takes nor sends anything. */
  connect(url = `memory ${this.#connections}`, isCutOff = () => false): OrdererConnection {
    const pruned = () =>
      new ProblemError({ code: 'pruned', detail: 'pruned', status: 410 } as never);
    // Gateways take four connections each, and their first ones must differ, too.
    const index = this.#connections++ % 3;
    const copy = (block: Uint8Array): Uint8Array => copyAtOrderer(block, index, 3);
    return {
      url,
      submit: async (envelope) => {
        if (!isCutOff()) this.#submit(envelope);
      },
      follow: (from, listener) => {
        let next = from;
        const restores = this.#restores;
        const read = (): void => {
          if (restores < this.#restores && this.#readers.delete(read))
            listener.onEnd(new Error('stopped'));
          if (next < this.oldest && this.#readers.delete(read)) listener.onEnd(pruned());
          while (this.#readers.has(read) && next < this.blocks.length && !isCutOff())
            listener.onBlock(copy(this.blocks[next++]!));
        };
        this.#readers.add(read);
        setImmediate(read);
        return () => this.#readers.delete(read);
      },
      blocks: async (from, countMax) => {
        if (from >= this.oldest) return this.blocks.slice(from, from + countMax).map(copy);
        if (this.#configBlocks.some((number) => from === number || from === number - 1))
          return [copy(this.blocks[from]!)];
        throw pruned();
      },
      state: async () => ({ isReady: true, height: this.blocks.length, oldest: this.oldest }),
      close: () => {},
    };
  }
}
