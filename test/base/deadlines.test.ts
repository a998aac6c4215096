import t from 'tap';
import { Deadlines } from '../../base/deadlines.ts';

const countTimers = (): number =>
  process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;

t.test(
  'deadlines: each expires once, in whatever order they were added or cancelled',
  async (t) => {
    const deadlines = new Deadlines();
    const expired: string[] = [];
    const add = (name: string, ms: number) => deadlines.add(ms, () => expired.push(name));
    const distant = add('distant', 60_000);
    const cancelled = add('cancelled', 0);
    add('first', 1);
    deadlines.add(1, () => deadlines.cancel(cancelledLate));
    const cancelledLate = add('cancelled by a callback', 1);
    const last = new Promise<void>((resolve) => deadlines.add(30, resolve));
    deadlines.cancel(cancelled);
    deadlines.cancel(cancelled);
    await last;
    t.strictSame([expired, deadlines.count], [['first'], 1]);
    deadlines.cancel(distant);
  },
);

t.test(
  'deadlines: one timer serves all, and holds the process only while there is one',
  async (t) => {
    const deadlines = new Deadlines();
    const before = countTimers();
    for (let round = 0; round < 2; round++) {
      const added = Array.from({ length: 100 }, () => deadlines.add(60_000, () => t.fail()));
      t.equal(countTimers(), before + 1);
      for (const deadline of added) deadlines.cancel(deadline);
      t.equal(countTimers(), before);
    }
  },
);
