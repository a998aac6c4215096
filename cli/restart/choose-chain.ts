/** Chooses the chain that a restart continues. The certificates of a chain that an earlier restart has abandoned still verify. */
import { configAt, configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import { parseBlockHeader } from '../../ledger/block.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { type AcceptedLosses, isLossAccepted } from '../../orderer/restart/choose-blocks.ts';
import { Failure } from '../terminal/failure.ts';
import type { SignedRecord } from './signed-restart.ts';

/** The verified end of a chain. `tip` is the hash of `newestBlock`, in hex. */
export type ChainEnd = {
  readonly height: number;
  readonly tip: string;
  readonly newestBlock: Uint8Array;
  readonly config: VerifiedConfig;
};

/** The chain of the consenter `id`. */
type Shown = ChainEnd & { readonly id: number };

const countConsenters = (chains: readonly Shown[]): number =>
  new Set(chains.map(({ id }) => id)).size;

/**
 * Leaves out the chains that the signed block of an interrupted restart has abandoned. If the command continued one
 * of them, a liar could still give that block to an orderer that expects it.
 *
 * The record is outdated if no chain ends before its block, or if b+1 consenters have gone on without it. If fewer
 * have, after another restart, only the operator knows which of the two restarts was the later one.
 */
export function withoutAbandoned(
  all: readonly Shown[],
  record: SignedRecord | undefined,
  accepted: AcceptedLosses,
): readonly Shown[] {
  // Without `hardened`, the orderers follow the longest chain by themselves.
  const base = all.find(({ config, tip }) => config.settings.hardened && record?.find(tip));
  if (base === undefined) return all;
  const { dataHash } = parseBlockHeader(record!.find(base.tip)!)!;
  const hasSignedBlock = ({ config }: Shown) =>
    equalBytes(parseBlockHeader(configAt(config, base.height + 1).bytes)!.dataHash, dataHash);
  const rivals = all.filter((each) => isOutside(each, base) && !hasSignedBlock(each));
  if (countConsenters(rivals) > base.config.faultModel.b) return all;
  const restarted = rivals.find(
    (each) => hasOwnRestart(each, base) && !isLossAccepted(accepted, each.id),
  );
  if (restarted === undefined) return all.filter((each) => !rivals.includes(each));
  throw new Failure(
    'unverified',
    `An interrupted command has signed the restart block ${base.height} of "${base.config.channel}". Consenter ${restarted.id} has the chain of another restart. If the channel was restarted from another folder since then, remove ${record!.file}. Otherwise go on with --accept-loss ${restarted.id}.`,
  );
}

/**
 * The longest chain that no earlier restart has abandoned. Of two chains that have parted, the stronger one counts:
 * first one that b+1 consenters have, then one with a restart block of its own, then one whose loss is not accepted.
 *
 * Throws a Failure if they are equally strong, or if the weaker one has a restart block of its own: the b+1 may have
 * been restored from a backup of the abandoned chain.
 */
export function chooseChain(all: readonly Shown[], accepted: AcceptedLosses): ChainEnd | undefined {
  const count = (matches: (each: Shown) => boolean): number => countConsenters(all.filter(matches));
  const strengthAgainst = (own: Shown, rival: Shown): number => {
    const liars = Math.max(own.config.faultModel.b, rival.config.faultModel.b);
    const isWitnessed = count((each) => haveParted(each, rival) && !haveParted(each, own)) > liars;
    const isRestarted = hasOwnRestart(own, rival);
    return (
      4 * Number(isWitnessed) + 2 * Number(isRestarted) + Number(!isLossAccepted(accepted, own.id))
    );
  };
  const left = all.filter((own) =>
    all.every(
      (rival) =>
        !haveParted(own, rival) || strengthAgainst(own, rival) >= strengthAgainst(rival, own),
    ),
  );
  const holders = ({ tip }: ChainEnd): number => count((each) => each.tip === tip);
  const [longest] = left.sort((a, b) => b.height - a.height || holders(b) - holders(a));
  if (longest === undefined) return undefined;
  const rival = all.find(
    (each) =>
      haveParted(each, longest) &&
      (left.includes(each) || hasOwnRestart(each, longest)) &&
      !isLossAccepted(accepted, each.id),
  );
  if (rival === undefined) return longest;
  throw new Failure(
    'unverified',
    `The consenters ${longest.id} and ${rival.id} have certified chains of "${rival.config.channel}" that an earlier restart has parted, with ${longest.height} and ${rival.height} blocks. Give the abandoned one up with --accept-loss <consenter>. If more orderers have it than may lie, restore them from a backup of the other one.`,
  );
}

/** True if `own` has a restart block that `other` lacks. Under Fabric's rules, any config block may be one. */
function hasOwnRestart(own: ChainEnd, other: ChainEnd): boolean {
  const common = new Set(configsUpTo(other.config).map(({ history }) => history));
  return configsUpTo(own.config).some(
    ({ history, isRestart, fabricConfig }) => !common.has(history) && (isRestart || fabricConfig),
  );
}

/** True if `own` is known to have blocks that `chain` lacks. */
export const isOutside = (own: ChainEnd, chain: ChainEnd): boolean =>
  own.height < chain.height ? haveParted(own, chain) : own.tip !== chain.tip;

function haveParted(a: ChainEnd, b: ChainEnd): boolean {
  const height = Math.min(a.height, b.height);
  return configAt(a.config, height).history !== configAt(b.config, height).history;
}
