/**
 * Decides what the restart of a stopped channel does with the voted blocks of the orderers that are left
 * (protocol.md §9). The commands for REST and for Fabric and the simulator all run this. It has no I/O.
 *
 * Each block that an orderer has answered is in its ledger, or among its voted blocks. A voted block need not
 * have been decided, but to keep such a block harms nobody: its transactions were submitted and never rejected.
 * So a block is kept if a quorum finds it valid, and no orderer reports another valid one with its number.
 * Where one does, either of them may lie, and nothing shows which block was answered. Only in `crash` is a rank
 * believed: the block of a later view contains whatever was decided before.
 *
 * A report is final only if its orderer has stopped voting: a liar can complete a quorum at any moment, and a block
 * that is decided after the report would be displaced. So the first plan only has the orderers abstain.
 *
 * All that is reported and not kept is a *loss*, and so is a journal that cannot be read. The restart goes on
 * after a loss only if the operator accepts it.
 */
import type { BlockVerdictJson, VotedBlocksJson } from '../../api/json-types.ts';
import { fromBase64 } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { equalBytes } from '../../ledger/protobuf.ts';

/** An orderer that is left, as `BlockKeeper` and `OperatorRestart` answer. It may lie in all its answers. */
export type RestartPeer = {
  /** The number of the consenter. */
  readonly id: number;
  report(): Promise<VotedBlocksJson>;
  check(blocks: readonly Uint8Array[]): Promise<BlockVerdictJson>;
  sign(blocks: readonly Uint8Array[]): Promise<BlockVerdictJson>;
  append(blocks: readonly Uint8Array[]): Promise<void>;
};

export type StoppedChannel = {
  readonly config: ChannelConfig;
  /** All have the same ledger. */
  readonly peers: readonly RestartPeer[];
  /** Consenters that take no part, although the operator has not named them as lost. */
  readonly absent?: readonly number[];
  /**
   * Only if the operators of further consenters will sign, too: the blocks that earlier operators have signed.
   * They count like a report.
   */
  readonly passedOn?: readonly Uint8Array[] | undefined;
};

export type Loss = {
  /** The consenter that reports it; undefined for blocks that were passed on. */
  readonly id: number | undefined;
  readonly why: string;
  /** Voted blocks without signatures, which the orderer may have answered. */
  readonly blocks: readonly Uint8Array[];
  /** The IDs of further transactions that it has voted for, and whose places it does not know. */
  readonly transactions: readonly string[];
};

export type RestartPlan = {
  /**
   * `stop`: nothing may be changed. `abstain`: end the votes of `voters`, and plan again. `keep`: certify `kept`, and
   * plan again, since that may end the epoch or make room for further reports. `restart`: nothing is left to keep,
   * and the restart block may follow.
   */
  readonly next: 'stop' | 'abstain' | 'keep' | 'restart';
  readonly voters: readonly RestartPeer[];
  readonly kept: readonly Uint8Array[];
  readonly losses: readonly Loss[];
};

/**
 * The consenters whose losses the operator accepts. A liar may report something else in each run, and so make a
 * loss of what a correct orderer has. With a list, the restart then stops again.
 */
export type AcceptedLosses = 'all' | readonly number[];

export type PlanOptions = {
  readonly acceptedLosses: AcceptedLosses;
  /** The number of earlier plans of this restart. */
  readonly round: number;
};

/**
 * The rounds from which an orderer is no longer believed. A liar can use up rounds without a result by saying that it
 * still votes, or that it has more blocks, and it can make blocks up for ever. Each limit ends one of these, and
 * leaves correct orderers enough rounds until the next.
 */
const roundsMax = { voting: 8, hasMore: 16, blocks: 24 } as const;

type Report = {
  readonly id: number | undefined;
  readonly blocks: readonly { readonly bytes: Uint8Array; readonly rank: number }[];
  readonly hasMore?: boolean;
  readonly mayVote?: boolean;
  readonly doubt?: { readonly why: string; readonly transactions: readonly string[] } | undefined;
};

/** `why`: the reason against the block after the first `valid` ones. */
type CheckedReport = Report & { readonly valid: number; readonly why: string };

export async function planRestart(
  channel: StoppedChannel,
  { acceptedLosses, round }: PlanOptions,
): Promise<RestartPlan> {
  const { config, peers, absent = [], passedOn = [] } = channel;
  const reports = await Promise.all(peers.map(fetchReport));
  reports.push({ id: undefined, blocks: passedOn.map((bytes) => ({ bytes, rank: 0 })) });
  const checked: CheckedReport[] = [];
  for (const report of reports)
    checked.push({ ...report, ...(await check(channel, report, round)) });
  const { kept, losses } = chooseBlocks(checked, config.faultModel.name === 'crash');
  for (const { id, doubt } of reports) if (doubt) losses.push({ id, blocks: [], ...doubt });
  for (const id of absent)
    losses.push({ id, why: 'it takes no part in the restart', blocks: [], transactions: [] });
  const voters = peers.filter((_, index) => reports[index]!.mayVote);
  for (const { id } of round >= roundsMax.voting ? voters.splice(0) : [])
    losses.push({ id, why: 'it does not stop voting', blocks: [], transactions: [] });
  const plan = { voters, kept, losses };
  if (!losses.every(({ id }) => isLossAccepted(acceptedLosses, id)))
    return { next: 'stop', ...plan };
  if (voters.length > 0) return { next: 'abstain', ...plan };
  return { next: kept.length > 0 ? 'keep' : 'restart', ...plan };
}

export const isLossAccepted = (accepted: AcceptedLosses, id: Loss['id']): boolean =>
  accepted === 'all' || (id !== undefined && accepted.includes(id));

/** Carries out the plan `abstain`. Returns why orderers have not done so. */
export async function endVotes({ voters }: Pick<RestartPlan, 'voters'>): Promise<string[]> {
  const verdicts = await Promise.all(voters.map((peer) => peer.sign([]).catch(refusalOf)));
  return verdicts.flatMap(({ why }, index) =>
    why === undefined ? [] : [`Consenter ${voters[index]!.id} has not stopped voting: ${why}.`],
  );
}

async function fetchReport(peer: RestartPeer): Promise<Report> {
  const { id } = peer;
  try {
    const { blocks, hasMore, mayVote, doubt } = await peer.report();
    return {
      id,
      hasMore: hasMore === true,
      mayVote: mayVote === true,
      blocks: blocks.map(({ block, rank }) => ({
        bytes: fromBase64(block) ?? new Uint8Array(0),
        rank,
      })),
      doubt: doubt && { why: String(doubt.why), transactions: doubt.transactions.map(String) },
    };
  } catch (error) {
    const why = `its journal cannot be read (${(error as Error).message})`;
    return { id, blocks: [], doubt: { why, transactions: [] } };
  }
}

/** How many blocks of the report enough orderers would sign. */
async function check({ config, peers, passedOn }: StoppedChannel, report: Report, round: number) {
  const { quorum } = config.faultModel;
  const needed = passedOn === undefined ? quorum : Math.min(quorum, peers.length);
  const blocks = report.blocks.map(({ bytes }) => bytes);
  if (blocks.length === 0) return { valid: 0, why: '' };
  if (round >= (report.hasMore ? roundsMax.hasMore : roundsMax.blocks))
    return { valid: 0, why: 'it reports more blocks again and again' };
  if (peers.length < needed)
    return {
      valid: 0,
      why: `a block needs the signatures of ${quorum} consenters, and ${peers.length} are left`,
    };
  const verdicts = await Promise.all(
    peers.map(async (peer) => {
      const { accepted, why } = await peer.check(blocks).catch(refusalOf);
      const valid = Number.isSafeInteger(accepted) && accepted > 0 ? accepted : 0;
      return { valid, why: `consenter ${peer.id} refuses the first of them: ${why}` };
    }),
  );
  return verdicts.sort((a, b) => b.valid - a.valid)[needed - 1]!;
}

export const refusalOf = ({ message: why }: Error): BlockVerdictJson => ({
  accepted: 0,
  why,
  signatures: [],
});

/** Follows the reports block by block, as long as they agree. */
function chooseBlocks(reports: readonly CheckedReport[], areRanksTrue: boolean) {
  const [kept, losses]: [Uint8Array[], Loss[]] = [[], []];
  const lose = ({ id, blocks }: CheckedReport, why: string): void => {
    const lost = blocks.slice(kept.length).map(({ bytes }) => bytes);
    losses.push({ id, why, blocks: lost, transactions: [] });
  };
  for (let agreeing = reports; ; ) {
    const nextOf = ({ blocks }: CheckedReport) => blocks[kept.length]!;
    agreeing = agreeing.filter(({ blocks }) => blocks.length > kept.length);
    for (const report of agreeing) if (report.valid <= kept.length) lose(report, report.why);
    const valid = agreeing.filter((report) => report.valid > kept.length);
    const highest = Math.max(...valid.map((report) => nextOf(report).rank));
    // Blocks that were passed on have signatures already, so no rank overrules them.
    const believed = valid.filter(
      (report) => !areRanksTrue || report.id === undefined || nextOf(report).rank === highest,
    );
    if (believed.length === 0) return { kept, losses };
    const { bytes } = nextOf(believed[0]!);
    const isSame = (report: CheckedReport): boolean => equalBytes(nextOf(report).bytes, bytes);
    if (!believed.every(isSame)) {
      for (const report of believed)
        lose(report, 'another orderer reports another block in this place');
      return { kept, losses };
    }
    agreeing = valid.filter(isSame);
    kept.push(bytes);
    // Another orderer may report a wrong block in the place of one that is still to come.
    if (agreeing.some(({ blocks, hasMore }) => hasMore && blocks.length === kept.length))
      return { kept, losses };
  }
}
