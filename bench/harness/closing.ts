/** Closes what a benchmark has started, also after a failure. */

type Closable = { close(): Promise<unknown> };

/** Calls `use` with what has started, and closes that afterwards. */
export async function withStarted<Started extends Closable, T>(
  starting: Promise<Started>,
  use: (started: Started) => Promise<T>,
): Promise<T> {
  const started = await starting;
  try {
    return await use(started);
  } finally {
    await started.close();
  }
}

/** Runs the remaining steps of a start. If they fail, it closes what has started; otherwise the caller must. */
export async function finishStart<T>({ close }: Closable, finish: () => Promise<T>): Promise<T> {
  try {
    return await finish();
  } catch (error) {
    await close();
    throw error;
  }
}
