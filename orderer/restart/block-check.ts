/**
 * Checks voted blocks before this orderer signs them. They may come from a liar, and no vote for them can be
 * verified. So each must be a block that a correct orderer could have voted for: it continues the chain, and its
 * envelopes are authorised and new. That leaves a liar the choice of their order, which a primary has, too.
 */

import { toHex } from '../../base/text.ts';
import { type Block, encodeBlock, hashData, headerHash, parseBlock } from '../../ledger/block.ts';
import { areAllValid } from '../../ledger/bulk/bulk.ts';
import { certificateMetadata, consenterMetadata, metadataValue } from '../../ledger/certificate.ts';
import { orderOf } from '../../ledger/config/config.ts';
import { computeEnvelopeId, encodeList, isConfigEnvelope } from '../../ledger/envelope.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import { checkProposedUpdate } from '../../ledger/updates/proposed-update.ts';
import { type DuplicateWindow, indexSummary } from '../blocks/duplicate-window.ts';
import type { Channel } from '../channel/channel.ts';
import { readDuplicates } from './voted-blocks.ts';

/** As for a proposal. */
const clockAheadMsMax = 2_000;
/** Sequences without a block lie between two blocks. The limit keeps a liar from using the numbers up. */
const sequenceStepMax = 2 ** 24;
/** The queue for signatures is full only while clients are being served. */
const verification = { attemptsMax: 100, pauseMs: 10 } as const;
const queueIsFull = 'the queue for signatures stays full';
const clockIsSlow = 'the clock of this orderer is behind the time of its own ledger';

/** The first `accepted` blocks are valid, and `why` says what is wrong with the next one. `isInvalid`: the fault is in that block, not here. */
export type Verdict = {
  readonly accepted: number;
  readonly why?: string;
  readonly isInvalid?: boolean;
};

export async function checkBlocks(
  channel: Channel,
  blocks: readonly Uint8Array[],
): Promise<Verdict> {
  const { store } = channel.services;
  const { height } = store;
  const [newest, duplicates] = [
    await store.block(height - 1),
    await readDuplicates(channel, height),
  ];
  if (newest.kind !== 'block' || duplicates === undefined)
    return { accepted: 0, why: 'the newest blocks of the ledger are damaged or pruned' };
  let previous = parseBlock(newest.bytes)!;
  const findRepeated = createRepetitionCheck(channel, duplicates);
  for (const [accepted, bytes] of blocks.entries()) {
    const block = parseBlock(bytes);
    if (block === undefined)
      return { accepted, why: 'it is not canonically encoded', isInvalid: true };
    if (accepted > 0 && isConfigBlock(previous))
      return { accepted, why: 'it follows a config block', isInvalid: true };
    const why =
      checkPlace(channel, previous, block, bytes) ??
      (await checkContent(channel, block)) ??
      (await findRepeated(block));
    if (why !== undefined)
      return { accepted, why, isInvalid: ![queueIsFull, clockIsSlow].includes(why) };
    previous = block;
  }
  return { accepted: blocks.length };
}

const isConfigBlock = ({ data }: Block): boolean => data.length === 1 && isConfigEnvelope(data[0]!);

/** The data, the sequence and the time are all that the block may choose. */
function checkPlace(channel: Channel, previous: Block, block: Block, bytes: Uint8Array) {
  const { crypto, clock } = channel.services;
  const { data } = block;
  const [last, order] = [orderOf(previous), orderOf(block)];
  const number = previous.header.number + 1;
  const previousHash = headerHash(crypto.sha256, previous.header);
  const header = { number, previousHash, dataHash: hashData(crypto.sha256, data) };
  const lastConfig = isConfigBlock(block) ? number : channel.config.block;
  const value = metadataValue(lastConfig, consenterMetadata(order));
  const metadata = certificateMetadata(value, [], lastConfig);
  if (!equalBytes(bytes, encodeBlock({ header, data, metadata })))
    return `it does not follow block ${number - 1}`;
  if (order.sequence <= last.sequence || order.sequence > last.sequence + sequenceStepMax)
    return `its sequence does not follow that of block ${number - 1}`;
  if (order.timeMs < last.timeMs) return `its time is before that of block ${number - 1}`;
  const latestMs = clock() + clockAheadMsMax;
  if (order.timeMs <= Math.max(last.timeMs, latestMs)) return undefined;
  return last.timeMs > latestMs ? clockIsSlow : 'its time is ahead of the clock';
}

async function checkContent(channel: Channel, block: Block): Promise<string | undefined> {
  const { crypto, scanner, rows } = channel.services;
  const { blockEnvelopesMax, blockBytesMax, batchEnvelopesMax } = channel.config.settings;
  const { data } = block;
  if (isConfigBlock(block)) {
    const { timeMs } = orderOf(block);
    const rejection = checkProposedUpdate(crypto, channel.epoch.configBlock, data[0]!, timeMs);
    return rejection && `its config is not valid: ${rejection.why}`;
  }
  const bytes = data.reduce((sum, envelope) => sum + envelope.length, 0);
  if (data.length === 0 || data.length > blockEnvelopesMax || bytes > blockBytesMax)
    return 'it is empty, or larger than a block may be';
  const step = Math.min(batchEnvelopesMax, rows.rowsMax);
  for (let from = 0; from < data.length; from += step) {
    const envelopes = data.slice(from, from + step);
    const list = encodeList(envelopes);
    if (scanner.scanList(list, rows) !== envelopes.length || !areAllValid(rows, envelopes.length))
      return 'it has an envelope that the channel does not admit';
    const why = await checkSignatures(channel, list, envelopes.length);
    if (why !== undefined) return why;
  }
  return undefined;
}

async function checkSignatures(channel: Channel, list: Uint8Array, count: number) {
  const { signatureVerifiers, timers } = channel.services;
  if (signatureVerifiers === undefined) return undefined;
  for (let attempt = 0; attempt < verification.attemptsMax; attempt++) {
    const validity = await signatureVerifiers.verify('clients', list, undefined);
    if (validity?.length === count && validity.every((isValid) => isValid === 1)) return undefined;
    if (validity !== undefined) return 'it has an envelope with an invalid signature';
    await new Promise<void>((resolve) => timers.after(verification.pauseMs, resolve));
  }
  return queueIsFull;
}

/**
 * Returns a function that takes the blocks in their order, and says which repeats a transaction. Only with
 * `strictBlocks` do orderers leave out one that is older than the duplicate window.
 */
function createRepetitionCheck(channel: Channel, duplicates: DuplicateWindow) {
  const { crypto, store, bulk, summaries } = channel.services;
  const { strictBlocks, window } = channel.config.settings;
  const summarized =
    summaries.current && indexSummary(bulk, summaries.current, store.height - window);
  const seen = new Set<string>();
  return async ({ header, data }: Block): Promise<string | undefined> => {
    if (!strictBlocks) seen.clear();
    const ids = data.map((envelope) => computeEnvelopeId(crypto.sha256, envelope));
    for (const id of ids) {
      const isRepeated =
        seen.has(toHex(id)) ||
        duplicates.table.find(id) !== undefined ||
        (summarized?.find(id)?.high ?? Number.NEGATIVE_INFINITY) >= header.number - window ||
        (strictBlocks && (await store.transaction(id)) !== undefined);
      if (isRepeated) return `it repeats transaction ${toHex(id)}`;
      seen.add(toHex(id));
    }
    duplicates.addBlocks([{ number: header.number, envelopeIds: concat(ids) }]);
    return undefined;
  };
}
