/** `verbatim network …`: creates and runs a local network, for evaluation and development. */

import { existsSync } from 'node:fs';
import { Option } from 'commander';
import { Failure, throwFailures } from '../../base/failure.ts';
import { fetchMembers } from '../channel/administration.ts';
import { fetchInstallations } from '../client/installations.ts';
import { urlsOf } from '../client/responders.ts';
import { requireFreePorts, requireHosts, withoutBrackets } from '../machine/addresses.ts';
import { chooseOrdererCount, faultModelIn, idsUpTo, orderersMax } from '../machine/network-file.ts';
import { unitHome, unitName } from '../machine/unit.ts';
import { readAccess, setAccess } from '../network/access-and-tls.ts';
import { readSeedCards } from '../network/card-file.ts';
import { initNetwork, type NetworkOptions } from '../network/create-network.ts';
import { prepareNetwork, runNetwork } from '../network/foreground.ts';
import {
  apiUrl,
  findNetwork,
  findOrdererFolders,
  joiningFile,
  type Network,
  networkBasePort,
  networkHome,
  openNetwork,
  ordererHome,
} from '../network/home.ts';
import { warnOfSharedFallback } from '../network/orderer-settings.ts';
import { fetchNetworkState, supervise } from '../network/orderers.ts';
import { assignToThisMachine, describeInstallation } from '../network/other-machines.ts';
import { findHost } from '../ssh/connection.ts';
import { initBySsh } from '../ssh/init.ts';
import { copySharedFiles } from '../ssh/machines.ts';
import { fetchNetworkStatus } from '../status/orderer-states.ts';
import { describeSilence, describeStatus } from '../status/report.ts';
import {
  type CommandTexts,
  defineCommand,
  describeFaultModel,
  durabilityOption,
  fastPathOption,
  faultModelOption,
  integerParser,
  providerOption,
  writersOption,
} from '../terminal/output.ts';
import { accessCommands, tlsCommand } from './access.ts';
import { addressCommand, publishCommand } from './address.ts';
import { administratorCommand } from './administrator.ts';
import { refuseInConsortium } from './change-command.ts';
import { channelsCommand } from './channels.ts';
import { limitCommand } from './limit.ts';
import { memberCommands } from './members.ts';
import { processCommands } from './processes.ts';
import { settingsCommand } from './settings.ts';
import { allowCommand, writersCommand } from './writers.ts';

const defaults = { channel: 'main', writers: 'listed', durability: 'sync' } as const;

/** Throws a Failure if the flags do not fit the network that exists, or make no useful new one. */
function networkOptions(flags: Partial<NetworkOptions>, existing?: Network): NetworkOptions {
  if (existing) requireSameNetwork(existing, flags);
  const orderers =
    existing?.orderers.length ?? chooseOrdererCount(flags.orderers, flags.faultModel);
  return { ...defaults, basePort: networkBasePort(8001), ...flags, orderers };
}

function requireSameNetwork(
  { home, orderers, faultModel = 'byzantine' }: Network,
  flags: Partial<NetworkOptions>,
): void {
  const remedies = [
    (flags.orderers ?? orderers.length) !== orderers.length &&
      '`verbatim network add` and `remove` change its orderers.',
    (flags.faultModel ?? faultModel) !== faultModel &&
      `\`verbatim network settings faultModel=${flags.faultModel}\` changes its fault model.`,
  ].filter(Boolean);
  if (remedies.length === 0) return;
  throw new Failure(
    'usage',
    `The network in ${home} exists already, with the orderers ${orderers.join(', ')} and the fault model ${faultModel}. Start it without these options. ${remedies.join(' ')} For a second network, set VERBATIM_HOME and VERBATIM_BASE_PORT.`,
  );
}

/** A command that creates the network, or does so if there is none. */
function creatingCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .option(
      '--orderers <n>',
      'number of orderers of a new network; 1 for development (default: 4, or 3 for hybrid and crash)',
      integerParser(1, orderersMax),
    )
    .addOption(faultModelOption())
    .addOption(providerOption());
}

const init = creatingCommand(
  'init',
  'create a network: keys, block 0 and a folder for each orderer',
  'verbatim network init --orderers 7 --writers anyone',
  'verbatim network init --orderers 5 --fault-model crash',
  'verbatim network init --ssh root@h1 root@h2 root@h3 root@h4',
)
  .option('--channel <name>', 'name of the channel', defaults.channel)
  .addOption(writersOption())
  .option(
    '--ssh <machines...>',
    'install an orderer on each, such as root@h1, and wait until they order',
  )
  .option(
    '--hosts <addresses...>',
    'for several machines: the address of each orderer (default: that of --ssh)',
  )
  .option(
    '--fallback <addresses...>',
    'for verbs on several machines: the address of each on another interface, for TCP if its NIC fails (default: that of --ssh)',
  )
  .addOption(
    new Option(
      '--cards <files...>',
      'for containers: the card of each orderer, from `verbatim server seed --card`',
    ).conflicts(['ssh', 'hosts', 'orderers', 'provider', 'durability', 'access']),
  )
  .addOption(
    new Option(
      '--access <rule>',
      'clients of the API: this user (owner, default), those with a token (clients, default with --hosts), or all that reach it (anyone)',
    ).choices(['owner', 'clients', 'anyone']),
  )
  .addOption(durabilityOption())
  .addOption(fastPathOption())
  .action(async ({ cards, ...flags }) => {
    const counts = [flags.ssh, flags.hosts, flags.fallback].flatMap((list) => list?.length ?? []);
    if (counts.some((count) => count !== (flags.orderers ?? counts[0])))
      throw new Failure(
        'usage',
        '--orderers, --ssh, --hosts and --fallback must name the same number of machines.',
      );
    if (flags.fallback && (flags.provider !== 'verbs' || counts.length === 1))
      throw new Failure('usage', '--fallback is for --provider verbs with --hosts or --ssh.');
    if (cards) return initContainers(cards, flags);
    if (flags.ssh) return initMachines(flags.ssh, flags);
    const { hosts } = flags;
    if (hosts) requireValidHosts(hosts, flags);
    const network = await initNetwork(
      networkHome(),
      networkOptions({ ...flags, ...(hosts && { orderers: hosts.length }) }),
    );
    const { home } = network;
    // A warning only: the other program may be a network that is stopped before this one starts.
    if (!hosts)
      await requireFreePorts(supervise(network).network, network.orderers).catch(({ message }) =>
        console.error(message),
      );
    console.log(
      hosts
        ? `Created a network in ${home}. ${describeInstallation(home)}\nThe API is not encrypted: to change that, run \`verbatim network tls\` first.`
        : `Created a network in ${home}. Start it with \`verbatim network up\`.`,
    );
  });

async function initMachines(
  destinations: readonly string[],
  flags: Partial<NetworkOptions>,
): Promise<void> {
  const orderers = destinations.length;

  if (orderers > orderersMax || new Set(destinations).size < orderers)
    throw new Failure('usage', `--ssh needs up to ${orderersMax} different machines.`);
  const options = networkOptions({ ...flags, orderers });
  const found = await Promise.all(destinations.map(findHost));
  const hosts = flags.hosts?.map((host) => host.toLowerCase()) ?? found;
  const { fallback = found } = flags;
  requireValidHosts(hosts, { ...flags, fallback });
  const network = await initBySsh(networkHome(), destinations, { ...options, hosts, fallback });
  console.log(describeFaultModel(faultModelIn(network)));
  console.log(
    `The network orders, such as at ${apiUrl(network, 1)}. Keep a copy of ${network.home}: it has the administrator's keys.`,
  );
}

async function initContainers(files: readonly string[], flags: Partial<NetworkOptions>) {
  const cards = readSeedCards(files, idsUpTo(files.length));
  const lacking = flags.faultModel === 'hybrid' && cards.find(({ counter }) => !counter);
  if (lacking)
    throw new Failure('usage', `The card of ${lacking.name} has no counter, which hybrid needs.`);
  const options = networkOptions({ ...flags, cards, orderers: cards.length });
  const { home } = await initNetwork(networkHome(), options);
  console.log(
    `Created a network in ${home}. Its orderers need genesis.block, clients.json and orderers.token.`,
  );
}

function requireValidHosts(
  hosts: readonly string[],
  { provider, access, fallback = hosts }: Partial<NetworkOptions>,
): void {
  if (access === 'owner')
    throw new Failure('usage', 'With --hosts, --access must be clients or anyone.');
  for (const list of provider === 'verbs' ? [hosts, fallback] : [hosts]) {
    // The hosts become parts of URLs, in which an IPv6 address has brackets.
    const invalid = list.find((host) => !URL.canParse(`http://${host}:1`));
    if (invalid !== undefined)
      throw new Failure('usage', `"${invalid}" is not the name or IP address of a machine.`);
    requireHosts(list.map(withoutBrackets), provider);
  }
  if (provider === 'verbs') warnOfSharedFallback(hosts.filter((host) => fallback.includes(host)));
}

const start = creatingCommand(
  'start',
  'run all orderers in the foreground until Ctrl-C; creates the network if there is none',
  'npm start',
  'verbatim network start --provider tcp',
).action((flags) => runNetwork(networkHome(), networkOptions(flags, findNetwork())));

const up = creatingCommand(
  'up',
  'start all orderers and counters that are not running, in the background; creates the network if there is none',
  'verbatim network up',
  'verbatim network up --orderers 3 --fault-model hybrid',
)
  .option('--here', 'start a network on this machine that version 0.1.0 created, as for several')
  .action(async ({ here, ...flags }) => {
    const options = networkOptions(flags, findNetwork());
    if (here) await assignToThisMachine(openNetwork());
    const network = await prepareNetwork(networkHome(), options);
    const { started, startedCounters, failures } = await supervise(network).start();
    if (startedCounters.length > 0) console.log(`Counters started: ${startedCounters.join(', ')}`);
    if (started.length > 0) console.log(`Ready: ${started.join(', ')}`);
    else if (failures.size === 0) console.log('All orderers are running already.');
    console.log(describeFaultModel(faultModelIn(network)));
    console.log(`The chain is kept in ${network.home}`);
    const isUnfinished = (id: number): boolean =>
      !network.orderers.includes(id) && existsSync(joiningFile(ordererHome(network.home, id)));
    for (const id of findOrdererFolders(network.home).filter(isUnfinished))
      console.error(`Orderer ${id} was not added completely. Run \`verbatim network add\` again.`);
    throwFailures(failures.values());
  });

async function fetchRows() {
  const network = openNetwork();
  const rows = (await findMembers(network)).map(async ({ id, url }) => {
    const { state, why } = await (network.hosts === undefined
      ? supervise(network).state(id)
      : fetchNetworkState(network.home, id, url));
    return {
      id,
      state: state === 'ready' || state === 'stopped' ? state : 'not ready',
      url,
      why,
    } as const;
  });
  return Promise.all(rows);
}

/** The fault model of the orderers' config, or else the one that was last recorded here. */
async function fetchNotes(): Promise<string[]> {
  const network = openNetwork();
  const urls = new Map(network.orderers.map((id) => [id, apiUrl(network, id)]));
  const model = faultModelIn(network);
  const status = await fetchNetworkStatus([...urls.values()]).catch(() => undefined);
  const lines = await (status ? describeStatus(status) : describeSilence(urls, model.quorum));
  return [describeFaultModel(status?.config?.faultModel ?? model), '', ...lines];
}

/** On several machines, another machine may have changed the members or moved one. */
async function findMembers(network: Network): Promise<{ id: number; url: string }[]> {
  const recorded = network.orderers.map((id) => ({ id, url: apiUrl(network, id) }));
  const urls = recorded.map(({ url }) => url);
  const members = network.hosts && (await fetchMembers(urls).catch(() => undefined));
  if (members === undefined) return recorded;
  const { config, responders } = members;
  return config.consenters.map((member) => {
    const found = [...responders, ...recorded].find(({ id }) => id === member.id);
    return { id: member.id, url: found?.url ?? urlsOf(member, responders, config)[0] ?? '' };
  });
}

const access = accessCommands({
  command: 'verbatim network',
  open: openNetwork,
  findUrls() {
    const network = findNetwork();
    return network?.orderers.map((id) => apiUrl(network, id)) ?? [];
  },
  setAccess,
  copyBySsh: copySharedFiles,
  // The folders of a network on several machines are only templates, so the running orderers are asked.
  fetchAccess: async (network) =>
    network.hosts === undefined
      ? readAccess(network)
      : fetchInstallations(network.orderers.map((id) => ({ id, url: apiUrl(network, id) }))),
  elsewhere: {
    setting: (rule) =>
      rule ? `"access": "${rule}" under "api" in orderer.json` : 'api.access in orderer.json',
    files: 'clients.json and orderers.token',
    place: `beside genesis.block (with the unit: \`install -o verbatim -m 600 clients.json ${unitHome}/\`)`,
  },
});

const network = defineCommand(
  'network',
  'create, run and change a network that has one owner, on this machine or by ssh',
);
const processes = processCommands({
  command: 'verbatim network',
  open: () => supervise(openNetwork()),
  fetchRows,
  fetchNotes,
  adviseElsewhere(name, id) {
    const advice = {
      down: `\`systemctl stop ${unitName(id)}\`, or end \`verbatim server start\``,
      kill: `\`systemctl kill --signal=KILL ${unitName(id)}\`, or send SIGKILL to the process of the orderer`,
      logs: `\`journalctl --unit ${unitName(id)} --output cat\`, or read the output of \`verbatim server start\``,
    };
    return `On the machine of each, use ${advice[name]}.`;
  },
});
for (const [heading, group] of Object.entries({
  'Run the network:': [init, start, up, ...processes],
  'Change its orderers:': [...memberCommands, addressCommand, publishCommand],
  'Change its channels:': [channelsCommand, settingsCommand, limitCommand],
  'Decide who may use it:': [writersCommand, ...access, tlsCommand, administratorCommand],
}))
  for (const command of group) network.addCommand(command.helpGroup(heading));
network.addCommand(allowCommand, { hidden: true });
network.commandsGroup('Help:').helpCommand(true);
network.hook('preAction', (_, command) => refuseInConsortium(command));

export const commands = [network];
