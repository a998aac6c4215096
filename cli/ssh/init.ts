/** `verbatim network init --ssh`: founds a network from the cards of its machines, and installs them. */
import { mkdir, rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { Failure } from '../../base/failure.ts';
import { useCredentials } from '../client/credentials.ts';
import { operationsPortOffset } from '../machine/addresses.ts';
import { withLock } from '../machine/processes.ts';
import { readJoining } from '../members/joining-folder.ts';
import { requireChannelName } from '../network/channels.ts';
import { initNetwork, type NetworkOptions } from '../network/create-network.ts';
import {
  apiUrl,
  findNetwork,
  joiningFile,
  type Network,
  openNetwork,
  ordererHome,
  readOwnChain,
  transportPort,
} from '../network/home.ts';
import {
  createSettings,
  settingsFile,
  writeJson,
  writeNetwork,
} from '../network/orderer-settings.ts';
import { onEach } from './connection.ts';
import {
  createNetworkAuthority,
  fetchCard,
  installAt,
  type NewOrderer,
  requireOwnMachines,
  tlsSettings,
  waitAt,
} from './machines.ts';

type Options = NetworkOptions & { readonly hosts: readonly string[] };

/** A load balancer has this long to notice that an orderer stops. */
const drainSeconds = 5;

/** Resolves when all orderers are ready. For a network that it has created before, it does what is left. */
export function initBySsh(
  home: string,
  destinations: readonly string[],
  options: Options,
): Promise<Network> {
  return withLock(`change ${home}`, async () => {
    const existing = findNetwork(home);
    if (existing) requireSameCommand(existing, destinations, options);
    const orderers = await (existing
      ? findUninstalled(existing)
      : createNetwork(home, destinations, options));
    useCredentials();
    const { consenters } = readOwnChain(home).config;
    await onEach(orderers, async (orderer) => {
      requireFoundingKey(home, orderer);
      await installAt(home, orderer, consenters);
      await rm(joiningFile(ordererHome(home, orderer.id)));
    });
    const network = openNetwork(home);
    for (const id of network.orderers)
      await waitAt(home, id, destinations[id - 1]!, apiUrl(network, id));
    return network;
  });
}

const byId = (destinations: readonly string[]) =>
  Object.fromEntries(destinations.map((destination, index) => [index + 1, destination]));

function requireSameCommand(
  network: Network,
  destinations: readonly string[],
  options: Options,
): void {
  const describe = ({ channel, hosts, faultModel = 'byzantine' }: Network | Options) => [
    channel,
    hosts,
    faultModel,
  ];
  if (
    isDeepStrictEqual([network.ssh, describe(network)], [byId(destinations), describe(options)])
  ) {
    console.error(`The network in ${network.home} exists already, and keeps its settings.`);
    return;
  }
  throw new Failure(
    'failed',
    `${network.home} already contains a network, with other machines or options. For a second one, set VERBATIM_HOME.`,
  );
}

async function createNetwork(
  home: string,
  destinations: readonly string[],
  options: Options,
): Promise<NewOrderer[]> {
  const { hosts, basePort, durability, provider = 'tcp', access = 'clients' } = options;
  requireChannelName(options.channel);
  const orderers = await onEach(hosts, (host, index) =>
    fetchCard(destinations[index]!, home, {
      id: index + 1,
      addresses: {
        api: `https://${host}:${basePort}`,
        transport: `${host}:${transportPort(options)}`,
      },
      hasCounter: options.faultModel === 'hybrid',
      provider,
    }),
  );
  requireOwnMachines(orderers);
  const cards = orderers.map(({ card }) => card);
  await initNetwork(home, { ...options, cards }, async (folder) => {
    const network = {
      ...openNetwork(folder),
      tls: { settings: tlsSettings },
      ssh: byId(destinations),
    };
    await writeNetwork(folder, network);
    await createNetworkAuthority(folder);
    const common = {
      api: { access, signForClients: access === 'clients' },
      transport: { provider },
      durability,
    };
    const operations = {
      listen: `${hosts[0]!.includes(':') ? '[::]' : '0.0.0.0'}:${basePort + operationsPortOffset}`,
    };
    for (const { id, card } of orderers) {
      const model = ordererHome(folder, id);
      await mkdir(model);
      await writeJson(settingsFile(model), {
        ...createSettings(common, network, id, options.fallback),
        operations,
        drainSeconds,
      });
      await writeJson(joiningFile(model), {
        command: 'init',
        publicKey: card.ordererKey,
        listsAddresses: true,
      });
    }
  });
  return orderers;
}

function findUninstalled({ home, orderers, ssh, faultModel }: Network): Promise<NewOrderer[]> {
  const joining = orderers.flatMap((id) => readJoining(ordererHome(home, id), id) ?? []);
  return onEach(
    joining.filter(({ command }) => command === 'init'),
    ({ member: { id, addresses, identity } }) =>
      fetchCard(ssh![id]!, home, {
        id,
        addresses: addresses!,
        hasCounter: faultModel === 'hybrid',
        earlierKey: identity,
      }),
  );
}

function requireFoundingKey(home: string, { id, destination, card }: NewOrderer): void {
  if (readJoining(ordererHome(home, id), id)?.member.identity === card.ordererKey) return;
  throw new Failure(
    'failed',
    `${destination} has lost the key that block 0 lists for it. Run \`verbatim network replace ${id}\` when the others order.`,
  );
}
