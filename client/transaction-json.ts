/** Checks what an orderer says about a transaction or a header against a verified block. All throw a ResponseError. */
import { readContent } from '../api/formats/envelope-content.ts';
import { checkJsonText } from '../api/formats/json-text.ts';
import type {
  ContentJson,
  HeaderJson,
  ItemJson,
  ListedTransactionJson,
  PlaceJson,
} from '../api/formats/json-types.ts';
import { attempt } from '../base/attempt.ts';
import { toBase64, toHex } from '../base/text.ts';
import { encodeBlock } from '../ledger/block.ts';
import { describeCreator } from '../ledger/creator.ts';
import { computeEnvelopeId } from '../ledger/envelope.ts';
import { equalBytes } from '../ledger/protobuf.ts';
import { readAnchor } from '../ledger/verify/anchor.ts';
import { type Receipt, rebuildBlock, verifyReceipt } from '../ledger/verify/receipt.ts';
import { isBlockNumber } from './arguments.ts';
import type { VerifiedHeader } from './chain-verifier.ts';
import { rebuildHeader } from './chain-verifier.ts';
import type { CurrentChain, StoredBlock } from './current-chain.ts';
import { parseExactJson } from './exact-json.ts';
import { ResponseError, rejectedResponse } from './request.ts';
import type { TransactionQuery } from './transaction-lists.ts';

export function blockNumberOf(json: { readonly number?: string } | undefined): number {
  if (isBlockNumber(json?.number)) return Number(json?.number);
  throw new ResponseError('the response has no valid block number');
}

/** The header of a config block can be verified only together with its config. */
export async function verifyHeader(
  chain: CurrentChain,
  orderer: string,
  header: HeaderJson,
  signal: AbortSignal,
): Promise<VerifiedHeader> {
  const number = blockNumberOf(header);
  const config = header.kind === 'config' && (await chain.readBlock(orderer, number, signal));
  // Behind a load balancer, the block may come from an orderer with other signatures.
  const bytes =
    config && attempt(() => encodeBlock({ ...rebuildHeader(header), data: config.envelopes }));
  const event = bytes ? { ...header, configBlock: toBase64(bytes) } : header;
  return chain.verify(number, (verifier) => verifier.verifyHeader(event));
}

/** The envelope with this id at the place that an orderer names, and that place as the verified block has it. */
export async function readPlace(
  chain: CurrentChain,
  orderer: string,
  id: string,
  named: PlaceJson | undefined,
  signal: AbortSignal,
) {
  const block = await chain.readBlock(orderer, blockNumberOf(named), signal);
  return requireInBlock(chain, block, id, named!.index);
}

/** An item of a list, as its verified block has it. */
export function describeListed(
  chain: CurrentChain,
  block: StoredBlock,
  { id, index }: ListedTransactionJson,
  form: TransactionQuery['decode'],
): ListedTransactionJson {
  const { envelope, place } = requireInBlock(chain, block, id, index);
  const { content, data } = readOwnContent(chain, envelope);
  return { id, index, ...content, block: place, ...(form && decodeData(data, form)) };
}

function requireInBlock(chain: CurrentChain, block: StoredBlock, id: string, index: number) {
  const found = findInBlock(block, index);
  if (found && toHex(computeEnvelopeId(chain.trust.crypto.sha256, found.envelope)) === id)
    return found;
  throw rejectedResponse('unproven', 'the transaction is not at the place that the orderer names');
}

function findInBlock({ number, hash, time, envelopes }: StoredBlock, index: number) {
  const envelope = Number.isInteger(index) ? envelopes[index] : undefined;
  const place: PlaceJson = { number: String(number), index, hash, ...(time && { time }) };
  return envelope && { envelope, place };
}

/** The members that `?decode=` adds to a transaction. */
export function describeContent(
  chain: CurrentChain,
  envelope: Uint8Array,
  form: NonNullable<TransactionQuery['decode']>,
): ContentJson {
  const { content, data } = readOwnContent(chain, envelope);
  const decoded = decodeData(data, form);
  if ('data' in decoded) return { ...content, ...decoded };
  throw new ResponseError(`the data of the transaction is not ${form}`);
}

const readOwnContent = ({ trust }: CurrentChain, envelope: Uint8Array) =>
  readContent(envelope, (creator) => ({ ...describeCreator(trust.crypto.sha256, creator) }));

/** Has the result that a correct orderer gives. */
function decodeData(bytes: Uint8Array, form: NonNullable<TransactionQuery['decode']>) {
  if (form === 'base64') return { data: toBase64(bytes) };
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  const text = attempt(() => decoder.decode(bytes));
  if (text === undefined) return { dataError: 'The data is not UTF-8.' };
  if (form === 'text') return { data: text };
  const checked = checkJsonText(text);
  if (checked.kind === 'json') return { data: parseExactJson(checked.text) };
  return { dataError: `The data ${checked.defect}.` };
}

/** A receipt brings its own configs, and so would verify offline even if a restart has abandoned its block. */
export async function checkReceipt(
  chain: CurrentChain,
  id: string,
  receipt: Receipt,
): Promise<void> {
  const { crypto, genesis } = chain.trust;
  // The last step holds the block to the anchor, and can also prove one that is older.
  const verdict = verifyReceipt(crypto, receipt, readAnchor(crypto, genesis).genesis.bytes);
  if (!verdict.ok) throw rejectedResponse(verdict.reason, `invalid receipt: ${verdict.why}`);
  if (receipt.id !== id)
    throw rejectedResponse('unproven', 'the receipt is for another transaction');
  await chain.verify(verdict.block, (verifier) => verifier.verifyBlock(rebuildBlock(receipt)));
}

/** A block without an agreed time counts as one of 1970, as it does at the orderers. */
export async function checkFirstOfTime(
  chain: CurrentChain,
  orderer: string,
  { number, time }: VerifiedHeader,
  start: Date,
  signal: AbortSignal,
): Promise<void> {
  if (new Date(time ?? 0) < start)
    throw new ResponseError(`block ${number} is older than the requested time`);
  if (number < 2) return;
  // Only the block before it shows that the orderer has not begun too late.
  const header = await chain.sourceAt(orderer).header(number - 1, signal);
  const before = await verifyHeader(chain, orderer, header, signal);
  if (before.number !== number - 1 || new Date(before.time ?? 0) >= start)
    throw new ResponseError(`block ${number} is not the first one of the requested time`);
}

/**
 * Confirms the places that orderers name for the envelopes of one submission. Otherwise a faulty one could answer
 * `certified`, and drop the transaction. The block proves a place. Where it cannot be read, because it is pruned or
 * the client lacks the role, enough orderers must name the same place.
 */
export class PlaceCheck {
  readonly #chain: CurrentChain;
  readonly #witnessCount: number;
  /** By id and place, the orderers that have named it. Only the first can tell whether the envelope is a duplicate. */
  readonly #named = new Map<string, { readonly by: Set<string>; readonly first: Placed }>();
  /** The block that was last read from each orderer. Undefined after a failure: it is asked for no further one. */
  readonly #blocks = new Map<string, StoredBlock | undefined>();

  constructor(chain: CurrentChain, witnessCount: number) {
    this.#chain = chain;
    this.#witnessCount = witnessCount;
  }

  /** The members of the answer that can be reported; undefined if its place is not confirmed. */
  async confirm(orderer: string, answer: Placed, envelope: Uint8Array, signal: AbortSignal) {
    let { block } = answer;
    if (!block || !isBlockNumber(block.number)) return undefined;
    const key = JSON.stringify([answer.id, block]);
    const named = this.#named.get(key) ?? { by: new Set(), first: answer };
    this.#named.set(key, named);
    named.by.add(orderer);
    if (named.by.size < this.#witnessCount) {
      const stored = await this.#read(orderer, Number(block.number), signal);
      const found = stored && findInBlock(stored, block.index);
      if (!found || !equalBytes(found.envelope, new Uint8Array(envelope))) return undefined;
      block = found.place;
    }
    const isResubmitted = named.by.size > 1 && named.first.duplicate === false;
    const duplicate = isResubmitted ? false : answer.duplicate;
    return { ...(typeof duplicate === 'boolean' && { duplicate }), block };
  }

  async #read(orderer: string, number: number, signal: AbortSignal) {
    const last = this.#blocks.get(orderer);
    if (!this.#blocks.has(orderer) || (last && last.number !== number))
      this.#blocks.set(
        orderer,
        await this.#chain.readBlock(orderer, number, signal).catch(() => undefined),
      );
    return this.#blocks.get(orderer);
  }
}

type Placed = Pick<ItemJson, 'id' | 'block' | 'duplicate'>;
