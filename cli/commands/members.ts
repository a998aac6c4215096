/** `verbatim network add | remove | replace | move | rekey | restart | attach`: changes the orderers of all channels. */
import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import {
  type Administration,
  administer,
  type Survey,
  surveyNetwork,
} from '../channel/administration.ts';
import { requireMember } from '../machine/network-file.ts';
import { runRepeatably } from '../machine/unfinished-command.ts';
import { joinOrderer, removeOrderer, replaceByCard } from '../members/members.ts';
import { rekeyOrderer } from '../members/rekey.ts';
import { readSeedCards } from '../network/card-file.ts';
import { findNetwork, type Network, networkHome } from '../network/home.ts';
import { restartNetwork, withCounters } from '../restart/rest-network.ts';
import { acceptLossOption, collectOrderers, toAcceptedLosses } from '../restart/risks.ts';
import { joinBySsh, rekeyBySsh, removeBySsh, restartBySsh } from '../ssh/changes.ts';
import { attachMachines } from '../ssh/machines.ts';
import {
  type CommandTexts,
  countersOption,
  type FlagsOf,
  parseCounterOption,
} from '../terminal/output.ts';
import { changeCommand, ordererArgument } from './change-command.ts';

/** Runs a change, and prints what was done. */
async function runChange(
  { key, ...remoteFlags }: FlagsOf<typeof changeCommand>,
  ids: readonly number[],
  change: (administration: Administration) => Promise<string>,
): Promise<void> {
  const message = await administer(key, (administration) => {
    if (administration.local) requireLocalChange(administration.local, ids, remoteFlags);
    return change(administration);
  });
  console.log(message);
}

const runSurveyed = (
  flags: FlagsOf<typeof changeCommand>,
  ids: readonly number[],
  change: (survey: Survey) => Promise<string>,
) => runChange(flags, ids, async (orderers) => change(await surveyNetwork(orderers)));

/** A local network chooses addresses and keys by itself, and would ignore these flags. */
function requireLocalChange(network: Network, ids: readonly number[], flags: object): void {
  for (const id of ids) requireMember(network, id);
  const [name] = Object.keys(flags);
  if (name === undefined) return;
  throw new Failure(
    'usage',
    `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()} is for orderers on other machines. This network runs on this one, and needs no such option.`,
  );
}

/** Defined if the orderer was installed with `--ssh`, or attached. */
const machineOf = ({ home }: Administration, id: number): string | undefined =>
  findNetwork(home)?.ssh?.[id];

/** A command with the options for a new orderer on another machine. */
function joiningCommand(...texts: CommandTexts) {
  return changeCommand(...texts)
    .addOption(
      new Option(
        '--ssh <machine>',
        'install the orderer on this machine, such as root@h5',
      ).conflicts('counter'),
    )
    .option('--api <host:port>', 'on another machine: address of its API')
    .option('--transport <host:port>', 'on another machine: its address for the other orderers')
    .option('--fallback <host:port>', 'its address for the fallback to TCP, with verbs')
    .option(
      '--counter <key:instance>',
      'on another machine, for hybrid: its counter, unless the config lists it',
      parseCounterOption,
    )
    .option(
      '--settings <file>',
      'orderer.json with the other settings (default: of an orderer here)',
    );
}

const add = joiningCommand(
  'add',
  'create another orderer, add it to all channels, and start it',
  'verbatim network add',
  'verbatim network add --ssh root@h5',
).action((flags) =>
  runSurveyed(flags, [], (survey) =>
    flags.ssh === undefined
      ? joinOrderer(survey, flags)
      : joinBySsh(survey, flags.ssh, { kind: 'add' }, flags),
  ),
);

const remove = changeCommand(
  'remove',
  'remove an orderer from all channels, and stop it; its folder is kept',
  'verbatim network remove 2',
)
  .argument(...ordererArgument)
  .action((id, flags) =>
    runRepeatably(networkHome(), `network remove ${id}`, (wasInterrupted, begin) =>
      // An interrupted command may have taken the orderer out of network.json, and left it running.
      runSurveyed(flags, wasInterrupted ? [] : [id], async (survey) => {
        await begin(true);
        return machineOf(survey, id) ? removeBySsh(survey, id) : removeOrderer(survey, id);
      }),
    ),
  );

const replace = joiningCommand(
  'replace',
  'replace a broken or lost orderer by a new one with a new key',
  'verbatim network replace 2',
  'verbatim network replace 2 --ssh root@h6',
)
  .addOption(
    new Option(
      '--card <file>',
      'for a container in a new volume: the card of `verbatim server seed --card`',
    ).conflicts(['ssh', 'api', 'transport', 'fallback', 'counter', 'settings']),
  )
  .argument(...ordererArgument)
  .action((id, flags) =>
    runChange(flags, [id], async (orderers) => {
      const survey = await surveyNetwork(orderers);
      if (flags.card !== undefined) return replaceByCard(survey, orderers.urls, id, flags.card);
      const isByHand = (flags.api ?? flags.transport ?? flags.counter) !== undefined;
      const machine = flags.ssh ?? (isByHand ? undefined : machineOf(orderers, id));
      return machine === undefined
        ? joinOrderer(survey, flags, id)
        : joinBySsh(survey, machine, { kind: 'replace', id }, flags);
    }),
  );

const move = joiningCommand(
  'move',
  'move an orderer to another machine, where it gets a new key and copies the chain',
  'verbatim network move 2 --ssh root@h6',
)
  .argument(...ordererArgument)
  .action((id, flags) => {
    const { ssh } = flags;
    if (ssh === undefined) throw new Failure('usage', 'Name the new machine with --ssh.');
    return runSurveyed(flags, [id], (survey) =>
      joinBySsh(survey, ssh, { kind: 'move', id }, flags),
    );
  });

const attach = changeCommand(
  'attach',
  'run orderers that were restored or installed by hand as services, and reach them by ssh from now on',
  'verbatim network attach --ssh root@h1 root@h2',
)
  .requiredOption('--ssh <machines...>', 'the machines of these orderers')
  .action((flags) => runChange(flags, [], (orderers) => attachMachines(orderers, flags.ssh)));

const rekey = changeCommand('rekey', 'change the key of an orderer', 'verbatim network rekey 2')
  .argument(...ordererArgument)
  .option('--public-key <file>', 'for an orderer on another machine: its new public key')
  .option(
    '--without-proof',
    'list the key even if the orderer does not respond, and so cannot prove that it has it',
  )
  .action((id, flags) =>
    runSurveyed(flags, [id], (survey) => {
      const machine = flags.publicKey === undefined && machineOf(survey, id);
      return machine
        ? rekeyBySsh(survey, id, machine, flags.withoutProof)
        : rekeyOrderer(survey, id, flags);
    }),
  );

const restart = changeCommand(
  'restart',
  'make a chain restart: continue after the newest block, when too many orderers are lost or have lost their votes',
  'verbatim network restart',
  'verbatim network restart --replace 3 4',
)
  .option(
    '--replace <orderers...>',
    'the orderers that are lost for good; new ones take their places',
    collectOrderers,
    [],
  )
  .option('--ssh <machines...>', 'install the new orderers there, in the order of --replace')
  .addOption(
    new Option(
      '--cards <files...>',
      'for containers in new volumes: the cards of those orderers',
    ).conflicts('ssh'),
  )
  .addOption(countersOption())
  .addOption(acceptLossOption())
  .option(
    '--dry-run',
    'start the orderers, and only say after which block it would continue, and what that risks',
  )
  .action(({ replace, dryRun, acceptLoss, ...flags }) => {
    const lost = [...new Set(replace)];
    const cards = flags.cards && readSeedCards(flags.cards, lost);
    const options = {
      lost,
      isDryRun: dryRun === true,
      acceptedLosses: toAcceptedLosses(acceptLoss),
      counters: withCounters(flags.counter, lost, cards),
      cards,
    };
    // `--replace` is checked against the config later: after a restore, network.json may list other members.
    return runChange(flags, [], (orderers) =>
      flags.ssh ? restartBySsh(orderers, flags.ssh, options) : restartNetwork(orderers, options),
    );
  });

export const memberCommands = [add, remove, replace, move, rekey, restart, attach];
