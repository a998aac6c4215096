/**
 * Waits for the readers of the output. Node keeps in memory what a full pipe does not take, and drops
 * that when the process exits.
 */
export async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) {
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
  }
}
