/** The steps and the critical path that the time line finds in the events of orderers. */
import t from 'tap';
import { estimateCriticalPath } from '../../bench/rest/timeline/critical-path.ts';
import type { Event, EventKind } from '../../bench/rest/timeline/events.ts';
import { findTransactions, summarizeSteps } from '../../bench/rest/timeline/steps.ts';

const starts = [1000, 2000, 3000];
const requests = starts.map((start) => ({
  sentMicros: start,
  answeredMicros: start + 900,
  endMicros: start + 1000,
}));

/** The same events in each transaction, at an orderer that works for half of the time. */
const repeat = (...events: [EventKind, number][]): Event[] =>
  starts.flatMap((start) =>
    events.map(([kind, at]) => ({ kind, micros: start + at, cpuMicros: (start + at) / 2 })),
  );

const transactions = findTransactions(requests, {
  answering: repeat(
    ['request read', 20],
    ['batch sent', 60],
    ['write begun', 70], // left over from the transaction before
    ['proposal received', 180],
    ['write begun', 200],
    ['write done', 500],
    ['vote sent', 520],
    ['decided', 800],
    ['answer written', 860],
  ),
  primary: repeat(
    ['batch received', 90],
    ['write begun', 130],
    ['proposal sent', 150],
    ['write done', 330],
  ),
  // The first event is left over from the transaction before.
  other: repeat(
    ['certified', 10],
    ['batch received', 140],
    ['proposal received', 200],
    ['write begun', 240],
    ['write done', 600],
    ['vote sent', 620],
    ['write begun', 700],
    ['decided', 750],
  ),
});

t.test(
  'time line: has the steps of each transaction, without those of the one before',
  async (t) => {
    const steps = new Map(
      summarizeSteps(transactions).map(({ step, ...figures }) => [step, figures]),
    );
    t.strictSame(steps.get('decided'), {
      answering: { atMicros: 800, workedMicros: 390 },
      other: { atMicros: 750, workedMicros: 305 },
    });
    t.strictSame(steps.get('second write begun'), { other: { atMicros: 700, workedMicros: 280 } });
    t.match(steps.get('write begun'), { answering: { atMicros: 200 }, primary: { atMicros: 130 } });
    t.notOk(steps.has('certified'));
  },
);

t.test('time line: the estimate sums CPU times, and the fastest message and write', async (t) => {
  const { parts, estimateMicros } = estimateCriticalPath(transactions, 'decided', true);
  t.strictSame(
    parts.map(({ micros }) => micros),
    [20, 20, 30, 30, 30, 20, 200, 10, 30, 170, 40],
  );
  t.equal(estimateMicros, 600);
});

t.test('time line: there is no estimate if a step was not seen', async (t) => {
  t.equal(estimateCriticalPath(transactions, 'certified', true).estimateMicros, undefined);
  t.equal(estimateCriticalPath(transactions, 'decided', false).estimateMicros, undefined);
});
