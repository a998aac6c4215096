/**
 * `verbatim network add | remove | replace | rekey | restart`: changes the consenters while the
 * orderers are running. `changeCommands` has all commands that change the channel config.
 */
import type { Command } from 'commander';
import { addOrderer, rekeyOrderer, removeOrderer, replaceOrderer } from '../members/members.ts';
import { joinRemote, type TypedOptions } from '../members/remote-join.ts';
import {
  openRemoteChannel,
  type RekeyOptions,
  rekeyRemote,
  removeRemote,
} from '../members/remote-members.ts';
import { restartRemote } from '../members/remote-restart.ts';
import type { RemoteResult } from '../members/remote-steps.ts';
import { restartNetwork } from '../members/restart.ts';
import { findNetwork, keyFile, type Network, networkHome, openNetwork } from '../network/home.ts';
import { exitCodes, Failure } from '../terminal/failure.ts';
import { exampleHelp, integerParser } from '../terminal/output.ts';
import { changeCommand, type KeyOption, runChange } from './change-command.ts';
import { parseOrdererId } from './processes.ts';
import { settingsCommand } from './settings.ts';
import { allowCommand, writersCommand } from './writers.ts';

/** Prints what was done, or what must be done on other machines first. */
function printResult({ isDone, message }: RemoteResult): void {
  console.log(message);
  if (!isDone) process.exitCode = exitCodes.failed;
}

const done = (message: string): RemoteResult => ({ isDone: true, message });

/** Adds the options for an orderer on another machine. */
function withAddresses(command: Command): Command {
  return command
    .option('--api <host:port>', 'on another machine: address of its API')
    .option('--transport <host:port>', 'on another machine: its address for the other orderers')
    .option('--fallback <host:port>', 'the same for TCP, if transport.fallback is used')
    .option(
      '--settings <file>',
      'orderer.json with the other settings (default: of an orderer here)',
    );
}

/** Parses the number of an orderer. Those of another machine are checked with the channel config. */
function parseMember(text: string): number {
  const isRemote = process.env['VERBATIM_API'] || findNetwork(networkHome())?.hosts !== undefined;
  return isRemote
    ? integerParser(1, 2 ** 32 - 1)(text)
    : parseOrdererId(text, openNetwork(networkHome()).orderers);
}

function requireLocal({ orderers }: Network, id: number): void {
  if (orderers.includes(id)) return;
  throw new Failure('usage', `Orderers of this network: ${orderers.join(', ')}.`);
}

/** A local network chooses addresses and keys by itself, and would ignore these flags. */
function rejectRemoteFlags({ key: _, ...flags }: KeyOption): void {
  const [name] = Object.keys(flags);
  if (name === undefined) return;
  throw new Failure(
    'usage',
    `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()} is for orderers on other machines. This network runs on this one, and needs no such option.`,
  );
}

const add = withAddresses(changeCommand('add'))
  .description('create another orderer, add it to the channel, and start it')
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network add',
      'VERBATIM_API=10.0.0.1:8001 verbatim network add --api 10.0.0.5:8001 --transport 10.0.0.5:7001',
    ),
  )
  .action(async (flags: KeyOption & TypedOptions) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        rejectRemoteFlags(flags);
        return done(`Orderer ${await addOrderer(network, access().adminKey)} was added.`);
      },
      remote: async (access) => joinRemote(await openRemoteChannel(access), flags),
    });
    printResult(result);
  });

const remove = changeCommand('remove')
  .description('remove an orderer from the channel, and stop it; its folder is kept')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .addHelpText('after', exampleHelp('verbatim network remove 2'))
  .action(async (id: number, flags: KeyOption) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        await removeOrderer(network, id, access());
        return done(`Orderer ${id} was removed.`);
      },
      remote: async (access) => removeRemote(await openRemoteChannel(access), id),
    });
    printResult(result);
  });

const replace = withAddresses(changeCommand('replace'))
  .description('replace a broken or lost orderer by a new one with a new key')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .addHelpText('after', exampleHelp('verbatim network replace 2'))
  .action(async (id: number, flags: KeyOption & TypedOptions) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        rejectRemoteFlags(flags);
        await replaceOrderer(network, id, access().adminKey);
        return done(
          `Orderer ${id} was replaced. The folder of the old one was renamed to orderer${id}.old.`,
        );
      },
      remote: async (access) => joinRemote(await openRemoteChannel(access), flags, id),
    });
    printResult(result);
  });

const rekey = changeCommand('rekey')
  .description('change the key of an orderer')
  .argument('<orderer>', 'number of the orderer', parseMember)
  .option('--public-key <file>', 'for an orderer on another machine: its new public key')
  .option('--without-proof', 'also if it does not respond, and cannot prove that it holds the key')
  .addHelpText('after', exampleHelp('verbatim network rekey 2'))
  .action(async (id: number, flags: KeyOption & RekeyOptions) => {
    const result = await runChange(flags, {
      local: async (network, access) => {
        requireLocal(network, id);
        rejectRemoteFlags(flags);
        await rekeyOrderer(network, id, access());
        return done(`Orderer ${id} uses a new key.`);
      },
      remote: async (access) => rekeyRemote(await openRemoteChannel(access), id, flags),
    });
    printResult(result);
  });

type RestartFlags = { readonly replace: readonly number[]; readonly dryRun?: true };

const restart = changeCommand('restart')
  .description(
    'restart ordering after the newest block, when too many orderers are lost or have lost their votes',
  )
  .option(
    '--replace <orderers...>',
    'lost orderers, to be replaced by new ones',
    (text: string, others: readonly number[]) => [...others, parseMember(text)],
    [],
  )
  .option('--dry-run', 'only say after which block it would continue, and what that risks')
  .addHelpText(
    'after',
    exampleHelp('verbatim network restart', 'verbatim network restart --replace 3 4'),
  )
  .action(async (flags: KeyOption & RestartFlags) => {
    const lost = [...new Set(flags.replace)];
    const options = { lost, isDryRun: flags.dryRun === true };
    const result = await runChange(flags, {
      local: async (network) => {
        for (const id of lost) requireLocal(network, id);
        const adminKey = flags.key ?? keyFile(network.home, 'admin');
        const block = await restartNetwork(network, options, adminKey);
        if (options.isDryRun) return done('The channel was not changed.');
        return done(`Ordering continues with block ${block}, signed by the administrator.`);
      },
      remote: (access) => restartRemote(access, options),
    });
    printResult(result);
  });

export const changeCommands = [
  add,
  remove,
  replace,
  rekey,
  settingsCommand,
  writersCommand,
  allowCommand,
  restart,
];
