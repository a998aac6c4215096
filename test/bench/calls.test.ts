/** The parts of `verbatim bench calls` that need no network: its rows, its checks of answers, and its ratios. */
import t from 'tap';
import {
  checkData,
  checkProof,
  dataOf,
  eventAt,
  Tally,
} from '../../bench/calls/interfaces/events.ts';
import type { Result } from '../../bench/calls/measure.ts';
import { compareResults } from '../../bench/calls/report.ts';
import { selectRows } from '../../bench/calls/rows.ts';

t.test('bench calls: selects the rows that have all words of one argument', async (t) => {
  const rows = selectRows(['manual write 1', 'follow thousands sidecar']);
  t.strictSame(
    rows.map(({ title, interfaces }) => [title, ...interfaces]),
    [
      ['write, 100 B, 1 caller', 'library', 'sidecar'],
      ['follow, blocks of thousands, 1 caller', 'sidecar'],
    ],
  );
});

t.test('bench calls: rejects other data, and missing, doubled or foreign events', async (t) => {
  const wrong = /wrong answer/;
  const dataAt = (number: number, bytes = 100) => dataOf(eventAt(number, bytes));
  t.equal(dataAt(7).length, 100);
  t.throws(() => checkData(dataAt(70), eventAt(7, 100)), wrong);
  const proof = `c2sp.org/tlog-proof@v1\nextra ${btoa(dataAt(7))}\nindex 7\n`;
  checkProof(proof, eventAt(7, 100));
  t.throws(() => checkProof(proof, eventAt(8, 100)), wrong);

  const tally = new Tally({ first: 7, count: 2, bytes: 100 });
  tally.add(dataAt(7));
  for (const data of [dataAt(6), dataAt(7), dataAt(9), dataAt(8, 99), ''])
    t.throws(() => tally.add(data), wrong);
  t.throws(() => tally.checkComplete(), /1 of 2 events/);
  tally.add(dataAt(8));
  t.equal(tally.isComplete, true);
});

t.test('bench calls: takes the median of the ratios, and names the worst gap first', async (t) => {
  const resultOf = (kind: Result['kind'], rates: number[], isOther = false): Result => {
    const rounds = rates.map((perSecond) => ({ perSecond, p50Ms: 1, p99Ms: 1 }));
    return { kind, isOther, rounds, ...rounds[0]! };
  };
  const [row] = selectRows(['manual write 1']);
  const results = [
    resultOf('library', [8, 16, 32]),
    resultOf('library', [4, 32, 8], true),
    resultOf('sidecar', [4, 8, 16]),
    resultOf('orderer', [16, 32, 64]),
    resultOf('etcd', [32, 64, 128]),
  ];
  const { lines, gaps } = compareResults([row!], new Map([[row!, results]]));
  t.strictSame(lines[0]!.ratios, { other: 2, orderer: 0.5, etcd: 0.25 });
  t.strictSame(gaps, [
    { row: row!.title, interface: 'sidecar', reference: 'etcd', gap: 8 },
    { row: row!.title, interface: 'library', reference: 'etcd', gap: 4 },
  ]);
});
