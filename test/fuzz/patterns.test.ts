/** Finds regular expressions that backtrack more than linearly, in the code that reads bytes from outside. */
import t from 'tap';
import { sources } from '../support/sources.ts';
import { countSteps, tokensOf } from './backtracking.ts';

const exposed =
  /^(api\/(rest|limits|operations)|coordination\/(gateway|state|wire)|fabric\/(channels|grpc|operations|participation|rest|tls)|ledger|orderer\/(admission|api-adapter|encoding|transport))\b/;

/** Their patterns only see numbers that the orderer has formatted. */
const exceptions = ['fabric/operations/log-format.ts', 'ledger/fabric/duration.ts'];

const literal =
  /(?<=^ *|[!&(,:=>?[|] ?|return )\/(?![ */])((?:\\.|\[(?:\\.|[^\]\\])*\]|[^/[\\\n])+)\/([dgimsuy]*)(?=[ ),.;]|$)/gm;

const characters = [
  ...' a0A/.-,;="\\:%@\t\r\n8f',
  ...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code)),
];

/** For each part of the pattern that matches a character, the first and last of those that it matches. */
function examplesOf({ source, flags }: RegExp): string[][] {
  return tokensOf(source)
    .filter((token) => !/^(?:[$()*+?^|]|\{\d|\\[bB])/.test(token))
    .map((token) => {
      const part = new RegExp(token, flags.replace(/[gy]/g, ''));
      const matching = characters.filter((character) => part.test(character));
      return [...new Set([matching[0] ?? '', matching.at(-1) ?? ''])];
    });
}

/** A text that takes four times the steps at twice the length; undefined if none was found. */
function findSlowText(pattern: RegExp): string | undefined {
  const examples = examplesOf(pattern);
  const usual = examples.map(([first]) => first);
  for (const [at, choices] of examples.entries()) {
    const start = usual.slice(0, at).join('');
    const units = [...choices, usual.slice(at, at + 2).join(''), usual.slice(0, at + 1).join('')];
    for (const unit of new Set(units)) {
      // An optional part may be absent, so the text begins in two ways.
      for (const prefix of new Set([start, ''])) {
        const text = (count: number): string => `${prefix}${unit.repeat(count)}\u2028\xe9\0`;
        const steps = (count: number): number =>
          countSteps(pattern, text(count), 0, 100 * count ** 2);
        if (steps(80) > 3 * steps(40)) return text(3);
      }
    }
  }
  return undefined;
}

t.test('patterns: the search finds those that are quadratic or exponential', async (t) => {
  for (const pattern of [
    /^([A-Z]+):[ \t]*([ -~]*?)[ \t]*$/,
    /,?\s*chunked\s*$/i,
    /\d+$/,
    /^(?=(a+)+b)/,
  ])
    t.ok(findSlowText(pattern), String(pattern));
  for (const pattern of [/^([A-Z]+):([ -~]*)$/, /^(\/\w+)+\/?$/, /:\d{1,5}$/])
    t.equal(findSlowText(pattern), undefined, String(pattern));
});

t.test('patterns: all that see bytes from outside take linear time', async (t) => {
  const files = sources(['api', 'base', 'coordination', 'fabric', 'ledger', 'orderer']);
  const patterns = files
    .filter(({ path }) => exposed.test(path) && !exceptions.includes(path))
    .flatMap(({ path, text }) =>
      [...text.replace(/^ *(?:\/\/|\/?\*).*/gm, '').matchAll(literal)].map(
        ([, source = '', flags]) => ({
          path,
          pattern: new RegExp(source, flags),
        }),
      ),
    );
  t.ok(patterns.length > 60, `${patterns.length} patterns`);
  const slow = patterns.flatMap(({ path, pattern }) => {
    const text = findSlowText(pattern);
    return text === undefined
      ? []
      : [`${path}: ${pattern} with ${JSON.stringify(text.slice(0, -3))}`];
  });
  t.strictSame(slow, []);
});
