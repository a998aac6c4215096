/** Puts an approved proposal in force, with the updates that carry its approvals. */

import { Failure } from '../../base/failure.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { foundedBlocks } from '../../ledger/consortium/history.ts';
import { memberUpdate } from '../../ledger/consortium/member-update.ts';
import { partFor } from '../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { encodeAnchor, type VerifiedConfig } from '../../ledger/verify/anchor.ts';
import { type Change, checkUpdate, inEach, orderUpdate } from '../channel/config-change.ts';
import { confirmChain } from '../client/chain-survey.ts';
import { networkUrls } from '../client/connection.ts';
import { findOwnCard } from '../network/card-file.ts';
import { channelUrls } from '../network/home.ts';
import { enumerate } from '../terminal/output.ts';
import { waitOut } from '../terminal/progress.ts';
import { type Chain, followChains } from './chains.ts';
import type { Proposal } from './proposal-file.ts';
import { findConfigOf, requireApproved, requireNext, reviewOn } from './review.ts';

/** Time for the orderers to open a channel that a proposal has added. */
const openingTimeoutMs = 60_000;

/** Checks the proposal in all its channels, and changes nothing. `stopping`: an orderer that is stopped before the change. */
export async function checkProposal(
  proposal: Proposal,
  givenUrls?: readonly string[],
  anchorFiles?: readonly string[],
  stopping?: number,
) {
  const known = followChains(proposal, anchorFiles);
  if (known.length === 0)
    throw new Failure(
      'usage',
      'The proposal founds a network. Each member runs `verbatim consortium join` with it on its server.',
    );
  const urlsOf = (name: string) =>
    channelUrls(givenUrls ?? networkUrls(), name, known[0]!.config.channel);
  const chains: Chain[] = [];
  for (const chain of known) {
    const genesis = encodeAnchor(chain.config);
    const { config } = await confirmChain(urlsOf(chain.config.channel), { genesis });
    chains.push({ ...chain, config });
  }
  const review = reviewOn(proposal, chains);
  requireApproved(review);
  const { terms, configs } = review;
  const ownKey = findOwnCard()?.ordererKey;
  // The first channel comes last, because a change there may end the access to the others.
  const changes = configs
    .filter(({ channel }) => partFor(terms, channel))
    .reverse()
    .map((before): Change & { name: string | undefined } => ({
      name: before === configs[0] ? undefined : before.channel,
      urls: urlsOf(before.channel),
      genesis: encodeAnchor(before),
      isReachable: ({ identity }) => identity === ownKey,
      async sign(config, options) {
        if (findConfigOf(terms, config) !== undefined) return undefined;
        const next = requireNext(config, terms);
        return {
          next,
          envelope: memberUpdate(nodeCrypto, config, terms, proposal.approvals, options),
        };
      },
    }));
  await inEach(changes, (change) => checkUpdate({ ...change, stopping }));
  return { ...review, changes, urlsOf };
}

/** Skips the channels that have the change. `made`: the config that the proposal has made in each. */
export async function applyProposal(...args: Parameters<typeof checkProposal>) {
  const { terms, lines, changes, urlsOf } = await checkProposal(...args);
  const made: VerifiedConfig[] = [];
  await inEach(changes, async (change) => {
    const newest = await orderUpdate(change);
    made.push(findConfigOf(terms, newest)!);
    for (const block of foundedBlocks(nodeCrypto, made.at(-1)!.bytes)) {
      const { channel, hash } = channelConfig(nodeCrypto, block);
      if (newest.consortium?.channels.some(({ genesis }) => equalBytes(genesis, hash)))
        await waitForChannel(urlsOf(channel), block);
    }
  }).catch((error) => {
    if (made.length > 0 && made.length < changes.length)
      error.message += `\nThe proposal is in force only in ${enumerate(made.map(({ channel }) => channel))}. If it cannot be finished, propose the same change again, which then leaves these channels out.`;
    throw error;
  });
  return { lines, made };
}

async function waitForChannel(urls: readonly string[], genesis: Uint8Array): Promise<void> {
  const problem = await waitOut(openingTimeoutMs, async () => {
    const chain = await confirmChain(urls, { genesis }).catch(() => undefined);
    const needed = chain && Math.min(chain.config.faultModel.quorum, chain.urls.length);
    if (chain && chain.answers.length >= needed!) return undefined;
    return 'The new channel is listed, but too few orderers have opened it yet. Their logs say why.';
  });
  if (problem !== undefined) throw new Failure('timeout', problem);
}
