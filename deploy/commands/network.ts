/** `verbatim network …`: creates and runs a local network, for evaluation and development. */
import { basename } from 'node:path';
import { Command, Option } from 'commander';
import {
  exitReason,
  findUnfinishedOrderers,
  isRunning,
  killOrderer,
  logFile,
  requireFreePorts,
  startNetwork,
  stopAllOrderers,
  throwFailures,
} from '../cluster.ts';
import { exitCodes, Failure } from '../failure.ts';
import { prepareNetwork, runNetwork } from '../foreground.ts';
import { fetchHealth, notReadyReasons } from '../health.ts';
import {
  apiUrl,
  type Network,
  networkBasePort,
  networkHome,
  openNetwork,
  sharedFiles,
} from '../home.ts';
import { initNetwork, type NetworkOptions, orderersMax } from '../network.ts';
import { assignToThisMachine } from '../other-machines.ts';
import {
  durabilityOption,
  exampleHelp,
  integerParser,
  parseOrdererId,
  printJson,
  printLogs,
  printTable,
  providerOption,
} from '../output.ts';
import { accessCommands } from './access.ts';
import { changeCommands } from './change.ts';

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
  .action(async (flags: Partial<NetworkOptions>) => {
    const { hosts } = flags;
    if (hosts) requireValidHosts(hosts, flags);
    const count = hosts && { orderers: hosts.length };
    const network = await initNetwork(networkHome(), networkOptions({ ...flags, ...count }));
    const { home } = network;
    // A warning only: the other program may be a network that is stopped before this one starts.
    if (!hosts) await requireFreePorts(network, network.orderers).catch(printWarning);
    console.log(
      hosts
        ? `Created a network in ${home}. Copy ${sharedFiles(home)
            .map((file) => basename(file))
            .join(
              ', ',
            )} and orderer<i>/ to machine i, and start it there with \`verbatim start --home <folder>/orderer<i>\`.\nThe API is not encrypted: to change that, run \`verbatim network tls\` first.`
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

const down = new Command('down')
  .description('stop all orderers; the chain is kept')
  .addHelpText('after', exampleHelp('verbatim network down'))
  .action(async () => {
    const killed = await stopAllOrderers(openNetwork(networkHome()));
    const note = killed.length > 0 ? ` Killed after a timeout: ${killed.join(', ')}.` : '';
    console.log(`All orderers are stopped.${note}`);
  });

const status = new Command('status')
  .description('show which orderers are running and ready, and why not')
  .option('--json', 'print JSON')
  .addHelpText('after', exampleHelp('verbatim network status'))
  .action(async ({ json }: { readonly json?: boolean }) => {
    const network = openNetwork(networkHome());
    const rows = await Promise.all(network.orderers.map((id) => fetchState(network, id)));
    if (json) printJson(rows);
    else printTable(rows);
    if (!rows.every(({ state }) => state === 'ready')) process.exitCode = exitCodes.failed;
  });

async function fetchState(network: Network, id: number) {
  const url = apiUrl(network, id);
  if (network.hosts === undefined && !isRunning(network, id)) {
    return { id, state: 'stopped', url, why: exitReason(network, id).replaceAll('\n', ' ') };
  }
  const health = await fetchHealth(url);
  const state = health?.status === 'pass' ? 'ready' : 'not ready';
  return { id, state, url, why: notReadyReasons(health) };
}

const kill = new Command('kill')
  .description('end one orderer with SIGKILL, like a power failure')
  .argument('<orderer>', 'number of the orderer', parseOrdererId)
  .addHelpText('after', exampleHelp('verbatim network kill 1'))
  .action((id: number) => {
    if (!killOrderer(openNetwork(networkHome()), id)) {
      throw new Failure('failed', `Orderer ${id} is not running.`);
    }
    console.log(`Orderer ${id} was killed. Start it again with \`verbatim network up\`.`);
  });

const logs = new Command('logs')
  .description('show the last lines of the logs')
  .argument('[orderer]', 'number of the orderer (default: all)', parseOrdererId)
  .option('-f, --follow', 'continue with new lines')
  .addHelpText('after', exampleHelp('verbatim network logs 2 --follow'))
  .action(async (id: number | undefined, { follow }: { readonly follow?: boolean }) => {
    const network = openNetwork(networkHome());
    const ids = id === undefined ? network.orderers : [id];
    await printLogs(
      ids.map((id) => logFile(network, id)),
      follow,
    );
  });

const network = new Command('network').description(
  'create, run and change a network of orderers on this machine',
);
for (const command of [
  init,
  start,
  up,
  down,
  status,
  kill,
  logs,
  ...changeCommands,
  ...accessCommands,
]) {
  network.addCommand(command);
}

export const commands = [network];
