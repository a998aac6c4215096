/** The parts of a running orderer that the API reads and calls. */
import type { Administration, CancelSignal } from '../../api/port.ts';
import type { Evidence } from '../../ledger/verify/evidence.ts';
import type { Journal } from '../journal/journal.ts';
import type { EpochManager } from '../reconfiguration/epoch-manager.ts';
import type { TakeStep } from '../scrub/steps.ts';
import type { Services } from '../services/services.ts';
import type { ClientRules } from './client-check.ts';
import type { ReadinessMonitor } from './readiness-monitor.ts';

export type ApiDependencies = Pick<Services, 'crypto' | 'store' | 'metrics' | 'log'> & {
  readonly version: string;
  /** Aborts when the channel stops. */
  readonly stopped: CancelSignal;
  readonly epochs: EpochManager;
  readonly evidence: { readonly list: readonly Evidence[] };
  readonly scrub: TakeStep;
  readonly readinessMonitor: Pick<ReadinessMonitor, 'lagOf'>;
  /** From `awaitConnections`. */
  readonly isAwaitingConnections?: (hasAllConnections: boolean) => boolean;
  readonly journal: Pick<Journal, 'waitMs' | 'statistics'>;
  readonly durability: 'sync' | 'memory';
  /** Signs data for clients without a key. */
  readonly signForClients: boolean;
  /** Further rules for the envelopes of clients. */
  readonly clientRules?: ClientRules;
  readonly administration?: Administration;
  /** Known API addresses by consenter id. */
  readonly endpoints: () => Readonly<Record<number, string>>;
};
