/**
 * Chooses the restart block of a Fabric channel, and collects its signatures. Only a consenter can create that block,
 * and each signs just one. So none signs before a block is chosen that all correct ones accept.
 */

import { existsSync, readFileSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import { type Block, encodeBlock, parseBlock } from '../../ledger/block.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { type CounterEntry, isSameCounter } from '../../ledger/counters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import {
  creationTimeOf,
  isSameRestart,
  restartBlockError,
} from '../../ledger/fabric/updates/restart-block.ts';
import { empty } from '../../ledger/protobuf.ts';
import { clockAheadMsMax } from '../../ledger/types.ts';
import {
  addSignatures,
  signaturesIn,
  validSignatures,
  withoutSignatures,
} from '../../orderer/restart/certify-blocks.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/choose-blocks.ts';
import {
  type ChannelOptions,
  refusalTimeoutMs,
} from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { refusalFailure } from '../../orderer/restart/operator/losses.ts';
import type { Member } from '../../orderer/restart/operator/survey-types.ts';
import { dissentersMax, refusalsMax } from '../../orderer/restart/restart-plan.ts';
import { adviseNaming, hasSameKey } from '../channel/counters.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { repeatUntil } from '../terminal/progress.ts';
import type { ParticipationClient } from './participation.ts';

export type SigningOptions = {
  readonly channel: string;
  readonly orderers: readonly ParticipationClient[];
  /** Collects the signatures of orderers that belong to different operators. */
  readonly blockFile?: string | undefined;
  readonly acceptedLosses: AcceptedLosses;
};

/** A restart block repeats the config. A liar could pad its draft until no request can carry the signed block. */
const addedBytesMax = 64 << 10;

export const clientOf = ({ orderers }: SigningOptions, member: Member) =>
  orderers.find(({ address }) => address === member.address)!;

/** Returns the block with the signatures of the chain's peers. Throws a Failure if it must not leave this command. */
export async function signBlock(
  options: SigningOptions,
  chain: CommonChain,
  counters: readonly CounterEntry[],
) {
  const repeat = <Result>(action: () => Promise<Result>) =>
    repeatUntil(performance.now() + refusalTimeoutMs, action);
  const { restartBlock } = readBlockFile(options.blockFile);
  const block =
    restartBlock.length > 0
      ? restartBlock
      : await repeat(() => chooseBlock(options, chain, counters));
  return repeat(() => collectSignatures(options, chain, block, counters));
}

/**
 * Each consenter offers a draft, or the block that it has signed for an interrupted command. Whether a consenter
 * accepts a valid draft depends only on its counter and its clock. The median time lies between those of correct ones.
 */
async function chooseBlock(
  options: SigningOptions,
  chain: CommonChain,
  counters: readonly CounterEntry[],
): Promise<Uint8Array> {
  const { config, peers } = chain;
  const ask = (peer: Member, block: Uint8Array, signs = false) =>
    clientOf(options, peer).signRestart(options.channel, block, counters, signs);
  // Orderers of version 0.4 have no challenge. Each would sign its own draft.
  const earlierVersions = peers.filter(({ state }) => state.challenge === '');
  if (earlierVersions.length > dissentersMax(config, peers.length))
    return ask(peers[0]!, empty, true);

  const offers = await askSigners(options, chain, async (peer) => {
    const block = parseBlock(await ask(peer, empty));
    if (block === undefined) throw new Error('its draft is malformed');
    return { peer, block };
  });
  const countOffers = (block: Block) =>
    offers.filter((offer) => isSameRestart(offer.block, block)).length;
  const [commonest] = offers
    .map(({ block }) => block)
    .sort((a, b) => countOffers(b) - countOffers(a));
  // A correct consenter has signed it, so it stays even if a liar has reported another counter since.
  if (countOffers(commonest!) > Math.max(1, config.faultModel.b)) return encodeBlock(commonest!);

  const drafts = offers
    .filter(({ block }) => attempt(() => isValidDraft(chain, block, counters)))
    .sort((a, b) => creationTimeOf(a.block) - creationTimeOf(b.block));
  const [oldest, median] = [drafts[0], drafts[drafts.length >> 1]].map(
    (draft) => draft && encodeBlock(draft.block),
  );
  if (oldest === undefined || median === undefined)
    throw new Failure(
      'rejected',
      `No consenter offers a valid restart block ${chain.height} with the present counters. Stop and start those that have signed another one.`,
    );
  // A single correct consenter may have signed the oldest. But a liar can date one between the starts of two others.
  const checks = await Promise.allSettled(drafts.map(({ peer }) => ask(peer, oldest)));
  return checks.every(({ status }) => status === 'fulfilled') ? oldest : median;
}

function isValidDraft(
  { config, newestBlock }: CommonChain,
  block: Block,
  counters: readonly CounterEntry[],
): boolean {
  const bytes = encodeBlock(block);
  if (bytes.length > config.bytes.length + addedBytesMax) return false;
  const end = { newestBlock: parseBlock(newestBlock)!, configBlock: config.bytes };
  const { consenters } = channelConfig(nodeCrypto, bytes);
  const slowestClockMs = creationTimeOf(block) - clockAheadMsMax;
  return (
    restartBlockError(nodeCrypto, end, block, slowestClockMs) === undefined &&
    counters.every((counter, position) => isSameCounter(consenters[position]?.counter, counter))
  );
}

export async function collectSignatures(
  options: SigningOptions,
  chain: CommonChain,
  proposed: Uint8Array,
  counters: readonly CounterEntry[],
) {
  const { config, height, tip } = chain;
  // Each consenter gets the block without signatures. With those of the others, a liar could complete it in secret.
  const unsigned = withoutSignatures(proposed) ?? empty;
  const block = parseBlock(unsigned);
  // The plan holds only for this tip. After a later block, the journals may have further blocks to keep.
  if (block === undefined || toHex(block.header.previousHash) !== tip)
    throw new Failure('rejected', `The restart block does not follow block ${height - 1}.`);
  requireChosenKeys(proposed, counters);
  const signatures = await askSigners(options, chain, async (peer) => {
    const signed = await clientOf(options, peer).signRestart(options.channel, unsigned, counters);
    const own = validSignatures(config, block, signaturesIn(signed)).get(peer.id);
    if (own === undefined) throw new Error('its signature is invalid');
    return own;
  });
  return addSignatures(config, block, [...signatures, ...signaturesIn(proposed)]);
}

/** The answers of the chain's peers. Throws a Failure unless the restart can go on without those that fail. */
async function askSigners<Answer>(
  { channel, blockFile, acceptedLosses }: SigningOptions,
  { config, peers }: CommonChain,
  ask: (peer: Member) => Promise<Answer>,
): Promise<Answer[]> {
  const results = await Promise.allSettled(peers.map(ask));
  const answers = results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  const refusals = results.flatMap((each, index) =>
    each.status === 'rejected' ? { id: peers[index]!.id, why: each.reason.message } : [],
  );
  const isEnough = blockFile !== undefined || answers.length >= config.faultModel.quorum;
  // In `hybrid`, one that refuses may have signed the block of an interrupted command, and been a quorum with the liars.
  const mayHaveRival =
    config.faultModel.name === 'hybrid' &&
    refusals.some(({ id }) => !isLossAccepted(acceptedLosses, id));
  if (isEnough && !mayHaveRival && refusals.length <= refusalsMax(config, peers.length))
    return answers;
  throw refusalFailure(channel, 'signed the restart block', refusals);
}

/**
 * Reads the file of `--block`. Where no operator reaches a quorum of the orderers, it goes from one operator to the next
 * and collects signatures: first for the voted blocks, as a list, and then for the restart block.
 */
function readBlockFile(file: string | undefined) {
  const bytes = file !== undefined && existsSync(file) ? readFileSync(file) : empty;
  if (bytes.length > 0 && parseBlock(bytes) !== undefined)
    return { restartBlock: bytes, voted: [] };
  const voted = splitList(bytes);
  if (voted?.every((block) => withoutSignatures(block) !== undefined))
    return { restartBlock: empty, voted };
  throw new Failure('configuration', `${file} has no blocks of a chain restart.`);
}

/** The chain that the first block in the file follows. The operator who wrote the file had all of it. */
export function endInBlockFile(file: string | undefined) {
  const { restartBlock, voted } = readBlockFile(file);
  const header = parseBlock(voted[0] ?? restartBlock)?.header;
  return header && { height: header.number, tip: toHex(header.previousHash) };
}

export const votedBlocksIn = (file: string): ChannelOptions['passedOn'] => ({
  // The ledgers here have the earlier ones.
  read: (height) =>
    readBlockFile(file).voted.filter((block) => parseBlock(block)!.header.number >= height),
  requireOpen(height) {
    if (readBlockFile(file).restartBlock.length === 0) return;
    throw new Failure(
      'failed',
      `The restart block in ${file} would displace block ${height}, which a journal here has. Nothing was changed. Move the file to another place, let the operators who have signed it stop and start their orderers, and begin again here.`,
    );
  },
  write: (blocks) => writeDurably(file, encodeList(blocks)),
});

/** Throws a Failure if a block that another operator began has other keys than `chosen`. */
function requireChosenKeys(block: Uint8Array, chosen: readonly CounterEntry[]): void {
  if (chosen.length === 0) return;
  for (const [position, { id, counter }] of readConsenters(block).entries()) {
    if (!counter || !chosen[position] || hasSameKey(counter, chosen[position])) continue;
    throw new Failure(
      'failed',
      `The restart block lists a counter with another key than expected for consenter ${id}. ${adviseNaming(counter, `--counter ${id}=`)}`,
    );
  }
}

function readConsenters(block: Uint8Array) {
  try {
    return channelConfig(nodeCrypto, block).consenters;
  } catch (error) {
    throw new Failure(
      'configuration',
      `The restart block is invalid: ${(error as Error).message}.`,
    );
  }
}
