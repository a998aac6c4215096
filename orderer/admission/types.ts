/** Types that several files of admission share. */
import type { ConfigRejection } from '../../ledger/config/config.ts';

/** How far an envelope has come. */
export type Progress = 'admitted' | 'decided' | 'certified';

/** How long a client waits for its result. */
export type WaitOptions = {
  readonly wait: Progress;
  readonly timeoutMs: number;
  readonly signal?: Pick<AbortSignal, 'aborted' | 'addEventListener' | 'removeEventListener'>;
};

/** Why an envelope is rejected. `api/http/errors.ts` has a status and a title for each code. */
export type RejectionCode =
  | 'bad-envelope'
  | 'wrong-type'
  | 'no-such-channel'
  | 'too-large'
  | 'bad-signature'
  | 'not-a-writer'
  | 'identity-conflict'
  | 'pool-full'
  | 'too-many-waiters'
  | 'catching-up'
  | 'not-a-consenter'
  | ConfigRejection['code']
  | 'recovering'
  | 'shutting-down';
