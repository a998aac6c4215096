/**
 * What the procedure does differently in a consortium. Each member runs all of it, one after another, and gives orders
 * only to its own orderer. Where a single operator would give an order to another one, the command reads whether that
 * orderer's member has done so, and otherwise ends its turn.
 *
 * The salt of the restart block covers the processes of the survivors. A member signs that block once, when each
 * replica has either stated it or was given up, so that no quorum votes any more.
 */

import { Failure } from '../../../base/failure.ts';
import { refusalOf, textOf } from '../restart-plan.ts';
import type { Answer } from '../steps.ts';
import { refusalFailure } from './losses.ts';
import type { ChannelSurvey, Member, SurveyOptions } from './survey-types.ts';

type Chain = ChannelSurvey & { readonly peers: readonly Member[] };

export const takingOrders = ({ own }: SurveyOptions, members: readonly Member[]) =>
  members.filter(({ id }) => id === (own ?? id));

/** The consenters that have not stopped at the end of the chain in one of these surveys. */
export function findAwaited({ own }: SurveyOptions, ...surveys: readonly Chain[]): number[] {
  if (own === undefined) return [];
  const awaited = surveys.flatMap(({ members, peers }) => {
    const stopped = peers.filter(({ state }) => state.hasStopped === true).map(({ id }) => id);
    return [own, ...members.map(({ id }) => id)].filter((id) => !stopped.includes(id));
  });
  return [...new Set(awaited)];
}

/** The command cannot revoke the order of another member, so it names no other tip while that order stands. */
export function requireNoRivalTip({ own }: SurveyOptions, chain: Chain): void {
  const { config, tip, members, peers, holders } = chain;
  if (own === undefined || peers.some(({ id }) => id === own)) return;
  const rival = members.find(({ id, state }) => id !== own && (state.namedTip ?? tip) !== tip);
  if (rival === undefined) return;
  throw new Failure(
    'unverified',
    `Channel "${config.channel}": consenter ${rival.id} was told to continue another chain than that of consenter ${holders[0]?.id}. Its member has to run this command again. If one of the two lies, leave it out with --without.`,
  );
}

/**
 * The signatures that the orderers have given these blocks so far. Throws a Failure if one would not sign them: a liar
 * can report another block to each member, and none would then get a quorum.
 */
export async function readSignatures({ config, peers }: Chain, blocks: readonly Uint8Array[]) {
  const answers: Answer[] = await Promise.all(
    peers.map(({ ask }) => ask({ kind: 'check', blocks }).catch(refusalOf)),
  );
  const refusals = answers.flatMap(({ why, verdict }, index) =>
    verdict?.accepted === blocks.length
      ? []
      : { id: peers[index]!.id, why: textOf(why ?? verdict?.why) },
  );
  if (refusals.length === 0) return answers;
  throw refusalFailure(config.channel, 'accepted the voted blocks', refusals);
}
