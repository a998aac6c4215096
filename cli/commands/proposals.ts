/** `verbatim consortium propose`, `approve` and `apply`: the changes on which the members of a network agree. */
import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import type { ChannelTerms } from '../../ledger/consortium/terms.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import { findQuorumProblem, restVoters } from '../channel/quorum-check.ts';
import { findFingerprint, withoutKey, withWriter } from '../channel/writers.ts';
import { networkUrls } from '../client/connection.ts';
import { applyProposal } from '../consortium/apply.ts';
import { approveChange } from '../consortium/approve.ts';
import * as changes from '../consortium/changes.ts';
import { dayMs, draftChange, fetchConfigs, validDaysDefault } from '../consortium/draft.ts';
import { formatProposal, type Proposal, readProposal } from '../consortium/proposal-file.ts';
import { applyRestart, approveRestart, proposeRestart, runRestart } from '../consortium/restart.ts';
import { describeApprovals, requireUsable, reviewOn } from '../consortium/review.ts';
import { signingCommand } from '../consortium/signer.ts';
import { readCard, readPublicKeyFile } from '../network/card-file.ts';
import { channelUrls } from '../network/home.ts';
import { acceptLossOption, collectOrderers } from '../restart/risks.ts';
import { defineCommand, integerParser } from '../terminal/output.ts';
import { parseSettings, withFittingBatches } from './settings.ts';
import { mspOption, readFingerprint, readPublicKey } from './writers.ts';

function proposing(name: string, description: string, example: string) {
  return defineCommand(name, description, `verbatim consortium propose ${example} > p`).option(
    '--days <n>',
    'days until the proposal expires',
    integerParser(1, 365),
    validDaysDefault,
  );
}

const proposingForChannel = (...texts: Parameters<typeof proposing>) =>
  proposing(...texts).option('--channel <name>', "the channel (default: the network's first)");

/** The configs of many channels may not fit into one file, and a faulty member can add to them. */
const proposingForAll = (...texts: Parameters<typeof proposing>) =>
  proposing(...texts).option(
    '--only <channels...>',
    'change the first channel and only these further ones (default: all)',
  );

type Flags = {
  readonly days: number;
  readonly channel?: string;
  readonly only?: readonly string[];
};

type Configs = readonly VerifiedConfig[];

/** Prints the file to standard output, and its meaning to standard error. */
async function printProposal(
  configs: Configs,
  { days }: Flags,
  create: (configs: Configs) => ChannelTerms[],
) {
  let proposal: Proposal;
  try {
    const channels = create(configs);
    if (channels.length === 0) throw new Error('it would change nothing');
    proposal = draftChange(configs, channels, days * dayMs);
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure('rejected', `No proposal was made: ${(error as Error).message}.`);
  }
  const chains = configs.map((config) => ({ config, shown: config, root: config }));
  const review = requireUsable(reviewOn(proposal, chains));
  process.stdout.write(formatProposal(proposal));
  console.error([...review.lines, describeApprovals(review)].join('\n'));
  // Only a note: the proposal is valid for days, and the orderers may be back by then.
  for (const { chain, after } of review.effects) {
    if (chain === undefined) continue;
    const urls = channelUrls(networkUrls(), after.channel, configs[0]!.channel);
    const problem = await findQuorumProblem(
      restVoters({ urls, isReachable: () => true }, chain.config, after),
    );
    if (problem)
      return console.error(`Note: it could not take effect in ${after.channel} now. ${problem}`);
  }
}

async function proposeForAll(flags: Flags, create: (configs: Configs) => ChannelTerms[]) {
  await printProposal(await fetchConfigs(flags.only), flags, create);
}

async function proposeForOne(flags: Flags, create: (config: VerifiedConfig) => ChannelTerms[]) {
  const configs = await fetchConfigs(flags.channel === undefined ? [] : [flags.channel]);
  await printProposal(configs, flags, () => create(configs.at(-1)!));
}

const aboutMember = 'name of the member, or number of its orderer';

const network = proposing('network', 'found a network without an owner', 'network *.card')
  .argument('<cards...>', 'the card of each founder, at least four')
  .option('--channel <name>', 'name of the first channel', 'main')
  .action((files, flags) => {
    const cards = files.map(readCard);
    return printProposal([], flags, () => changes.foundNetwork(flags.channel, cards));
  });

const add = proposingForAll(
  'add',
  'add a member and its orderer to all channels',
  'add epsilon.card',
)
  .argument('<card>', 'its card')
  .action((file, flags) => {
    const card = readCard(file);
    return proposeForAll(flags, (configs) => changes.addSeat(configs, card));
  });

const remove = proposingForAll('remove', 'remove a member from all channels', 'remove delta')
  .argument('<member>', aboutMember)
  .action((who, flags) => proposeForAll(flags, (configs) => changes.removeSeat(configs, who)));

const replace = proposingForAll(
  'replace',
  'replace a member or an orderer',
  'replace delta zeta.card',
)
  .argument('<member>', aboutMember)
  .argument('<card>', 'the card of its successor')
  .action((who, file, flags) => {
    const card = readCard(file);
    return proposeForAll(flags, (configs) => changes.replaceSeat(configs, who, card));
  });

const key = proposingForAll('key', "replace a member's key, even a lost one", 'key beta next.pub')
  .argument('<member>', aboutMember)
  .argument('<file>', 'its new public key, which must approve, too')
  .action((who, file, flags) => {
    const pem = readPublicKeyFile(file);
    return proposeForAll(flags, (configs) => changes.changeKey(configs, who, pem));
  });

const members = proposing('members', "turn an owner's network into a consortium", 'members *.card')
  .argument('<cards...>', 'the card of each orderer of the network')
  .action((files, flags) => {
    const cards = files.map(readCard);
    return proposeForAll(flags, (configs) => changes.convertNetwork(configs, cards));
  });

const channel = proposing('channel', 'add or remove a further channel', 'channel trade')
  .argument('<name>', 'name of the channel')
  .option('--remove', 'remove it; each orderer keeps its folder until the operator deletes that')
  .action((name, flags) => {
    const change = flags.remove ? changes.removeChannel : changes.addChannel;
    return proposeForOne(flags, (first) => change(first, name));
  });

const addWriter = proposingForChannel(
  'add',
  'accept transactions that are signed with a key',
  'writers add shop.pub --msp beta',
)
  .argument('<file>', 'its public key or certificate in PEM')
  .addOption(mspOption())
  .action((file, flags) => {
    const writer = serializedIdentity(flags.msp, readPublicKey(file));
    return proposeForOne(flags, (config) =>
      changes.changeWriters(config, (listed) => withWriter(listed, writer)),
    );
  });

const removeWriter = proposingForChannel(
  'remove',
  'reject further transactions of a key',
  'writers remove shop.pub',
)
  .argument('<writer>', 'file with its key or certificate, or 8 to 64 digits of its fingerprint')
  .action((name, flags) => {
    const prefix = readFingerprint(name);
    return proposeForOne(flags, (config) => {
      const fingerprint = findFingerprint(config, prefix);
      const terms = changes.changeWriters(config, (listed) =>
        withoutKey(listed, fingerprint, true),
      );
      if (terms.length > 0) return terms;
      throw new Error(
        "that key is an orderer's, or in a member's card, and leaves only with that card",
      );
    });
  });

const writers = defineCommand('writers', 'add or remove a key that may submit transactions')
  .addCommand(addWriter)
  .addCommand(removeWriter);

const settings = proposingForChannel('settings', 'change channel settings', 'settings window=512')
  .argument('<name=value...>', 'as `verbatim network settings` lists them')
  .action((assignments, flags) => {
    const requested = parseSettings(assignments);
    return proposeForOne(flags, (config) =>
      changes.changeSettings(config, withFittingBatches(requested, config.settings)),
    );
  });

const propose = defineCommand('propose', 'print a proposal, which the members approve');
for (const command of [network, add, remove, replace, key, members, channel, writers, settings])
  propose.addCommand(command);

export const anchorOption = () =>
  new Option(
    '--anchor <file>',
    'the trust anchor of the first channel, and again for further ones (default: those of this machine)',
  ).argParser((file, others: readonly string[] | undefined) => [...(others ?? []), file]);

const withoutOption = () =>
  new Option(
    '--without <orderers...>',
    'in a chain restart, go on without these orderers, and give up what only they have',
  ).argParser(collectOrderers);

propose.addCommand(
  proposing(
    'restart',
    'make a chain restart, after too many orderers were lost or restored',
    'restart beta.card gamma.card',
  )
    .argument('[cards...]', 'a new card of each member whose machine is lost')
    .addOption(anchorOption())
    .addOption(withoutOption())
    .action((files, flags) => proposeRestart(files.map(readCard), flags.days * dayMs, flags)),
);

const restart = defineCommand(
  'restart',
  "in a chain restart: stop voting, and write into the proposal where this orderer's chain ends",
  'verbatim consortium restart p',
)
  .argument('<files...>', 'copies of the proposal; the first file gets what all of them contain')
  .addOption(anchorOption())
  .addOption(withoutOption())
  .addOption(acceptLossOption())
  .option(
    '--dry-run',
    'only say which blocks would be kept and lost; that is complete only when the other orderers have stopped voting',
  )
  .option('--yes', 'go on without asking')
  .action((files, flags) => runRestart(readProposal(files), files[0]!, flags));

const approve = signingCommand(
  'approve',
  'say what a proposal changes, ask, and sign it; needs no network',
  'verbatim consortium approve p',
  'verbatim consortium approve p --anchor main.anchor',
)
  .argument('<files...>', 'copies of the proposal; the first one gets all approvals')
  .addOption(anchorOption())
  .option('--card <file>', "your own card, if the proposal has one (default: this machine's)")
  .addOption(withoutOption())
  .option('--yes', 'sign without asking')
  .action(async (files, flags) => {
    const proposal = readProposal(files);
    await (proposal.kind === 'restart' ? approveRestart : approveChange)(
      proposal,
      files[0]!,
      flags,
    );
  });

const apply = defineCommand(
  'apply',
  'put an approved proposal in force, in all its channels',
  'verbatim consortium apply p',
  'verbatim consortium apply p.alpha p.beta p.gamma',
)
  .argument('<files...>', 'copies of the proposal, whose approvals are merged')
  .addOption(anchorOption())
  .action(async (files, flags) => {
    const proposal = readProposal(files);
    if (proposal.kind === 'restart') return applyRestart(proposal, flags);
    const { lines } = await applyProposal(proposal, undefined, flags.anchor);
    console.log([...lines, 'The proposal is in force.'].join('\n'));
  });

export const commands = [propose, approve, apply, restart];
