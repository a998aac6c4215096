/** `verbatim server counter …`: creates, runs and inspects the trusted counter of one orderer. */
import { statSync } from 'node:fs';
import { InvalidArgumentError, Option } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { askCounter } from '../../counter/client.ts';
import type { CounterMember } from '../../counter/interface.ts';
import { isChannelName } from '../../counter/messages.ts';
import {
  callStoppedCounter,
  createCounter,
  hasCounter,
  readCounter,
} from '../../counter/process/folder.ts';
import { runInForeground } from '../machine/dependent-program.ts';
import { counterProgram } from '../machine/launch.ts';
import { fileFailure } from '../terminal/file-errors.ts';
import { defineCommand } from '../terminal/output.ts';
import { seedCounter, seedOwnCounter } from '../volume/seed-counter.ts';
import { recordsAt } from '../volume/seed-records.ts';

const homeOption = () =>
  new Option('--home <folder>', 'folder of the counter').env('VERBATIM_COUNTER_HOME');
const socketOption = () =>
  new Option('--socket <path>', 'ask the running counter at this socket, instead of its folder');
const channelOption = (description: string) =>
  new Option('--channel <name>', description).argParser((name) => {
    if (!isChannelName(name)) throw new InvalidArgumentError('It is not the name of a channel.');
    return name;
  });

/** No channel can have this name, so it has the instance that the counter gives to new channels. */
const newChannel = '*';

/** Standard output has only this line, so that a script can put it into a config. */
const printMember = ({ key, instance }: CounterMember): void => console.log(`${key}:${instance}`);

/** Turns an error of `counter/`, whose message is only a clause, into a Failure with a sentence and an exit code. */
async function explaining<T>(kind: Failure['kind'], work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const failure = fileFailure(error);
    if (failure instanceof Failure) throw failure;
    const { message } = error as Error;
    throw new Failure(
      kind,
      `${message.replace(/^[a-z]+ /, (word) => word[0]!.toUpperCase() + word.slice(1))}.`,
    );
  }
}

function requireHome(home: string | undefined): string {
  if (home === undefined) throw new Failure('usage', 'Name the counter by --home or by --socket.');
  return home;
}

const create = defineCommand(
  'create',
  'create key and state of a counter, and print its entry for a config',
  'verbatim server counter create --home /var/lib/verbatim-counter/1',
)
  .addOption(homeOption().makeOptionMandatory())
  .action(async ({ home }) => {
    const member = await explaining('configuration', () => createCounter(home)).catch((error) => {
      // The shell has emptied the file of the entry, if the command is repeated.
      const existing = attempt(() => readCounter(home));
      if (existing !== undefined) printMember(existing);
      throw error;
    });
    printMember(member);
  });

const run = defineCommand(
  'run',
  'run a counter in the foreground',
  'verbatim server counter run --home .verbatim/counter1',
)
  .addOption(homeOption().makeOptionMandatory())
  .option('--socket <path>', 'where it listens (default: `socket` in its folder)')
  .action(async ({ home, socket }) => {
    const args = [counterProgram, '--home', home, ...(socket ? ['--socket', socket] : [])];
    // A counter must run as the user that owns its folder, so root changes to that user.
    const owner = process.geteuid?.() === 0 && hasCounter(home) ? statSync(home) : undefined;
    await runInForeground(args, owner ? { uid: owner.uid, gid: owner.gid } : {});
  });

const show = defineCommand(
  'show',
  'print the entry that a config must have for this counter: <key>:<instance>',
  'verbatim server counter show --home .verbatim/counter1 --channel verbatim',
)
  .addOption(homeOption())
  .addOption(socketOption())
  .addOption(channelOption('for this channel (default: for a channel that is new to the counter)'))
  .action(async ({ home, socket, channel = newChannel }) => {
    printMember(
      socket === undefined
        ? await explaining('configuration', () => readCounter(requireHome(home), channel))
        : await explaining('unreachable', () => askCounter(socket, channel, { kind: 'identify' })),
    );
  });

const renew = defineCommand(
  'renew',
  'give one channel a new instance; the orderer votes again when a config lists it',
  'verbatim server counter renew --socket .verbatim/counter1/socket --channel verbatim',
)
  .addOption(homeOption())
  .addOption(socketOption())
  .addOption(channelOption('the channel').makeOptionMandatory())
  .action(async ({ home, socket, channel }) => {
    const call = { kind: 'renew' } as const;
    printMember(
      socket === undefined
        ? await explaining('configuration', () =>
            callStoppedCounter(requireHome(home), channel, call),
          )
        : await explaining('unreachable', () => askCounter(socket, channel, call)),
    );
  });

const seedOutcomes = {
  first: 'has its first instance.',
  again: 'had a folder before, and has a new instance. Its orderer votes when a new epoch begins.',
  kept: 'keeps its folder.',
} as const;

const seed = defineCommand(
  'seed',
  'create a counter in an empty volume; an existing one is kept',
  'verbatim server counter seed --home /data/counter --key /admin/counter2/key.pem --entry /admin/counter2/entry --records /admin/records',
)
  .addOption(homeOption().makeOptionMandatory())
  .option('--key <file>', 'the key.pem of a counter that has never run (default: a new key)')
  .requiredOption(
    '--entry <file>',
    'what `verbatim server counter show` prints for it; written without --key',
  )
  .option(
    '--records <place>',
    'with --key, where it is recorded that the counter has had a folder: a folder on another volume, or "kubernetes"',
  )
  .action(async ({ home, key, entry, records }) => {
    const kind = await explaining('configuration', () =>
      key === undefined
        ? seedOwnCounter(home, entry)
        : seedCounter({
            home,
            key,
            entry,
            addRecord: recordsAt(records),
            onWarning: console.error,
          }),
    );
    console.log(`The counter ${seedOutcomes[kind]}`);
  });

export const commands = [
  defineCommand('counter', 'the trusted counter of an orderer, for the fault model hybrid')
    .addCommand(create)
    .addCommand(run)
    .addCommand(show)
    .addCommand(renew)
    .addCommand(seed),
];
