/** The addon's threads and system calls (`system/`). */
import { tryLoadAddon } from './addon.ts';

/** A thread for the writes of `urgent-writes.ts`. */
export type WriteThread = {
  /**
   * Returns the number of bytes that were written, or the negative error number. A promise of that if
   * the write takes longer than `waitMicros`. Undefined, with nothing written, if the thread is busy.
   */
  write(
    descriptor: number,
    offset: number,
    bytes: Uint8Array,
    waitMicros: number,
  ): number | Promise<number> | undefined;
  /** Gives the thread the cores that the caller may use now. */
  shareCallersCores(): void;
};

/** For `orderer/runtime/cores.ts`, in the main thread. See `system/cores.h`. */
type Cores = {
  count(): number;
  bind(index: number): boolean;
  unbind(): boolean;
};

type Addon = {
  readonly cores: Cores;
  readonly WriteThread: new () => WriteThread;
};

/** Undefined if the addon cannot be loaded. */
export const nativeSystem = tryLoadAddon() as Addon | undefined;

/** Starts a thread. Undefined if the addon cannot be loaded, or the process may have no further thread. */
export function nativeWriteThread(): WriteThread | undefined {
  try {
    return nativeSystem && new nativeSystem.WriteThread();
  } catch {
    return undefined;
  }
}
