/** A transport without peers, for an orderer that is not a consenter of the channel. */
import { type Transport, unknownPeer } from './transport.ts';

export const nullTransport: Transport = {
  name: 'none',
  start: async () => {},
  isConnected: () => false,
  peerInfo: () => unknownPeer,
  broadcastPayload: () => {},
  sendProposal: () => false,
  writeRegister: () => {},
  send: () => false,
  flush: () => {},
  ban: () => {},
  counters: () => ({}),
  close: async () => {},
};
