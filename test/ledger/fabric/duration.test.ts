import t from 'tap';
import { formatDuration, parseDuration, readDuration } from '../../../ledger/fabric/duration.ts';

t.test('duration: Go’s grammar is accepted, with fractions and several units', async (t) => {
  const valid: Readonly<Record<string, bigint>> = {
    '0': 0n,
    '-0': 0n,
    '2s': 2_000_000_000n,
    '500ms': 500_000_000n,
    '1h30m': 5_400_000_000_000n,
    '+1.5s': 1_500_000_000n,
    '.5m': 30_000_000_000n,
    '1.s': 1_000_000_000n,
    '-1s': -1_000_000_000n,
    '1.0000000001s': 1_000_000_000n,
    '7us': 7_000n,
    '7\u00b5s': 7_000n,
    '7\u03bcs': 7_000n,
    '9223372036854775807ns': 9_223_372_036_854_775_807n,
  };
  for (const [text, nanoseconds] of Object.entries(valid))
    t.equal(parseDuration(text), nanoseconds, text);
});

t.test('duration: other text is refused quickly', async (t) => {
  const invalid = ['', 'abc', '5', '1 s', '1S', 's', '.s', '1d', '--1s', '1s-1s', '1.2.3s', '٣s'];
  invalid.push('9223372036854775808ns', '1e3s', `${'1'.repeat(1_000_000)}`, `${'0'.repeat(100)}s`);
  for (const text of invalid) t.equal(parseDuration(text), undefined, text.slice(0, 30));
});

t.test('duration: errors have the words of Go', async (t) => {
  const errors: Readonly<Record<string, string>> = {
    '': 'time: invalid duration ""',
    '-': 'time: invalid duration "-"',
    abc: 'time: invalid duration "abc"',
    '"\\\n\u00e9': 'time: invalid duration "\\"\\\\\\x0a\\xc3\\xa9"',
    '10': 'time: missing unit in duration "10"',
    '1m10': 'time: missing unit in duration "1m10"',
    '1 s': 'time: unknown unit " s" in duration "1 s"',
    '9223372036854775808ns': 'time: invalid duration "9223372036854775808ns"',
  };
  for (const [text, message] of Object.entries(errors)) {
    t.throws(() => readDuration(text), { message });
  }
});

t.test('duration: nanoseconds are printed as Go prints them', async (t) => {
  const texts = ['0s', '1ns', '1.1µs', '2.2ms', '3.3s', '4m5s', '4m5.001s', '5h6m7.001s', '8m0s'];
  texts.push('1h0m0s', '-1s', '-20ms', '2562047h47m16.854775807s', '999.999999ms', '100µs');
  for (const text of texts) t.equal(formatDuration(readDuration(text)), text);
});
