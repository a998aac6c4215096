/** The configuration of a PBFT replica. */

import type { ReplicaConfig } from '../config.ts';
import type { Digest, Proposal } from '../types.ts';
import type { ViewChange } from './message.ts';

export type CoreConfig = ReplicaConfig & {
  /** Pure functions. Injected, so that a simulator can use cheap ones. */
  readonly digests: Digests;
};

export type Digests = {
  proposal(proposal: Proposal): Digest;
  viewChange(message: ViewChange): Digest;
};
