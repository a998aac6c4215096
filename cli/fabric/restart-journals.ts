/**
 * Keeps the blocks that only the journals of a stopped Fabric channel have (`restart-plan.ts`). Where no
 * operator reaches a quorum, the blocks go from one to the next in the file that later has the restart block.
 */
import { existsSync, readFileSync } from 'node:fs';
import { parseBlock } from '../../ledger/block.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { encodeList, splitList } from '../../ledger/envelope.ts';
import { empty } from '../../ledger/protobuf.ts';
import { certifyBlocks, withoutSignatures } from '../../orderer/restart/certify-blocks.ts';
import {
  endVotes,
  type RestartPeer,
  type RestartPlan,
  type StoppedChannel,
} from '../../orderer/restart/restart-plan.ts';
import { writeDurably } from '../machine/durable-files.ts';
import { refusalFailure } from '../restart/losses.ts';
import { Failure } from '../terminal/failure.ts';
import type { ChannelState, ParticipationClient } from './participation.ts';

export type Orderer = { readonly client: ParticipationClient; readonly state: ChannelState };

/** What earlier operators have signed: voted blocks, as a list, or the restart block. */
export function readBlockFile(file: string | undefined) {
  const bytes = file !== undefined && existsSync(file) ? readFileSync(file) : empty;
  if (bytes.length > 0 && parseBlock(bytes) !== undefined)
    return { restartBlock: bytes, voted: [] };
  const voted = splitList(bytes);
  if (voted?.every((block) => withoutSignatures(block) !== undefined))
    return { restartBlock: empty, voted };
  throw new Failure('configuration', `${file} has no blocks of a restart.`);
}

/** The height of the ledgers of the operator who has written the file; 0 if there is none. */
export function heightInBlockFile(file: string | undefined): number {
  const { restartBlock, voted } = readBlockFile(file);
  return parseBlock(voted[0] ?? restartBlock)?.header.number ?? 0;
}

/** The voted blocks in the file that the ledgers lack. */
function readPassedOn(file: string | undefined, height: number): Uint8Array[] {
  return readBlockFile(file).voted.filter((block) => parseBlock(block)!.header.number >= height);
}

/** `lostCount`: the number of orderers that the operator has named as lost. */
export function toStoppedChannel(
  config: ChannelConfig,
  consenters: readonly Orderer[],
  {
    blockFile,
    lostCount = 0,
  }: { readonly blockFile?: string | undefined; readonly lostCount?: number },
): StoppedChannel {
  const { channel } = config;
  const peers = consenters.map(
    ({ client, state }): RestartPeer => ({
      id: state.consenter,
      report: () => client.votedBlocks(channel),
      check: (blocks) => client.checkVotedBlocks(channel, blocks, false),
      sign: (blocks) => client.checkVotedBlocks(channel, blocks, true),
      append: (blocks) => client.append(channel, blocks),
    }),
  );
  const absent = config.consenters
    .map(({ id }) => id)
    .filter((id) => peers.every((peer) => peer.id !== id));
  if (blockFile === undefined)
    return { config, peers, absent: absent.length > lostCount ? absent : [] };
  const passedOn = readPassedOn(blockFile, consenters[0]?.state.height ?? 0);
  return { config, peers, passedOn: passedOn.map((block) => withoutSignatures(block)!) };
}

/** Carries out a plan `abstain` or `keep`. Returns what the next operator has to do; undefined if the plan is done. */
export async function abstainOrKeepBlocks(
  stopped: StoppedChannel,
  plan: RestartPlan,
  blockFile: string | undefined,
): Promise<string | undefined> {
  const { channel } = stopped.config;
  const { kept } = plan;
  const advice = 'Run the same command again.';
  if (plan.next === 'abstain') {
    const refusals = await endVotes(plan);
    if (refusals.length > 0) throw refusalFailure(channel, refusals, advice);
    return undefined;
  }
  const { number } = parseBlock(kept[0]!)!.header;
  if (readBlockFile(blockFile).restartBlock.length > 0) {
    throw new Failure(
      'failed',
      `The restart block in ${blockFile} would displace block ${number}, which a journal here has. Nothing was changed. Delete the file, let the operators who have signed it stop and start their orderers, and begin again here.`,
    );
  }
  const earlier = readPassedOn(blockFile, number);
  const { blocks, certified, refusals } = await certifyBlocks(stopped, kept, earlier);
  if (blockFile !== undefined) await writeDurably(blockFile, encodeList(blocks.slice(certified)));
  if (certified === kept.length) return undefined;
  if (blockFile === undefined || refusals.length > 0)
    throw refusalFailure(channel, refusals, advice);
  return `${blockFile} has the blocks of "${channel}" that only journals have, with too few signatures yet. The operator of the next orderer runs this command with that file, which comes back here for the restart block.`;
}
