/**
 * Decides what the restart of a stopped channel does with the voted blocks of the orderers that are left
 * (protocol.md §9). It reads and checks their reports, and `choose-blocks.ts` weighs them. It has no I/O.
 *
 * What is reported and not kept is a *loss*, which stops the restart unless the operator accepts it. But what a liar
 * could say without any evidence, such as that its journal has a gap, counts only if more orderers say such things
 * than may lie. Silence is always a loss: the silent orderer may be the only intact one.
 *
 * A damaged ledger may hide blocks of the journal. If b+1 others can read theirs, a correct orderer soon repairs it
 * from them, so the caller waits for that, and then treats it like a gap. Otherwise it is a loss.
 */
import type { VotedBlocksJson } from '../../api/formats/json-types.ts';
import { attempt } from '../../base/attempt.ts';
import { fromBase64 } from '../../base/text.ts';
import { parseBlock, parseBlockHeader } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { empty } from '../../ledger/protobuf.ts';
import { decodeSignatures } from './certify-blocks.ts';
import {
  type AcceptedLosses,
  type CheckedReport,
  chooseBlocks,
  isLossAccepted,
  type Loss,
  lossOf,
  prove,
  type Report,
} from './choose-blocks.ts';
import { type Answer, reportMax, type Step } from './steps.ts';

/** A consenter that is left. It may lie, but `ask` rejects unless the answer is its own. */
export type RestartPeer = { readonly id: number; ask(step: Step): Promise<Answer> };

export type StoppedChannel = {
  readonly config: ChannelConfig;
  readonly height: number;
  /** These have the `height` blocks of the chain. */
  readonly peers: readonly RestartPeer[];
  /** These have not reached its end, or say so. Their journals count, too. */
  readonly laggards: readonly RestartPeer[];
  /** Only in a dry run: how many further orderers would sign when they have copied the chain. */
  readonly laterSigners?: number;
  /** Consenters that take no part, although the operator has not named them as lost. */
  readonly absent: readonly number[];
  /**
   * Only if the operators of further consenters will sign, too: the blocks that earlier operators have signed.
   * They count like a report.
   */
  readonly passedOn?: readonly Uint8Array[] | undefined;
};

export type RestartPlan = {
  readonly kept: readonly Uint8Array[];
  /** True if the journals may have further blocks, which they report when `kept` is in the ledgers. */
  readonly hasMore: boolean;
  readonly losses: readonly Loss[];
  /** True if the operator has accepted all `losses`. */
  readonly mayGoOn: boolean;
  /** What orderers say without evidence. It is only shown to the operator. */
  readonly disregarded: readonly Loss[];
  /** The consenters that may report more when they have repaired their ledgers. */
  readonly repairing: readonly number[];
  /** The consenters that report valid blocks. */
  readonly reporters?: readonly number[];
};

/** For how many rounds an orderer is believed that it has more blocks, after a small and after a large report. */
const roundsMax = { small: 4, large: 64 } as const;
/** What a block has beside its envelopes. */
const framingBytesMax = 1 << 20;

/**
 * How many of these orderers may fail a step without stopping the restart. Without `hardened`, one that refuses
 * may be correct, and may have got another block from a liar meanwhile.
 */
export const dissentersMax = ({ settings, faultModel }: ChannelConfig, count: number): number =>
  settings.hardened ? Math.max(0, Math.min(faultModel.b, count - 1)) : 0;

/** The same for a step that at least one correct orderer must take. */
export const refusalsMax = (config: ChannelConfig, count: number): number =>
  dissentersMax(config, count - config.faultModel.b);

/** `round`: how often this restart has kept blocks before. */
export async function planRestart(
  channel: StoppedChannel,
  acceptedLosses: AcceptedLosses,
  round = 0,
): Promise<RestartPlan> {
  const { config, height, absent, passedOn = [] } = channel;
  const all = [...channel.peers, ...channel.laggards];
  const losses = absent.map((id) => lossOf(id, 'it takes no part in the chain restart'));
  const [claims, invalid, disregarded]: [Loss[], Loss[], Loss[]] = [[], [], []];
  const blocks = passedOn.map((bytes) => ({ bytes, rank: 0, signatures: [] }));
  const reports: Report[] = [{ id: undefined, blocks, hasMore: false }];
  const repairing: number[] = [];
  for (const { id, ask } of all) {
    const answer = await ask({ kind: 'report' }).catch(({ message }: Error) => {
      losses.push(lossOf(id, `its journal cannot be read (${message})`));
    });
    if (!answer) continue;
    const isDamaged = answer.report?.isLedgerUnreadable === true;
    const isRepairing = isDamaged && (await canOthersRead(channel, id));
    if (isRepairing) repairing.push(id);
    const doubts = isDamaged && !isRepairing ? losses : claims;
    const report = attempt(() => readReport(id, answer.report!, { config, height, round }, doubts));
    if (report === undefined) claims.push(lossOf(id, 'its report is malformed'));
    else reports.push(report);
  }
  const checked: CheckedReport[] = [];
  for (const report of reports)
    checked.push(
      await check(channel, { ...report, proof: prove(config, report, reports) }, invalid),
    );
  const choice = chooseBlocks(config, checked, acceptedLosses);
  losses.push(...choice.losses);
  for (const ofOneKind of [claims, invalid]) {
    const isOneTrue =
      new Set(ofOneKind.map(({ id }) => id)).size > dissentersMax(config, all.length);
    (isOneTrue ? losses : disregarded).push(...ofOneKind);
  }
  const mayGoOn = losses.every(({ id }) => isLossAccepted(acceptedLosses, id));
  const reporters = checked.flatMap(({ id, blocks }) => (id && blocks.length > 0 ? id : []));
  return { ...choice, losses, mayGoOn, disregarded, repairing, reporters };
}

/** True if b+1 other orderers can read their newest blocks. They need those to check even an empty list. */
async function canOthersRead({ config, peers }: StoppedChannel, id: number): Promise<boolean> {
  const others = peers.filter((peer) => peer.id !== id);
  const answers = await Promise.all(
    others.map(({ ask }) => ask({ kind: 'check' }).catch(refusalOf)),
  );
  const readers = answers.filter(({ verdict }) => verdict && verdict.why === undefined);
  return readers.length > config.faultModel.b;
}

/** Throws if the JSON has another form. Adds to `doubts` why the report may be incomplete. */
function readReport(
  id: number,
  json: VotedBlocksJson,
  { config, height, round }: Pick<StoppedChannel, 'config' | 'height'> & { readonly round: number },
  doubts: Loss[],
): Report {
  const blocks = json.blocks
    .slice(0, reportMax.blocks)
    .map(({ block, rank, signatures }) => ({
      bytes: fromBase64(block) ?? empty,
      rank: Number(rank),
      signatures: decodeSignatures(signatures),
    }))
    .filter(({ bytes }) => (parseBlockHeader(bytes)?.number ?? height) >= height);
  const size = blocks.reduce((sum, { bytes }) => sum + bytes.length, 0);
  // The others could not even be asked about a larger block, so they would never call it invalid.
  const singleBytesMax = blocks.length === 1 ? config.settings.blockBytesMax + framingBytesMax : 0;
  if (size > Math.max(reportMax.bytes, singleBytesMax)) throw new Error('the report is too large');
  // In a dry run, no other orderer may be able to check these blocks yet.
  if (!blocks.every(({ bytes }) => parseCertificate(parseBlock(bytes)?.metadata ?? [])))
    throw new Error('a block is malformed');
  const isLarge = blocks.length === reportMax.blocks || size > reportMax.bytes / 8;
  const isBelieved = blocks.length > 0 && round < roundsMax[isLarge ? 'large' : 'small'];
  if (json.hasMore && !isBelieved) doubts.push(lossOf(id, 'it has more blocks than it reports'));
  const { why, transactions } = json.doubt ?? {};
  if (json.doubt)
    doubts.push({ ...lossOf(id, String(why)), transactions: transactions!.map(String) });
  return { id, blocks, hasMore: json.hasMore === true && isBelieved };
}

/** Finds out how many blocks of the report enough orderers would sign. Moves invalid ones to `claims`. */
async function check(
  { config, peers, passedOn, laterSigners = 0 }: StoppedChannel,
  report: Omit<CheckedReport, 'signable' | 'why'>,
  claims: Loss[],
): Promise<CheckedReport> {
  const { quorum, b } = config.faultModel;
  const blocks = report.blocks.map(({ bytes }) => bytes);
  if (blocks.length === 0) return { ...report, signable: 0, why: '' };
  const verdicts = await Promise.all(
    peers.map(async ({ id, ask }) => {
      // Otherwise a liar could make a loss of a block that it has made up, by refusing that itself.
      if (id === report.id && dissentersMax(config, peers.length) > 0)
        return { signable: blocks.length, why: '', isInvalid: false };
      const answer = await ask({ kind: 'check', blocks }).catch(refusalOf);
      const { accepted = 0, why = answer.why, isInvalid } = answer.verdict ?? {};
      return {
        signable: Number.isSafeInteger(accepted) && accepted > 0 ? accepted : 0,
        why: `consenter ${id} refuses the first of them: ${textOf(why)}`,
        isInvalid: isInvalid === true,
      };
    }),
  );
  verdicts.sort((one, other) => one.signable - other.signable);
  const needed =
    passedOn === undefined ? Math.max(1, quorum - laterSigners) : Math.min(quorum, peers.length);
  const tooFew = `a block needs the signatures of ${quorum} consenters, and ${peers.length} are left`;
  const { signable, why } = verdicts.at(-needed) ?? { signable: 0, why: tooFew };
  // One of b+1 orderers is correct, so the blocks from here on were never answered. But its clock may be slow, or a
  // client's certificate may have expired since, so a proof counts for more.
  const invalid = verdicts.filter(({ isInvalid }) => isInvalid)[b];
  if (invalid === undefined || report.id === undefined || invalid.signable < report.proof.count)
    return { ...report, signable, why };
  claims.push({ ...lossOf(report.id, invalid.why), blocks: blocks.slice(invalid.signable) });
  const valid = report.blocks.slice(0, invalid.signable);
  return { ...report, blocks: valid, hasMore: false, signable, why };
}

export const refusalOf = ({ message }: Error): Answer => ({ why: message });

/** For a reason in an answer, which may be any JSON. */
export const textOf = (why: unknown): string =>
  typeof why === 'string' ? why.slice(0, 500) : 'no reason is given';
