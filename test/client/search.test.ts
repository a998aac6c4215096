/** No call of the library returns a falsehood or hangs, whatever one liar of four or two of seven do. */
import t from 'tap';
import { runSchedule } from './search/schedule.ts';

const schedulesPerTest = 200;
let fault: string | undefined;

for (let first = 1; first <= 1_000; first += schedulesPerTest)
  t.test(`search: the client withstands the liars of the seeds from ${first} on`, async (t) => {
    for (let seed = first; seed < first + schedulesPerTest; seed++)
      fault ??= await runSchedule(BigInt(seed));
    t.equal(fault, undefined);
  });
