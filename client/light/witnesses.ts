/**
 * Decides from the answers of the orderers which config is in force. Signatures alone cannot show that: those of a
 * config that a restore has abandoned stay valid, and the administrators' keys can sign a restart that never happened.
 */
import { fromBase64 } from '../../base/text.ts';
import { type Claim, claimMessage } from '../../ledger/claim.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { empty } from '../../ledger/protobuf.ts';
import { configsUpTo, descendsFrom, type VerifiedConfig } from './configs.ts';
import type { Source } from './source.ts';

/** What one source says about its chain. Only `config` is verified. */
export type Answer<S extends Source = Source> = {
  readonly source: S;
  readonly height: number;
  readonly oldest: number;
  readonly config: VerifiedConfig;
  readonly claim: Claim | undefined;
  /** The consenter of that config whose key has signed the claim. */
  readonly idIn: (config: ChannelConfig) => number | undefined;
};

export type Verdict = {
  /** The newest config that enough orderers have. If there is none, the newest one that any has. */
  readonly config: VerifiedConfig;
  /** Why that config may not be in force. */
  readonly doubt: string | undefined;
  /**
   * The config under which blocks can be verified. Without a doubt it is `config`. With one, as while most orderers
   * are down, it is the newest that any has shown, unless they show different chains or an unconfirmed restart.
   */
  readonly undisputed: VerifiedConfig | undefined;
  /** True if no further answer can change the verdict. */
  readonly isFinal: boolean;
};

/** The consenter of this config that has signed the claim for this nonce. */
export function provenId(
  { consenters }: Pick<ChannelConfig, 'consenters'>,
  nonce: string,
  claim: Claim | undefined,
): number | undefined {
  const consenter = consenters.find(({ id }) => id === claim?.id);
  if (claim === undefined || consenter === undefined) return undefined;
  const signature = fromBase64(claim.signature) ?? empty;
  return consenter.key.verify(claimMessage(nonce, claim), signature) ? claim.id : undefined;
}

/**
 * How many of these sources include a correct one, whatever the config is: in every fault model, fewer than half
 * of the orderers lie. Of two, both are needed, because they may be a part of a larger network.
 */
export const witnessesAmong = (sourceCount: number): number =>
  sourceCount === 2 ? 2 : faultModelOf('hybrid', sourceCount).b + 1;

/**
 * How many orderers it takes to include a correct one. The config alone must not decide that: a liar could show an
 * old or a forged one in which it is the only consenter.
 */
export const witnessCount = ({ faultModel }: ChannelConfig, sourceCount: number): number =>
  Math.max(faultModel.b + 1, witnessesAmong(sourceCount));

/** The highest of these numbers that a correct orderer has reached; the lowest if all may be lies, and 0 without any. */
export const witnessedNumber = (numbers: readonly number[], liarsMax: number): number =>
  numbers.map((each) => each || 0).sort((a, b) => b - a)[Math.min(liarsMax, numbers.length - 1)] ??
  0;

/** Orderers of version 0.4 prove nothing, and count by their addresses. A hardened channel has none of them. */
export function countOrderers(answers: readonly Answer[], config: ChannelConfig): number {
  const names = answers.flatMap<unknown>(({ source, idIn }) => {
    if (source.claim === undefined) return source;
    return idIn(config) ?? (config.settings.hardened ? [] : source.url);
  });
  return new Set(names).size;
}

/** True if a correct orderer is among these, or if they are all that the reader was given. */
export const areEnough = (
  answers: readonly Answer[],
  config: ChannelConfig,
  sourceCount: number,
): boolean =>
  answers.length === sourceCount ||
  countOrderers(answers, config) >= witnessCount(config, sourceCount);

/**
 * `shown`: the newest valid config of each source, even if it has not finished its answer.
 * `known`: the config that had enough witnesses last time, or the root of trust.
 */
export function judge(
  answers: readonly Answer[],
  shown: readonly VerifiedConfig[],
  known: VerifiedConfig,
  sourceCount: number,
): Verdict {
  const holdersOf = (config: VerifiedConfig) =>
    answers.filter((answer) => descendsFrom(answer.config, config));
  const candidates = [...new Set(answers.map(({ config }) => config))].sort(
    (a, b) => b.sequence - a.sequence,
  );
  const witnessed = candidates.filter((each) => areEnough(holdersOf(each), each, sourceCount));
  const config = witnessed[0] ?? candidates[0]!;
  const doubtful = (doubt: string): Verdict => {
    const undisputed = findUndisputed(shown, [known, ...witnessed]);
    return { config, doubt, undisputed, isFinal: false };
  };
  const needed = witnessCount(config, sourceCount);
  const describe = (each: VerifiedConfig): string =>
    `${countOrderers(holdersOf(each), each)} of the orderers can show that they have the config of block ${each.block}, and ${needed} must`;
  if (witnessed.length === 0) return doubtful(describe(config));
  const rival = witnessed.find((other) => !descendsFrom(config, other));
  if (rival !== undefined)
    return doubtful(
      `the orderers have different chains, with the configs of blocks ${config.block} and ${rival.block}`,
    );

  // A liar and an orderer that lags are enough witnesses of an outdated config. But a quorum has signed its
  // successor, so at most n − quorum orderers lack that, and b more can pretend to. If more end with this config,
  // it has no successor, or a restore has abandoned that.
  const { n, quorum, b } = config.faultModel;
  const endingHere = answers.filter((answer) => answer.config.history === config.history);
  const endCount = countOrderers(endingHere, config);
  const isFinal = endCount >= needed && endCount > Math.max(n - quorum + b, sourceCount / 2);
  const successor = shown
    .flatMap((later) => findSuccessor(config, later) ?? [])
    // No consenter has signed a restart, so it is no reason to doubt enough witnesses.
    .find(({ isRestart }) => !isRestart || endCount < needed);
  if (successor !== undefined && !isFinal) return doubtful(describe(successor));
  return { config, doubt: undefined, undisputed: config, isFinal };
}

function findUndisputed(shown: readonly VerifiedConfig[], witnessed: readonly VerifiedConfig[]) {
  const all = [...shown, ...witnessed];
  const newest = all.find((later) => all.every((earlier) => descendsFrom(later, earlier)));
  const restart = newest && configsUpTo(newest).findLast(({ isRestart }) => isRestart);
  return !restart || witnessed.some((each) => descendsFrom(each, restart)) ? newest : undefined;
}

const findSuccessor = (config: VerifiedConfig, later: VerifiedConfig) =>
  configsUpTo(later).find(({ previous }) => previous?.history === config.history);

/** The greatest height under this config, and the greatest oldest block, that enough orderers have reached. */
export function witnessedRange(
  answers: readonly Answer[],
  config: VerifiedConfig,
  sourceCount: number,
) {
  const findReached = (among: readonly Answer[], numberOf: (answer: Answer) => number) => {
    const sorted = among.toSorted((a, b) => numberOf(b) - numberOf(a));
    const last = sorted.find((_, row) => areEnough(sorted.slice(0, row + 1), config, sourceCount));
    return last && numberOf(last);
  };
  const holders = answers.filter((answer) => descendsFrom(answer.config, config));
  const heightOf = (answer: Answer) => findSuccessor(config, answer.config)?.block ?? answer.height;
  return {
    height: findReached(holders, heightOf) ?? config.block + 1,
    oldest: findReached(answers, ({ oldest }) => oldest) ?? 0,
  };
}

/** True if the orderer has signed that it is at this URL, or at one of which this names a channel. */
export const isOwnAddress = (url: string, claim: Claim | undefined): boolean =>
  !!claim?.address && `${url}/`.startsWith(`${claim.address.replace(/\/$/, '')}/`);
