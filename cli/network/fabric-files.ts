/** What the commands of the REST interface need to know of a network that `verbatim fabric network` has made here. */
import { join } from 'node:path';
import { type NetworkBase, readNetworkFile } from '../machine/network-file.ts';
import { apiPort } from './home.ts';

export const fabricNetworkFile = (home: string): string => join(home, 'fabric-network.json');

export const blockFile = ({ home, channel }: Pick<NetworkBase, 'home' | 'channel'>): string =>
  join(home, `${channel}.block`);

/** The port of the REST interface, on this machine only. */
export const restPort = (network: Pick<NetworkBase, 'basePort' | 'hosts'>, id: number): number =>
  apiPort(network, id) + 300;

/** The address that `$VERBATIM_API` takes. */
export const restUrl = (network: NetworkBase, id: number): string =>
  `127.0.0.1:${restPort(network, id)}/channels/${network.channel}`;

/** Undefined if there is no such network in this folder. */
export const findFabricBase = (home: string): NetworkBase | undefined =>
  readNetworkFile(fabricNetworkFile(home), 'restore it from a backup', () => ({}));
