/**
 * Builds the *voted blocks* of this orderer: those that follow from the decisions and votes in its journal,
 * and that its ledger lacks. An answer precedes the ledger's write, and `decided` precedes every signature,
 * so these blocks may have been answered. Nothing in the running channel changes.
 */

import type { VotedBlocksJson } from '../../api/formats/json-types.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { encodeBlockPrefix, encodeBlockSuffix } from '../../ledger/block.ts';
import { certificateMetadata, signerHeader } from '../../ledger/certificate.ts';
import { orderOf } from '../../ledger/config/config.ts';
import { epochNonce } from '../../ledger/epoch-nonce.ts';
import { concat, empty, equalBytes } from '../../ledger/protobuf.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { DecidedBlock } from '../blocks/assembler.ts';
import { ChannelState } from '../blocks/channel-state.ts';
import { DuplicateWindow, readNewestEnvelopeIds } from '../blocks/duplicate-window.ts';
import type { Channel } from '../channel/channel.ts';
import type { JournalledOrder } from '../consensus/interface.ts';
import type { Proposal, Sequence } from '../consensus/types.ts';
import { createSecondAssembler } from './second-assembler.ts';
import { decidedRank, reportMax } from './steps.ts';

/** A block without signatures, in memory of its own. */
type VotedBlock = Pick<DecidedBlock, 'number' | 'headerHash' | 'envelopeIds'> & {
  readonly previousHash: Uint8Array;
  readonly bytes: Uint8Array;
  readonly rank: number;
};

/** Where the assembly ended before the last proposal. If the ledger is unreadable, an earlier process may have got further. */
type Obstacle = {
  readonly why: string;
  readonly sequence: Sequence;
  readonly isLedgerUnreadable?: boolean;
};

export async function reportVotedBlocks(channel: Channel): Promise<VotedBlocksJson> {
  const exact = await buildReport(channel, true);
  if (!exact.isLedgerUnreadable || !channel.config.settings.hardened) return exact;
  // The ledger is needed to leave out repeated transactions. If there are none, the blocks are the same without it.
  // If there are some, the other orderers refuse the block.
  const unfiltered = await buildReport(channel, false);
  return unfiltered.blocks.length > exact.blocks.length
    ? { ...exact, blocks: unfiltered.blocks, hasMore: unfiltered.hasMore === true }
    : exact;
}

async function buildReport(channel: Channel, readsLedger: boolean): Promise<VotedBlocksJson> {
  const { store } = channel.services;
  const { faultModel, settings } = channel.config;
  const state = ChannelState.decode(channel.state.encode(), faultModel.n, settings.window)!;
  const order = channel.epoch.protocol.journalledOrder(channel.protocolState, state.sequence);
  const blocks = channel.uncertifiedBlocks.map((block) => copyOf(block, decidedRank));
  const [{ height, tip }, last] = [store, order.proposals.at(-1)?.sequence ?? state.sequence];
  const settled = await newestSequenceIn(store, height);
  if (Math.max(last, channel.consensus.lastJournalled) <= settled) return { blocks: [] };
  if (state.chain.height > height + blocks.length) {
    const why = `its ledger has lost the blocks ${height} to ${state.chain.height - 1}`;
    return { blocks: [], doubt: { why, transactions: [] } };
  }
  if (blocks[0] !== undefined && !equalBytes(blocks[0].previousHash, tip)) {
    const why = `its ledger has got another block ${height - 1} than the one that it had decided`;
    return {
      blocks: [],
      doubt: { why, transactions: blocks.flatMap(({ envelopeIds }) => idsIn(envelopeIds)) },
    };
  }
  const obstacle = await assembleOrder(channel, { state, order, height, readsLedger }, blocks);
  let bytes = 0;
  const fitting = blocks.filter((block, index) => {
    bytes += block.bytes.length;
    return index === 0 || (index < reportMax.blocks && bytes <= reportMax.bytes);
  });
  const report = {
    blocks: fitting.map(({ number, bytes, rank }) => ({
      block: toBase64(bytes),
      rank,
      signatures: storedSignatures(channel, number),
    })),
    hasMore: fitting.length < blocks.length,
  };
  const why = obstacle?.why ?? (state.sequence === last ? order.doubt?.why : undefined);
  if (why === undefined) return report;
  const open = order.proposals.filter(
    ({ sequence }) => sequence > settled && sequence >= (obstacle?.sequence ?? last + 1),
  );
  const transactions = transactionsOf(channel, [...open, ...(order.doubt?.proposals ?? [])]);
  return {
    ...report,
    isLedgerUnreadable: obstacle?.isLedgerUnreadable === true,
    doubt: { why, transactions },
  };
}

function storedSignatures({ services, config }: Channel, number: number) {
  return (services.signatureFile?.signaturesOf(number) ?? []).flatMap(({ replica, signature }) => {
    const consenter = config.consenters[replica];
    if (consenter === undefined || signature.length === 0) return [];
    const header = signerHeader(consenter, epochNonce(config.hash));
    return { header: toBase64(header), signature: toBase64(signature) };
  });
}

type Start = {
  readonly state: ChannelState;
  readonly order: JournalledOrder;
  /** Of the ledger. */
  readonly height: number;
  readonly readsLedger: boolean;
};

/** Adds the blocks of the proposals to `blocks`, which has the decided ones that the ledger lacks. */
async function assembleOrder(
  channel: Channel,
  { state, order, height, readsLedger }: Start,
  blocks: VotedBlock[],
): Promise<Obstacle | undefined> {
  const { store, bufferPool } = channel.services;
  if (order.proposals.length === 0) return undefined;
  const readHeight = readsLedger ? Math.min(height, state.chain.height) : 0;
  const duplicates = await readDuplicates(channel, readHeight, blocks);
  if (duplicates === undefined)
    return {
      why: 'the newest blocks of its ledger are damaged or pruned',
      sequence: 0,
      isLedgerUnreadable: true,
    };
  const assemble = createSecondAssembler(channel, { state, duplicates, blocks }, readsLedger);
  for (const proposal of order.proposals) {
    const { sequence } = proposal;
    // Nothing is decided after a config block.
    if (state.chain.lastConfigBlock > channel.config.block) return undefined;
    if (sequence !== state.sequence + 1)
      return {
        why: order.doubt?.why ?? `it has no vote for sequence ${state.sequence + 1}`,
        sequence,
      };
    const result = await assemble(proposal);
    if ('obstacle' in result)
      return {
        why: `it cannot assemble sequence ${sequence}: ${result.obstacle}`,
        sequence,
        isLedgerUnreadable: result.isLedgerUnreadable,
      };
    if (result.block === undefined) continue;
    const rank = sequence <= order.decided ? decidedRank : (order.chainView ?? 0);
    const block = copyOf(result.block, rank);
    bufferPool.release(result.block.buffer);
    // A chain is decided as a whole. Votes for single sequences may be right after a wrong one.
    if (store.conflictsWith(block) && order.chainView !== undefined && rank !== decidedRank)
      return undefined;
    if (store.conflictsWith(block))
      return { why: `its vote for sequence ${sequence} was not the decision`, sequence };
    if (block.number >= height) blocks.push(block);
  }
  return undefined;
}

/** The duplicate window after the ledger's blocks below `height` and after `blocks`; undefined if one is lost. */
export async function readDuplicates(
  channel: Channel,
  height: number,
  blocks: readonly VotedBlock[] = [],
) {
  const { store, bulk, summaries } = channel.services;
  const { duplicateWindow: max, blockEnvelopesMax } = channel.config.settings;
  const failAtDamage = () => Promise.reject(new Error('a block is damaged'));
  const stored = await readNewestEnvelopeIds(
    { from: 0, to: height, max },
    { store, bulk, summaries },
    failAtDamage,
  ).catch(() => undefined);
  if (stored === undefined) return undefined;
  const duplicates = new DuplicateWindow(bulk, max, blockEnvelopesMax);
  for (const each of [stored, blocks]) duplicates.addBlocks(each);
  return duplicates;
}

function copyOf(block: DecidedBlock, rank: number): VotedBlock {
  const { number, header, data, metadataValue, lastConfigBlock } = block;
  const metadata = certificateMetadata(metadataValue, [], lastConfigBlock);
  return {
    number,
    rank,
    headerHash: Uint8Array.from(block.headerHash),
    previousHash: Uint8Array.from(header.previousHash),
    envelopeIds: Uint8Array.from(block.envelopeIds),
    bytes: concat([encodeBlockPrefix(header, data.length), data, encodeBlockSuffix(metadata)]),
  };
}

/** The sequence of the newest block of a ledger with this height; 0 if that is unknown. */
async function newestSequenceIn(store: Store, height: number): Promise<Sequence> {
  const [record] = await store.records(height - 1, 1);
  return record ? orderOf(record).sequence : 0;
}

/** The IDs in those batches of the proposals that are here. */
function transactionsOf(channel: Channel, proposals: readonly Proposal[]): string[] {
  const batches = proposals
    .flatMap(({ references }) => references)
    .map(({ digest }) => channel.getBatch(digest));
  return [...new Set(batches.flatMap((batch) => idsIn(batch?.envelopeIds ?? empty)))];
}

const idsIn = (ids: Uint8Array): string[] =>
  Array.from({ length: ids.length / 32 }, (_, row) => toHex(ids.subarray(32 * row, 32 * row + 32)));
