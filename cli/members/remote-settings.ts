/** Creates the settings of an orderer for another machine, from those of the others. */

import { existsSync } from 'node:fs';
import type { ClusterJson, InstallationJson } from '../../api/formats/json-types.ts';
import { Failure } from '../../base/failure.ts';
import { parseAddress } from '../machine/addresses.ts';
import { listOrdererFolders } from '../machine/orderer-folder.ts';
import { clientsFile, findNetwork, metricsAddress } from '../network/home.ts';
import {
  createSettings,
  type OrdererSettings,
  type PerConsenter,
  readSettingsFile,
  settingsFile,
  warnOfSharedFallback,
} from '../network/orderer-settings.ts';
import { type Addresses, requireValidAddresses } from './addresses.ts';

/** The addresses are those that were typed. */
export type RemoteOptions = Addresses & {
  /** The `orderer.json` of another orderer, for all other settings. */
  readonly settings?: string;
  /** True if the addresses of the replaced orderer are the default. */
  readonly isReplacement?: boolean;
  /** What each orderer that has responded says about how it runs. */
  readonly running?: readonly RunningOrderer[];
  /** API URLs of the members, as this machine or the running orderers know them. */
  readonly endpoints?: PerConsenter;
  readonly installations?: readonly InstallationJson[];
};

type RunningOrderer = Pick<ClusterJson, 'provider' | 'durability'>;

/** The settings of an orderer that has these addresses, and is otherwise like another one. */
export function createRemoteSettings(
  home: string,
  id: number,
  options: RemoteOptions,
): OrdererSettings {
  const { settings, isReplacement, running = [] } = options;
  const template = settings ?? listOrdererFolders(home).map(settingsFile)[0];
  const other = template === undefined ? hostSettings(home, running) : readSettingsFile(template);
  if (other.transport.provider === 'shm') {
    throw new Failure(
      'configuration',
      `${template} is for orderers on one machine. Name the orderer.json of an orderer of this channel with --settings <file>.`,
    );
  }
  const known = findKnownAddresses(home, id, other, options);
  const {
    api = isReplacement ? known.endpoints[id]?.replace(/^https?:\/\//, '') : undefined,
    transport = isReplacement ? known.addresses[id] : undefined,
    fallback = isReplacement ? known.fallback[id] : undefined,
  } = options;
  if (api === undefined || transport === undefined) {
    throw new Failure(
      'usage',
      'Name the addresses of the new orderer, such as --api 10.0.0.5:8001 --transport 10.0.0.5:7001.',
    );
  }
  if (Object.keys(known.fallback).length > 0 && fallback === undefined) {
    throw new Failure(
      'usage',
      'The orderers use transport.fallback: name the address with --fallback.',
    );
  }
  requireValidAddresses({ api, transport, fallback });
  if (fallback && parseAddress(fallback).host === parseAddress(transport).host)
    warnOfSharedFallback([fallback]);
  const endpoints = {
    ...known.endpoints,
    [id]: `${other.tls === undefined ? 'http' : 'https'}://${api}`,
  };
  return {
    ...other,
    id,
    operations: { listen: operationsAddress(other, endpoints, id) },
    api: { ...other.api, listen: api, endpoints },
    transport: {
      ...other.transport,
      addresses: { ...known.addresses, [id]: transport },
      ...(fallback && { fallback: { ...known.fallback, [id]: fallback } }),
    },
  };
}

/**
 * The addresses of the members. A template on this machine may be older than the last addition or
 * move, so those that the running orderers use count more, unless the template was named, or
 * `verbatim network address` has set those of orderer `id` here.
 */
function findKnownAddresses(
  home: string,
  id: number,
  template: OrdererSettings,
  { settings, endpoints = {}, installations = [] }: RemoteOptions,
): Record<'endpoints' | 'addresses' | 'fallback', PerConsenter> {
  const isSetHere = findNetwork(home)?.addresses?.[id] !== undefined;
  const merge = (own: PerConsenter = {}, live: PerConsenter): PerConsenter =>
    settings === undefined
      ? { ...own, ...live, ...(isSetHere && own[id] !== undefined && { [id]: own[id] }) }
      : { ...live, ...own };
  // Orderers of earlier versions report no addresses. The folder of each has its own.
  const models = listOrdererFolders(home).map(settingsFile).map(readSettingsFile);
  const transport = (name: 'addresses' | 'fallback'): PerConsenter => {
    const ofModels = models.flatMap(({ id, transport }) => {
      const address = transport[name]?.[id];
      return address === undefined ? [] : [[id, address]];
    });
    const own = { ...Object.fromEntries(ofModels), ...template.transport[name] };
    return merge(own, mostFrequent(installations.map((installation) => installation[name])));
  };
  return {
    endpoints: merge(template.api.endpoints, endpoints),
    addresses: transport('addresses'),
    fallback: transport('fallback'),
  };
}

/** For each orderer the address that at least half of the lists have, if no other one is as frequent. */
export function mostFrequent(lists: readonly PerConsenter[]): PerConsenter {
  const ids = new Set(lists.flatMap((list) => Object.keys(list)));
  const entries = [...ids].flatMap((id) => {
    const values = lists.flatMap((list) => list[id] ?? []);
    const count = (value: string): number => values.filter((other) => other === value).length;
    const common = values.find(
      (each) => 2 * count(each) >= Math.max(lists.length, values.length + 1),
    );
    return common === undefined ? [] : [[id, common]];
  });
  return Object.fromEntries(entries);
}

/** All addresses of the machine, if the other orderer uses them, or else only its own loopback. */
function operationsAddress(
  { operations }: OrdererSettings,
  endpoints: PerConsenter,
  id: number,
): string {
  const { listen = '' } = operations ?? {};
  const isShared = listen === '' || /^(0\.0\.0\.0|\[::\]):/.test(listen);
  return isShared ? listen : metricsAddress(endpoints, id);
}

/** The settings with which `network init --hosts` creates an orderer. */
function hostSettings(home: string, running: readonly RunningOrderer[]): OrdererSettings {
  const network = findNetwork(home);
  const verbsCount = running.filter(({ provider }) => provider === 'verbs').length;
  if (verbsCount > 0 && 2 * verbsCount >= running.length) {
    throw new Failure(
      'configuration',
      'The orderers use RDMA (verbs), and only their settings have the addresses of the devices. Name the orderer.json of one of them with --settings <file>.',
    );
  }
  if (network?.hosts !== undefined) {
    // A liar must not make the new orderer forget its votes in a crash.
    const isVolatile = running.length > 1 && running.every((each) => each.durability === 'memory');
    const durability = isVolatile ? 'memory' : 'sync';
    const hasClients = existsSync(clientsFile(home));
    const api = { access: hasClients ? 'clients' : 'anyone', signForClients: hasClients } as const;
    return createSettings({ api, transport: { provider: 'tcp' }, durability }, network, 1);
  }
  throw new Failure(
    'configuration',
    `There is no orderer in ${home}. Name the orderer.json of another orderer with --settings <file>.`,
  );
}
