/** Configuration and messages for unit tests of one replica among four. */
import { byzantineFaultModel } from '../../ledger/fault-model.ts';
import type { Effect } from '../../orderer/consensus/effect.ts';
import type { CoreConfig } from '../../orderer/consensus/pbft/state.ts';
import type { Status } from '../../orderer/consensus/shared/message.ts';
import type {
  CheckpointCertificate,
  FaultReport,
  Reference,
} from '../../orderer/consensus/types.ts';

export const config: CoreConfig = {
  ...byzantineFaultModel(4),
  self: 1,
  window: 8,
  checkpointInterval: 4,
  depth: 4,
  referencesMax: 4,
  blockEnvelopesMax: 100,
  blockBytesMax: 100,
  uncertifiedBytesMax: 100,
  viewTimeoutTicks: 10,
  paceTicks: 1,
  statusTicks: 10,
  digests: {
    proposal: ({ sequence, time }) => `${sequence}/${time}`,
    viewChange: ({ from, view }) => `${from}/${view}`,
  },
};

export const genesis: CheckpointCertificate = {
  sequence: 0,
  height: 1,
  tip: '',
  state: '',
  signatures: [],
};

/** The status of a replica in its initial state. */
export const initialStatus: Omit<Status, 'view' | 'requestedView'> = {
  kind: 'status',
  suspectedView: -1,
  accepted: 0,
  decided: 0,
  certified: 0,
  stable: 0,
  recovering: false,
  isAwaitingPeerHistory: false,
  clock: 0,
  lastReceived: [],
};

export function batch(origin: number, number: number): Reference {
  return { origin, incarnation: 1, number, digest: `${origin}/${number}`, count: 1, bytes: 1 };
}

export function reportedFaults(
  effects: readonly Effect<unknown, unknown>[],
): FaultReport['code'][] {
  return effects.flatMap((effect) => (effect.kind === 'report' ? [effect.fault.code] : []));
}

/** The number of values reachable from this one. */
export function countValues(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 1;
  const children = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return children.reduce((sum: number, child) => sum + countValues(child), 1);
}
