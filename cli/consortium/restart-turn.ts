import { equalBytes } from '../../ledger/protobuf.ts';
import type { ChannelRestart } from '../../orderer/restart/operator/channel-restart.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { describePlan } from '../../orderer/restart/operator/losses.ts';
import { prepareChannels } from '../../orderer/restart/operator/procedure.ts';
import type { ChainEnd } from '../../orderer/restart/operator/survey-types.ts';
import type { RestartPlan } from '../../orderer/restart/restart-plan.ts';
import { refusal } from './chains.ts';
import { findSilent } from './restart-member.ts';
import { findStatedBlocks, withStatement } from './restart-parts.ts';
import { type LossNotes, openChannel, type Survivor, stillOrders } from './restart-survivor.ts';
import {
  describeTerms,
  draftBlock,
  isMadeFor,
  nameOrderers,
  type RestartTerms,
  requireConfirmed,
  requireCurrent,
  requireUnexpired,
  type StoppedChain,
} from './restart-terms.ts';

/** Each survivor sees for itself that the channel has stopped, so no file can stop one that orders. */
async function findStopped(
  terms: RestartTerms,
  base: StoppedChain,
  survivor: Survivor,
  isDryRun: boolean,
) {
  const configs = { root: base.root!, known: base.config };
  const { restart, survey, state } = await openChannel(survivor, configs, terms.cards, isDryRun);
  const { channel } = survey.config;
  requireCurrent(terms, base, survey.config);
  if (!hasStated(terms, survey, survivor)) {
    if (!state.hasStopped) requireUnexpired(terms, survivor.clock());
    if (!isMadeFor(base, state))
      throw refusal(
        'it was made without your orderer, or before its last start, so your orderer can never take part in it. Tell the others that it is given up, and make a new one with `verbatim consortium propose restart`',
      );
  }
  const chain = await restart.findChain();
  if (chain === undefined) throw stillOrders(channel, survivor);
  return { restart, chain, folders: [], lost: [] };
}

/** Throws a Failure if the survivor has stated another block in this place: the members' signatures would be split. */
function hasStated(terms: RestartTerms, end: ChainEnd, survivor: Survivor): boolean {
  const record = survivor.recordOf(end.config);
  const stated = record.find(end.tip);
  if (stated === undefined || equalBytes(stated, draftBlock(terms, end)))
    return stated !== undefined;
  throw refusal(
    `your orderer has stopped for an earlier chain restart of ${end.config.channel}. If a member has signed its restart block, finish that one. If it was given up before anyone signed, as when an orderer started again before its turn, remove ${record.file}, and run this command again`,
  );
}

/** Returns the terms with the new statements, and the orderers whose members have the next turn; or why nothing was done. */
export async function takeTurn(terms: RestartTerms, survivor: Survivor, isDryRun = false) {
  const { own, print } = survivor;
  print(describeTerms(terms).join('\n'));
  if (!isDryRun) requireConfirmed(terms);
  const bases = terms.stopped.filter(({ config }) =>
    config.consenters.some(({ id }) => id === own),
  );
  if (bases.length === 0) throw refusal(`its channels do not list your orderer ${own}`);
  const channels = [];
  for (const base of bases) channels.push(await findStopped(terms, base, survivor, isDryRun));
  const plans: { channel: string; plan: RestartPlan }[] = [];
  const onPlan = (chain: CommonChain, plan: RestartPlan) => {
    plans.push({ channel: chain.config.channel, plan });
    return noteLosses(survivor, chain, plan);
  };
  const risks = ['Your orderer votes no more until the chain restart is finished.'];
  const options = { ...survivor, isDryRun, lostOption: '--without', risks, onPlan } as const;
  const prepared = await prepareChannels(options, channels);
  if (typeof prepared === 'string') return prepared;
  let result = terms;
  const awaited: number[] = [];
  for (const [index, { restart, chain }] of prepared.entries()) {
    const base = bases[index]!;
    const { channel } = base.config;
    if (chain === undefined) throw stillOrders(channel, survivor);
    const ownPlans = plans.flatMap((each) => (each.channel === channel ? each.plan : []));
    // A liar can make up blocks without end, and this line shows who does.
    const reporters = nameOrderers(base.config, ownPlans.at(-1)?.reporters ?? []);
    if (reporters) print(`Channel "${channel}": blocks of journals are reported by ${reporters}.`);
    if (chain === 'passed on') {
      awaited.push(...restart.awaited);
      continue;
    }
    const claims = hasStated(terms, chain, survivor) ? repeated : listClaims(channel, ownPlans);
    const losses = [survivor.lossNotesOf(chain.config).read(), claims].filter(Boolean).join('\n');
    const block = await commit(terms, base, survivor, restart, chain);
    const find = () => findStatedBlocks(result, base).find((each) => equalBytes(each.block, block));
    const signer = survivor.signerIn(chain.config);
    if (!find()?.losses.has(own))
      result = withStatement(result, chain, { id: own, signer }, losses);
    awaited.push(...findSilent(result, find()!).filter((id) => !survivor.without.includes(id)));
  }
  return { terms: result, awaited: [...new Set(awaited)] };
}

/** Once a block is remembered, the procedure reads no journals. */
const repeated = 'This statement replaces a missing one. Ask which losses that one has named.';

async function noteLosses(survivor: Survivor, { config }: CommonChain, plan: RestartPlan) {
  const notes = survivor.lossNotesOf(config);
  const lines = describePlan(config.channel, { ...plan, kept: [], disregarded: [] }, false);
  await noteLoss(notes, lines.join('\n'));
  // Those may take part again in a later turn, and then the signers need no --without.
  const omitted = nameOrderers(config, survivor.without);
  if (omitted && plan.kept.length > 0)
    await noteLoss(
      notes,
      `Blocks were kept without the journal of ${omitted}, which may have had others.`,
    );
}

/** The losses that orderers have claimed without evidence. */
function listClaims(channel: string, plans: readonly RestartPlan[]): string {
  const texts = plans.map((plan) =>
    describePlan(channel, { ...plan, kept: [], losses: [] }, false).join('\n'),
  );
  return [...new Set(texts)].filter(Boolean).join('\n');
}

/** With the statement, the members can sign the block at any time. So it is announced and remembered first. */
async function commit(
  terms: RestartTerms,
  base: StoppedChain,
  survivor: Survivor,
  restart: ChannelRestart,
  chain: CommonChain,
): Promise<Uint8Array> {
  requireCurrent(terms, base, chain.config);
  const block = draftBlock(terms, chain);
  const { state } = chain.peers.find(({ id }) => id === survivor.own)!;
  if (isMadeFor(base, state)) await restart.announce(chain, block);
  await survivor.recordOf(chain.config).remember(block);
  return block;
}

/** Signers are shown less than this. */
const charactersMax = 1 << 16;

async function noteLoss(notes: LossNotes, text: string): Promise<void> {
  const earlier = notes.read();
  if (!earlier.includes(text))
    await notes.write([earlier, text].filter(Boolean).join('\n').slice(0, charactersMax));
}
