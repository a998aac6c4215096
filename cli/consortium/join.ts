/**
 * Makes this machine run the orderer that a proposal lists with one of its keys. Each step does nothing if it was done
 * before, so an interrupted command is finished by running it again.
 */

import { refusedAddressCode } from '../../base/address-guard.ts';
import { Failure } from '../../base/failure.ts';
import { descendsFrom, rootOf, type VerifiedConfig } from '../../client/light/configs.ts';
import { isAccessDenied } from '../../client/transport/request.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { foundingBlock } from '../../ledger/consortium/founding.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { formatIntroduction, introductionFile } from '../../orderer/files/introduction.ts';
import type { OrdererConfig } from '../../orderer/settings/config.ts';
import { inEach } from '../channel/config-change.ts';
import { findOwnAnchor, saveOwnAnchor, trustedBytes } from '../client/anchors.ts';
import { otherUrls } from '../client/connection.ts';
import { useOrdererKey } from '../client/credentials.ts';
import { hasKey, useNextKey, writeDurably } from '../machine/durable-files.ts';
import { listOrdererFolders, ownApiUrl, readFolderConfig } from '../machine/orderer-folder.ts';
import { fetchTip, restChain } from '../members/consenter-change.ts';
import { type Copying, waitForCopy } from '../members/procedure.ts';
import { findOwnCard } from '../network/card-file.ts';
import { requireSameClock } from '../network/health.ts';
import { channelUrls, nextKeyFile, ordererKeyFile } from '../network/home.ts';
import { waitForState } from '../supervisor/orderer-state.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { applyProposal, checkProposal } from './apply.ts';
import { refusal } from './chains.ts';
import {
  holdsKeyOf,
  installOrderer,
  newCardAdvice,
  newOrdererFolder,
  type OwnPart,
  ownSettings,
} from './install.ts';
import {
  adoptAddresses,
  fetchOwnState,
  forgetOwner,
  provideCredentials,
  runOrderer,
} from './own-orderer.ts';
import type { Proposal } from './proposal-file.ts';
import { restartedConfigs } from './restart.ts';
import { loopbackRule, requireApproved, reviewProposal, validApprovals } from './review.ts';
import { requireServicePossible } from './service.ts';
import { askConsent } from './wording.ts';

export type JoinFlags = {
  readonly service?: boolean | undefined;
  /** False if only the files are written. */
  readonly start?: boolean | undefined;
  readonly anchor?: readonly string[] | undefined;
  /** True if an owner's network is joined without a question. */
  readonly yes?: boolean | undefined;
};

/** The configs of all channels, if an interrupted command has put its change in force in each. */
export type Listing = { readonly kind: 'listing'; readonly configs: readonly VerifiedConfig[] };

type Plan = {
  /** The newest known config of each channel, beginning with the first one. */
  readonly configs: readonly VerifiedConfig[];
  /** The config of the first channel that lists the orderer, now or after the change. */
  readonly target: NextConfig;
  /** What this command must put in force. A founding or a restart needs no update. */
  readonly change?: Proposal;
};

/** Without a proposal, it runs the orderer that the anchor of this machine lists. Returns the sentence for the operator. */
export async function joinNetwork(
  home: string,
  proposal: Proposal | Listing | undefined,
  flags: JoinFlags,
): Promise<string> {
  const { service = false, start = true } = flags;
  if (service) requireServicePossible(home);
  const { configs, target, change } = await makePlan(home, proposal, flags);
  const { id, part, keyFolder } = findSeat(home, target);
  const first = configs[0]!;
  const introduction = { urls: otherUrls(first, id), ...(change && { proposal: change }) };
  const others = Object.values(introduction.urls);
  const isNewcomer = !isListedIn(first, keyFolder);
  if (isNewcomer && change && start) {
    useOrdererKey(ordererKeyFile(keyFolder), part.addresses.api, introduction);
    await requireSameClock(others, first);
    // The installation stops an earlier orderer of this machine.
    const isReplacing = listOrdererFolders(home).some((each) => isListedIn(first, each));
    await checkProposal(change, others, flags.anchor, isReplacing ? id : undefined).catch(
      explainDenial(
        'the proposal is outdated and must be made again, or it is so large that a member must `apply` it first',
      ),
    );
  }

  const roots = configs.map(trustedBytes);
  const folder = await installOrderer(home, { card: part, settings: ownSettings(part, id), roots });
  for (const config of configs) await saveOwnAnchor(newestOf(home, config), home);
  await writeDurably(introductionFile(folder), formatIntroduction(introduction));
  // A listed orderer keeps its addresses until the change is ordered, which may need its vote.
  if (isNewcomer) await adoptAddresses(folder, part);
  await provideCredentials(folder, part);
  if (!start) return `Orderer ${id} is installed in ${folder}.`;

  if (isNewcomer) await waitForCopies(await runOrderer(folder, service), configs, others);
  if (change) {
    const { made } = await applyProposal(change, [...others, ownApiUrl(readFolderConfig(folder))]);
    // A later `join` without a proposal takes the key and the addresses of the orderer from this anchor.
    for (const config of made) await saveOwnAnchor(newestOf(home, config), home);
  }
  if (hasKey(nextKeyFile(folder), part.ordererKey)) await useNextKey(ordererKeyFile(folder));
  if (target.consortium) await forgetOwner(folder);
  await adoptAddresses(folder, part);
  await provideCredentials(folder, part);
  const own = await runOrderer(folder, service);
  await requireSameClock(others, first).catch(({ message }) => console.error(message));
  const orderer = `Orderer ${id} of ${part.name}`;
  if (change === undefined && proposal?.kind !== 'listing')
    return `${orderer} runs at ${part.addresses.api}. The network orders while ${target.faultModel.quorum} of its ${target.faultModel.n} orderers run; see \`verbatim status\`.`;
  const advice = `It is in the channel. Check that the others reach it at ${part.addresses.transport}.`;
  for (const { channel } of configs) {
    // An orderer that cannot vote still gets blocks, so these are no progress towards being ready.
    const name = channel === first.channel ? undefined : channel;
    await waitForState(
      id,
      async () => ({ ...(await fetchOwnState(own, name)), height: undefined }),
      { advice },
    );
  }
  return `${orderer} is ready at ${part.addresses.api}.`;
}

async function makePlan(
  home: string,
  proposal: Proposal | Listing | undefined,
  { anchor: anchorFiles, yes = false }: JoinFlags,
): Promise<Plan> {
  const planFor = (known: readonly VerifiedConfig[]): Plan => {
    const configs = known.map((config) => newestOf(home, config));
    return { configs, target: configs[0]! };
  };
  if (proposal === undefined) {
    const own = listOrdererFolders(home).length > 0 && findOwnAnchor(undefined, home);
    if (own) return planFor([own]);
    throw new Failure('usage', `${home} has no orderer yet. Name the file of a proposal.`);
  }
  if (proposal.kind === 'listing') return planFor(proposal.configs);
  if (proposal.kind === 'restart') return planFor(restartedConfigs(proposal, anchorFiles));
  const review = reviewProposal(proposal, anchorFiles);
  requireApproved(review);
  const { configs, effects, terms } = review;
  console.error(review.lines.join('\n'));
  if (configs.length === 0) return planFor([rootOf(nodeCrypto, foundingBlock(nodeCrypto, terms))]);
  const open = effects.find(({ chain, isInForce }) => chain?.config === configs[0] && !isInForce);
  // Invalid approvals could make the proposal too large to be shown to the orderers.
  const approvals = validApprovals(review);
  const target = open?.after ?? configs[0]!;
  if (review.chains[0]!.root === undefined) await requireOwnConsent(home, target, approvals, yes);
  return { configs, target, change: { ...proposal, approvals } };
}

/**
 * Anyone can make up a chain that lists this orderer. Without an anchor, only the member's approval vouches for the
 * chain. An owner's network takes no approval from a member, so there the operator is asked.
 */
async function requireOwnConsent(
  home: string,
  target: NextConfig,
  valid: Proposal['approvals'],
  isConfirmed: boolean,
): Promise<void> {
  const card = findOwnCard(home);
  if (card === undefined || valid.some(({ key }) => key === card.memberKey)) return;
  if (target.consortium !== undefined)
    throw refusal(`${card.name} has not approved it, and no trust anchor proves its chain`);
  console.error(
    'This network has an owner, and is no consortium. Anyone can make up such a network, so compare the id of the proposal with its owner.',
  );
  if (
    !(await askConsent(
      "Run an orderer in this owner's network?",
      isConfirmed,
      'Nothing was installed',
    ))
  )
    throw new Failure('failed', 'Nothing was installed.');
}

/** A file that is used again must not undo what has happened since. */
function newestOf(home: string, config: VerifiedConfig): VerifiedConfig {
  const own = findOwnAnchor(config.channel, home);
  return own && descendsFrom(own, config) ? own : config;
}

export const isListedIn = ({ consenters }: NextConfig, folder: string): boolean =>
  consenters.some(({ identity }) => holdsKeyOf(folder, identity));

/** The consenter whose key this machine has, and the folder with that key. */
function findSeat(home: string, target: NextConfig) {
  const card = findOwnCard(home);
  if (card === undefined)
    throw new Failure(
      'configuration',
      `There is no card in ${home}. Run this command where \`verbatim consortium card\` has run, as the same user.`,
    );
  for (const keyFolder of [newOrdererFolder(home), ...listOrdererFolders(home)]) {
    for (const { id, identity: ordererKey, addresses } of target.consenters) {
      if (addresses === undefined || !holdsKeyOf(keyFolder, ordererKey)) continue;
      const part: OwnPart = { name: card.name, ordererKey, addresses };
      return { id, part, keyFolder };
    }
  }
  throw new Failure(
    'rejected',
    `Nothing was started: no orderer of the channel ${target.channel} would have a key of ${home}. The proposal must have the card that was made there. If the members have removed or replaced this orderer, ${newCardAdvice}.`,
  );
}

/** For the error of a request with a key that no config lists yet. */
export const explainDenial =
  (cause: string) =>
  (error: unknown): never => {
    const errors: Error[] = error instanceof AggregateError ? error.errors : [error];
    if (errors.some(isAccessDenied))
      throw new Failure('rejected', `The orderers do not let this machine read: ${cause}.`);
    if (!errors.some(({ cause }) => errorCode(cause) === refusedAddressCode)) throw error;
    throw new Failure(
      'unreachable',
      `This machine does not connect to the orderers. ${loopbackRule}.`,
    );
  };

/** The orderer copies all chains first, so that it can vote as soon as a config lists it. */
function waitForCopies(
  own: OrdererConfig,
  configs: readonly VerifiedConfig[],
  others: readonly string[],
) {
  const chains = configs.map((config) => {
    const name = config === configs[0] ? undefined : config.channel;
    return restChain(name, channelUrls(others, name), { genesis: trustedBytes(config) });
  });
  const copying: Copying<OrdererConfig> = {
    id: own.id,
    fetchState: fetchOwnState,
    fetchTip: (_, name) => fetchTip(ownApiUrl(own), name),
    setAside: async () => `${newCardAdvice}, for a new proposal.`,
  };
  return inEach(chains, (chain) => waitForCopy(copying, own, chain));
}
