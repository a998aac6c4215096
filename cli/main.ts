/**
 * Runs the command line `verbatim`, and ends the process. The commands are in `commands/`. Each module is
 * loaded only when it is needed, because loading is most of the time that a short command takes.
 */
import { setImmediate } from 'node:timers/promises';
import { format } from 'node:util';
import { Command, CommanderError, type CommandUnknownOpts } from 'commander';
import { exitCodes, Failure } from '../base/failure.ts';
import { escapeText } from '../base/terminal-text.ts';
import { version } from '../base/version.ts';
import { type CommandGroups, families, headings } from './commands/command-groups.ts';
import { flushOutput } from './terminal/flush.ts';

const exitHelp = `
Exit codes: 0 success · 1 failed, not found or not running · 2 usage · 3 configuration · 4 unreachable ·
5 timed out, or outcome unknown · 6 verification failed · 7 rejected · 130 interrupted
VERBATIM_HOME is the folder of the network, VERBATIM_API the URL of an orderer. By default, the folder is
.verbatim/ in a checkout, and ~/.local/share/verbatim where Verbatim is installed as a package.
VERBATIM_TOKEN is the token for the orderers (default: client/token in the folder). For TLS, VERBATIM_CA names
the file of their CA (default: ca.pem there), VERBATIM_CERTIFICATE and VERBATIM_CERTIFICATE_KEY a client certificate.
In a consortium, VERBATIM_PASS names a file of \`verbatim get pass\`, which takes the place of URLs, token and CA.`;

// Any sentence may quote an orderer, a file or another machine, whose control sequences a terminal would execute.
// Data that must stay exact does not pass here, but through `printData`.
for (const name of ['log', 'error'] as const) {
  const print = console[name];
  console[name] = (...parts: unknown[]) => print(escapeText(format(...parts)));
}

async function run(args: readonly string[], commandGroups: CommandGroups): Promise<void> {
  const program = new Command('verbatim')
    .description('A Byzantine fault-tolerant ordering service')
    .version(version)
    // Options are parsed by the command before them: `bench --duration` differs from `bench lanes
    // --duration`.
    .enablePositionalOptions()
    .addHelpText('after', exitHelp);
  await addCommands(program, args, commandGroups);
  throwInsteadOfExit(program);
  program.hook('preAction', async () => {
    (await import('../orderer/runtime/v8-flags.ts')).setFetchFlags();
    (await import('./client/credentials.ts')).useCredentials();
  });
  await program.parseAsync(args, { from: 'user' });
}

/** The version needs no command. The help, and the suggestion for a misspelled command, need all entries. */
async function addCommands(program: Command, args: readonly string[], groups: CommandGroups) {
  const [first = '', second = ''] = args[0] === 'help' ? args.slice(1) : args;
  const load = async (name: string): Promise<CommandUnknownOpts> => {
    if (Object.hasOwn(groups, name))
      return (await groups[name]!()).commands.find((each) => each.name() === name)!;
    const { about, names } = families[name]!;
    const family = new Command(name).description(about).enablePositionalOptions();
    const needed = names.includes(second) ? [second] : names;
    // Only commands with `--ssh` run `host`.
    for (const each of name === first ? needed : [])
      family.addCommand(await load(each), { hidden: each === 'host' });
    return family;
  };
  const exists = (name: string) => Object.hasOwn(groups, name) || Object.hasOwn(families, name);
  if (['--version', '-V'].includes(first)) return;
  if (exists(first)) return void program.addCommand(await load(first));
  for (const [heading, names] of Object.entries(headings))
    for (const name of names.filter(exists))
      program.addCommand((await load(name)).helpGroup(heading));
  program.commandsGroup('Help:').helpCommand(true);
}

function throwInsteadOfExit(command: CommandUnknownOpts): void {
  command.exitOverride();
  command.commands.forEach(throwInsteadOfExit);
}

/** Prints the error that ended a command, and returns its exit code. */
async function reportError(error: unknown): Promise<number> {
  if (error instanceof CommanderError && error.exitCode === 0) return 0; // the help or the version
  const { fileFailure } = await import('./terminal/file-errors.ts');
  if (error instanceof CommanderError) return exitCodes.usage; // commander has printed the message
  const { requestFailure } = await import('./client/connection.ts');
  const failure = fileFailure(requestFailure(error));
  if (failure instanceof Failure) {
    if (failure.kind === 'unfinished') console.log(failure.message);
    else console.error(failure.message);
    return failure.exitCode;
  }
  console.error(error);
  return exitCodes.failed;
}

/** Resolves to the exit code: that of the error, or else the one that the command has set. */
export const runCommand = (args: readonly string[], commandGroups: CommandGroups) =>
  run(args, commandGroups).then(() => process.exitCode, reportError);

export function main(commandGroups: CommandGroups): void {
  // Stack traces then name the source files of the commands, and not their bundles.
  process.setSourceMapsEnabled(true);

  let failedOutput: Promise<never> | undefined;
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    const isOutputClosed = ['EPIPE', 'EIO'].includes(error.code ?? '');
    if (!isOutputClosed) failedOutput ??= reportError(error).then(process.exit);
    // The reader of the output has closed it (`| head`), or the terminal is gone. A network in the
    // foreground handles SIGHUP and stops its orderers first.
    else if (!process.emit('SIGHUP', 'SIGHUP')) process.exit(0);
  });

  // By default this signal opens the debugger of Node on a port.
  process.on('SIGUSR1', () => {});

  void runCommand(process.argv.slice(2), commandGroups).then(async (code) => {
    await flushOutput();
    // A write to a full disk reports its error later, and the command has not succeeded then.
    await setImmediate();
    await failedOutput;
    process.exit(code);
  });
}
