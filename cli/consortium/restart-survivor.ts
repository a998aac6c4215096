/** How a member whose orderer is left reaches the orderers in a restart. It has no I/O of its own, so the simulator runs it, too. */

import { Failure } from '../../base/failure.ts';
import { toHex } from '../../base/text.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import { parseBlock } from '../../ledger/block.ts';
import type { Card } from '../../ledger/consortium/card.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import type { AcceptedLosses } from '../../orderer/restart/choose-blocks.ts';
import { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { Contact, Machine } from '../../orderer/restart/operator/contact.ts';
import { Surveyor } from '../../orderer/restart/operator/survey.ts';
import type { ChannelSurvey, SignedRecord } from '../../orderer/restart/operator/survey-types.ts';
import { textOf } from '../../orderer/restart/restart-plan.ts';
import type { Step } from '../../orderer/restart/steps.ts';
import { genesisHashOf } from '../client/anchors.ts';
import { enumerate } from '../terminal/output.ts';
import { isMadeFor, lostIn, nameOrderers, type StoppedChain } from './restart-terms.ts';

export type Survivor = Machine & {
  /** The number of the own orderer. */
  readonly own: number;
  /** Orderers that are left out, and keep their seats. */
  readonly without: readonly number[];
  readonly acceptedLosses: AcceptedLosses;
  /** The own orderer comes first. */
  contactsIn(config: VerifiedConfig, except: readonly number[]): Contact[];
  signerIn(config: VerifiedConfig): Signer;
  /** The restart block that this survivor has stated, and that the members may have signed since. */
  recordOf(config: VerifiedConfig): SignedRecord;
  lossNotesOf(config: VerifiedConfig): LossNotes;
  print(text: string): void;
  confirm(): Promise<boolean>;
};

/**
 * The losses that a survivor has accepted since the last chain restart. Once a kept block has taken the place of
 * another, no journal reports that one. The statement comes turns later, and perhaps in another proposal.
 */
export type LossNotes = {
  read(): string;
  write(text: string): Promise<void>;
  forget(): Promise<void>;
};

const listProblems = ({ problems }: ChannelSurvey): string =>
  problems.map((line) => `\n  ${line}`).join('');

/** `known` has the addresses. The orderers must show a chain that has `root`. */
export async function openChannel(
  survivor: Survivor,
  { root, known }: Record<'root' | 'known', VerifiedConfig>,
  cards: readonly Card[],
  isDryRun: boolean,
) {
  const { own, print } = survivor;
  const lost = [...lostIn(known, cards), ...survivor.without];
  if (lost.includes(own))
    throw new Failure('usage', `Orderer ${own} is on this machine, and is named as lost.`);
  const [genesis, record] = [genesisHashOf(root), survivor.recordOf(root)];
  const options = { ...survivor, root, genesis, lost, record };
  const surveyor = new Surveyor(options, survivor.contactsIn(known, lost));
  const survey = await surveyor.survey();
  const state = survey.members.find(({ id }) => id === own)?.state;
  if (state === undefined)
    throw new Failure(
      'unreachable',
      `Your orderer ${own} does not answer as a member of ${root.channel}. Start it, and use a token with the role operator.${listProblems(survey)}`,
    );
  if (survey.holders.length === 0)
    throw new Failure(
      'unverified',
      `No orderer shows config block ${root.block} of ${root.channel}, which your trust anchor has. If that is lost for good, name an earlier trust anchor with --anchor.`,
    );
  return { restart: new ChannelRestart(surveyor, { print, isDryRun }), survey, state };
}

/**
 * `--without` does not make a channel count as stopped, or a faulty member could talk another one into stopping an
 * orderer that the channel needs.
 */
export function stillOrders(channel: string, { without }: Survivor): Failure {
  const advice = ` If it orders only with the vote of orderer ${without.join(' or ')}, which blocks every change, each other member first closes the port of the protocol to that orderer.`;
  return new Failure(
    'failed',
    `A quorum of the orderers votes in ${channel}, so no chain restart is needed.${without.length > 0 ? advice : ''}`,
  );
}

/**
 * Changes nothing. `findRoot` gives the anchor of a further channel. After an interrupted conversion, some channels still
 * have an owner, and are left out. If the first one is among them, it lists no others, and `joined` counts.
 */
export async function surveyChannels(
  survivor: Survivor,
  first: VerifiedConfig,
  findRoot: (channel: string) => VerifiedConfig,
  cards: readonly Card[],
  joined: readonly string[] = [],
) {
  const stopped: ChannelSurvey[] = [];
  const survey = async (root: VerifiedConfig, known = root): Promise<VerifiedConfig> => {
    const { restart, survey: found } = await openChannel(survivor, { root, known }, cards, true);
    // A later config may have further members, or other addresses.
    if (found.config.block > known.block) return survey(root, found.config);
    if (!found.config.consortium) return found.config;
    const chain = await restart.findChain();
    if (chain === undefined) return found.config;
    if (chain.missing.length > 0)
      throw new Failure(
        'unreachable',
        `No proposal was made: in ${root.channel} no answer comes from ${nameOrderers(chain.config, chain.missing)}. Have that orderer started, or name a new card of its member. If the member takes no part, add --without ${chain.missing.join(' ')}.${listProblems(chain)}`,
      );
    stopped.push(chain);
    return chain.config;
  };
  const configs = [await survey(first)];
  for (const name of configs[0]!.consortium?.channels.map(({ name }) => name) ?? joined)
    configs.push(await survey(findRoot(name)));
  const owned = enumerate(
    configs.flatMap(({ consortium, channel }) => (consortium ? [] : channel)),
  );
  if (owned) {
    const note = `The chain restart of ${owned} is left to the owner, who runs \`verbatim network restart\`.`;
    if (stopped.length === 0) throw new Failure('usage', note);
    // A new orderer must be listed in all channels, and the members cannot list it in those.
    if (cards.length > 0)
      throw new Failure(
        'usage',
        `${note} Until the conversion is finished, no orderer can be replaced: restore the lost ones from backups, and name no cards.`,
      );
    survivor.print(note);
  }
  if (stopped.length === 0) throw stillOrders('each channel', survivor);
  return { configs, stopped };
}

/** Gives the signed block of `config` to the own orderer. One that was left out and lags is told to copy the chain. */
export async function storeBlock(base: StoppedChain, config: VerifiedConfig, survivor: Survivor) {
  const contact = survivor.contactsIn(config, [])[0]!;
  const ask = async (step: Step) => {
    const { why, state } = await contact.ask(step);
    if (why === undefined) return state!;
    throw new Failure(
      'rejected',
      `Your orderer has not stored the restart block of ${config.channel}: ${textOf(why)}.`,
    );
  };
  const [state, blocks] = [await ask({ kind: 'state' }), [config.bytes]];
  contact.bind(state);
  if (state.height < config.block) {
    await ask({ kind: 'follow', number: config.block, tip: toHex(config.hash) });
  } else {
    // This fails if another orderer has delivered the block meanwhile.
    if (isMadeFor(base, state)) await contact.ask({ kind: 'announce', blocks });
    else if (state.height === config.block)
      survivor.print(
        `Your orderer has started again since the proposal, so it votes in ${config.channel} only after a quorum of others has begun a new epoch. If too few of them vote, finish this chain restart, and then propose another one.`,
      );
    await ask({ kind: 'append', blocks });
  }
  // The file may be that of an earlier restart, and the record that of one which is under way.
  const record = survivor.recordOf(config);
  if (record.find(toHex(parseBlock(config.bytes)!.header.previousHash))) await record.forget();
  await survivor.lossNotesOf(base.shown).forget();
}
