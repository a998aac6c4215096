/** The only file outside a protocol's folder that names the protocol. */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Protocol } from '../consensus/interface.ts';
import { pbft } from '../consensus/pbft/pbft.ts';
import { twoPhase } from '../consensus/two-phase/two-phase.ts';

export type SelectProtocol = (config: ChannelConfig) => Protocol;

/**
 * The protocol of the epoch that a config begins. It must depend on the config alone, so that all
 * orderers choose the same one. Each epoch begins with empty state, so the next may have another.
 */
export const selectProtocol: SelectProtocol = ({ faultModel }) =>
  faultModel.name === 'byzantine' ? pbft : twoPhase;
