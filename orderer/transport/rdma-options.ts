/** What `rdma-transport.ts` needs to know of its peers, and of how to reach them. */
import type { PublicKey } from '../../ledger/crypto-interface.ts';
import type { Device, NicSettings } from '../../rdma-binding/interface.ts';
import { type PeerVersion, versionOf } from '../encoding/protocol-versions.ts';
import type { Identity } from './handshake.ts';
import type { MemoryClaim } from './memory-claims.ts';
import type { TlsTunnels } from './tls-tunnels.ts';
import type { PeerId } from './transport.ts';

export type Provider = 'shm' | 'tcp' | 'verbs';

/** Logs an event of a connection. `peer` is undefined if the other side has not authenticated. */
export type ConnectionLog = (message: string, peer: PeerId | undefined, details?: object) => void;

/** For the debug log; undefined if that is off. `reason` is a constant text. */
type ConnectionTrace = (
  message: string,
  peer: PeerId | undefined,
  details: { readonly reason: string } & Readonly<Record<string, unknown>>,
) => void;

export type RdmaPeer = {
  /**
   * On `shm` the path of a Unix socket, 107 bytes at most; on the others `host:port`. It may change:
   * each attempt to connect reads it again.
   */
  readonly address: string;
  /** The peer listens at the first free one of these if its address is in use. */
  readonly alternatives?: readonly string[];
  readonly key: PublicKey;
};

export type RdmaOptions = Omit<Identity, 'keys' | 'version'> & {
  readonly provider: Provider;
  /** By PeerId, self included. */
  readonly peers: readonly RdmaPeer[];
  /** Prepares the own address. If it throws, the transport does not listen. */
  readonly beforeListen?: () => void;
  /**
   * Instead of listening on `tcp`: delivers connections that another listener of this process
   * accepted, each with the bytes that were read from it. Resolves with the function that unsubscribes.
   */
  readonly accept?: ((onSocket: Device['adopt']) => Promise<() => void>) | undefined;
  /** Joins the budget of all channels of this orderer. Default: the channel has a budget of its own. */
  readonly claimMemory?: (() => Promise<MemoryClaim>) | undefined;
  /** Only for `verbs`. */
  readonly nic?: NicSettings;
  /** As in `DeviceSettings`. Default: 0. */
  readonly pollUs?: number;
  /** On `tcp` with `accept`: for peers that a direct connection does not reach. */
  readonly tunnels?: TlsTunnels | undefined;
  /** What this orderer tells its peers of its version. Default: the protocols of this code. */
  readonly version?: PeerVersion;
  /** Age at which a connection is replaced by one with new keys. Default: hours, on `tcp`. */
  readonly connectionMsMax?: number;
  readonly log?: ConnectionLog;
  readonly trace?: ConnectionTrace | undefined;
  /** True if a connection with this peer is needed now. Default: always. */
  readonly shouldConnect?: (peer: PeerId) => boolean;
};

/**
 * A key of AES-GCM should encrypt at most 2^24.5 records (RFC 8446, section 5.5). Under full load a
 * connection sends as many within a day.
 */
const encryptedConnectionMsMax = 4 * 3600_000;

/** The options with their defaults. They are also the `Identity` of a handshake. */
export type RdmaSettings = ReturnType<typeof withDefaults>;

export function withDefaults(options: RdmaOptions) {
  const { provider, peers, version = versionOf('') } = options;
  const { log = () => {}, shouldConnect = () => true, pollUs = 0 } = options;
  const { connectionMsMax = provider === 'tcp' ? encryptedConnectionMsMax : Infinity } = options;
  const keys = peers.map((peer) => peer.key);
  return { ...options, keys, version, log, shouldConnect, pollUs, connectionMsMax };
}
