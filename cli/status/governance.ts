/** What `verbatim status` says about the members and their changes. All of it comes from verified configs. */
import { attempt } from '../../base/attempt.ts';
import { toHex } from '../../base/text.ts';
import { configsUpTo, type VerifiedConfig } from '../../client/light/configs.ts';
import type { ListedChannel } from '../../ledger/config/consortium.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { type HistoryEntry, listHistory, listMembers } from '../../ledger/verify/governance.ts';
import { describeRestarts } from '../../ledger/verify/restarts.ts';
import { findOwnAnchor, trustedBytes } from '../client/anchors.ts';
import { type ChainSurvey, confirmChain, fetchRoot, surveyChain } from '../client/chain-survey.ts';
import { findOwnCard } from '../network/card-file.ts';
import { channelUrl, networkHome } from '../network/home.ts';
import { printJson } from '../terminal/output.ts';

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

export async function governanceNotes(survey: ChainSurvey): Promise<string[]> {
  const { config } = survey;
  if (config.consortium === undefined) return describeRestarts(config);
  const { channels } = config.consortium;
  const differences: string[] = [];
  for (let at = 0; at < channels.length; at += channelsAtOnce) {
    const some = channels.slice(at, at + channelsAtOnce);
    differences.push(...(await Promise.all(some.map((each) => compare(survey, each)))).flat());
  }
  const { quorum, n } = config.faultModel;
  return [
    ...describeRemoval(config),
    `\n${quorum} of these ${n} members decide:`,
    ...listMembers(config).map(
      ({ name, key, orderer, address }) =>
        `  ${name}: key ${key}, orderer ${orderer} at ${address}`,
    ),
    ...(channels.length > 0
      ? [`Further channels: ${channels.map(({ name }) => name).join(', ')}.`]
      : []),
    ...differences,
    ...describeRestarts(config),
    '\nThe last changes (`verbatim status --history` lists all):',
    ...listHistory(nodeCrypto, config, changesShown).flatMap((entry) =>
      formatEntry(entry.block === 0 ? { ...entry, changes: [] } : entry),
    ),
  ];
}

/** The other orderers no longer answer the server of a removed member, which makes them look stopped. */
function describeRemoval(config: VerifiedConfig): string[] {
  const name = attempt(() => findOwnCard(networkHome()))?.name;
  const isListed = ({ consortium }: VerifiedConfig) =>
    consortium?.members.some((member) => member.name === name);
  const configs = configsUpTo(config);
  const last = configs.findLastIndex(isListed);
  const removal = last < 0 ? undefined : configs[last + 1];
  if (removal === undefined) return [];
  return [
    `${name}, the member of this server, was removed in block ${removal.block}. So the other orderers do not answer it, although they may be ordering. \`verbatim consortium stop\` ends its orderer.`,
  ];
}

/** Each channel orders a proposal by itself. So an interruption, or two proposals at once, can leave them different. */
async function compare(first: ChainSurvey, channel: ListedChannel): Promise<string[]> {
  const other = await surveyListed(first, channel).catch(() => undefined);
  if (other === undefined || other.doubt !== undefined)
    return [
      `Too few orderers confirm the config of the channel ${channel.name}. \`verbatim status --channel ${channel.name}\` names the remedy.`,
    ];
  const [ours, theirs] = [seatsOf(first.config), seatsOf(other.config)];
  const names = [...new Set([...ours.keys(), ...theirs.keys()])].filter(
    (name) => ours.get(name) !== theirs.get(name),
  );
  if (names.length === 0) return [];
  return [
    `The channel ${channel.name} differs from ${first.config.channel} in these members or their orderers: ${names.join(', ')}. Repeat the command that made the change, or propose it again.`,
  ];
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
