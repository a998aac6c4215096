/** What an orderer can read from a list of blocks, in the forms of the REST interface. It shares no code with the client. */

import { readContent } from '../../../api/formats/envelope-content.ts';
import { describeHeader } from '../../../api/formats/header-json.ts';
import { toBase64, toHex } from '../../../base/text.ts';
import { headerHash, parseBlock } from '../../../ledger/block.ts';
import { parseCertificate } from '../../../ledger/certificate.ts';
import { channelConfig } from '../../../ledger/config/config.ts';
import { describeCreator } from '../../../ledger/creator.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { concat, empty } from '../../../ledger/protobuf.ts';
import { makeReceipt } from '../../../ledger/verify/receipt.ts';
import { addSharedSignature, consenterKey, identifyLog } from '../../../proofs/chain-policy.ts';
import { cosignedBytes, encodeCosignature, formatCheckpoint } from '../../../proofs/checkpoint.ts';
import { encodeEntry } from '../../../proofs/entry.ts';
import { formatProof } from '../../../proofs/proof.ts';
import { encodeBatch, type ProofBatch } from '../../../proofs/proof-batch.ts';
import { formatNote } from '../../../proofs/signed-note.ts';
import { bundleEntries, hashEntries, rootsOfTiles, TiledTree } from '../../../proofs/tiles.ts';
import { transactionIdOf } from '../../support/fake-port.ts';
import { members } from '../../support/model-chain.ts';

export type ModelBlock = ReturnType<typeof parse>;
export type ModelTransaction = ModelBlock['transactions'][number];

function parse(bytes: Uint8Array) {
  const { header, data, metadata } = parseBlock(bytes)!;
  const hash = headerHash(crypto.sha256, header);
  const json = describeHeader(header, toHex(hash), parseCertificate(metadata)!, 'anyone');
  const transactions = data.map((envelope, index) => {
    const { content, data } = readContent(envelope, (each) => describeCreator(crypto.sha256, each));
    const block = {
      number: json.number,
      index,
      hash: json.hash,
      ...(json.time && { time: json.time }),
    };
    const listed = { id: transactionIdOf(envelope), index, ...content, block };
    return { ...listed, listed, envelope, bytes: data, number: header.number };
  });
  const config = json.kind === 'config' ? channelConfig(crypto, bytes) : undefined;
  return { number: header.number, bytes, hash, json, transactions, config };
}

const parsed = new WeakMap<Uint8Array, ModelBlock>();
/** By the last block of the log. */
const checkpoints = new WeakMap<ModelBlock, string>();

export class ModelChain {
  readonly blocks: readonly ModelBlock[];

  constructor(blocks: readonly Uint8Array[]) {
    this.blocks = blocks.map(
      (bytes) => parsed.get(bytes) ?? parsed.set(bytes, parse(bytes)).get(bytes)!,
    );
  }

  get transactions(): ModelTransaction[] {
    return this.blocks.flatMap(({ transactions }) => transactions);
  }

  get configs() {
    return this.blocks.flatMap(({ config }) => config ?? []);
  }

  find(id: string): ModelTransaction | undefined {
    return this.transactions.find((each) => each.id === id);
  }

  blockJson(number: number, detail: string | undefined) {
    const { json, bytes, transactions } = this.blocks[number]!;
    const listed = transactions.map(({ id, envelope }) =>
      detail === 'full' ? { id, envelope: toBase64(envelope) } : id,
    );
    return {
      ...json,
      bytes: `${bytes.length}`,
      count: listed.length,
      ...(detail !== 'none' && { transactions: listed }),
    };
  }

  headerEvent(number: number) {
    const { json, bytes, config } = this.blocks[number]!;
    return { ...json, ...(config && { configBlock: toBase64(bytes) }) };
  }

  receipt({ number, index }: ModelTransaction) {
    const configBlocks = this.blocks
      .slice(1, number)
      .flatMap(({ config, bytes }) => (config ? [bytes] : []));
    const source = { channel: 'main', genesisHash: this.blocks[0]!.json.hash, index, configBlocks };
    return makeReceipt(crypto, { ...source, blockBytes: this.blocks[number]!.bytes })!;
  }

  /** The log begins with block 1, and fits into one tile. */
  get #entries(): Uint8Array[] {
    return this.transactions.slice(1).map(({ number, index, block, envelope }) =>
      encodeEntry({
        block: number,
        index,
        timeMs: Date.parse(block.time!),
        envelopeHash: crypto.sha256(envelope),
      }),
    );
  }

  tile(width: number, isOfEntries = false): Uint8Array {
    const entries = concat(this.#entries.slice(0, width));
    return isOfEntries ? bundleEntries(entries) : hashEntries(crypto.sha256, entries);
  }

  #tree(size: number): TiledTree {
    return new TiledTree(
      crypto.sha256,
      size,
      rootsOfTiles(crypto.sha256, async ({ width }) => this.tile(width)),
    );
  }

  async checkpoint(): Promise<string> {
    const known = checkpoints.get(this.blocks.at(-1)!);
    if (known !== undefined) return known;
    const [log, size] = [identifyLog(this.configs)!, this.#entries.length];
    const text = formatCheckpoint({
      origin: log.origin,
      size,
      root: await this.#tree(size).root(),
    });
    const { consenters, faultModel } = this.configs.at(-1)!;
    const signatures = consenters.slice(0, faultModel.quorum).map((consenter) => ({
      ...consenterKey(crypto.sha256, log.origin, consenter, 'witness'),
      bytes: encodeCosignature(1n, members[consenter.id - 1]!.signer.sign(cosignedBytes(text, 1n))),
    }));
    const checkpoint = addSharedSignature(crypto.sha256, log, formatNote({ text, signatures }));
    checkpoints.set(this.blocks.at(-1)!, checkpoint);
    return checkpoint;
  }

  /** Undefined stands for an ID that the orderer does not know. */
  async proofBatch(
    found: readonly (ModelTransaction | undefined)[],
    hasEnvelopes: boolean,
    hasHeaders = false,
  ) {
    const [entries, ids] = [this.#entries, this.transactions.map(({ id }) => id)];
    const items = found.map((each): ProofBatch['items'][number] => {
      if (each === undefined) return 'unknown';
      const index = ids.indexOf(each.id) - 1;
      const envelope = hasEnvelopes ? each.envelope : empty;
      return index < 0 ? 'unproved' : { index, entry: entries[index]!, envelope };
    });
    const indexes = items.flatMap((item) => (typeof item === 'string' ? [] : item.index));
    const hashes = await this.#tree(entries.length).siblingHashes(indexes);
    const jsons = found.flatMap((each) => (each ? this.blocks[each.number]!.json : []));
    const headers = hasHeaders ? JSON.stringify(jsons) : '';
    return encodeBatch({ checkpoint: await this.checkpoint(), hashes, headers, items });
  }

  /** The member `attached` for this value of the header `Prefer`. */
  async attachment(found: ModelTransaction, prefer: string) {
    return prefer === 'attach=proof'
      ? { proof: toBase64(await this.proofBatch([found], false)) }
      : { block: toBase64(this.blocks[found.number]!.bytes) };
  }

  async proof({ id, envelope }: ModelTransaction): Promise<string> {
    const entries = this.#entries;
    const index = this.transactions.findIndex((each) => each.id === id) - 1;
    const { path } = await this.#tree(entries.length).inclusion(index);
    return formatProof(
      { entry: entries[index]!, index, path, checkpoint: await this.checkpoint() },
      envelope,
    );
  }
}
