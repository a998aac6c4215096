/** Waits for the background writes of a store. */
import type { Store } from '../store-interface.ts';

/** Resolves when the blocks below `height` are durable: by default all that were appended. */
export function whenDurable(
  store: Pick<Store, 'height' | 'durableHeight' | 'onDurable'>,
  height = store.height,
): Promise<void> {
  if (store.durableHeight >= height) return Promise.resolve();
  return new Promise((resolve) => {
    const unsubscribe = store.onDurable((durableHeight) => {
      if (durableHeight < height) return;
      unsubscribe();
      resolve();
    });
  });
}
