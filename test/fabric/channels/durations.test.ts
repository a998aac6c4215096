import t from 'tap';
import { measureDurations } from '../../../fabric/channels/durations.ts';
import type { ApiDependencies } from '../../../orderer/api-adapter/dependencies.ts';

t.test('storage times: each block has one, from its certificate to the disk', async (t) => {
  let nowMs = 0;
  t.capture(performance, 'now', () => nowMs);
  const listeners = new Set<(height: number) => void>();
  const store = {
    height: 5,
    durableHeight: 5,
    onDurable(listener: (height: number) => void) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  let announce: (height: number) => void;
  const deliver = { subscribe: (listener: typeof announce) => (announce = listener) };
  const dependencies = { epochs: { channel: { deliver } }, store, metrics: {} };
  const read = measureDurations(dependencies as unknown as ApiDependencies);
  const onCertified = (height: number, atMs: number): void => {
    nowMs = atMs;
    announce(height);
  };
  const onDurable = async (height: number, atMs: number) => {
    nowMs = atMs;
    store.durableHeight = height;
    for (const listener of listeners) listener(height);
    await Promise.resolve();
    const metric = read(false).find(({ name }) => name === 'ledger_blockstorage_commit_time');
    return metric!.values.at(-1)!.sample!.values;
  };
  t.strictSame(await onDurable(5, 1_000), [], 'earlier blocks have none');
  onCertified(7, 2_000);
  onCertified(8, 3_000);
  t.strictSame(await onDurable(7, 3_500), [1.5, 1.5]);
  onCertified(9, 4_000);
  t.strictSame(await onDurable(9, 4_250), [1.25, 0.25]);
  t.strictSame(await onDurable(10, 5_000), [], 'it was on disk before it was announced');
  onCertified(10, 5_000);
  onCertified(11, 6_000);
  t.strictSame(await onDurable(11, 6_500), [0.5]);
});
