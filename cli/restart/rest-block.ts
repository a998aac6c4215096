/** The restart of one channel of a REST network, whose block the administrator signs. */

import { Failure } from '../../base/failure.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { ConsenterEntry } from '../../ledger/config/membership.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain, WaitOptions } from '../../orderer/restart/operator/common-chain.ts';
import { Contact, stepTimeoutMs, thisMachine } from '../../orderer/restart/operator/contact.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import type { SurveyOptions } from '../../orderer/restart/operator/survey-types.ts';
import { dissentersMax } from '../../orderer/restart/restart-plan.ts';
import type { Administration } from '../channel/administration.ts';
import { findAdministrator, loadAdministratorKeys } from '../channel/config-change.ts';
import {
  counterSourceOf,
  isHybrid,
  type NamedCounters,
  nameCounters,
  requireRunningCounter,
  withPresentCounters,
} from '../channel/counters.ts';
import { genesisHashOf } from '../client/anchors.ts';
import { noteChainRead } from '../client/chain-survey.ts';
import { findRoot } from '../client/trusted-root.ts';
import { replaceMember } from '../members/consenter-change.ts';
import { restLine } from './rest-line.ts';
import { SignedRestart } from './signed-restart.ts';

/** An orderer that is left. `url`: the base URL of the channel there. */
export type Survivor = { readonly id: number; readonly url: string };

export type Exclusions = Pick<SurveyOptions, 'lost' | 'acceptedLosses'> &
  Pick<WaitOptions, 'isDryRun'>;

/** `urls`: the base URLs of the channel. `name`: undefined for the first one. */
export async function openChannelRestart(
  { home, adminKey, urls }: Administration,
  name: string | undefined,
  { lost, acceptedLosses, isDryRun }: Exclusions,
): Promise<ChannelRestart> {
  // The retries of clients keep the orderers of a stopped channel busy. So the orderers get as much time for this
  // request as for the later requests for their state.
  const root = await findRoot(urls, stepTimeoutMs.state);
  // A chain restart has its own rules for how many orderers must be left.
  noteChainRead(root);
  const signers = loadAdministratorKeys(adminKey);
  const contacts = urls.map((url) => new Contact(restLine(url, signers[0]!), thisMachine, signers));
  const record = new SignedRestart(home, name);
  const surveyor = new Surveyor(
    { ...thisMachine, root, genesis: genesisHashOf(root), lost, acceptedLosses, record },
    contacts,
  );
  return new ChannelRestart(surveyor, { print: console.error, isDryRun });
}

/** Signs the block after this chain. `members`: new orderers that take the places of lost ones. */
export async function createRestartBlock(
  { adminKey, local }: Administration,
  restart: ChannelRestart,
  chain: CommonChain,
  members: readonly ConsenterEntry[],
  counters?: NamedCounters,
): Promise<Uint8Array> {
  const { config, peers } = chain;
  let next: ChannelConfig = config;
  for (const member of members)
    next = { ...next, ...replaceMember(next, member.id, member) } as ChannelConfig;
  let consenters: readonly ConsenterEntry[] = next.consenters;
  if (isHybrid(config)) {
    const named = await nameCounters(local, config, counters);
    consenters = await withPresentCounters(
      consenters,
      named,
      peers,
      restart.surveyor.options.acceptedLosses,
      dissentersMax(config, peers.length),
    );
  }
  return restart.signBlock(chain, findAdministrator(config, adminKey), {
    consenters,
    writers: next.writers,
  });
}

/**
 * True if the restart block must be handed over as a file: to early versions, or without the role operator. With
 * `hardened` there are no early versions, so all orderers must say so.
 */
export function takesOnlyFiles({ config, peers }: CommonChain): boolean {
  const count = peers.filter(({ state }) => state.challenge === '').length;
  return config.settings.hardened ? count === peers.length : count > 0;
}

/**
 * Restarts a new, empty channel if its block 0 lists too few instances of its counters for a quorum.
 * They have others after a loss of their state, or if a removed channel had the same name.
 */
export async function listInstances(
  administration: Administration,
  config: ChannelConfig,
  joined: readonly Survivor[],
): Promise<void> {
  if (!isHybrid(config)) return;
  const { quorum } = config.faultModel;
  // The readiness checks do not show this: they pass while a counter has not answered yet.
  const reports = await Promise.all(joined.map((orderer) => checkInstance(config, orderer)));
  if (reports.filter((report) => report === 'listed').length >= quorum) return;
  const usable = joined.filter((_, index) => reports[index] !== 'unusable');
  if (usable.length < quorum) {
    const unusable = joined.filter((orderer) => !usable.includes(orderer)).map(({ id }) => id);
    throw new Failure(
      'failed',
      `Channel "${config.channel}" was created, and cannot order: the orderers ${unusable.join(', ')} do not reach the counters that it lists. \`verbatim network status\` shows the cause.`,
    );
  }
  const access = { ...administration, urls: joined.map(({ url }) => url) };
  const restart = await openChannelRestart(access, config.channel, {
    lost: [],
    acceptedLosses: [],
  });
  const end = await restart.surveyor.survey();
  const peers = end.members;
  const chain = { ...end, peers, laggards: [], absent: [] };
  const failure = new Failure(
    'failed',
    `Channel "${config.channel}" was created, and its counters have other instances than it lists. Run \`verbatim network restart\` with a token that has the role operator.`,
  );
  if (chain.height > 1 || takesOnlyFiles(chain)) throw failure;
  const withCounters = peers.filter((peer) => usable.some(({ id }) => id === peer.id));
  await restart.finish(
    chain,
    () => Promise.reject(failure),
    () => createRestartBlock(administration, restart, { ...chain, peers: withCounters }, []),
  );
}

/** Compares the instance of an orderer's counter with the config. It never throws, so that a faulty orderer cannot stop the command. */
async function checkInstance({ consenters }: ChannelConfig, orderer: Survivor) {
  const listed = consenters.find(({ id }) => id === orderer.id)?.counter;
  const running =
    listed &&
    (await requireRunningCounter(counterSourceOf(orderer), listed).catch(() => undefined));
  if (listed === undefined || running === undefined) return 'unusable';
  return equalBytes(running.instance, listed.instance) ? 'listed' : 'other';
}
