/** Parses the output of `test-process.ts`, which is TAP 14 with a mark at the end of each file. */

export type FileResult = {
  readonly passed: number;
  /** One text for each failed assertion: the titles of the enclosing tests, and the details. */
  readonly failures: readonly string[];
  /** The reason of each skipped test. */
  readonly skipReasons: readonly string[];
  readonly seconds: number;
  readonly cpuSeconds: number;
};

export const endMarkOf = (seconds: number, cpuSeconds: number): string =>
  `file ended after ${seconds.toFixed(1)} s, with ${cpuSeconds.toFixed(1)} s of CPU`;
const endMark = /^# file ended after (\S+) s, with (\S+) s of CPU$/;

/** The results of the files that have ended, and that of the output after them. */
export function parseOutput(output: string): { ended: FileResult[]; rest: FileResult } {
  const ended: FileResult[] = [];
  let lines: string[] = [];
  for (const line of output.split('\n')) {
    const [, seconds, cpuSeconds] = endMark.exec(line) ?? [];
    lines.push(line);
    if (seconds === undefined) continue;
    ended.push({ ...readAssertions(lines), seconds: +seconds, cpuSeconds: Number(cpuSeconds) });
    lines = [];
  }
  return { ended, rest: { ...readAssertions(lines), seconds: 0, cpuSeconds: 0 } };
}

/** The line that closes a test repeats the verdicts inside it, so it counts only if it is the test's first failure. */
function readAssertions(lines: readonly string[]) {
  let passed = 0;
  const [failures, skipReasons]: [string[], string[]] = [[], []];
  const enclosing: { indent: number; name: string; failuresBefore: number }[] = [];
  /** State inside a `---` … `...` block, which has the details of the assertion before it. */
  let details: 'none' | 'kept' | 'ignored' = 'none';
  let hasFailed = false;
  for (const line of lines) {
    const words = line.trimStart();
    const indent = line.length - words.length;
    if (details !== 'none') {
      if (words === '...') details = 'none';
      else if (details === 'kept') failures.push(`${failures.pop()}\n${line}`);
    } else if (words === '---') {
      details = hasFailed ? 'kept' : 'ignored';
    } else if (words.startsWith('# Subtest: ')) {
      const name = words.slice('# Subtest: '.length);
      enclosing.push({ indent, name, failuresBefore: failures.length });
    } else if (/^(not )?ok \d+/.test(words)) {
      const closed = enclosing.at(-1)?.indent === indent ? enclosing.pop() : undefined;
      const [, skipReason] = / # (?:SKIP|TODO) ?(.*)/.exec(words) ?? [];
      const isRepetition = closed !== undefined && failures.length > closed.failuresBefore;
      hasFailed = words.startsWith('not ') && skipReason === undefined && !isRepetition;
      const name = words.replace(/^not ok \d+( - )?/, '');
      if (hasFailed)
        failures.push(`  ✗ ${[...enclosing.map((test) => test.name), name].join(' › ')}`);
      else if (skipReason !== undefined) skipReasons.push(skipReason);
      else if (closed === undefined) passed++;
    }
  }
  return { passed, failures, skipReasons };
}
