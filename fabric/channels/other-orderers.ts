/** The chain as the other orderers of a channel serve it to their clients, through Deliver. */

import { formatAddress } from '../../base/text.ts';
import { fastestCrypto } from '../../ledger/crypto/sodium.ts';
import { type FabricConfig, fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { fromUtf8 } from '../../ledger/protobuf.ts';
import type { ChannelConnections } from '../../orderer/host/channels/open-channel.ts';
import { DeliverClient } from './deliver-client.ts';
import type { OwnCredentials } from './own-credentials.ts';

export class OtherOrderers {
  config: FabricConfig;
  readonly #credentials: OwnCredentials;
  /** A follower asks for the addresses in each tick, and finding the own one parses certificates. */
  #known: { config: FabricConfig; credentials: object; addresses: readonly string[] } | undefined;

  /** `configBlock`: the newest one that is known. */
  constructor(configBlock: Uint8Array, credentials: OwnCredentials) {
    this.config = fabricConfigOfBlock(fastestCrypto, configBlock);
    this.#credentials = credentials;
  }

  /** Another config is in force, perhaps with other addresses and certificates. Returns it. */
  setConfig(configBlock: Uint8Array): FabricConfig {
    const config = fabricConfigOfBlock(fastestCrypto, configBlock);
    if (config.sequence > this.config.sequence) this.config = config;
    return config;
  }

  /** Addresses of all other orderers. */
  get addresses(): readonly string[] {
    const [config, credentials] = [this.config, this.#credentials.newest];
    if (this.#known?.config !== config || this.#known.credentials !== credentials)
      this.#known = { config, credentials, addresses: this.#findAddresses() };
    return this.#known.addresses;
  }

  #findAddresses(): readonly string[] {
    const own = this.config.consenters.filter(this.#credentials.isSelf).map(formatAddress);
    const consenters = this.config.consenters.map(formatAddress);
    const endpoints = this.config.ordererEndpoints.flatMap((each) => each.endpoints);
    return [...new Set([...consenters, ...endpoints])].filter((address) => !own.includes(address));
  }

  get connections(): ChannelConnections['remoteChains'] {
    return {
      addresses: () => this.addresses,
      addressesOf: (consenter) => [formatAddress(consenter)],
      open: (address) => this.open(address),
    };
  }

  open(address: string): DeliverClient {
    const { channel, tlsRoots } = this.config;
    const { identity, clientTls } = this.#credentials.newest;
    const tls = clientTls && {
      ...clientTls,
      roots: [...tlsRoots.map(fromUtf8), ...clientTls.roots],
    };
    return new DeliverClient({ address, channel, identity, tls });
  }
}
