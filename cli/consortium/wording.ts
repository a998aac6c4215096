/** Puts the signed bytes of a proposal into words, and refuses what words would not show. */

import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { agreedPartOf } from '../../ledger/consortium/agreed-part.ts';
import { cardsOf } from '../../ledger/consortium/channel-terms.ts';
import {
  describeChange,
  describeWritersAndSettings,
} from '../../ledger/consortium/describe-change.ts';
import type { ChannelTerms, Terms } from '../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { parseSerializedIdentity } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { anchorBytesMax, configsUpTo } from '../../ledger/verify/anchor.ts';
import { describeNeeds } from '../channel/consequences.ts';
import { genesisOf } from '../client/anchors.ts';
import { enumerate } from '../terminal/output.ts';
import { askYesOrNo } from '../terminal/question.ts';
import { type Chain, formatTime, refusal } from './chains.ts';

/** What a proposal does to one channel. `chain` and `before` are undefined if it founds the channel. */
export type Effect = {
  readonly part: ChannelTerms;
  readonly chain: Chain | undefined;
  readonly before: NextConfig | undefined;
  readonly after: NextConfig;
  readonly isInForce: boolean;
};

/** `nothing`: says what has not happened without an answer. */
export async function askConsent(
  question: string,
  isConfirmed: boolean | undefined,
  nothing: string,
): Promise<boolean> {
  const answer = isConfirmed || (await askYesOrNo(question));
  if (answer !== undefined) return answer;
  throw new Failure(
    'usage',
    `${nothing}, because no answer came. Add --yes to go on without the question.`,
  );
}

const listChannels = (names: readonly string[]): string =>
  `the ${names.length === 1 ? 'channel' : 'channels'} ${enumerate(names)}`;

export function describeProposal(
  { id, expiresMs }: Terms,
  effects: readonly Effect[],
  [first]: readonly Chain[],
): string[] {
  const channelsByText = new Map<string, string[]>();
  for (const effect of effects) {
    requirePlainWriters(effect);
    requireKnownChannels(effect, effects, first);
    requireKnownMembers(effect, effects, first);
    if (!effect.isInForce) requireSameNumbers(effect, effects[0]!);
    const text = describeEffect(effect).join('\n');
    channelsByText.set(text, [...(channelsByText.get(text) ?? []), effect.part.channel]);
  }
  const names = effects.map(({ part }) => part.channel);
  return [
    `Proposal ${id}, for ${listChannels(names)}, valid until ${formatTime(expiresMs)}.`,
    ...[...channelsByText].flatMap(([text, channels]) =>
      channelsByText.size === 1
        ? text.split('\n')
        : [`In ${listChannels(channels)}:`, ...text.split('\n').map((line) => `  ${line}`)],
    ),
    ...(first ? describeOmitted(effects, first.config) : []),
  ];
}

const membersOf = (config: NextConfig | undefined): string | undefined =>
  config?.consortium?.members.map(({ name, key }) => name + key).join();

function describeEffect({ part, chain, before, after }: Effect): string[] {
  const lines = describeChange(before, after);
  if (before === undefined) lines.unshift(`Founds the channel ${part.channel}.`);
  // The owner may have listed a key of its own under the name of a future member.
  if (before && !before.consortium && after.consortium)
    lines.unshift(
      'The members also agree to what the owner has set up. Compared with an empty channel, that:',
      ...describeWritersAndSettings(undefined, after).map((line) => `  ${line}`),
    );
  // Such a card shows no difference, but would undo what its member changes in the meantime.
  const repeated = cardsOf(part).filter(({ ordererKey }) =>
    before?.consenters.some(({ identity }) => identity === ordererKey),
  );
  if (part.kind === 'agreed' && before?.consortium && repeated.length > 0)
    lines.push(`Lists the cards of ${enumerate(repeated.map(({ name }) => name))} again.`);
  if (lines.length === 0) lines.push('Changes nothing, but voids other open proposals.');
  // A made-up config with the true revision could hide any difference, and a former owner can sign one.
  if (part.kind === 'agreed' && before?.consortium && chain?.root?.consortium === undefined)
    lines.push(
      'No trust anchor of the consortium proves that this is all. Compared with an empty channel, the proposal:',
      ...describeChange(undefined, after).map((line) => `  ${line}`),
    );
  lines.push(...describeNeeds(before, after));
  if (membersOf(before) === membersOf(after)) return lines;
  const { quorum, n, f } = after.faultModel;
  const faulty = f === 1 ? 'one' : f;
  return [...lines, `Afterwards ${quorum} of ${n} members decide, and ${faulty} may be faulty.`];
}

function describeOmitted(effects: readonly Effect[], first: NextConfig): string[] {
  const omitted = [
    first.channel,
    ...(first.consortium?.channels ?? []).map(({ name }) => name),
  ].filter((name) => !effects.some(({ part }) => part.channel === name));
  const changesMembers = effects.some(
    ({ part, before, after }) =>
      before && (cardsOf(part).length > 0 || membersOf(before) !== membersOf(after)),
  );
  return changesMembers && omitted.length > 0
    ? [`Note: it leaves the members and orderers of ${listChannels(omitted)} as they are.`]
    : [];
}

/** More, or longer ones, could push other sentences off the screen. */
const newWritersMax = 20;
const writerNameLengthMax = 256;

function requirePlainWriters({ before, after }: Effect): void {
  const old = before ? agreedPartOf(before).writers : [];
  const known = new Set(old.map(toHex));
  const { writers } = agreedPartOf(after);
  const added = writers.filter((writer) => !known.has(toHex(writer)));
  if (Math.max(added.length, writers.length - old.length) > newWritersMax)
    throw refusal(`it adds more than ${newWritersMax} writers at once`);
  for (const writer of added) {
    const { mspId = '', idBytes = '' } = parseSerializedIdentity(writer) ?? {};
    if ([...mspId].length > writerNameLengthMax || nodeCrypto.publicKey(idBytes) === undefined)
      throw refusal('it adds a writer whose name or key cannot be put into words');
  }
}

/** Every orderer joins a listed channel, and a hash does not say who rules there. */
function requireKnownChannels(
  { part, chain, before, isInForce }: Effect,
  effects: readonly Effect[],
  first: Chain | undefined,
): void {
  for (const { name, genesis } of part.kind === 'agreed' ? part.agreed.channels : []) {
    if (before?.consortium?.channels.some((listed) => listed.name === name)) continue;
    // Each later config repeats all names, and every proposal and anchor has all configs.
    const configs = chain && !isInForce ? configsUpTo(chain.config) : [];
    if (configs.reduce((sum, { bytes }) => sum + bytes.length, 0) > 0.85 * anchorBytesMax)
      throw refusal('it adds a channel, although the configs nearly fill a trust anchor already');
    const other = effects.find((effect) => effect.part.channel === name);
    const isShown =
      other?.after.consortium !== undefined &&
      (other.chain
        ? equalBytes(genesisOf(other.chain.config).hash, genesis)
        : genesis.length === 0);
    if (chain !== first || !isShown)
      throw refusal(`it lists a channel ${name} whose rules cannot be put into words`);
  }
}

/** From block 0 of a further channel, a former owner can make up configs in which its own keys seem to be no change. */
function requireKnownMembers(
  { part, chain, after, isInForce }: Effect,
  effects: readonly Effect[],
  first: Chain | undefined,
): void {
  if (isInForce || !chain || chain.root?.consortium || !first?.root?.consortium) return;
  const known = effects.find((effect) => effect.chain === first)?.after ?? first.config;
  if (membersOf(after) !== membersOf(known))
    throw refusal(
      `the channel ${part.channel} would have other members than ${known.channel}, and no trust anchor proves who they are now. Name a new trust anchor of each with --anchor`,
    );
}

/** An orderer has one number in its settings, and could not vote in a channel that lists it under another. */
function requireSameNumbers({ part, before, after }: Effect, first: Effect): void {
  for (const { id, identity } of after.consenters) {
    const other = first.after.consenters.find((each) => each.identity === identity)?.id ?? id;
    if (other !== id && !before?.consenters.some((each) => each.id === id))
      throw refusal(
        `orderer ${other} of the channel ${first.part.channel} would be orderer ${id} in ${part.channel}`,
      );
  }
}
