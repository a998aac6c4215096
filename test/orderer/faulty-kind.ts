/** The kind of `channel-threads.test.ts`: a REST channel in which a test can cause errors. */
import { strict as assert } from 'node:assert';
import type { RunContext } from '../../orderer/host/channels/channel-run.ts';
import { openKind as openRestKind, type RestSetup } from '../../orderer/host/rest/channel-kind.ts';

export type FaultyCalls = Awaited<ReturnType<typeof openKind>>['calls'];

export async function openKind(context: RunContext<RestSetup, never>) {
  const { dependencies } = await openRestKind(context);
  const { epochs, store, journal } = dependencies;
  const fail = (): never => assert.fail('an impossible state');
  const calls = {
    async breakTicks(): Promise<void> {
      epochs.backlog.tick = fail;
    },
    /** A block is appended in the turn that follows a write of the journal. */
    async breakAppend(): Promise<void> {
      store.append = fail;
    },
    /** The record needs the journal's next segment. */
    async writeLargeRecord(): Promise<void> {
      journal.append(1, 1, 0, [new Uint8Array(5 << 20)]);
    },
    /** An error outside of all channels. */
    async breakThread(): Promise<void> {
      setImmediate(fail);
    },
  };
  return { dependencies, calls };
}
