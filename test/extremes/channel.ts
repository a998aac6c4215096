/** One channel of real orderers, as its administrator and its clients use it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../client/client.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import type { Approver } from '../../ledger/config/approval.ts';
import { type ChannelConfig, channelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { agreedPartOf } from '../../ledger/consortium/agreed-part.ts';
import { memberUpdate } from '../../ledger/consortium/member-update.ts';
import { type ChannelTerms, changeOf } from '../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { checkProposedUpdate } from '../../ledger/updates/proposed-update.ts';
import { configUpdate } from '../../ledger/updates/update.ts';
import { approvalsOf, termsOf } from '../support/consortium-parties.ts';
import { until } from '../support/until.ts';
import { type Case, settingsOf } from './settings.ts';

export type Keys = {
  readonly administrator: Approver;
  readonly client: { readonly msp: string; readonly signer: Signer };
  /** They approve once the channel is that of a consortium. */
  readonly members: readonly Signer[];
};

/** It only ends a test that has failed, and names the channel. Orderers with 1,000 channels need minutes to open them all. */
const patienceMs = 600_000;
/** The most that the API takes in one request. */
const listEnvelopesMax = 10_000;

export class ExtremeChannel {
  readonly #keys: Keys;
  readonly #urls: readonly string[];
  readonly #writers: readonly Uint8Array[];
  /** They all must end up with the same chain. */
  readonly #clients: readonly Client[];
  #block: Uint8Array;
  config: ChannelConfig;

  constructor(genesis: Uint8Array, urls: readonly string[], keys: Keys) {
    this.#keys = keys;
    this.#urls = urls;
    this.#block = genesis;
    this.config = channelConfig(nodeCrypto, genesis);
    this.#writers = this.config.writers;
    this.#clients = urls.map((url) => this.#clientOf([url]));
  }

  #clientOf(orderers: readonly string[]): Client {
    return new Client({ orderers, channel: this.config.channel, retryMs: patienceMs });
  }

  /** The timestamp has a fixed length, so that equal settings give an update of equal size. */
  #updateFor(settings: ChannelSettings): Uint8Array {
    const { config } = this;
    if (config.consortium)
      return this.#updateBy(changeOf(config, { ...agreedPartOf(config), settings }));
    const change = { settings, writers: settings.writers === 'anyone' ? [] : this.#writers };
    const options = { timestampMs: 1e12, nonce: randomBytes(24) };
    return configUpdate(nodeCrypto, this.#block, change, [this.#keys.administrator], options);
  }

  #updateBy(part: ChannelTerms): Uint8Array {
    const terms = termsOf(nodeCrypto, [part]);
    const { administrator, members } = this.#keys;
    const signers = [administrator.signer, ...members].map((member) => ({ member }));
    const options = { timestampMs: 1e12, nonce: randomBytes(24) };
    return memberUpdate(nodeCrypto, this.config, terms, approvalsOf(terms, signers), options);
  }

  /** Why orderers would refuse these settings; undefined if they accept them. */
  findRefusal(settings: ChannelSettings): string | undefined {
    try {
      const update = this.#updateFor(settings);
      return checkProposedUpdate(nodeCrypto, this.#block, update, Date.now())?.why;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /** Validation itself says how small the largest transaction may be. */
  settingsOf(wanted: Case, usual: ChannelSettings): ChannelSettings {
    const orderers = this.config.consenters.length;
    const withMin = (envelopeBytesMin: number) =>
      settingsOf(wanted, usual, { orderers, envelopeBytesMin });
    let [refused, accepted] = [0, 2 ** 20];
    while (accepted - refused > 1) {
      const bytes = (refused + accepted) >> 1;
      const why = this.findRefusal({
        ...withMin(bytes),
        envelopeBytesMax: bytes,
        pruning: 'allowed',
      });
      if (why?.includes('next config update')) refused = bytes;
      else accepted = bytes;
    }
    return withMin(accepted);
  }

  async change(settings: ChannelSettings): Promise<void> {
    await this.#submitUpdate(this.#updateFor(settings));
    assert.deepEqual(this.config.settings, settings);
  }

  agree = (part: ChannelTerms): Promise<void> => this.#submitUpdate(this.#updateBy(part));

  async #submitUpdate(update: Uint8Array): Promise<void> {
    const client = this.#clientOf(this.#urls);
    const [number] = await this.#order([update], client);
    await this.waitForAll(({ lastConfigBlock }) => Number(lastConfigBlock) === number);
    this.#block = await client.blockBytes(number!);
    this.config = channelConfig(nodeCrypto, this.#block);
  }

  /** Returns the numbers of their blocks. */
  async #order(envelopes: readonly Uint8Array[], client: Client): Promise<number[]> {
    const submit = () => client.submitList(envelopes, { timeoutSeconds: 120 });
    let items = await submit();
    // The API lets no request wait for longer, and 64 orderers on one machine may need that.
    const endMs = performance.now() + patienceMs;
    while (items.some(({ status }) => status === 202) && performance.now() < endMs)
      items = await submit();
    const failed = items.find(({ status }) => status !== 200);
    if (failed) assert.fail(`not certified: ${JSON.stringify(failed)}`);
    return items.map((item) => Number(item.block?.number));
  }

  #sign(dataBytes = 1): Uint8Array {
    const data = new Uint8Array(dataBytes);
    return createEnvelope({ ...this.#keys.client, channel: this.config.channel, data });
  }

  /** It has this size, or a few bytes less where a length changes its own size. */
  #signWithSize(bytes: number): Uint8Array {
    for (let dataBytes = bytes; ;) {
      const envelope = this.#sign(dataBytes);
      if (envelope.length <= bytes) return envelope;
      dataBytes -= envelope.length - bytes;
    }
  }

  /** Orders one block after the other, at the last orderer. */
  async orderBlocks(count: number): Promise<void> {
    for (let block = 0; block < count; block++)
      await this.#order([this.#sign()], this.#clients.at(-1)!);
  }

  /**
   * Orders the largest transaction. Then up to three orderers get lists at once, of which one fills a batch. The first
   * orderer gets none if it may be down.
   */
  async orderLoad(): Promise<void> {
    const { settings } = this.config;
    const { envelopeBytesMax, batchEnvelopesMax, duplicateWindow } = settings;
    // With pruning, a batch is full at the preferred size of a block.
    const preferred = settings.pruning === 'allowed' ? settings.blockBytesPreferred : Infinity;
    const batchBytesMax = Math.min(settings.batchBytesMax, preferred);
    const clients = this.#clients.slice(this.config.faultModel.f > 0 ? 1 : 0).slice(-3);
    await this.#order([this.#signWithSize(envelopeBytesMax)], clients[0]!);
    const batch = Math.min(batchEnvelopesMax, Math.floor(batchBytesMax / this.#sign().length));
    const counts = [Math.min(batch + 1, listEnvelopesMax), 3, 3];
    await Promise.all(
      clients.map((client, index) => {
        // An orderer admits no more at a time.
        const length = Math.min(counts[index]!, duplicateWindow);
        return this.#order(
          Array.from({ length }, () => this.#sign()),
          client,
        );
      }),
    );
  }

  /** Orders a transaction. The result checks that the first orderer answers its repetition with the same block. */
  async orderOne(): Promise<() => Promise<void>> {
    const envelopes = [this.#sign()];
    const place = await this.#order(envelopes, this.#clients.at(-1)!);
    return async () => assert.deepEqual(await this.#order(envelopes, this.#clients[0]!), place);
  }

  async waitUntilConnected(): Promise<void> {
    for (const client of this.#clients)
      await until(async () => (await client.cluster()).members.every(({ connected }) => connected));
  }

  /** Resolves when all orderers have the same chain, and this holds for each of them. */
  async waitForAll(holds: (chain: Awaited<ReturnType<Client['chain']>>) => boolean = () => true) {
    // Each round asks every orderer, which many of them on one machine can afford only rarely.
    const pauseMs = this.#clients.length ** 2;
    for (const endMs = performance.now() + patienceMs; ; await sleep(Math.max(50, pauseMs))) {
      const chains = await Promise.all(this.#clients.map((client) => client.chain()));
      if (chains.every((chain) => chain.tip === chains[0]!.tip && holds(chain))) return;
      const states = chains.map(({ oldest, height }) => `${oldest} to ${height}`);
      assert(performance.now() < endMs, `the orderers stay at the blocks ${states.join(', ')}`);
    }
  }
}
