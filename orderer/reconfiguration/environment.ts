/** What a process provides to all epochs of a channel, and the parts that each epoch makes of it. */

import { strict as assert } from 'node:assert';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import type { EnvelopeRule } from '../../ledger/envelope-rule.ts';
import type { Store } from '../../ledger/store-interface.ts';
import type { LogServices, Membership } from '../../proofs/log/services.ts';
import type { Channel } from '../channel/channel.ts';
import type { ChannelDependencies, NodeOptions } from '../channel/dependencies.ts';
import type { ReplicaId } from '../consensus/types.ts';
import { timedCosignatureProtocolMin } from '../encoding/protocol-versions.ts';
import type { ConfigHistory } from '../epoch/config-history.ts';
import { type Epoch, envelopeRuleOf } from '../epoch/epoch.ts';
import type { SelectProtocol } from '../epoch/select-protocol.ts';
import type { OrdererSigner } from '../signing/orderer-signer.ts';
import { nullTransport, type Transport } from '../transport/transport.ts';
import type { SignatureVerifier } from '../verification/signature-verifier-pool.ts';
import type { RemoteChains } from './chain-follower.ts';
import type { OwnCounterDependencies } from './own-counter.ts';

/** Dependencies that all epochs share, and factories for those of a single epoch. */
export type Environment = Omit<
  ChannelDependencies,
  | 'genesis'
  | 'epoch'
  | 'configs'
  | 'onEpochEnd'
  | 'onFetchedBlock'
  | 'onLogFrame'
  | 'onSummaryFrame'
  | 'summaries'
  | 'isEpochInDoubt'
  | 'signer'
  | 'scanner'
  | 'transport'
  | 'signatureVerifiers'
  | 'counter'
  | 'findCounterMismatch'
> &
  OwnCounterDependencies &
  Pick<LogServices, 'home' | 'treeHasher'> & {
    readonly options: Omit<NodeOptions, 'self'>;
    /**
     * True if the folder may be a restored snapshot: the machine was restarted since the last start of
     * this orderer.
     */
    readonly mayBeSnapshot?: boolean;
    /** True if a version before stored format 14 wrote the newest records of the journal. */
    readonly hasEarlierJournal?: boolean;
    /** True if this orderer need not keep the whole chain. */
    readonly mayPrune?: () => boolean;
    /** The private key for this orderer's entry in a config; undefined if there is none. */
    signer(own: Consenter): OrdererSigner | undefined;
    /** Lets a simulation run another protocol than the config selects. */
    readonly selectProtocol?: SelectProtocol;
    /** Creates the transport between the consenters of an epoch. */
    transport(epoch: Epoch, self: ReplicaId, signer: OrdererSigner): Transport;
    /** Returns the verifier of client signatures, set to this rule. */
    signatureVerifiers(rule: EnvelopeRule): SignatureVerifier;
    readonly remoteChains: RemoteChains;
    /** The configs of the anchor that this orderer was given in place of block 0. */
    readonly anchored?: readonly ChannelConfig[];
    /** Why this orderer must not take part in an epoch, although its config lists it. */
    readonly findStandbyCause?: (epoch: Epoch, store: Store) => Promise<string | undefined>;
    /**
     * Called at the beginning of each epoch. `self`: −1 if this orderer is not a consenter. `configs`:
     * those of the chain, up to that of the epoch.
     */
    readonly onEpoch?:
      | ((epoch: Epoch, self: ReplicaId, configs: readonly ChannelConfig[]) => void)
      | undefined;
  };

/** What `EpochManager` gives to the parts that last through all epochs. */
export type ChannelEnvironment = Environment & {
  readonly configs: ConfigHistory;
  /** The channel in the running epoch. */
  channel(): Channel;
  /** True for an entry with the id and the key of this orderer. One with another key may be that of its predecessor. */
  readonly isOwn: (consenter: Consenter) => boolean;
};

/** Signer of an orderer that is not a consenter. */
const noSigner: OrdererSigner = {
  algorithm: 'ed25519',
  publicKeyPem: '',
  sign: () => assert.fail('an orderer that is not a consenter signs nothing'),
};

/** `self` is −1 if this orderer does not take part in the epoch. */
export function createEpochParts(
  environment: Environment,
  epoch: Epoch,
  standbyCause: string | undefined,
) {
  const { config } = epoch;
  const position = config.consenters.findIndex((consenter) => environment.isSelf(consenter));
  const ownConsenter = config.consenters[position];
  const ownSigner =
    standbyCause === undefined && ownConsenter ? environment.signer(ownConsenter) : undefined;
  if (ownSigner === undefined) {
    const listed = ownConsenter && 'the config has another key';
    const why = standbyCause ?? listed ?? 'the config does not list it';
    environment.log({ level: 'warn', message: 'this orderer is not a consenter', why });
  }
  const [self, signer] = ownSigner === undefined ? [-1, noSigner] : [position, ownSigner];
  const envelopeRule = envelopeRuleOf(config);
  const transport = self < 0 ? nullTransport : environment.transport(epoch, self, signer);
  return {
    self,
    signer,
    scanner: environment.bulk.scanner(envelopeRule),
    transport,
    signatureVerifiers:
      envelopeRule.writers === 'anyone' && envelopeRule.fabricConfig === undefined
        ? undefined
        : environment.signatureVerifiers(envelopeRule),
  };
}

/**
 * Connects the transparency log (`proofs/`) or the summaries (`pruning/`) to the channel of an epoch. Undefined if this
 * orderer is not a consenter.
 */
export function membershipOf(channel: Channel, frameKind: number): Membership | undefined {
  const { config, consensus, signer, transport, deliver } = channel;
  if (consensus.self < 0) return undefined;
  return {
    config,
    self: consensus.self,
    signer: { sign: (message) => signer.sign(message, 'log') },
    send(peer, frame) {
      if (!transport.isConnected(peer)) return;
      transport.send(peer, frameKind, frame);
      transport.flush();
    },
    onHeight: (callback) => deliver.subscribe(callback),
    isEarlierVersion: (peer) => transport.peerInfo(peer).protocol < timedCosignatureProtocolMin,
  };
}
