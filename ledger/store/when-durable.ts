/** Waits for the background writes of a store. */
import type { Store } from './store.ts';

/** Resolves when all blocks that were appended before the call are durable. */
export function whenDurable(
  store: Pick<Store, 'height' | 'durableHeight' | 'onDurable'>,
): Promise<void> {
  const { height } = store;
  if (store.durableHeight >= height) return Promise.resolve();
  return new Promise((resolve) => {
    const unsubscribe = store.onDurable((durableHeight) => {
      if (durableHeight < height) return;
      unsubscribe();
      resolve();
    });
  });
}
