/** Puts an approved proposal in force. Only a certified config counts as success, and no answer of an orderer. */
import { randomBytes } from 'node:crypto';
import { Failure } from '../../base/failure.ts';
import { sleep } from '../../base/waits.ts';
import { Client } from '../../client/client.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import { isRejection } from '../../client/request.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { foundedBlocks } from '../../ledger/consortium/history.ts';
import { memberUpdate } from '../../ledger/consortium/member-update.ts';
import { configAfter } from '../../ledger/consortium/next-config.ts';
import { partFor } from '../../ledger/consortium/terms.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { validateUpdate } from '../../ledger/updates/update.ts';
import { encodeAnchor } from '../../ledger/verify/anchor.ts';
import { waitUntilActive } from '../channel/config-change.ts';
import { confirmChain, surveyChain } from '../client/chain-survey.ts';
import { findProblem, networkUrls } from '../client/connection.ts';
import { findResponders } from '../client/responders.ts';
import { findOwnCard } from '../network/card-file.ts';
import { channelUrl, networkHome } from '../network/home.ts';
import { Progress, waitOut } from '../terminal/progress.ts';
import { type Chain, followChains, refusal } from './chains.ts';
import type { Proposal } from './proposal-file.ts';
import { findConfigOf, type Review, requireApproved, reviewOn } from './review.ts';
import type { Effect } from './wording.ts';

const changeTimeoutMs = 60_000;
/** The time that one orderer gets for an update, before the next one gets another. */
const attemptMs = 5_000;
const retryPauseMs = 200;
/** Rejections after which a new envelope can succeed. */
const passingCodes = ['config-outdated', 'identity-conflict', 'restart-too-soon'];

/** It checks all channels before it changes one, and skips those that have the change. `made`: the new config of each. */
export async function applyProposal(
  proposal: Proposal,
  givenUrls?: readonly string[],
  anchorFiles?: readonly string[],
): Promise<Review & { readonly made: readonly VerifiedConfig[] }> {
  const known = followChains(proposal, anchorFiles);
  if (known.length === 0)
    throw new Failure(
      'usage',
      'The proposal founds a network. Each member runs `verbatim consortium join` with it on its server.',
    );
  const urls = givenUrls ?? networkUrls();
  const urlsOf = (name: string) =>
    urls.map((url) => channelUrl(url, name === known[0]!.config.channel ? undefined : name));
  const chains: Chain[] = [];
  for (const chain of known) {
    const genesis = encodeAnchor(chain.config);
    const { config } = await confirmChain(urlsOf(chain.config.channel), { genesis });
    chains.push({ ...chain, config });
  }
  const review = reviewOn(proposal, chains);
  requireApproved(review);
  for (const effect of review.effects) await requireVoters(urlsOf(effect.part.channel), effect);
  const { terms, configs } = review;
  const made: VerifiedConfig[] = [];
  // The first channel comes last, because a change there may end the access to the others.
  for (const before of configs.filter(({ channel }) => partFor(terms, channel)).reverse()) {
    const after = await submitUpdate(
      urlsOf(before.channel),
      encodeAnchor(before),
      async (config) => {
        const next = configAfter(nodeCrypto, config, terms);
        if (next.kind !== 'rejected') {
          const options = { timestampMs: Date.now(), nonce: randomBytes(24) };
          return memberUpdate(nodeCrypto, config, terms, proposal.approvals, options);
        }
        if (findConfigOf(terms, config) === undefined) throw refusal(next.why);
        return undefined;
      },
    );
    made.push(findConfigOf(terms, after)!);
    for (const block of foundedBlocks(nodeCrypto, made.at(-1)!.bytes)) {
      const { channel, hash } = channelConfig(nodeCrypto, block);
      if (after.consortium?.channels.some(({ genesis }) => equalBytes(genesis, hash)))
        await waitForChannel(urlsOf(channel), block);
    }
  }
  return { ...review, made };
}

/** Throws a Failure if a change of the orderers would leave no running quorum, which only a restart could mend. */
async function requireVoters(urls: readonly string[], { part, chain, after, isInForce }: Effect) {
  if (chain === undefined || isInForce || part.kind === 'own') return;
  const { config } = chain;
  const staying = after.consenters.filter(({ identity }) =>
    config.consenters.some((old) => old.identity === identity),
  );
  if (staying.length === Math.max(config.consenters.length, after.consenters.length)) return;
  const ownKey = findOwnCard(networkHome())?.ordererKey;
  const problem = await waitOut(attemptMs, async () => {
    const responders = await findResponders(urls, config);
    const absent = after.consenters.filter((each) =>
      staying.includes(each)
        ? !responders.some(({ id }) => id === each.id)
        : each.identity !== ownKey,
    );
    const { n, quorum } = after.faultModel;
    if (n - absent.length >= quorum) return undefined;
    return `Nothing was changed: the channel ${part.channel} would need ${quorum} of ${n} orderers, and ${absent.map(({ id }) => id).join(', ')} do not respond. Start them. A new orderer applies the proposal itself, with \`verbatim consortium join\`.`;
  });
  if (problem !== undefined) throw new Failure('failed', problem);
}

async function waitForChannel(urls: readonly string[], genesis: Uint8Array): Promise<void> {
  const problem = await waitOut(changeTimeoutMs, async () => {
    const chain = await confirmChain(urls, { genesis }).catch(() => undefined);
    const needed = chain && Math.min(chain.config.faultModel.quorum, chain.urls.length);
    if (chain && chain.answers.length >= needed!) return undefined;
    return 'The new channel is listed, but too few orderers have opened it yet. Their logs say why.';
  });
  if (problem !== undefined) throw new Failure('timeout', problem);
}

/**
 * Submits what `create` makes of the config in force, until it makes nothing, and returns that config. A faulty member
 * can void an envelope by a new epoch, hold it back, or lie about it. So each attempt has a new one, for the next orderer.
 */
export async function submitUpdate(
  urls: readonly string[],
  root: Uint8Array,
  create: (config: VerifiedConfig) => Promise<Uint8Array | undefined>,
): Promise<VerifiedConfig> {
  let chain = await confirmChain(urls, { genesis: root });
  const genesis = encodeAnchor(chain.config);
  const rejecting = new Set<string>();
  const progress = new Progress(changeTimeoutMs);
  for (let turn = 0; ; turn++) {
    const { config, answers } = chain;
    const envelope = await create(config);
    if (envelope === undefined) return waitUntilActive(chain, config.block).then(() => config);
    if (progress.hasTimedOut)
      throw new Failure(
        'timeout',
        `The change of the channel ${config.channel} is not ordered yet, and may still take effect. \`verbatim status\` shows whether a quorum is running. Run the same command again to finish it.`,
      );
    progress.showStandstill(`Waiting until the channel ${config.channel} orders the change.`);
    const verdict = validateUpdate(nodeCrypto, config.bytes, envelope, Date.now());
    if (verdict.kind === 'rejected' && !passingCodes.includes(verdict.code))
      throw refusal(verdict.why);
    const url = chain.urls[turn % chain.urls.length]!;
    const problem = await new Client({ orderers: [url], retryMs: 0 })
      .submit(envelope, { signal: AbortSignal.timeout(attemptMs) })
      .then(() => undefined, findProblem);
    const isMember = answers.some(({ id, source }) => id !== undefined && source.url === url);
    if (isMember && isRejection(problem) && !passingCodes.includes(problem.code)) {
      if (rejecting.add(url).size >= config.faultModel.quorum) throw problem;
    }
    if (problem !== undefined || turn > 0) await sleep(retryPauseMs);
    // A member that has removed itself may read only its own orderer. A quorum has certified what that one shows.
    chain = await confirmChain(chain.urls, { genesis })
      .catch((error) =>
        config.consortium ? surveyChain(chain.urls, genesis) : Promise.reject(error),
      )
      .catch(() => chain);
  }
}
