/**
 * Opens the transport of a channel's epoch from the settings, for both orderers and in any thread.
 *
 * On `tcp` all channels share a port (`shared-port.ts`). On `shm` and `verbs` the first channel of a
 * REST orderer has the address in the settings, and each other one a derived address
 * (`channel-addresses.ts`). Fabric's orderers have no addresses in their settings: they use those in
 * the channel config, and always have TCP as the fallback.
 */
import { basename, dirname, join } from 'node:path';
import type { MessagePort } from 'node:worker_threads';
import type { AddressGuard } from '../../base/address-guard.ts';
import { budget } from '../../base/limits/budget.ts';
import { formatAddress, toHex } from '../../base/text.ts';
import { version } from '../../base/version.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { versionGateOf, versionOf } from '../encoding/protocol-versions.ts';
import type { Epoch } from '../epoch/epoch.ts';
import type { Log } from '../observability/log.ts';
import type { HostSettings } from '../settings/host-settings.ts';
import type { OrdererSigner } from '../signing/orderer-signer.ts';
import {
  channelNicAddresses,
  channelSocket,
  claimSocketFolder,
  defaultSocketFolder,
  isInOwnSubnet,
} from './channel-addresses.ts';
import { FallbackTransport } from './fallback-transport.ts';
import { ListedAddresses } from './listed-addresses.ts';
import { splitAddress } from './listen-addresses.ts';
import { claimMemory, type MemoryClaim } from './memory-claims.ts';
import { type Subscription, subscribe } from './port-subscription.ts';
import type { Provider, RdmaOptions } from './rdma-options.ts';
import { rdmaTransport } from './rdma-transport.ts';
import { TlsTunnels, type TunnelCertificate } from './tls-tunnels.ts';
import type { PeerId, Transport } from './transport.ts';

type TransportOptions = {
  /** Read for each attempt to connect: addresses may change. */
  readonly settings: () => HostSettings['transport'];
  readonly channel: string;
  /** True for the first channel of a REST orderer. */
  readonly isFirstChannel: boolean;
  /** For the addresses that consenters list in the config. Without it they are not used. */
  readonly guard?: AddressGuard;
  /** From `SharedPorts.connectChannel`. */
  readonly sharedPorts: MessagePort;
  /** The certificate in force, where orderers may be behind a proxy that routes by TLS. */
  readonly tlsCertificate?: (() => TunnelCertificate) | undefined;
  readonly log: Log;
};

/** One epoch of a channel, as this orderer takes part in it. */
type Member = TransportOptions & {
  readonly epoch: Epoch;
  readonly self: PeerId;
  readonly signer: OrdererSigner;
  readonly tunnels: TlsTunnels | undefined;
  readonly listed: ListedAddresses | undefined;
};

/** The addresses at which a consenter may listen, the most likely first. Empty if unknown. */
type AddressesOf = (consenter: Consenter, peer: PeerId) => readonly string[];

/** Told in place of the address of a NIC that has the host in the channel config. */
const hostOfConfig = '0.0.0.0';
/** Time in which `shm` connects to a running peer, so that no TCP connection is made in vain. */
const shmHeadStartMs = 250;

/** Returns the function that creates the transport of each epoch of a channel. */
export function transportOpener(
  options: TransportOptions,
): (epoch: Epoch, self: PeerId, signer: OrdererSigner) => Transport {
  const tunnels = options.tlsCertificate && new TlsTunnels(options.tlsCertificate);
  const listed = options.guard && new ListedAddresses(options.guard, options.log);
  return (epoch, self, signer) => {
    const member = { ...options, epoch, self, signer, tunnels, listed };
    const hasAddresses = Object.keys(options.settings().addresses).length > 0;
    return hasAddresses ? openAtSettings(member) : openAtChannelConfig(member);
  };
}

/**
 * The transport of a REST orderer. It dials the address in its settings first, and then that in the config, because
 * the setting may have been made for an orderer that has moved or was replaced since.
 */
function openAtSettings(member: Member): Transport {
  const { settings, channel, isFirstChannel, epoch, self, log } = member;
  const { consenters } = epoch.config;
  const { provider, addresses, fallback, listen } = settings();
  const ownId = consenters[self]!.id;
  for (const { id, addresses: inConfig } of consenters) {
    if ((addresses[id] ?? inConfig) !== undefined || provider === 'shm') continue;
    const message = 'transport.addresses has no address for an orderer';
    log({ level: 'warn', message, orderer: id });
  }
  const addressesOf: AddressesOf = ({ id, addresses: inConfig }) => {
    // On shm, an orderer that is not in the settings has its socket in the same folder.
    const sibling = provider === 'shm' ? join(dirname(addresses[ownId] ?? ''), `${id}`) : undefined;
    const address = settings().addresses[id] ?? sibling;
    const isUsed = inConfig && inConfig.transport !== address && id !== ownId && provider !== 'shm';
    const listed = isUsed ? member.listed?.resolve(id, inConfig.transport) : undefined;
    return [address ?? [], listed ?? []].flat().flatMap(ofChannel);
  };
  const ofChannel = (address: string): string[] => {
    if (isFirstChannel || provider === 'tcp') return [address];
    if (provider === 'shm') return [channelSocket(dirname(address), channel, basename(address))];
    const { host, port } = splitAddress(address);
    return channelNicAddresses(host, channel, `${port}`);
  };
  const acceptAt = (address = ''): Partial<RdmaOptions> =>
    acceptFrom(member, { address: listen ?? address, isExact: listen !== undefined });
  const preferredOptions = provider === 'tcp' ? acceptAt(addresses[ownId]) : {};
  const preferred = createTransport(member, provider, addressesOf, preferredOptions);
  if (Object.keys(fallback).length === 0) return preferred;
  return new FallbackTransport(
    preferred,
    (shouldConnect) =>
      createTransport(member, 'tcp', ({ id }) => [settings().fallback[id] ?? ''], {
        ...acceptAt(fallback[ownId]),
        shouldConnect,
      }),
    (error) => logUnavailable(log, error),
  );
}

/** The transport of Fabric's orderer, which knows only the host and port of each consenter. */
function openAtChannelConfig(member: Member): Transport {
  const { channel, self, tunnels, log } = member;
  const { provider, nicAddress, socketFolder = defaultSocketFolder } = member.settings();
  const createTcp = (more: Partial<RdmaOptions>): Transport =>
    createTransport(member, 'tcp', (consenter) => [formatAddress(consenter)], {
      ...acceptFrom(member, undefined),
      ...(provider === 'verbs' && { nicAddress: nicAddress ?? hostOfConfig }),
      tunnels,
      ...more,
    });
  if (provider === 'tcp') return createTcp({});

  let tcp: Transport | undefined;
  /** A peer tells over TCP that it uses `verbs`, and at which address. Others are not dialled. */
  const nicHostOf = ({ host }: Consenter, peer: PeerId): string | undefined => {
    if (peer === self) return nicAddress ?? host;
    const told = tcp?.peerInfo(peer).nicAddress;
    if (told === undefined) return undefined;
    return nicAddress !== undefined && isInOwnSubnet(told, nicAddress) ? told : host;
  };
  const addressesOf: AddressesOf = (consenter, peer) => {
    if (provider === 'shm') return [channelSocket(socketFolder, channel, formatAddress(consenter))];
    const host = nicHostOf(consenter, peer);
    return host === undefined ? [] : channelNicAddresses(host, channel, formatAddress(consenter));
  };
  const isClaimed = provider === 'shm' && socketFolder === defaultSocketFolder;
  const options = isClaimed ? { beforeListen: () => claimSocketFolder(socketFolder) } : {};
  return new FallbackTransport(
    createTransport(member, provider, addressesOf, options),
    (shouldConnect) => {
      tcp = createTcp({ shouldConnect });
      return tcp;
    },
    (error) => logUnavailable(log, error),
    provider === 'shm' ? shmHeadStartMs : 0,
  );
}

function logUnavailable(log: Log, { message: why }: Error): void {
  log({ level: 'error', message: 'RDMA provider not available, using TCP', why });
}

function acceptFrom(member: Member, listen: Subscription['listen']): Pick<RdmaOptions, 'accept'> {
  const { sharedPorts, epoch, log } = member;
  const onConnectionLost = (why: string): void =>
    log({ level: 'error', message: 'connection not taken over from the shared port', why });
  return {
    accept: (onSocket) =>
      subscribe(sharedPorts, { cluster: toHex(epoch.id), listen }, { onSocket, onConnectionLost }),
  };
}

async function claimMemoryOf(
  { sharedPorts, epoch, log }: Member,
  provider: Provider,
): Promise<MemoryClaim> {
  const peerCount = epoch.config.consenters.length - 1;
  const { registerCount } = epoch.board;
  const claim = await claimMemory(sharedPorts, { peerCount, registerCount }, provider);
  if (claim.totalBytes > budget.ringBytes) {
    const message =
      'registered memory exceeds its budget, although the rings have their smallest size';
    log({ level: 'warn', message, bytes: claim.totalBytes, budgetBytes: budget.ringBytes });
  }
  return claim;
}

function createTransport(
  member: Member,
  provider: Provider,
  addressesOf: AddressesOf,
  more: Partial<RdmaOptions>,
): Transport {
  const { epoch, self, signer, settings, log } = member;
  const { consenters } = epoch.config;
  const about = (peer: PeerId | undefined) => ({ orderer: consenters[peer ?? -1]?.id, provider });
  return rdmaTransport({
    provider,
    self,
    peers: consenters.map((consenter, peer) => ({
      key: consenter.key,
      get address() {
        return addressesOf(consenter, peer)[0] ?? '';
      },
      get alternatives() {
        return addressesOf(consenter, peer).slice(1);
      },
    })),
    signer,
    cluster: epoch.id,
    registerCount: epoch.board.registerCount,
    version: versionOf(version, versionGateOf(epoch.config.settings)),
    claimMemory: () => claimMemoryOf(member, provider),
    nic: settings(),
    pollUs: settings().pollUs ?? 0,
    log: (message, peer, details) => log({ level: 'info', message, ...about(peer), ...details }),
    trace:
      log.debug &&
      ((message, peer, details) => log.debug?.(message, { ...about(peer), ...details })),
    ...more,
  });
}
