/** Lists orderers that have made their keys in the volumes of containers, by the cards of `verbatim server seed --card`. */

import { Failure } from '../../base/failure.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { findConsenter, type Survey } from '../channel/administration.ts';
import type { NamedCounters } from '../channel/counters.ts';
import { fetchFurtherChannels, readChannelFile } from '../channel/network-channels.ts';
import { fetchReport, holdsKey } from '../client/installations.ts';
import { readCard } from '../network/card-file.ts';
import { joinChannel } from '../network/channels.ts';
import { channelUrl } from '../network/home.ts';
import { fetchChannelState } from '../network/orderers.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { memberChannels } from './consenter-change.ts';
import { changeEntry } from './procedure.ts';

/** The card of each of these orderers, in the order of `ids`. The files may be in any order. */
export function readSeedCards(files: readonly string[], ids: readonly number[]): Card[] {
  const cards = files.map(readCard);
  const found = ids.flatMap((id) => cards.find(({ name }) => name === `orderer${id}`) ?? []);
  if (found.length === ids.length && cards.length === ids.length) return found;
  throw new Failure(
    'usage',
    `The cards must be those of the orderers ${ids.join(', ') || 'to replace'}, and are those of ${cards.map(({ name }) => name).join(', ')}.`,
  );
}

/** The options of a restart. The counters on the cards count as named ones. */
export function readReplacements(
  files: readonly string[],
  lost: readonly number[],
  named: NamedCounters | undefined,
) {
  const [cards, counters] = [readSeedCards(files, lost), new Map(named)];
  for (const [index, { counter }] of cards.entries())
    if (counter) counters.set(lost[index]!, counter);
  return { cards, ...(counters.size > 0 && { counters }) };
}

/** A container keeps its addresses. */
export function entryOf({ config }: Survey, id: number, card: Card): ConsenterEntry {
  return { ...findConsenter(config, id), identity: card.ordererKey, counter: card.counter };
}

/** Lists the new keys of an orderer that runs in a new volume. `urls`: those that the command was given. */
export async function replaceByCard(
  survey: Survey,
  urls: readonly string[],
  id: number,
  file: string,
): Promise<string> {
  const member = entryOf(survey, id, readSeedCards([file], [id])[0]!);
  const reports = await Promise.all(urls.map(fetchReport));
  const url =
    urls[
      reports.findIndex((each) => each.kind === 'reported' && holdsKey(each.installation, member))
    ];
  if (url === undefined)
    throw new Failure(
      'unreachable',
      `No orderer at ${urls.join(', ')} proves that it has the key of ${file}. Start orderer ${id}. Nothing was changed.`,
    );
  const further = await fetchFurtherChannels(survey);
  for (const name of further) await joinChannel(url, id, readChannelFile(survey.home, name));
  await changeEntry(memberChannels(survey, further, id, true), member);
  for (const name of [undefined, ...further])
    await waitForState(id, () => fetchChannelState(channelUrl(url, name), id));
  return `Orderer ${id} is ready, with the key of its card.`;
}
