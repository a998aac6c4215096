/**
 * Turns an exception into a value, for calls that are expected to fail, such as reading an optional file or parsing
 * text that may be malformed.
 */

/** The result of `action`; undefined if it throws. A promise that rejects is not caught. */
export function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

/** True unless `action` throws. */
export function succeeds(action: () => unknown): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}

/** The message of whatever was thrown, without its causes. */
export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);
