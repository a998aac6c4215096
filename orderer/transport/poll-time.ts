/**
 * Chooses how long a channel's thread polls before it sleeps. Waking a thread costs about as much as a
 * step of a lone decision. Polling saves that where the next message follows soon: in `crash`, which needs
 * one round and no signed vote, and in `byzantine` without a disk. Otherwise the thread would poll while
 * other orderers or counters write and verify, and take their time if it shares cores with them.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';

/** Covers the steps of two other orderers, or the time in which a client nearby submits again. */
const defaultPollUs = 300;

export type PollConditions = {
  /** The setting `transport.pollUs`, if it is given. */
  readonly pollUs?: number | undefined;
  readonly faultModel: FaultModelName;
  readonly durability: string;
  readonly cores: number;
};

export function choosePollUs({ pollUs, faultModel, durability, cores }: PollConditions): number {
  if (pollUs !== undefined) return pollUs;
  // A single core is needed by the threads that write and verify.
  if (cores < 2 || faultModel === 'hybrid') return 0;
  return faultModel === 'crash' || durability === 'memory' ? defaultPollUs : 0;
}
