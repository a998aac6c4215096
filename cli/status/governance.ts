/** What `verbatim status` says about the members and their changes. All of it comes from verified configs. */
import pLimit from 'p-limit';
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import type { ListedChannel } from '../../ledger/config/consortium.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { type HistoryEntry, listHistory, listMembers } from '../../ledger/verify/governance.ts';
import { describeRestarts } from '../../ledger/verify/restarts.ts';
import { findOwnAnchor, trustedBytes } from '../client/anchors.ts';
import { type ChainSurvey, confirmChain, surveyChain } from '../client/chain-survey.ts';
import { fetchRoot } from '../client/trusted-root.ts';
import { findOwnCard } from '../network/card-file.ts';
import { channelUrl, networkHome } from '../network/home.ts';
import { enumerate, printJson } from '../terminal/output.ts';
import type { Finding } from './diagnosis.ts';

const changesShown = 5;
const channelsAtOnce = 16;

function formatEntry({ block, timeMs, summary, changes }: HistoryEntry): string[] {
  const time = timeMs > 0 ? `, ${new Date(timeMs).toJSON()}` : '';
  return [`Block ${block}${time}: ${summary}`, ...changes.map((line) => `  ${line}`)];
}

export async function printHistory(urls: readonly string[], isJson: boolean): Promise<void> {
  const { config } = await confirmChain(urls);
  const history = listHistory(nodeCrypto, config);
  if (isJson) printJson({ members: listMembers(config), history });
  else console.log(history.flatMap(formatEntry).join('\n'));
}

export function describeGovernance(config: VerifiedConfig): string[] {
  if (config.consortium === undefined) return describeRestarts(config);
  const { channels } = config.consortium;
  const { quorum, n } = config.faultModel;
  return [
    `\n${quorum} of these ${n} members decide:`,
    ...listMembers(config).map(
      ({ name, key, orderer, address }) =>
        `  ${name}: key ${key}, orderer ${orderer} at ${address}`,
    ),
    ...(channels.length > 0
      ? [`Further channels: ${channels.map(({ name }) => name).join(', ')}.`]
      : []),
    ...describeRestarts(config),
    '\nThe last changes (`verbatim status --history` lists all):',
    ...listHistory(nodeCrypto, config, changesShown).flatMap((entry) =>
      formatEntry(entry.block === 0 ? { ...entry, changes: [] } : entry),
    ),
  ];
}

/** The other orderers no longer answer the server of a removed member, which makes them look stopped. */
export function findRemoval(config: VerifiedConfig): Finding | undefined {
  const name = attempt(() => findOwnCard(networkHome()))?.name;
  const isListed = ({ consortium }: VerifiedConfig) =>
    consortium?.members.some((member) => member.name === name);
  const configs = configsUpTo(config);
  const last = configs.findLastIndex(isListed);
  const removal = last < 0 ? undefined : configs[last + 1];
  return (
    removal && {
      text: `${name}, the member of this server, was removed in block ${removal.block}. So the other orderers do not answer it, although they may be ordering.`,
      step: 'run `verbatim consortium stop`, which ends its orderer',
    }
  );
}

/**
 * Each channel orders a proposal by itself. So an interruption, or two proposals at once, can leave them different. A
 * channel whose config is not confirmed is left out, because it shows as one that is not ready.
 */
export async function findDifferentChannels(first: ChainSurvey): Promise<Finding[]> {
  const ours = seatsOf(first.config);
  const [channels, members] = [new Set<string>(), new Set<string>()];
  await pLimit(channelsAtOnce).map(first.config.consortium?.channels ?? [], async (channel) => {
    const other = await surveyListed(first, channel).catch(() => undefined);
    if (other === undefined || other.doubt !== undefined) return;
    const theirs = seatsOf(other.config);
    for (const name of [...ours.keys(), ...theirs.keys()]) {
      if (ours.get(name) === theirs.get(name)) continue;
      channels.add(channel.name);
      members.add(name);
    }
  });
  if (channels.size === 0) return [];
  const text = `These channels differ from ${first.config.channel} in the key or the orderer of ${enumerate([...members].sort())}: ${[...channels].sort().join(', ')}.`;
  return [{ text, step: 'repeat the command that made the change, or propose it again' }];
}

async function surveyListed(first: ChainSurvey, { name, genesis }: ListedChannel) {
  const urls = first.urls.map((url) => channelUrl(url.replace(/\/channels\/[^/]+$/, ''), name));
  const own = attempt(() => findOwnAnchor(name));
  const isOwn = own !== undefined && equalBytes(configsUpTo(own)[0]!.hash, genesis);
  return surveyChain(urls, trustedBytes(isOwn ? own : await fetchRoot(urls, toHex(genesis))));
}

function seatsOf({ consortium, consenters }: VerifiedConfig): Map<string, string> {
  const seats = consortium?.members.map(({ name, key }, row) => {
    const { id, identity, addresses, clientKey } = consenters[row]!;
    return [name, JSON.stringify([key, id, identity, addresses, clientKey])] as const;
  });
  return new Map(seats);
}
