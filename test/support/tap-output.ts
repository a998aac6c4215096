/** Parses the output of a test file (TAP 14): the number of assertions, and those that failed. */

export type Totals = { readonly passed: number; readonly failed: number; readonly skipped: number };

/** The totals at the end of the output; all 0 if the test file did not finish. */
export function totalsOf(output: string): Totals {
  const closing = output.match(/^# \{ total: .*\}$/gm)?.at(-1) ?? '';
  const count = (name: string): number => Number(closing.match(`${name}: (\\d+)`)?.[1] ?? 0);
  return { passed: count('pass'), failed: count('fail'), skipped: count('skip') + count('todo') };
}

/** The reasons that skipped tests give, each once. */
export function skipReasonsOf(output: string): string[] {
  return [...new Set(output.match(/(?<=^ *ok \d+ .* # SKIP ).+/gm))];
}

/**
 * One text for each failed assertion: the titles of the enclosing tests, and the details. Tests
 * that failed only because of an assertion inside are left out.
 */
export function failuresOf(output: string): string[] {
  const failures: string[] = [];
  const enclosing: { readonly indent: number; readonly name: string }[] = [];
  /** State inside a `---` … `...` block, which has the details of the assertion before it. */
  let details: 'none' | 'kept' | 'ignored' = 'none';
  let failed = false;
  for (const line of output.split('\n')) {
    const words = line.trimStart();
    const indent = line.length - words.length;
    if (details !== 'none') {
      if (words === '...') details = 'none';
      else if (details === 'kept') failures.push(`${failures.pop()}\n${line}`);
    } else if (words === '---') {
      details = failed ? 'kept' : 'ignored';
    } else if (words.startsWith('# Subtest: ')) {
      enclosing.push({ indent, name: words.slice('# Subtest: '.length) });
    } else if (/^(not )?ok \d+/.test(words)) {
      const closesTest = enclosing.at(-1)?.indent === indent;
      if (closesTest) enclosing.pop();
      failed = !closesTest && words.startsWith('not ') && !/ # (TODO|SKIP)/i.test(words);
      const name = words.replace(/^not ok \d+( - )?/, '');
      if (failed) failures.push(`  ✗ ${[...enclosing.map((test) => test.name), name].join(' › ')}`);
    }
  }
  return failures;
}
