/** The joiner of calls, on a virtual clock. */
import t, { type Test } from 'tap';
import { inParts, Joiner } from '../../client/ask/joiner.ts';
import { SeededRandom } from '../support/seeded-random.ts';
import { VirtualTime } from './search/virtual-time.ts';

/** The longest time for which a call may wait for its group to begin. */
const holdMsMax = 50;
const groupCallsMax = 5;

type Plan = { readonly atMs: number; readonly abortMs?: number };
type Group = { readonly rows: number[]; readonly atMs: number; abortedMs?: number; endMs?: number };
/** How long a group takes, and whether it then fails. */
type Work = { readonly ms: number; readonly isFailure?: boolean };

/** The input of each call is its row, and so is its result. */
async function play(t: Test, plans: readonly Plan[], workOf: (rows: number[]) => Work) {
  const time = new VirtualTime(new SeededRandom(1n, 'nonces'));
  const groups: Group[] = [];
  const joiner = new Joiner<number, number>({
    group: (calls) => inParts(calls, groupCallsMax),
    async run(calls, signal) {
      const group: Group = { rows: calls.map(({ input }) => input), atMs: time.nowMs };
      groups.push(group);
      signal.addEventListener('abort', () => (group.abortedMs = time.nowMs));
      const { ms, isFailure } = workOf(group.rows);
      await time.sleep(ms, signal);
      group.endMs = time.nowMs;
      if (isFailure) throw `failure of ${group.rows}`;
      for (const call of calls) call.resolve(call.input);
    },
  });
  const call = async ({ atMs, abortMs }: Plan, row: number) => {
    const stop = new AbortController();
    if (abortMs !== undefined) void time.sleep(abortMs).then(() => stop.abort('aborted'));
    await time.sleep(atMs);
    const result = await joiner.join(row, stop.signal).catch((error: string) => error);
    return { result, endMs: time.nowMs };
  };
  const settled = await time.run(Promise.all(plans.map(call)), 1e6).finally(() => time.close());
  if (settled?.status !== 'fulfilled') t.fail('a call has not ended');
  return { groups, ends: settled?.status === 'fulfilled' ? settled.value : [] };
}

const at = (...times: number[]): Plan[] => times.map((atMs) => ({ atMs }));
const startsOf = (groups: readonly Group[]) => groups.map(({ atMs, rows }) => [atMs, rows]);

t.test('joiner: a lone call waits for nobody, and calls of one moment share a group', async (t) => {
  const { groups } = await play(t, at(0, 5, 5, 5, 9), () => ({ ms: 3 }));
  t.strictSame(startsOf(groups), [
    [0, [0]],
    [5, [1, 2, 3]],
    [9, [4]],
  ]);
});

t.test('joiner: two slow calls hold up a third one for 11 ms at most', async (t) => {
  const { groups } = await play(t, at(0, 1, 2), () => ({ ms: 60_000 }));
  t.strictSame(startsOf(groups), [
    [0, [0]],
    [1, [1]],
    [11, [2]],
  ]);
});

t.test('joiner: calls gather while groups are under way, but not for long', async (t) => {
  const times = Array.from({ length: 100 }, (_, row) => row / 10);
  for (const ms of [8, 60_000]) {
    const { groups } = await play(t, at(...times), () => ({ ms }));
    t.ok(groups.length <= 25, `${groups.length} groups`);
    t.ok(groups.at(-1)!.atMs <= times.at(-1)! + holdMsMax);
  }
});

t.test(
  'joiner: each call ends once, in time and with its own result, in any schedule',
  async (t) => {
    for (let seed = 0n; seed < 100n; seed++) {
      const random = new SeededRandom(seed, 'schedule');
      const spanMs = random.pick([1, 20, 200]);
      // No call is aborted at the very time of another event.
      const plans = Array.from({ length: 30 }, (): Plan => {
        const atMs = random.below(spanMs);
        return {
          atMs,
          ...(random.chance(0.3) && { abortMs: Math.max(0.5, atMs + random.between(-2, 30)) }),
        };
      });
      const { groups, ends } = await play(t, plans, () => ({
        ms: random.pick([1, 4, 15, 5_000]),
        isFailure: random.chance(0.2),
      }));
      const faults = plans.flatMap(({ atMs, abortMs = Infinity }, row) => {
        const [own, ...further] = groups.filter(({ rows }) => rows.includes(row));
        const { result, endMs } = ends[row]!;
        const isAborted = abortMs < (own?.endMs ?? Infinity);
        const checks = {
          'is in one group at most': further.length === 0,
          'begins in time': Math.min(own?.atMs ?? Infinity, abortMs) <= atMs + holdMsMax,
          'does not begin after its abort': own === undefined || own.atMs < abortMs,
          'has its result': isAborted
            ? result === 'aborted'
            : [row, `failure of ${own!.rows}`].includes(result),
          'ends at once': endMs === (isAborted ? Math.max(atMs, abortMs) : own!.endMs),
        };
        return Object.entries(checks).flatMap(([name, holds]) =>
          holds ? [] : `call ${row}: ${name}`,
        );
      });
      for (const { rows, abortedMs } of groups) {
        const lastMs = Math.max(...rows.map((row) => ends[row]!.endMs));
        const haveAllLeft = rows.every((row) => ends[row]!.result === 'aborted');
        if (abortedMs !== (haveAllLeft ? lastMs : undefined))
          faults.push(`group ${rows}: is aborted when its last caller leaves`);
      }
      t.strictSame(faults, [], `seed ${seed}`);
    }
  },
);

t.test(
  'inParts: keeps the order and both limits, and gives a large item its own part',
  async (t) => {
    const parts = inParts([1, 1, 1, 1, 20, 5, 5, 1], 3, 10, (bytes) => bytes);
    t.strictSame([...parts], [[1, 1, 1], [1], [20], [5, 5], [1]]);
    t.strictSame([...inParts([], 3)], []);
  },
);
