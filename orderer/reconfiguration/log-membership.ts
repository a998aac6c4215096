/** Connects the transparency log (`proofs/`) and the summaries (`pruning/`) to the channel of an epoch. */
import type { Membership } from '../../proofs/log/services.ts';
import type { Channel } from '../channel/channel.ts';
import { timedCosignatureProtocolMin } from '../encoding/protocol-versions.ts';

/** Undefined if this orderer is not a consenter. */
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
