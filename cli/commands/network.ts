/** `verbatim network …`: creates and runs a local network, for evaluation and development. */
import { Command, Option } from 'commander';
import { initNetwork, type NetworkOptions, orderersMax } from '../network/create-network.ts';
import { prepareNetwork, runNetwork } from '../network/foreground.ts';
import { networkBasePort, networkHome, openNetwork } from '../network/home.ts';
import {
  findUnfinishedOrderers,
  requireFreePorts,
  startNetwork,
  throwFailures,
} from '../network/orderers.ts';
import { assignToThisMachine, describeInstallation } from '../network/other-machines.ts';
import { Failure } from '../terminal/failure.ts';
import {
  durabilityOption,
  exampleHelp,
  integerParser,
  providerOption,
} from '../terminal/output.ts';
import { accessCommands } from './access.ts';
import { addressCommand } from './address.ts';
import { changeCommands } from './change.ts';
import { processCommands } from './processes.ts';

const defaults: Omit<NetworkOptions, 'basePort'> = {
  channel: 'main',
  writers: 'listed',
  orderers: 4,
  durability: 'sync',
};

function networkOptions(flags: Partial<NetworkOptions> = {}): NetworkOptions {
  return { ...defaults, basePort: networkBasePort(8001), ...flags };
}

const init = new Command('init')
  .description('create a network: keys, block 0 and a folder for each orderer')
  .option('--channel <name>', 'name of the channel', defaults.channel)
  .addOption(
    new Option(
      '--writers <policy>',
      'listed: only the client and the orderers may sign transactions. anyone: no signature is verified, so any creator can be forged',
    )
      .choices(['listed', 'anyone'])
      .default(defaults.writers),
  )
  .addOption(providerOption())
  .option(
    '--orderers <n>',
    'number of orderers; 3f+1 tolerate f faulty ones',
    integerParser(4, orderersMax),
    4,
  )
  .option('--hosts <addresses...>', 'for several machines: the address of each orderer')
  .addOption(
    new Option(
      '--access <rule>',
      'clients of the API: this user (owner, default), those with a token (clients, default with --hosts), or all that reach it (anyone)',
    ).choices(['owner', 'clients', 'anyone']),
  )
  .addOption(durabilityOption())
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim network init --orderers 7 --writers anyone',
      'verbatim network init --hosts 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4',
    ),
  )
  .action(async (flags: Partial<NetworkOptions>, command: Command) => {
    const { hosts } = flags;
    if (hosts) requireValidHosts(hosts, flags);
    const isCountTyped = command.getOptionValueSource('orderers') === 'cli';
    if (hosts && isCountTyped && flags.orderers !== hosts.length) {
      throw new Failure('usage', `--orderers ${flags.orderers} needs as many machines in --hosts.`);
    }
    const count = hosts && { orderers: hosts.length };
    const network = await initNetwork(networkHome(), networkOptions({ ...flags, ...count }));
    const { home } = network;
    // A warning only: the other program may be a network that is stopped before this one starts.
    if (!hosts) await requireFreePorts(network, network.orderers).catch(printWarning);
    console.log(
      hosts
        ? `Created a network in ${home}. ${describeInstallation(home)}\nThe API is not encrypted: to change that, run \`verbatim network tls\` first.`
        : `Created a network in ${home}. Start it with \`verbatim network up\`.`,
    );
  });

const printWarning = ({ message }: Error): void => console.error(message);

function requireValidHosts(
  hosts: readonly string[],
  { provider, access }: Partial<NetworkOptions>,
): void {
  if (access === 'owner')
    throw new Failure('usage', 'With --hosts, --access must be clients or anyone.');
  const invalid = hosts.find((host) => {
    const url = `http://${host}:1`;
    return !URL.canParse(url) || new URL(url).port !== '1' || new URL(url).pathname !== '/';
  });
  if (invalid !== undefined) {
    throw new Failure('usage', `"${invalid}" is not the name or IP address of a machine.`);
  }
  if (hosts.length < 4 || hosts.length > orderersMax || new Set(hosts).size < hosts.length) {
    throw new Failure('usage', `--hosts needs 4 to ${orderersMax} different machines.`);
  }
  if (provider === 'shm') {
    throw new Failure('usage', 'With --hosts, the provider must be tcp or verbs.');
  }
}

const start = new Command('start')
  .description(
    'run all orderers in the foreground until Ctrl-C; creates the network if there is none',
  )
  .addOption(providerOption())
  .addHelpText('after', exampleHelp('npm start', 'verbatim network start --provider tcp'))
  .action((flags: Partial<NetworkOptions>) => runNetwork(networkHome(), networkOptions(flags)));

const up = new Command('up')
  .description('start all orderers that are not running, in the background')
  .option('--here', 'start a network on this machine that version 0.1.0 created, as for several')
  .addHelpText('after', exampleHelp('verbatim network up'))
  .action(async ({ here }: { readonly here?: true }) => {
    if (here) await assignToThisMachine(openNetwork(networkHome()));
    const network = await prepareNetwork(networkHome(), networkOptions());
    const { started, failures } = await startNetwork(network, { detached: true });
    if (started.length > 0) console.log(`Ready: ${started.join(', ')}`);
    else if (failures.size === 0) console.log('All orderers are running already.');
    console.log(`The chain is kept in ${network.home}`);
    for (const id of findUnfinishedOrderers(network))
      console.error(`Orderer ${id} was not added completely. Run \`verbatim network add\` again.`);
    throwFailures(failures);
  });

const network = new Command('network').description(
  'create, run and change a network of orderers on this machine',
);
for (const command of [
  init,
  start,
  up,
  ...processCommands,
  ...changeCommands,
  addressCommand,
  ...accessCommands,
]) {
  network.addCommand(command);
}

export const commands = [network];
