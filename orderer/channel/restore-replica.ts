/** The state of the protocol and of the chain with which a channel begins or continues an epoch. */

import { counterKeyOf } from '../../ledger/verify/evidence.ts';
import { ChannelState } from '../blocks/channel-state.ts';
import type { CounterStart } from '../consensus/interface.ts';
import type { Trace } from '../consensus/types.ts';
import { toHex } from '../encoding/bytes.ts';
import { codecContext, counterEpochOf } from '../epoch/epoch.ts';
import { firstViewOf } from '../epoch/restart-pace.ts';
import type { EquivocationDetector } from '../evidence/equivocation.ts';
import type { RecoveredState } from '../recovery/journal-replay.ts';
import type { ChannelDependencies, NodeOptions } from './dependencies.ts';

export type RestoredReplica = ReturnType<typeof restoreReplica>;

/**
 * If votes may have been lost, the replica is recovering and does not vote. `onReport` is shown each
 * valid report of a trusted counter.
 */
export function restoreReplica(
  options: NodeOptions,
  dependencies: ChannelDependencies,
  { amnesiaCause, core, stableState, isCheckingChains = false }: RecoveredState,
  trace: Trace | undefined,
  onReport: EquivocationDetector['observe'],
) {
  const { epoch, bulk, clock } = dependencies;
  const { settings, faultModel } = epoch.config;
  const initialState = ChannelState.initial(epoch);
  const { height, tip } = initialState.chain;
  const digest = toHex(bulk.sha256(initialState.encode()));
  const certificate = {
    sequence: initialState.sequence,
    height,
    tip,
    state: digest,
    signatures: [],
  };
  const blockBytesMax = settings.blockBytesPreferred;
  const config = {
    ...settings,
    ...options,
    ...faultModel,
    blockBytesMax,
    firstView: firstViewOf(epoch),
    trace,
    isGathering: (options.gatheringMsMax ?? 0) > 0,
  };
  const records = amnesiaCause === undefined && options.self >= 0 ? core : undefined;
  const counter = counterStartOf(dependencies, onReport);
  const start = { certificate, records, isCheckingChains, clock: clock(), counter };
  const stable = stableState && ChannelState.decode(stableState, faultModel.n, settings.window);
  return {
    /** That of the epoch's protocol. */
    state: epoch.protocol.restore(config, codecContext(epoch, bulk), start),
    /** The channel state at the newest stable checkpoint. */
    channelState: stable ?? initialState,
    /** The checkpoint at the start of the epoch. All replicas compute it, so it needs no signatures. */
    initialCheckpoint: certificate,
  };
}

function counterStartOf(
  { epoch, crypto }: ChannelDependencies,
  onReport: EquivocationDetector['observe'],
): CounterStart | undefined {
  const counterEpoch = counterEpochOf(epoch);
  if (counterEpoch === undefined) return undefined;
  const { consenters } = epoch.config;
  const keys = consenters.map((consenter) => counterKeyOf(crypto, consenter));
  return {
    epoch: counterEpoch,
    verify(replica, signed, signature) {
      const isValid = keys[replica]?.verify(signed, signature) === true;
      if (isValid) onReport(replica, signed, signature);
      return isValid;
    },
  };
}
