/** `verbatim fabric …`: orderers for the peers and clients of Hyperledger Fabric. */
import { Option } from 'commander';
import { Failure, throwFailures } from '../../base/failure.ts';
import { counterAdvice } from '../fabric/counters.ts';
import { changeOwnSettings, createFabricNetwork } from '../fabric/create-network.ts';
import {
  type FabricNetwork,
  fabricHome,
  findFabricNetwork,
  openFabricNetwork,
  ordererAddress,
  ordererFolder,
  settingsFile,
} from '../fabric/home.ts';
import {
  firstPeerPortOf,
  type NetworkOptions,
  parseOrganisations,
  peerPorts,
  requireSameNetwork,
} from '../fabric/options.ts';
import { readAccessRule } from '../fabric/orderer-yaml.ts';
import { portsOf, superviseFabric } from '../fabric/orderers.ts';
import {
  createdOrganisations,
  exportLines,
  findOrganisation,
  peerEnvironment,
} from '../fabric/peer-environment.ts';
import { requireFreePorts, requireHosts } from '../machine/addresses.ts';
import { chooseOrdererCount, faultModelIn, idsUpTo, orderersMax } from '../machine/network-file.ts';
import { requireChannelName } from '../network/channels.ts';
import { createOwnClients, findRefusalOfKeys } from '../network/clients.ts';
import { blockFile, restUrl } from '../network/fabric-files.ts';
import { networkBasePort, type Provider } from '../network/home.ts';
import { describeFabricStatus } from '../status/fabric-report.ts';
import { otherTerminalLines } from '../terminal/other-terminal.ts';
import {
  type CommandTexts,
  defineCommand,
  describeFaultModel,
  type FlagsOf,
  fastPathOption,
  faultModelOption,
  integerParser,
  printData,
  providerOption,
} from '../terminal/output.ts';
import { accessCommands } from './access.ts';
import { orderer } from './fabric-orderer.ts';
import { restart } from './fabric-restart.ts';
import { processCommands } from './processes.ts';

/** Only the options that were given. */
function networkOptions(
  flags: FlagsOf<typeof creatingCommand>,
  existing?: FabricNetwork,
): NetworkOptions {
  const { org, orderers, ...others } = flags;
  const { channel, hosts, peerPort, provider } = others;
  const firstPeerPort = peerPort ?? (existing && firstPeerPortOf(existing));
  if (channel !== undefined) requireChannelName(channel);
  if (hosts !== undefined) requireHosts(hosts, provider);
  const count = hosts?.length ?? orderers;
  return {
    ...others,
    ...(org && { organisations: parseOrganisations(org, firstPeerPort) }),

    ...(count !== undefined && { orderers: idsUpTo(count) }),

    ...(process.env['VERBATIM_BASE_PORT'] && { basePort: networkBasePort(0) }),
  };
}

/** A command with the options of a new network. */
function creatingCommand(...texts: CommandTexts) {
  return defineCommand(...texts)
    .option('--channel <name>', 'name of the channel (default: "mychannel")')
    .option(
      '--org <organisations...>',
      'organisations with peers: a name for a new one (default: Org1), or MSPID=FOLDER with its MSP folder',
    )
    .option(
      '--peer-port <port>',
      `port of the first organisation's peer on this machine; each further one has a port ${peerPorts.step} higher (default: ${peerPorts.first})`,
      integerParser(1, peerPorts.max),
    )
    .option(
      '--orderers <n>',
      'number of orderers (default: 4; 3 with the fault models crash and hybrid)',
      integerParser(1, orderersMax),
    )
    .addOption(faultModelOption())
    .addOption(providerOption('tcp'))
    .option('--hosts <addresses...>', 'for several machines: the address of each orderer')
    .addOption(
      new Option(
        '--peers <version>',
        "oldest version of Fabric's peers that join (default: 3)",
      ).choices(['3', '2.5']),
    );
}

const init = creatingCommand(
  'init',
  'create a network: certificates, config block and a folder for each orderer',
  'verbatim fabric network init --org BankMSP=/etc/bank/msp --peers 2.5',
  'verbatim fabric network init --hosts 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4',
)
  .addOption(fastPathOption())
  .action(async ({ fastPath, ...flags }) => {
    const network = await create(fabricHome(), networkOptions(flags), fastPath);
    console.log(
      network.hosts
        ? hostsMessage(network)
        : `The config block of channel "${network.channel}" is ${blockFile(network)}. Start the orderers with \`verbatim fabric network\`.`,
    );
  });

const up = creatingCommand(
  'up',
  'start the orderers in the background; creates the network if there is none',
  'verbatim fabric network',
  'verbatim fabric network --org Org1 Org2 --channel trade',
  'verbatim fabric network --provider shm',
  'verbatim fabric network --orderers 5 --fault-model crash',
).action(async (flags) => {
  const home = fabricHome();
  const existing = findFabricNetwork(home);
  const options = networkOptions(flags, existing);
  if (existing) requireSameNetwork(existing, options);
  if (existing && options.provider) await changeProvider(existing, options.provider);
  const network = existing ?? (await create(home, options));
  if (!existing && network.hosts) return console.log(hostsMessage(network));
  const { failures } = await superviseFabric(network).start();
  if (superviseFabric(network).hasQuorum(network.orderers, failures))
    console.log(
      readyMessage(
        network,
        network.orderers.filter((id) => !failures.has(id)),
      ),
    );
  else console.error(`Channel "${network.channel}" has no quorum of ready orderers.`);
  throwFailures(failures.values());
});

async function changeProvider(network: FabricNetwork, provider: Provider): Promise<void> {
  const { provider: current = 'tcp', hosts, orderers } = network;
  if (provider === current) return;
  if (hosts !== undefined) {
    throw new Failure(
      'configuration',
      'The orderers run on other machines. Set Verbatim.Transport.Provider in the orderer.yaml of each, and restart it.',
    );
  }
  if (!orderers.some(superviseFabric(network).isRunning))
    return changeOwnSettings(network, { provider });
  throw new Failure(
    'failed',
    `Orderers are already running with the provider ${current}. Stop them with \`verbatim fabric network down\`.`,
  );
}

async function create(
  home: string,
  { peerPort, ...options }: NetworkOptions,
  fastPath?: boolean,
): Promise<FabricNetwork> {
  const complete = {
    channel: 'mychannel',
    basePort: options.hosts ? 7050 : 6050,
    orderers: idsUpTo(chooseOrdererCount(options.orderers?.length, options.faultModel)),
    peers: '3',
    organisations: parseOrganisations(['Org1'], peerPort),
    ...options,
  } as const;

  if (!complete.hosts) await requireFreePorts({ ...complete, ports: portsOf }, complete.orderers);
  console.log(`Creating a network in ${home} …`);
  return createFabricNetwork(home, complete, fastPath);
}

function hostsMessage(network: FabricNetwork): string {
  return `Copy these folders to the machines, and start \`orderer\` there with FABRIC_CFG_PATH set to the folder:
${network.orderers.map((id) => `  ${ordererFolder(network.home, id)}  →  ${network.hosts?.[id - 1]}`).join('\n')}
Then join the channel on all of them with \`verbatim fabric network\`.${counterAdvice(network)}`;
}

function readyMessage(network: FabricNetwork, running: readonly number[]): string {
  const command = 'verbatim fabric network';
  const setup = otherTerminalLines(network.home);
  const [organisation] = createdOrganisations(network);
  const peer =
    organisation &&
    `
A peer of ${organisation.name}, with Fabric's program \`peer\` and its core.yaml:
${setup}  eval "$(${command} env ${organisation.name} --peer)"
  peer node start

Its administrator, in another terminal:
${setup}  eval "$(${command} env ${organisation.name})"
  peer channel join -b ${blockFile(network)}
`;
  return `${running.length === 1 ? '1 orderer is' : `${running.length} orderers are`} running, channel "${network.channel}":
${running.map((id) => `  ${ordererAddress(network, id)}`).join('\n')}

${describeFaultModel(faultModelIn(network))}
Peers join with ${blockFile(network)}
${
  network.hosts
    ? ''
    : `\nThe REST interface, for the other commands of \`verbatim\`:
  export VERBATIM_API=${running.map((id) => restUrl(network, id)).join(',')}\n`
}${peer ?? ''}`;
}

function fetchRows() {
  const network = openFabricNetwork();
  const fetchRow = async (id: number) => {
    const { state, height = '', why, providers = {} } = await superviseFabric(network).state(id);
    return { id, state, height, address: ordererAddress(network, id), providers, why };
  };
  return Promise.all(network.orderers.map(fetchRow));
}

const processes = processCommands({
  command: 'verbatim fabric network',
  open: () => superviseFabric(openFabricNetwork()),
  fetchRows,
  fetchNotes: () => describeFabricStatus(openFabricNetwork()),
});

/** Only the orderers on this machine have a REST interface by default. */
const restUrlsOf = (network: FabricNetwork): string[] =>
  network.hosts ? [] : network.orderers.map((id) => `http://${restUrl(network, id)}`);

const access = accessCommands({
  command: 'verbatim fabric network',
  open: openFabricNetwork,
  findUrls: () => restUrlsOf(openFabricNetwork()),
  async setAccess(network, access) {
    if (access === 'clients') {
      const isText = (await findRefusalOfKeys(restUrlsOf(network))) !== undefined;
      await createOwnClients(network.home, { hasOrderersToken: false, isText });
    }
    await changeOwnSettings(network, { access });
  },
  fetchAccess: async ({ home, hosts, orderers }) =>
    hosts ? [] : orderers.map((id) => ({ id, access: readAccessRule(settingsFile(home, id)) })),
  elsewhere: {
    setting: (rule) => `Verbatim.Access${rule ? ` to ${rule}` : ''} in orderer.yaml`,
    files: 'clients.json',
    place: 'beside orderer.yaml',
  },
});

const env = defineCommand(
  'env',
  "print the variables with which Fabric's program `peer` uses the network",
  'eval "$(verbatim fabric network env Org1)"',
)
  .argument('<organisation>', 'such as Org1')
  .option(
    '--peer',
    'as the peer of the organisation, for `peer node start`; default: as its administrator',
  )
  .action((name, { peer }) => {
    const network = openFabricNetwork();
    const organisation = findOrganisation(network, name);
    printData(`${exportLines(peerEnvironment(network, organisation, peer ? 'peer' : 'admin'))}\n`);
  });

const network = defineCommand(
  'network',
  'create and run a network of orderers for Fabric on this machine',
).addCommand(up, { isDefault: true });
for (const command of [init, ...processes, ...access, env, restart]) network.addCommand(command);

const fabric = defineCommand('fabric', 'orderers for the peers and clients of Hyperledger Fabric')
  .addCommand(network)
  .addCommand(orderer);

export const commands = [fabric];
