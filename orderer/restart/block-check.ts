/**
 * Checks voted blocks before this orderer signs them. They may come from a liar, and no vote for them can be
 * verified. So each must be a block that a correct orderer could have voted for: it continues the chain, and its
 * envelopes are authorised and new. That leaves a liar the choice of their order, which a primary has, too.
 */

import { type Block, encodeBlock, parseBlock } from '../../ledger/block.ts';
import { areAllValid } from '../../ledger/bulk/bulk.ts';
import { unsignedBlock } from '../../ledger/certificate.ts';
import { orderOf } from '../../ledger/config/config.ts';
import { decidedBytesMax } from '../../ledger/config/settings.ts';
import { computeEnvelopeId, encodeList, isConfigEnvelope } from '../../ledger/envelope.ts';
import { concat, equalBytes } from '../../ledger/protobuf.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import { checkProposedUpdate } from '../../ledger/updates/proposed-update.ts';
import type { BlockEnvelopeIds, DuplicateWindow } from '../blocks/duplicate-window.ts';
import type { Channel } from '../channel/channel.ts';
import { createSearch } from './second-assembler.ts';
import { readDuplicates } from './voted-blocks.ts';

/** Sequences without a block lie between two blocks. The limit keeps a liar from using the numbers up. */
const sequenceStepMax = 2 ** 24;
/** The queue for signatures is full only while clients are being served. */
const verification = { attemptsMax: 100, pauseMs: 10 } as const;

/** `isInvalid`: no quorum can have decided the block. Otherwise it may have been answered, and must not be dropped unasked. */
type Objection = { readonly why: string; readonly isInvalid: boolean };
const fault = (why: string): Objection => ({ why, isInvalid: true });
const doubt = (why: string): Objection => ({ why, isInvalid: false });

/** The first `accepted` blocks are valid, and the objection is to the next one. */
type Verdict = { readonly accepted: number } & Partial<Objection>;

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
    if (block === undefined) return { accepted, ...fault('it is not canonically encoded') };
    if (accepted > 0 && isConfigBlock(previous))
      return { accepted, ...fault('it follows a config block') };
    const objection =
      checkPlace(channel, previous, block, bytes) ??
      (await checkContent(channel, block)) ??
      (await findRepeated(block));
    if (objection !== undefined) return { accepted, ...objection };
    previous = block;
  }
  return { accepted: blocks.length };
}

const isConfigBlock = ({ data }: Block): boolean => data.length === 1 && isConfigEnvelope(data[0]!);

/** The data, the sequence and the time are all that the block may choose. */
function checkPlace(channel: Channel, previous: Block, block: Block, bytes: Uint8Array) {
  const { crypto, clock } = channel.services;
  const [last, order, { number }] = [orderOf(previous), orderOf(block), previous.header];
  const lastConfig = isConfigBlock(block) ? undefined : channel.config.block;
  const expected = unsignedBlock(crypto.sha256, previous.header, block.data, order, lastConfig);
  if (!equalBytes(bytes, encodeBlock(expected))) return fault(`it does not follow block ${number}`);
  if (order.sequence <= last.sequence || order.sequence > last.sequence + sequenceStepMax)
    return fault(`its sequence does not follow that of block ${number}`);
  if (order.timeMs < last.timeMs) return fault(`its time is before that of block ${number}`);
  const latestMs = clock() + clockAheadMsMax;
  if (order.timeMs <= Math.max(last.timeMs, latestMs)) return undefined;
  return last.timeMs > latestMs
    ? doubt('the clock of this orderer is behind the time of its own ledger')
    : fault('its time is ahead of the clock');
}

async function checkContent(channel: Channel, block: Block): Promise<Objection | undefined> {
  const { crypto, scanner, rows } = channel.services;
  const { settings } = channel.config;
  const { blockEnvelopesMax, batchEnvelopesMax } = settings;
  const { data } = block;
  if (isConfigBlock(block)) {
    const { timeMs } = orderOf(block);
    const rejection = checkProposedUpdate(crypto, channel.epoch.configBlock, data[0]!, timeMs);
    // The assembly accepts a hazard, and orderers of an earlier version may have voted for it.
    return (
      rejection && (rejection.isHazard ? doubt : fault)(`its config is not valid: ${rejection.why}`)
    );
  }
  const bytes = data.reduce((sum, envelope) => sum + envelope.length, 0);
  if (data.length === 0 || data.length > blockEnvelopesMax || bytes > decidedBytesMax(settings))
    return fault('it is empty, or larger than a block may be');
  const step = Math.min(batchEnvelopesMax, rows.rowsMax);
  for (let from = 0; from < data.length; from += step) {
    const envelopes = data.slice(from, from + step);
    const list = encodeList(envelopes);
    if (scanner.scanList(list, rows) !== envelopes.length || !areAllValid(rows, envelopes.length))
      return fault('it has an envelope that the channel does not admit');
    const objection = await checkSignatures(channel, list, envelopes.length);
    if (objection !== undefined) return objection;
  }
  return undefined;
}

async function checkSignatures(channel: Channel, list: Uint8Array, count: number) {
  const { signatureVerifiers, timers } = channel.services;
  if (signatureVerifiers === undefined) return undefined;
  for (let attempt = 0; attempt < verification.attemptsMax; attempt++) {
    const validity = await signatureVerifiers.verify('clients', list, undefined);
    if (validity?.length === count && validity.every((isValid) => isValid === 1)) return undefined;
    if (validity !== undefined) return fault('it has an envelope with an invalid signature');
    await new Promise<void>((resolve) => timers.after(verification.pauseMs, resolve));
  }
  return doubt('the queue for signatures stays full');
}

/** Returns a function that takes the blocks in their order, and objects if the assembly would leave an envelope out. */
function createRepetitionCheck(channel: Channel, duplicates: DuplicateWindow) {
  const blocks: BlockEnvelopeIds[] = [];
  const { staleBatches, complete } = createSearch(channel, { duplicates, blocks });
  const { sha256 } = channel.services.crypto;
  return async (block: Block): Promise<Objection | undefined> => {
    const [{ number }, count] = [block.header, block.data.length];
    const envelopeIds = concat(block.data.map((envelope) => computeEnvelopeId(sha256, envelope)));
    // The block stands for one batch, whose origin claims to have searched all earlier blocks.
    const reference = { origin: 0, digest: '', count };
    const batches = [{ reference, envelopeIds, searchedHeight: number }];
    const decision = orderOf(block);
    const tip = { height: number, lastConfigBlock: channel.config.block };
    const stale =
      staleBatches && (await complete(tip, () => staleBatches.find(decision, batches, tip)));
    if (stale !== undefined && 'obstacle' in stale) return doubt(stale.obstacle);
    if (stale?.size || duplicates.table.add(envelopeIds, 0, count, number, 0) < count)
      return fault('it repeats a transaction');
    duplicates.addNewest(envelopeIds);
    blocks.push({ number, envelopeIds });
    return undefined;
  };
}
