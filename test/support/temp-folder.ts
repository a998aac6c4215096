/** Creates a temporary folder that is removed after the test. */
import { rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';

/** The folder outlives all teardowns of the test, because they end the processes that write into it. */
export async function makeTempFolder(t: Test): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'verbatim-'));
  t.on('complete', () => {
    try {
      rmSync(path, { recursive: true, force: true });
    } catch {
      // A process of a parent test still writes into the folder. The test runner removes what is left.
    }
  });
  return path;
}
