/** Shows a proposal to a member, and signs it. It needs no network, and asks no orderer but that of this machine. */

import { existsSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { rootOf } from '../../client/light/configs.ts';
import { approvalBytes } from '../../ledger/consortium/approvals.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import { cardsOf } from '../../ledger/consortium/channel-terms.ts';
import { describeKey } from '../../ledger/consortium/describe-change.ts';
import { foundingBlock } from '../../ledger/consortium/founding.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { findOwnAnchor, genesisOf, saveOwnAnchor, trustedBytes } from '../client/anchors.ts';
import { surveyChain } from '../client/chain-survey.ts';
import { findInstalledConfig, listOrdererFolders, ownApiUrl } from '../machine/orderer-folder.ts';
import { findOwnCard, readCard } from '../network/card-file.ts';
import { channelUrl, genesisFile, networkHome } from '../network/home.ts';
import { enumerate } from '../terminal/output.ts';
import { type Chain, followChains, refusal } from './chains.ts';
import { holdsKeyOf, isInstalledAs, newCardAdvice } from './install.ts';
import { type Proposal, writeProposal } from './proposal-file.ts';
import {
  describeApprovals,
  findLack,
  type Review,
  requireUsable,
  reviewOn,
  validApprovals,
} from './review.ts';
import { openSigners, type SignerFlags } from './signer.ts';
import { askConsent } from './wording.ts';

export type ApproveFlags = SignerFlags & {
  readonly anchor?: readonly string[] | undefined;
  readonly card?: string | undefined;
  readonly yes?: boolean | undefined;
};

/** Writes the proposal to `file`, with the new approval and without invalid ones. */
export async function approveChange(proposal: Proposal, file: string, flags: ApproveFlags) {
  const review = reviewOn(proposal, await withOwnConfigs(followChains(proposal, flags.anchor)));
  console.log(review.lines.join('\n'));
  if (review.tallies.length === 0) return console.log('The proposal is in force already.');
  const signers = findOwnParties(review, flags).filter(({ hasApproved }) => !hasApproved);
  const approvals = validApprovals(review);
  if (signers.length > 0) {
    const notes = [
      ...signers.flatMap(({ key }) => checkCards(review, key, flags.card)),
      ...describeTrust(review),
      describeApprovals(review),
    ];
    requireInstallable(requireUsable(review));
    await confirmSigning(notes, enumerate(signers.map(({ name }) => name)), flags.yes);
    for (const { key, sign } of signers)
      approvals.push({ key, signature: await sign(approvalBytes(review.terms)) });
    if (flags.anchor === undefined) await keepAnchors(review);
  }
  const signed = { ...proposal, approvals };
  await writeProposal(file, signed);
  const result = reviewOn(signed, review.chains);
  console.log(`${file} has your approval. ${describeApprovals(result)}`);
  if (findLack(result) === undefined) console.log(describeNextStep(result));
}

/**
 * Only a newer config shows that another proposal has come first, so that a round of signatures would be in vain. The
 * orderer of this machine is asked for it, if there is one and it answers.
 */
async function withOwnConfigs(chains: readonly Chain[]): Promise<readonly Chain[]> {
  const installed = attempt(() => findInstalledConfig(networkHome()));
  if (installed === undefined) return chains;
  const advanced: Chain[] = [];
  for (const chain of chains) {
    const url = channelUrl(ownApiUrl(installed), chain.config.channel);
    const survey = await surveyChain([url], trustedBytes(chain.config)).catch(() => undefined);
    // An orderer that hangs must not delay the command once for each channel.
    if (survey === undefined) break;
    advanced.push({ ...chain, config: survey.config });
  }
  return [...advanced, ...chains.slice(advanced.length)];
}

function findOwnParties({ tallies, chains }: Review, flags: SignerFlags) {
  const parties = tallies.flatMap((tally) => tally.parties);
  const signers = openSigners(flags);
  const own = signers.flatMap(({ publicKeyPem, sign }) => {
    const party = parties.find(({ key }) => key === publicKeyPem);
    return party ? { ...party, sign } : [];
  });
  if (own.length === 0)
    throw new Failure(
      'rejected',
      `Nothing was signed: the key ${describeKey(signers[0]!.publicKeyPem)} has no say in this proposal. Only those of ${enumerate(parties.map(({ name }) => name))} have.`,
    );
  if (chains[0]?.root !== undefined || !own.some(({ isVoter }) => isVoter)) return own;
  throw new Failure(
    'configuration',
    `Nothing was signed: ${networkHome()} has no trust anchor from which to verify the proposal. Run \`verbatim get anchor\` on your own server, and name its result with --anchor.`,
  );
}

function checkCards({ terms }: Review, key: string, cardFile: string | undefined): string[] {
  const warnings = checkOwnCards(terms.channels.flatMap(cardsOf), key, cardFile);
  return terms.channels[0]?.kind === 'own' && warnings.length > 0
    ? ['Whoever has made this proposal will run your orderer. Sign only if you have made it.']
    : warnings;
}

/** Only this server knows that the key of its card belongs to an orderer of another network. */
function requireInstallable({ effects, chains, terms }: Review): void {
  const home = networkHome();
  const card = findOwnCard(home);
  if (
    card === undefined ||
    !listOrdererFolders(home).some((folder) => holdsKeyOf(folder, card.ordererKey))
  )
    return;
  const listing = effects.find(({ part }) =>
    cardsOf(part).some(({ ordererKey }) => ordererKey === card.ordererKey),
  );
  const id = listing?.after.consenters.find(({ identity }) => identity === card.ordererKey)?.id;
  if (id === undefined) return;
  const { hash } = chains[0]
    ? genesisOf(chains[0].config)
    : rootOf(nodeCrypto, foundingBlock(nodeCrypto, terms));
  if (!isInstalledAs(home, card, id, hash))
    throw refusal(
      `your card has the key of the orderer in ${home}, which has another number or chain. ${newCardAdvice}`,
    );
}

/**
 * Anyone can make a card with the name and the public key of a member, and would then run its orderer. Throws a Failure
 * if a card with this key is not the member's own. Returns a warning if this machine does not know that one.
 */
export function checkOwnCards(cards: readonly Card[], memberKey: string, cardFile?: string) {
  const named = cards.filter((card) => card.memberKey === memberKey);
  if (named.length === 0) return [];
  const own = cardFile === undefined ? findOwnCard() : readCard(cardFile);
  if (own === undefined)
    return [
      'It has a card in your name, which anyone can make. Compare the key of your orderer, or name your card with --card.',
    ];
  if (named.every(({ bytes }) => equalBytes(bytes, own.bytes))) return [];
  throw refusal(
    `its card of ${named[0]!.name} is not the one in ${cardFile ?? networkHome()}. If you have made it on another machine, name that card with --card`,
  );
}

const hasJoined = (): boolean => existsSync(genesisFile(networkHome()));

function describeTrust({ chains, terms, tallies }: Review): string[] {
  // The proposer may have made a new key itself, under any name.
  const hasNewKey = tallies.some(({ parties }) => parties.some(({ isVoter }) => !isVoter));
  if (chains[0]?.root?.consortium !== undefined && !hasNewKey) return [];
  const own = chains.length === 0 && findOwnAnchor(terms.channels[0]!.channel);
  const isReplaced =
    own && !hasJoined() && !equalBytes(genesisOf(own).bytes, foundingBlock(nodeCrypto, terms));
  return [
    ...(isReplaced
      ? [`Its block 0 replaces the trust anchor of another network in ${networkHome()}.`]
      : []),
    'Compare the id of the proposal with each other party first, such as by telephone.',
  ];
}

/** With these, a machine that is always offline verifies the next proposal. A server learns its anchors from the orderers. */
async function keepAnchors({ chains, terms }: Review): Promise<void> {
  if (hasJoined()) return;
  if (chains.length === 0)
    await saveOwnAnchor(rootOf(nodeCrypto, foundingBlock(nodeCrypto, terms)));
  for (const { config, root } of chains) {
    const own = findOwnAnchor(config.channel);
    // A former owner can sign any successor of its anchor, and another network may have a channel of this name.
    if (own ? own.consortium && own.history === root?.history : chains[0]!.root === undefined)
      await saveOwnAnchor(config);
  }
}

/** Prints the lines. Throws a Failure unless the person agrees. */
export async function confirmSigning(lines: readonly string[], name: string, isConfirmed = false) {
  console.log(lines.join('\n'));
  if (!(await askConsent(`Sign as ${name}?`, isConfirmed, 'Nothing was signed')))
    throw new Failure('failed', 'Nothing was signed.');
}

function describeNextStep({ effects }: Review): string {
  const joining = effects.flatMap(({ part, before }) =>
    cardsOf(part).filter(
      ({ ordererKey }) =>
        part.kind === 'own' || !before?.consenters.some(({ identity }) => identity === ordererKey),
    ),
  );
  return joining.length > 0
    ? `Next, run \`verbatim consortium join\` with this file on the server of ${enumerate(joining.map(({ name }) => name))}.`
    : "Next, run `verbatim consortium apply` with this file on any member's server.";
}
