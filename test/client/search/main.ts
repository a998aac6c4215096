/** `npm run client-search -- 1..10000` runs these schedules of the search for lies that fool the client library. */
import { runSchedule } from './schedule.ts';

const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(process.argv[2] ?? '1..10000') ?? [];
if (first === undefined) throw new Error('usage: client-search [FIRST..LAST]');
let failed = 0;
for (let seed = BigInt(first); seed <= BigInt(last!); seed++) {
  const fault = await runSchedule(seed);
  if (fault === undefined) continue;
  failed++;
  console.log(`${fault}\n`);
}
console.log(`${Number(last) + 1 - Number(first) - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
