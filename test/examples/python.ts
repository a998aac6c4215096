/** Runs the Python example of `docs/other-languages.md`. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandResult } from '../support/programs.ts';
import { root } from '../support/sources.ts';

export const examples = join(root, 'docs/examples');

export function skipReason(): string | false {
  return (
    !existsSync('/usr/lib/python3/dist-packages/cryptography') &&
    'the Debian package python3-cryptography is not installed'
  );
}

/** `-B`: Python writes no cache into the checkout. */
export function python(...args: readonly string[]): Promise<CommandResult> {
  const env = { ...process.env, PYTHONPATH: examples };
  return new Promise((resolve) => {
    const child = execFile('/usr/bin/python3', ['-B', ...args], { env }, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}
