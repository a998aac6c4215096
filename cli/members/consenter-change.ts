/** Builds the config updates that change the place of one orderer in the channels of a REST network. */

import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { faultModelOf } from '../../ledger/fault-model.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { ConfigChange } from '../../ledger/updates/update.ts';
import { findConsenter, type Survey } from '../channel/administration.ts';
import { type CreateChange, changeConfig, checkChange } from '../channel/config-change.ts';
import { hasSameKey } from '../channel/counters.ts';
import { accessToAll } from '../channel/network-channels.ts';
import { confirmChain, type SurveyOptions } from '../client/chain-survey.ts';
import { requireRemovable } from '../machine/network-file.ts';
import { identityOf } from '../network/create-network.ts';
import { fetchChain } from '../network/health.ts';
import { channelUrl } from '../network/home.ts';
import type { MemberChain, MemberChannel, Tip } from './procedure.ts';

/** The further channels, and then the first. `isStopping`: orderer `id` is stopped before the change. */
export function memberChannels(
  survey: Survey,
  further: readonly string[],
  id: number,
  isStopping = false,
): MemberChannel<ConsenterEntry>[] {
  const others = survey.responders.filter((found) => !isStopping || found.id !== id);
  const urls = others.length > 0 ? others.map(({ url }) => url) : survey.urls;
  return accessToAll({ ...survey, urls }, further).map((access) => ({
    ...restChain(access.name, access.urls),
    check: (entry) => checkChange(access, createChange(id, entry), isStopping ? id : undefined),
    change: (entry) => changeConfig(access, createChange(id, entry)),
  }));
}

/** The chain at these base URLs of a channel, as the light client confirms it. */
export const restChain = (
  name: string | undefined,
  urls: readonly string[],
  options?: SurveyOptions,
): MemberChain => ({
  name,
  fetchHeight: () =>
    confirmChain(urls, options).then(
      ({ height }) => height,
      () => 0,
    ),
  async fetchHashes(number) {
    const chain = await confirmChain(urls, options);
    return [await chain.light.hashAt(chain, number)];
  },
});

export async function fetchTip(url: string, channel: string | undefined): Promise<Tip> {
  const { height, tip } = await fetchChain(channelUrl(url, channel));
  return { height: Number(height), tip };
}

/** Changes nothing if the config has this entry already, or lacks an orderer that is to be removed. */
function createChange(id: number, entry: ConsenterEntry | undefined): CreateChange {
  return (config) => {
    if (entry !== undefined) {
      if (isListed(config, entry)) return undefined;
      requireStayingQuorum(config, id);
      return replaceMember(config, id, entry);
    }
    if (!config.consenters.some((consenter) => consenter.id === id)) return undefined;
    const advice = `Run \`verbatim network add\` first, or \`verbatim network replace ${id}\`.`;
    requireRemovable(config.faultModel, advice);
    return replaceMember(config, id, undefined);
  };
}

/** Throws a Failure unless the unchanged orderers alone are a quorum of the new config. */
function requireStayingQuorum({ consenters, faultModel }: ChannelConfig, id: number): void {
  const staying = consenters.filter((consenter) => consenter.id !== id).length;
  const { quorum } = faultModelOf(faultModel.name, staying + 1);
  if (staying >= quorum) return;
  throw new Failure(
    'failed',
    consenters.length === 1
      ? 'A channel with a single orderer cannot get other orderers or keys: it is for development. Create another network.'
      : `The orderers that stay as they are would be no quorum of ${quorum}. Run \`verbatim network add\` first.`,
  );
}

export const isListed = (
  { consenters }: ChannelConfig,
  { id, identity }: ConsenterEntry,
): boolean =>
  consenters.some((member) => member.id === id && member.identity.trim() === identity.trim());

/**
 * Replaces consenter `id` by `member`; undefined for one of them adds or removes a consenter.
 * Changes the writers, too, because each orderer may sign for clients without a key. The counter stays,
 * unless `member` has one with another key.
 */
export function replaceMember(
  { consenters, writers, settings }: ChannelConfig,
  id: number | undefined,
  member: ConsenterEntry | undefined,
): ConfigChange {
  const index = consenters.findIndex((consenter) => consenter.id === id);
  const listed = consenters[index]?.counter;
  // Each channel lists an instance of its own.
  const isKept = member?.counter === undefined || hasSameKey(member.counter, listed);
  const added =
    member === undefined ? [] : [{ ...member, counter: isKept ? listed : member.counter }];
  const next: ConsenterEntry[] = [...consenters];
  next.splice(index < 0 ? next.length : index, 1, ...added);
  if (settings.writers === 'anyone') return { consenters: next };

  const removed = index < 0 ? undefined : identityOf(consenters[index]!);
  const remaining = writers.filter(
    (writer) => removed === undefined || !equalBytes(writer, removed),
  );
  return { consenters: next, writers: [...remaining, ...added.map(identityOf)] };
}

/** A container keeps its addresses. */
export function entryOf({ config }: Survey, id: number, card: Card): ConsenterEntry {
  return { ...findConsenter(config, id), identity: card.ordererKey, counter: card.counter };
}
