/**
 * Chooses the voted blocks that a restart keeps (protocol.md §9).
 *
 * A voted block need not have been decided, but to keep it harms nobody: its transactions were submitted and never
 * rejected. So a choice is needed only between different blocks for one place. A block is *proved* if b+1 consenters
 * have signed it or a successor, or report that as decided, because a correct one does so only after the decision.
 * It then beats all others. In `crash`, so does the vote of the latest view.
 *
 * If no rival is proved, either may have been answered. Nothing can tell: all disks would be the same if the liar
 * and the correct orderer had swapped their roles. Then the operator has to accept the loss.
 */
import { toHex } from '../../base/text.ts';
import { type Block, encodeBlock, headerDer, headerHash, parseBlock } from '../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
  parseCertificate,
} from '../../ledger/certificate.ts';
import { type ChannelConfig, orderOf } from '../../ledger/config/config.ts';
import { portableSha256 } from '../../ledger/portable-hashes.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { BlockSignature } from '../../ledger/types.ts';
import { validSignatures } from './certify-blocks.ts';
import { decidedRank } from './steps.ts';

export type Loss = {
  /** The consenter that reports it; undefined for blocks that other operators have passed on. */
  readonly id: number | undefined;
  readonly why: string;
  /** Voted blocks without signatures, which the orderer may have answered. */
  readonly blocks: readonly Uint8Array[];
  /** The IDs of further transactions that it has voted for, and whose places it does not know. */
  readonly transactions: readonly string[];
};

export const lossOf = (id: Loss['id'], why: string): Loss => ({
  id,
  why,
  blocks: [],
  transactions: [],
});

/** The consenters whose losses the operator accepts. A proved block is kept all the same. */
export type AcceptedLosses = 'all' | readonly number[];

export const isLossAccepted = (accepted: AcceptedLosses, id: Loss['id']): boolean =>
  accepted === 'all' || (id !== undefined && accepted.includes(id));

export type Report = {
  readonly id: Loss['id'];
  readonly blocks: readonly {
    readonly bytes: Uint8Array;
    readonly rank: number;
    readonly signatures: readonly BlockSignature[];
  }[];
  readonly hasMore: boolean;
};

/** A quorum would sign the first `signable` blocks. `why`: the reason against the next one. `proof`: see `prove`. */
export type CheckedReport = Report & {
  readonly signable: number;
  readonly why: string;
  readonly proof: ReturnType<typeof prove>;
};

/** One valid block of one report. `isDecided`: b+1 consenters vouch for it, with its time and sequence. */
type Vote = {
  readonly report: CheckedReport;
  readonly block: Block;
  readonly header: string;
  readonly isDecided: boolean;
  /** The highest wins. */
  readonly weight: number;
};

export function chooseBlocks(
  config: ChannelConfig,
  reports: readonly CheckedReport[],
  accepted: AcceptedLosses,
) {
  const votesOf = new Map(reports.map((report) => [report, weigh(config, report)]));
  const [kept, losses]: [Block[], Loss[]] = [[], []];
  const end = (hasMore: boolean) => ({ kept: kept.map(encodeBlock), losses, hasMore });
  const lose = ({ id, blocks }: Report, why: string) =>
    losses.push({
      ...lossOf(id, why),
      blocks: blocks.slice(kept.length).map(({ bytes }) => bytes),
    });
  const mayLose = ({ report }: Vote): boolean => isLossAccepted(accepted, report.id);
  for (let agreeing = reports; ;) {
    const open = agreeing.filter(({ blocks }) => blocks.length > kept.length);
    const votes = open.flatMap((report) => votesOf.get(report)![kept.length] ?? []);
    const highest = Math.max(...votes.map(({ weight }) => weight));
    // Blocks that were passed on have signatures already, so nothing overrules them.
    const isOverruled = ({ id }: Report, weight = 0) => id !== undefined && weight < highest;
    for (const report of open.filter(({ signable }) => signable <= kept.length))
      if (highest < decidedRank || !isOverruled(report)) lose(report, report.why);
    const rivals = votes.filter(({ report, weight }) => !isOverruled(report, weight));
    const support = ({ header }: Vote) => rivals.filter((each) => each.header === header).length;
    const [winner] = rivals.toSorted(
      (a, b) => Number(mayLose(a)) - Number(mayLose(b)) || support(b) - support(a),
    );
    if (winner === undefined) return end(false);
    const losers = rivals.filter(({ header }) => header !== winner.header);
    const isSettled = losers.every(mayLose);
    for (const { report } of isSettled ? losers : rivals)
      lose(report, 'another orderer reports another block in this place, and neither is proved');
    if (!isSettled) return end(false);
    kept.push(
      chooseOrder(
        rivals.filter(({ header }) => header === winner.header),
        kept.at(-1),
      ),
    );
    agreeing = votes.filter(({ header }) => header === winner.header).map(({ report }) => report);
    // Another orderer may report a wrong block in the place of one that is still to come.
    if (agreeing.some(({ blocks, hasMore }) => hasMore && blocks.length === kept.length))
      return end(true);
  }
}

/**
 * The first `count` blocks of a report are proved. `areDecided`: b+1 consenters vouch for the block itself.
 * The blocks need not be valid, so a successor proves only those to which its hashes link it.
 */
export function prove(config: ChannelConfig, { blocks }: Report, all: readonly Report[]) {
  const areDecided: boolean[] = [];
  let tip: Uint8Array | undefined;
  for (const [index, { bytes, signatures }] of blocks.entries()) {
    const block = parseBlock(bytes)!;
    if (tip !== undefined && !equalBytes(tip, block.header.previousHash)) break;
    tip = headerHash(portableSha256, block.header);
    const witnesses = new Set<Loss['id']>(validSignatures(config, block, signatures).keys());
    for (const { id, blocks } of all)
      if (blocks[index]?.rank === decidedRank && equalBytes(blocks[index].bytes, bytes))
        witnesses.add(id);
    areDecided.push(witnesses.size > config.faultModel.b);
  }
  return { count: areDecided.lastIndexOf(true) + 1, areDecided };
}

function weigh({ faultModel }: ChannelConfig, report: CheckedReport): Vote[] {
  const { blocks, signable, proof } = report;
  return blocks.slice(0, signable).map(({ bytes, rank }, index) => {
    const block = parseBlock(bytes)!;
    const [header, isDecided] = [toHex(headerDer(block.header)), proof.areDecided[index] === true];
    const weight = index < proof.count ? decidedRank : faultModel.name === 'crash' ? rank : 0;
    return { report, block, header, isDecided, weight };
  });
}

/**
 * The hash of a block does not cover its time and sequence, so equal blocks may differ in these. Unless they are
 * proved, the lowest are taken: after higher ones of a liar, the next true block would not be valid.
 */
function chooseOrder(votes: readonly Vote[], previous: Block | undefined): Block {
  const fixed = votes.find(({ isDecided, report }) => isDecided || report.id === undefined);
  if (fixed !== undefined) return fixed.block;
  const orders = votes.map(({ block }) => orderOf(block));
  const last = previous ? orderOf(previous) : { sequence: 0, timeMs: 0 };
  const order = {
    sequence: Math.max(last.sequence + 1, Math.min(...orders.map(({ sequence }) => sequence))),
    timeMs: Math.max(last.timeMs, Math.min(...orders.map(({ timeMs }) => timeMs))),
  };
  const { block } = votes[0]!;
  const { lastConfig } = parseCertificate(block.metadata)!;
  const value = metadataValue(lastConfig, consenterMetadata(order));
  return { ...block, metadata: certificateMetadata(value, [], lastConfig) };
}
